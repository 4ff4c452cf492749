# shellcheck shell=bash
# Isolation for trials, and a throwaway cluster with TLS and authentication. Sourced after common.sh,
# never run.

unshared=(unshare --net --pid --fork --kill-child --mount-proc)
((EUID == 0)) || unshared+=(--map-root-user)
# A command prefix. The network namespace has only a loopback interface, so no other host can be
# reached. The command is the first process of a PID namespace: when it exits, the kernel kills what
# it has left running.
isolate=("${unshared[@]}" sh -c 'ip link set lo up && exec "$@"' isolate)

skip_without_namespaces() {
  "${unshared[@]}" true || {
    report_skip "${0##*/}: cannot create namespaces"
    exit
  }
}

# Installs the PyPI packages $2… into the virtual environment $1, unless they are there already.
prepare_python() {
  local environment=$1
  shift
  [[ -x $environment/bin/pip ]] || python3 -m venv "$environment"
  "$environment/bin/pip" install --quiet --disable-pip-version-check "$@"
}

# Runs the command $2… in a temporary directory, beside a cluster of the binaries in $1.
# kvctl is on its PATH, the QUOIN_ variables name node 1 and root, and the data is in ./quoin-data.
with_secure_cluster() (
  local binaries work
  binaries=$(realpath -- "$1")
  shift
  work=$(mktemp -d)
  # shellcheck disable=SC2064 # The local variable may be gone when the trap runs.
  trap "rm -rf '$work'" EXIT
  cd "$work" || exit
  # shellcheck disable=SC2016 # The inner shell expands these.
  env -i HOME="$work" PATH="$binaries:$PATH" PYTHONDONTWRITEBYTECODE=1 LANG=C.UTF-8 \
    timeout --foreground --signal=KILL 600 "${isolate[@]}" bash -euc '
      kvctl cluster up --secure --detach >/dev/null
      export QUOIN_ENDPOINTS=https://127.0.0.1:7381 QUOIN_USER=root
      export QUOIN_CACERT=$PWD/quoin-data/n1/tls/authority.pem
      export QUOIN_PASSWORD_FILE=$PWD/quoin-data/root-password
      exec "$@"' sandbox "$@"
)
