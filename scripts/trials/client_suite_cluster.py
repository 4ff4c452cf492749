"""usage: client_suite_cluster.py etcd|quoin PROGRAMS COMMAND...

Runs a test suite beside three nodes, the first of them at port 2379. Failed tests are a result, so
only a cluster that does not start is an error.
"""

import subprocess
import sys
from pathlib import Path

from testbed.cluster import Cluster, EtcdCluster, QuoinCluster

_PORT = 2379
# One of the suites finds the members to pause by `--name` and these names in their command lines.
_NAMES = ("pifpaf0", "pifpaf1", "pifpaf2")


def _rename(number: int) -> list[str]:
    return ["bash", "-c", 'exec -a "$0" "$@"', f"kvnode --name {_NAMES[number - 1]}"]


def main(system: str, programs: str, *command: str) -> None:
    cluster: Cluster
    if system == "etcd":
        cluster = EtcdCluster(Path("etcd"), ports=_PORT, names=_NAMES)
    else:
        cluster = QuoinCluster(Path(programs), ports=_PORT, prefix=_rename)
    with cluster:
        subprocess.run(command, stderr=subprocess.STDOUT, check=False)


if __name__ == "__main__":
    main(*sys.argv[1:])
