"""Runs `faultlab addresses hosts` on machines with systemd and the package."""

import os
import shlex
import subprocess

from exemptions import FAULTLAB
from nspawn import Failed
from service_cluster import ServiceCluster


class InterferenceDrill:
    """QUOIN_BIN names faultlab's directory, and FAULTLAB_OPTIONS adds to its options."""

    def __init__(self, cluster: ServiceCluster, seed: int) -> None:
        self._cluster, self._seed = cluster, seed

    def run(self) -> None:
        command = [str(FAULTLAB), "addresses", "hosts", f"--seed={self._seed}"]
        for machine in self._cluster.nodes:
            # faultlab connects the machines to its own network, and runs kvctl setup.
            machine.must("ip link set eth0 down && ip link set eth0 name unused")
            init = (machine.cgroup / "payload/init.scope/cgroup.procs").read_text().split()[0]
            command.append(f"--machine={init}")
        command += shlex.split(os.environ.get("FAULTLAB_OPTIONS", ""))
        status = subprocess.run(command, check=False).returncode
        if status != 0:
            raise Failed(f"faultlab exited with {status}")
