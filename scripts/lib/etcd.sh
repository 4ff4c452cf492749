# shellcheck shell=bash
# The etcd that Quoin is compared with. Sourced after common.sh, never run.

# Newest first: Debian testing, then stable. Their binaries also run on Debian 12.
etcd_suites=(forky trixie)

# The URL of the Debian mirror that this machine's apt uses.
debian_mirror() {
  local mirror
  # shellcheck disable=SC2016 # apt expands the field, not the shell.
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  printf '%s\n' "${mirror:-http://deb.debian.org/debian}"
}

# Unpacks the etcd packages of suite $1 into $2/root. apt keeps its state in $2, so the system's
# sources and package lists do not change.
unpack_etcd() (
  local suite=$1 state=$2 package
  local keyring=/usr/share/keyrings/debian-archive-keyring.gpg
  local apt=(apt-get -qq
    -o "Dir::Etc::SourceList=$state/sources.list" -o "Dir::Etc::SourceParts=$state/empty"
    -o "Dir::Etc::Preferences=$state/preferences" -o "Dir::Etc::PreferencesParts=$state/empty"
    -o "Dir::State::Lists=$state/lists" -o "Dir::State::Status=$state/status"
    -o "Dir::Cache=$state/cache" -o Acquire::Languages=none -o APT::Default-Release=)
  # A caller's `if` disables errexit, so every step is checked.
  mkdir -p "$state"/{empty,lists/partial,cache/archives/partial} && cd "$state" || return
  : >status || return
  printf 'deb [signed-by=%s target=Packages] %s %s main\n' \
    "$keyring" "$(debian_mirror)" "$suite" >sources.list || return
  "${apt[@]}" --error-on=any update || return
  "${apt[@]}" download etcd-server etcd-client || return
  for package in ./*.deb; do dpkg -x "$package" root || return; done
  # A suite may come to need a newer C library than this system has.
  root/usr/bin/etcd --version >/dev/null
)

# Prints the directory that holds etcd, etcdctl and etcdutl, and downloads them on first use.
# Delete .build/etcd to get a newer version.
fetch_etcd() {
  local cache=${root:?source common.sh first}/.build/etcd suite state
  for suite in "${etcd_suites[@]}"; do
    [[ ! -x $cache/bin/etcd ]] || break
    say "Fetching etcd from Debian $suite" >&2
    mkdir -p "$cache" && state=$(mktemp -d "$cache/apt.XXXXXX") || return
    # apt downloads as an unprivileged user, which must be able to enter the directory.
    chmod 755 "$state"
    if unpack_etcd "$suite" "$state" >&2; then
      # One rename, so that a concurrent or interrupted run never sees part of the binaries.
      mv -T "$state/root/usr/bin" "$cache/bin" || true
    fi
    rm -rf "$state"
  done
  [[ -x $cache/bin/etcd ]] ||
    die "cannot fetch etcd from Debian (${etcd_suites[*]}): check the mirror, and update debian-archive-keyring"
  printf '%s\n' "$cache/bin"
}

# Replaces the shell with the Python script $1. Unless the other arguments have --etcd and
# --programs, it fetches etcd, builds Quoin, and adds those options.
run_with_etcd() {
  local script=$1 directory
  shift
  if [[ " $* " != *" --etcd"[\ =]* ]]; then
    directory=$(fetch_etcd)
    set -- --etcd "$directory/etcd" "$@"
  fi
  if [[ " $* " != *" --programs"[\ =]* ]]; then
    build_programs kvctl kvnode
    set -- --programs "${programs:?source common.sh first}" "$@"
  fi
  PYTHONPATH=$root/scripts/lib${PYTHONPATH:+:$PYTHONPATH} exec python3 -B "$script" "$@"
}
