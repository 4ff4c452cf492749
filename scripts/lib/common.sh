# shellcheck shell=bash
# Shared paths, package installation and linting. Sourced, never run.
set -euo pipefail

root=$(cd -- "$(dirname -- "$(realpath -- "${BASH_SOURCE[0]}")")/../.." && pwd)

# Debian packages required in addition to Swift: git to fetch dependencies, lz4 and zlib for
# compression, nghttp2 for gRPC, libyaml for configuration, and jemalloc as kvnode's allocator.
packages=(git liblz4-dev zlib1g-dev libnghttp2-dev libyaml-dev libjemalloc-dev)
# Optional packages for tests that use real networks, skewed clocks or etcdctl. Without them, those
# tests are reported as skipped.
lab_packages=(iproute2 nftables iptables libfaketime etcd-client curl jq openssl strace xz-utils
  keepalived)
# Optional packages for the instruction-count check, which is skipped without them.
count_packages=(valgrind binutils)

swift_sources=(Package.swift Sources Tests Jepsen-style)
shell_sources=(scripts/{address-trials,api-docs,apt-to-tsv,check,down,faultlab,fix,fuzz}
  scripts/{instructions,lab,manual,optimize,package,test,up} scripts/packaging/{preinst,postinst,prerm,postrm}
  Jepsen-style/live-matrix .ci/run)
python_client_sources=(docs/examples/python Tests/PythonClient)

say() { printf '==> %s\n' "$*"; }

# Reports a check that did not run. scripts/test repeats these lines at its end.
report_skip() {
  printf 'skipped: %s\n' "$*" | tee -a "${QUOIN_SKIP_LOG:-/dev/null}"
  [[ -z ${CI:-} ]] || die "CI allows no skipped part"
}

die() {
  printf 'error: %s\n' "$*" >&2
  exit 1
}

# Handles --help by printing the calling script's header comment.
answer_help() {
  case " $* " in *" --help "* | *" -h "*)
    sed -n '2,/^[^#]/s/^# \{0,1\}//p' "$0"
    exit
    ;;
  esac
}

require_swift() {
  command -v swift >/dev/null ||
    die "no swift on PATH: install Swift 6.2 or later, https://www.swift.org/install/linux"
}

# Prints the named Debian packages that are not installed.
missing_of() {
  local package
  for package in "$@"; do
    [[ $(dpkg-query --show --showformat='${db:Status-Abbrev}' "$package" 2>/dev/null) == ?i* ]] ||
      printf '%s ' "$package"
  done
}

# How long an installation waits for other package managers, such as those of a machine's first boot.
apt_lock_seconds=600

# apt_get DEADLINE ARGUMENT...: runs apt-get, and again while another program holds one of its locks,
# until $SECONDS reaches DEADLINE. apt's own DPkg::Lock::Timeout is silent with -qq, and does not
# cover the locks of the lists and the downloads.
apt_get() {
  local deadline=$1 errors status holder announced=false
  errors=$(mktemp)
  while true; do
    status=0
    LC_ALL=C apt-get -qq "${@:2}" >/dev/null 2>"$errors" || status=$?
    holder=$(sed -n 's/^E: Could not get lock //p' "$errors")
    if ((status == 0 || SECONDS >= deadline)) || [[ -z $holder ]]; then break; fi
    $announced || say "Waiting up to $((deadline - SECONDS)) s for the lock $holder"
    announced=true
    sleep 2
  done
  cat "$errors" >&2
  rm "$errors"
  return "$status"
}

install() {
  local deadline=$((SECONDS + apt_lock_seconds))
  say "Installing $*"
  export DEBIAN_FRONTEND=noninteractive
  apt_get "$deadline" update || say "apt-get update failed; trying with the lists at hand"
  apt_get "$deadline" install --yes --no-install-recommends "$@"
}

