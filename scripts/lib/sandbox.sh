# shellcheck shell=bash
# A throwaway cluster with TLS and authentication. Sourced after common.sh, never run.

# Installs the PyPI packages $2… into the virtual environment $1, unless they are there already.
prepare_python() {
  local environment=$1
  shift
  [[ -x $environment/bin/pip ]] || python3 -m venv "$environment"
  "$environment/bin/pip" install --quiet --disable-pip-version-check "$@"
}

# Runs the command $2… in a temporary directory, beside a cluster of the binaries in $1.
# kvctl is on its PATH, the QUOIN_ variables name node 1 and root, and the data is in ./quoin-data.
# The network namespace has only a loopback interface, so no other host can be reached, and the
# kernel kills the nodes when the command, the first process of the PID namespace, exits.
with_secure_cluster() (
  local binaries work isolate=(unshare --net --pid --fork --kill-child --mount-proc)
  binaries=$(realpath -- "$1")
  shift
  ((EUID == 0)) || isolate+=(--map-root-user)
  work=$(mktemp -d)
  # shellcheck disable=SC2064 # The local variable may be gone when the trap runs.
  trap "rm -rf '$work'" EXIT
  cd "$work" || exit
  # shellcheck disable=SC2016 # The inner shell expands these.
  env -i HOME="$work" PATH="$binaries:$PATH" PYTHONDONTWRITEBYTECODE=1 LANG=C.UTF-8 \
    timeout --foreground --signal=KILL 600 "${isolate[@]}" bash -euc '
      ip link set lo up
      kvctl cluster up --secure --detach >/dev/null
      export QUOIN_ENDPOINTS=https://127.0.0.1:7381 QUOIN_USER=root
      export QUOIN_CACERT=$PWD/quoin-data/n1/tls/authority.pem
      export QUOIN_PASSWORD_FILE=$PWD/quoin-data/root-password
      exec "$@"' sandbox "$@"
)
