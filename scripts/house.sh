# shellcheck shell=bash
# What the scripts share: where the house stands, what it needs, and the one way to build it.
# Sourced by its neighbours, never run.
set -euo pipefail

root=$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.." && pwd)
programs=$root/.build/release

# One configuration for programs and tests, so that one .build folder serves both and nothing is
# compiled twice. The import check stops a module that leans on one it did not declare. What is
# checked for exclusive access at run time, and where: docs/decisions/0008-one-build.md.
configuration=(
  --package-path "$root" --configuration release -Xswiftc -enable-testing
  -Xswiftc -enforce-exclusivity=unchecked --explicit-target-dependency-import-check error
)

# Turns to another build, with the checks that the usual one leaves out.
check_exclusive_access() {
  configuration=("${configuration[@]/#-enforce-exclusivity=unchecked/-enforce-exclusivity=checked}")
  configuration+=(--scratch-path "$root/.build-checked")
  programs=$root/.build-checked/release
}

# What the programs say of themselves with --version.
if QUOIN_COMMIT=$(git -C "$root" describe --always --dirty=+ --exclude '*' 2>/dev/null); then
  export QUOIN_COMMIT
fi

# Debian packages beyond a Swift toolchain: git fetches the Swift packages, liblz4 compresses,
# jemalloc is kvnode's heap.
packages=(git liblz4-dev libjemalloc-dev)
# What only tests with real networks and bent clocks use; they skip, and say so, without it.
lab_packages=(iproute2 nftables libfaketime)
# What counts instructions; without it they are not judged.
count_packages=(valgrind binutils)

swift_sources=(Package.swift Sources Tests Jepsen-style)
shell_sources=(scripts/{house.sh,address-trials,benchmarks,budget,check,client-suites,compare-etcd,coordination,dashboard-trial,demo-failover,demo-haproxy,demo-postgres,demo-sessions,down,failover-soak,faultlab,fix,instructions,lab,package,stress,test,up} Jepsen-style/live-matrix .ci/run
  scripts/packaging/{postinst,prerm,postrm})

say() { printf '==> %s\n' "$*"; }

die() {
  printf 'error: %s\n' "$*" >&2
  exit 1
}

# Answers --help with the comment at the head of the script that asks.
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

# Those of the named packages that this Debian does not have.
missing_of() {
  local package
  for package in "$@"; do
    [[ $(dpkg-query --show --showformat='${db:Status-Abbrev}' "$package" 2>/dev/null) == ?i* ]] ||
      printf '%s ' "$package"
  done
}

install() {
  say "Installing $*"
  export DEBIAN_FRONTEND=noninteractive
  apt-get -qq update || say "apt-get update failed; trying with the lists at hand"
  apt-get -qq install --yes --no-install-recommends "$@" >/dev/null
}

# Installs what is missing when that is allowed; otherwise says what to type.
install_missing() {
  local missing
  if ! command -v dpkg-query >/dev/null; then
    say "not a Debian system: git and the headers of lz4 and jemalloc must be there already"
    return
  fi
  read -ra missing <<<"$(missing_of "${packages[@]}")"
  ((${#missing[@]})) || return 0
  ((EUID == 0)) ||
    die "missing ${missing[*]}: run 'sudo apt-get install ${missing[*]}', then this again"
  install "${missing[@]}"
}

# The same for what some tests like to have; none of it stops anything.
install_lab() {
  local missing
  command -v dpkg-query >/dev/null || return 0
  read -ra missing <<<"$(missing_of "${lab_packages[@]}" "${count_packages[@]}")"
  ((${#missing[@]})) || return 0
  { ((EUID == 0)) && install "${missing[@]}"; } ||
    say "without ${missing[*]} some tests will skip, or instructions will not be counted"
}

# Programs carry Swift's runtime with them where the toolchain has all that this takes: Package.swift
# and docs/decisions/0008-one-build.md. The tests' bundle cannot.
link_runtime() {
  local resources library
  resources=$(swift -print-target-info | sed -n 's/.*"runtimeResourcePath": "\(.*\)".*/\1/p')
  for library in swiftCore CoreFoundation _FoundationICU _FoundationCShims _FoundationCollections; do
    [[ -e ${resources}_static/linux/lib$library.a ]] || return 0
  done
  [[ ! -x $resources/../../bin/ld.lld ]] || export QUOIN_STATIC_RUNTIME=1
}

# What tells one build of a program from another, beside its sources.
build_facts() {
  printf '%s ' "${configuration[@]}" "$(readlink -f "$(command -v swift)")" \
    "$(stat --format='%y %s' "$programs/$1")"
}

# Whether a program is what a build would make: the file that was built here last, and nothing it is
# made of has changed since that began. Changed is what ctime says: a source that was put back with
# its old date has changed too.
is_built() {
  local stamp=$programs/.built-$1
  [[ -x $programs/$1 && -e $stamp && $(<"$stamp") == "$(build_facts "$1")" ]] || return 1
  [[ -z $(find "$root"/Package.{swift,resolved} "$root"/{Sources,Jepsen-style/Sources} \
    -cnewer "$stamp" -print -quit) ]]
}

# Builds those of the named programs that are not as their sources, and nothing that only tests need.
build_programs() {
  local product stale=()
  for product in "$@"; do is_built "$product" || stale+=("$product"); done
  ((${#stale[@]})) || return 0
  install_missing
  require_swift
  mkdir -p "$root/.build"
  say "Building ${stale[*]}: some minutes the first time, seconds after a small change"
  (
    link_runtime
    for product in "${stale[@]}"; do
      touch "$root/.build/began"
      swift build "${configuration[@]}" --product "$product" >&2
      build_facts "$product" >"$programs/.built-$product"
      touch --reference="$root/.build/began" "$programs/.built-$product"
    done
  )
}

# Builds every module, program and test.
build_everything() {
  install_missing
  install_lab
  require_swift
  say "Building everything: some minutes the first time"
  swift build "${configuration[@]}" --build-tests
  # Beside that bundle they were linked like it; the tests start them as people do.
  build_programs kvnode kvctl vipguard
}

# Fetches what looks at the scripts, where it is missing; a failure stops nothing.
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

# Looks at the form of every source and script; changes none.
lint() {
  require_swift
  install_linters
  say "Linting"
  (cd "$root" && swift format lint --strict --parallel --recursive "${swift_sources[@]}")
  if command -v shellcheck >/dev/null; then
    (cd "$root" && shellcheck --external-sources "${shell_sources[@]}")
  else
    say "no shellcheck on PATH: the scripts were not linted"
  fi
  if command -v ruff >/dev/null && command -v mypy >/dev/null; then
    (
      cd "$root/scripts"
      ruff check --no-cache --quiet .
      MYPYPATH=address_trials:compare_etcd:demo_sessions mypy --cache-dir "$root/.build/mypy" \
        --no-error-summary ./*.py ./*/*.py
    )
  else
    say "no ruff or no mypy on PATH: the Python scripts were not checked"
  fi
}

# Becomes `kvctl cluster VERB ARGUMENTS`, in var/cluster when no directory is named.
become_cluster() {
  local verb=$1
  shift
  case " $* " in
    *" --data "* | *" --data="*) ;;
    *) set -- --data "$root/var/cluster" "$@" ;;
  esac
  exec "$programs/kvctl" cluster "$verb" "$@"
}
