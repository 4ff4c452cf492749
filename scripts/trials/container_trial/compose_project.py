"""Stands in for the Docker engine: runs the services as docker-compose has resolved them."""

import json
import pathlib

from nspawn import Failed, wait_until
from oci_runtime import Container, Options, Runtime, run


class ComposeProject:
    def __init__(self, file: pathlib.Path, runtime: Runtime) -> None:
        model = json.loads(run("docker-compose", "--file", file, "config", "--format", "json"))
        self._services = model["services"]
        self._runtime = runtime
        self._running: dict[str, Container] = {}

    def replicas(self) -> dict[str, Container]:
        return dict(self._running)

    def volume(self, name: str) -> pathlib.Path:
        return self._runtime.work / f"compose-{name}"

    def up(self, name: str) -> None:
        for dependency in self._services[name].get("depends_on", {}):
            self._complete(dependency)
        self._running[name] = self._start(name)
        self._publish_names()

    def kill(self, name: str) -> None:
        self._running.pop(name).remove()
        self._publish_names()

    def is_healthy(self, name: str) -> bool:
        container = self._running[name]
        if container.exit_status is not None:
            raise Failed(f"{name} exited with {container.exit_status}")
        return container.succeeds(*self._services[name]["healthcheck"]["test"][1:])

    def _publish_names(self) -> None:
        self._runtime.publish({name: [each.address] for name, each in self._running.items()})

    def _complete(self, name: str) -> None:
        container = self._start(name)
        wait_until(f"{name} to complete", lambda: container.exit_status is not None)
        if container.exit_status != 0:
            raise Failed(f"{name} failed: {container.log.read_text()}")

    def _start(self, name: str) -> Container:
        service = self._services[name]
        options = Options(
            hostname=service.get("hostname", name),
            read_only=service["read_only"],
            command=service["command"],
            environment=service.get("environment", {}),
        )
        for mount in service["volumes"]:
            path = self.volume(mount["source"])
            if not path.exists():
                # Docker initializes a volume from the image, including its owner.
                run("cp", "--archive", f"{self._runtime.root}{mount['target']}", path)
            options.mounts.append((path, mount["target"], mount.get("read_only", False)))
        return Container(self._runtime, options)