# Installs missing packages when run as root. Otherwise exits and prints the install command.
require_packages() {
  local missing
  read -ra missing <<<"$(missing_of "$@")"
  ((${#missing[@]})) || return 0
  ((EUID == 0)) ||
    die "missing ${missing[*]}: run 'sudo apt-get install ${missing[*]}', then this again"
  install "${missing[@]}"
}

# require_conda_tools PREFIX 'TOOL ...' PACKAGE...: puts the tools on PATH. If one is missing,
# installs the packages from conda-forge into PREFIX.
require_conda_tools() {
  local prefix=$1 commands
  read -ra commands <<<"$2"
  shift 2
  PATH=$PATH:$prefix/bin
  if hash "${commands[@]}" 2>/dev/null; then return; fi
  command -v micromamba >/dev/null ||
    die "put ${commands[*]} on PATH, or micromamba, which installs them from conda-forge"
  say "Installing ${commands[*]} into $prefix"
  micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "$@"
}

# Installs the packages that a build needs.
install_missing() {
  if ! command -v dpkg-query >/dev/null; then
    say "not Debian: git and the headers of lz4, zlib, nghttp2, libyaml and jemalloc are required"
    return
  fi
  require_packages "${packages[@]}"
}

# Installs the optional test packages. Failures are not fatal.
install_lab() {
  local missing
  command -v dpkg-query >/dev/null || return 0
  read -ra missing <<<"$(missing_of "${lab_packages[@]}" "${count_packages[@]}")"
  ((${#missing[@]})) || return 0
  { ((EUID == 0)) && install "${missing[@]}"; } ||
    say "without ${missing[*]} some tests will skip, or instructions will not be counted"
}

# Installs any missing script linters. Failures are not fatal.
install_linters() {
  local tools=$root/.build/linters
  PATH=$PATH:$tools/bin
  if ((EUID == 0)) && command -v apt-get >/dev/null; then
    command -v shellcheck >/dev/null || install shellcheck || true
    python3 -c 'import ensurepip' 2>/dev/null || install python3-venv || true
  fi
  if command -v ruff >/dev/null && command -v mypy >/dev/null; then return; fi
  say "Fetching ruff and mypy"
  python3 -m venv "$tools" || return 0
  "$tools/bin/pip" install --quiet --disable-pip-version-check ruff==0.17.8 mypy==2.5.0 || true
}

# Lints all sources and scripts without modifying them.
lint() {
  require_swift
  install_linters
  say "Linting"
  (cd "$root" && swift format lint --strict --parallel --recursive "${swift_sources[@]}")
  if command -v shellcheck >/dev/null; then
    (
      cd "$root"
      find scripts/{bench,demos,lib,trials} -maxdepth 1 -type f \
        \( -name '*.sh' -o ! -name '*.*' \) \
        -exec shellcheck --external-sources "${shell_sources[@]}" {} +
    )
  else
    report_skip "linting the shell scripts: no shellcheck on PATH"
  fi
  if command -v ruff >/dev/null && command -v mypy >/dev/null; then
    (
      cd "$root/scripts"
      ruff check --no-cache --quiet .
      mypy --cache-dir "$root/.build/mypy" --no-error-summary \
        {bench,demos,lib,packaging,trials}/*.py {bench,demos,lib,trials}/*/*.py
      # The Python client promises its users complete types.
      cd "$root"
      ruff check --no-cache --quiet --config scripts/ruff.toml "${python_client_sources[@]}"
      MYPYPATH=scripts/lib mypy --strict --cache-dir "$root/.build/mypy-strict" --no-error-summary \
        "${python_client_sources[@]}"
    )
  else
    report_skip "checking the Python scripts: no ruff or no mypy on PATH"
  fi
  lint_go
}

# Execs `kvctl cluster VERB ARGUMENTS`, with var/cluster as the default for --data.
become_cluster() {
  local verb=$1
  shift
  case " $* " in
    *" --data "* | *" --data="*) ;;
    *) set -- --data "$root/var/cluster" "$@" ;;
  esac
  exec "$programs/kvctl" cluster "$verb" "$@"
}

# shellcheck source=scripts/lib/build.sh
source "$root/scripts/lib/build.sh"
# shellcheck source=scripts/lib/progress.sh
source "$root/scripts/lib/progress.sh"
# shellcheck source=scripts/lib/go.sh
source "$root/scripts/lib/go.sh"
