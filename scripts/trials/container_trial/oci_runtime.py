"""Containers of the image: runc, a network namespace for each on one bridge, and a hosts file."""

import itertools
import json
import os
import pathlib
import subprocess
from dataclasses import dataclass, field
from typing import Any

from nspawn import Failed
from testbed import network

Json = dict[str, Any]

# This process's own address on the bridge.
HOST = "10.0.0.1"
_BRIDGE = "pods0"
_HOSTS_BYTES = 4096
# The default profile of Podman and CRI-O.
_SECCOMP = pathlib.Path("/usr/share/containers/seccomp.json")


def run(*words: object, typed: str = "") -> str:
    command = [str(word) for word in words]
    result = subprocess.run(command, input=typed, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise Failed(f"{' '.join(command)} failed:\n{result.stdout}{result.stderr}")
    return result.stdout


@dataclass
class Options:
    hostname: str
    read_only: bool
    # Empty or None: as the image says.
    command: list[str] | None = None
    user: Json | None = None
    environment: dict[str, str] = field(default_factory=dict)
    # Source, destination, and whether it is read-only.
    mounts: list[tuple[pathlib.Path, str, bool]] = field(default_factory=list)
    memory_limit: int | None = None


class Runtime:
    """Moves this process into mount and network namespaces of its own."""

    def __init__(self, archive: pathlib.Path, work: pathlib.Path) -> None:
        self.work = work
        self.containers: list[Container] = []
        self.names: dict[str, list[str]] = {}
        self.numbers = itertools.count(2)
        self.hosts = work / "hosts"
        self.hosts.touch()
        self.hosts.chmod(0o644)
        self.publish({})
        (work / "layout").mkdir()
        run("tar", "--extract", "--file", archive, "--directory", work / "layout")
        (self.image,) = run("umoci", "list", "--layout", work / "layout").split()
        run("umoci", "unpack", "--image", f"{work}/layout:{self.image}", work / "image")
        self.root = work / "image/rootfs"
        network.isolate()
        network.add_bridge(_BRIDGE, HOST)

    def publish(self, names: dict[str, list[str]]) -> None:
        """Stands in for DNS."""
        self.names = names
        lines = [f"{address} {name}\n" for name in names for address in names[name]]
        # In place, because it is bind-mounted; in one write, so that no reader finds it empty.
        with self.hosts.open("r+") as file:
            file.write("".join(["127.0.0.1 localhost\n", *lines]).ljust(_HOSTS_BYTES, "\n"))

    def resolve(self, name: str) -> list[str]:
        return self.names.get(name, [])

    def close(self) -> None:
        for container in self.containers:
            container.remove()


class Container:
    """One run of a container. No two have the same IP address."""

    def __init__(self, runtime: Runtime, options: Options) -> None:
        number = next(runtime.numbers)
        self.hostname = options.hostname
        self.address = f"10.0.0.{number}"
        self._id = f"quoin-trial-{os.getpid()}-{number}"
        bundle = runtime.work / f"{number}-{options.hostname}"
        bundle.mkdir()
        self.log = bundle / "log"
        self._network = network.Namespace(f"pod{number}", self.address)
        self._network.create(_BRIDGE)
        (bundle / "config.json").write_text(json.dumps(self._configuration(runtime, options)))
        with self.log.open("w") as log:
            self._runc = subprocess.Popen(
                ["runc", "run", "--bundle", bundle, self._id],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        self._is_removed = False
        runtime.containers.append(self)

    def _configuration(self, runtime: Runtime, options: Options) -> Json:
        # umoci has put the image's user, command and environment there.
        spec: Json = json.loads((runtime.root.parent / "config.json").read_text())
        spec["root"] = {"path": str(runtime.root), "readonly": options.read_only}
        spec["hostname"] = options.hostname
        process, linux = spec["process"], spec["linux"]
        process |= {"terminal": False, "capabilities": {}, "noNewPrivileges": True, "rlimits": []}
        process["args"] = options.command or process["args"]
        process["user"] = options.user or process["user"]
        process["env"] += [f"{name}={value}" for name, value in options.environment.items()]
        for source, destination, read_only in [
            *options.mounts,
            (runtime.hosts, "/etc/hosts", True),
        ]:
            flags = ["bind", "ro" if read_only else "rw"]
            spec["mounts"].append(
                {"source": str(source), "destination": destination, "options": flags}
            )
        for namespace in linux["namespaces"]:
            if namespace["type"] == "network":
                namespace["path"] = self._network.path
        if options.memory_limit:
            linux["resources"]["memory"] = {"limit": options.memory_limit}
        rules = json.loads(_SECCOMP.read_text())["syscalls"]
        linux["seccomp"] = {
            "defaultAction": "SCMP_ACT_ERRNO",
            "syscalls": [
                rule
                for rule in rules
                if rule["action"] == "SCMP_ACT_ALLOW" and "caps" not in rule.get("includes", {})
            ],
        }
        return spec

    @property
    def exit_status(self) -> int | None:
        return self._runc.poll()

    def execute(self, *command: str, typed: str = "") -> str:
        return run("runc", "exec", self._id, *command, typed=typed)

    def succeeds(self, *command: str) -> bool:
        try:
            self.execute(*command)
        except Failed:
            return False
        return True

    def signal(self, name: str) -> bool:
        """False if it has not started yet, or has exited."""
        command = ["runc", "kill", self._id, name]
        return subprocess.run(command, capture_output=True, check=False).returncode == 0

    def remove(self) -> None:
        if self._is_removed:
            return
        self._is_removed = True
        # First, so that the others see silence and no closed connections.
        self._network.unplug()
        while self.exit_status is None and not self.signal("KILL"):
            pass
        self._runc.wait()
        self._network.delete()
