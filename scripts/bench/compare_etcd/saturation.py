"""The replica thread under more load than it can serve, from Tests/ReplicaLoad."""

import json
import subprocess
from collections.abc import Callable

import accounts
from cpu import core_reserved
from generator import Figures
from measures import Setting
from quoin import Quoin

# For the start of the node, and for it to become the leader.
_SETUP_SECONDS = 90


def saturated(operation: str) -> Callable[[Quoin, Setting], Figures]:
    def measure(cluster: Quoin, setting: Setting) -> Figures:
        node = cluster.nodes[0]
        flags = {"config": node.directory / "node.yaml", "keys": setting.keys}
        flags |= {"seconds": setting.seconds}
        if cluster.tokens:
            flags["token"] = cluster.tokens[accounts.USER]
        node.stop()
        with core_reserved(cluster) as core:
            options = [f"--{name}={value}" for name, value in (flags | {"cpu": core}).items()]
            result = subprocess.run(
                [cluster.programs / "ReplicaLoad", *options, operation],
                capture_output=True,
                text=True,
                timeout=setting.seconds + _SETUP_SECONDS,
                check=False,
            )
        if result.returncode:
            raise RuntimeError(f"ReplicaLoad failed: {result.stderr[-1000:]}")
        cluster.start_nodes(node)
        figures: Figures = json.loads(result.stdout)
        return figures

    return measure
