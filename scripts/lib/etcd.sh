# shellcheck shell=bash
# The etcd that Quoin is compared with. Sourced after common.sh, never run.
# shellcheck source=scripts/lib/debian.sh
source "${root:?source common.sh first}/scripts/lib/debian.sh"

# Newest first: Debian testing, then stable. Their binaries also run on Debian 12.
etcd_suites=(forky trixie)

# Prints the directory that holds etcd, etcdctl and etcdutl, and downloads them on first use.
# Delete .build/etcd to get a newer version.
fetch_etcd() {
  local cache=$root/.build/etcd suite state
  for suite in "${etcd_suites[@]}"; do
    [[ ! -x $cache/bin/etcd ]] || break
    say "Fetching etcd from Debian $suite" >&2
    mkdir -p "$cache" && state=$(mktemp -d "$cache/apt.XXXXXX") || return
    # A suite may come to need a newer C library than this system has.
    if unpack_from_suite "$suite" "$state" etcd-server etcd-client >&2 &&
      "$state/root/usr/bin/etcd" --version >/dev/null; then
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
