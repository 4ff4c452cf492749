"""Upgrades and a deleted leader on a real kubelet. No write may be lost, and none may fail."""

import argparse
import contextlib
import json
import pathlib
import shutil
import signal
import sys
import time
from collections.abc import Callable

from control_plane import DOMAIN, ControlPlane, enter_work_directory
from guest import CLIENT, prepare_network
from nspawn import Failed, wait_until
from oci_runtime import Json, run
from worker_disk import WorkerDisk
from worker_node import REPLICAS, WorkerNode
from workload import Workload

_REPOSITORY = "docker.io/library/quoin"
_RELEASED_LEVEL = 6
# For one step, on a busy host.
_STEP_SECONDS = 1800
_STARTED = time.monotonic()


def _wait(what: str, condition: Callable[[], bool]) -> None:
    wait_until(what, condition, _STEP_SECONDS)


def _is_ready(pod: Json) -> bool:
    conditions = {each["type"]: each["status"] for each in pod["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]


class KubeletDrills:
    """Begins with the release installed and the node started."""

    def __init__(self, chart: pathlib.Path, api: ControlPlane, node: WorkerNode) -> None:
        self._chart, self._node = chart, node
        self._wait_for_pods()
        service = api.objects("services")["quoin"]["spec"]["clusterIP"]
        authority = api.objects("configmaps")["quoin-ca"]["data"]["ca.crt"]
        names = [f"quoin.{DOMAIN}"]
        # The guest's clock stands still while the host is busy, so the node's own deadline decides
        # whether a write has taken too long.
        self.load = Workload(
            lambda _: [service], node.replicas, names, authority, slowdown=50, timeout=300
        )
        self.load.add_user(node.replicas()["quoin-1"])
        self.load.start()
        self._passed("installed")

    def _wait_for_pods(self) -> None:
        _wait("three ready pods", lambda: sum(map(_is_ready, self._node.pods().values())) == 3)

    def _passed(self, what: str) -> None:
        self._wait_for_pods()
        self.load.check(len(REPLICAS))
        for name, pod in self._node.pods().items():
            if pod["status"]["containerStatuses"][0]["restartCount"]:
                raise Failed(f"the kubelet had to restart {name}")
        if self.load.failed:
            raise Failed("\n".join([f"{what}, but writes failed:", *self.load.failed]))
        seconds = time.monotonic() - _STARTED
        print(f"{seconds:4.0f} s {len(self.load.acknowledged):5} writes  {what}", flush=True)

    def _upgrade(self, setting: str) -> None:
        options = "--reuse-values", f"--set={setting}", "--wait", f"--timeout={_STEP_SECONDS}s"
        run("helm", "upgrade", "quoin", self._chart, *options)

    def upgrade_with_replica_down(self) -> None:
        """The first replica is the last that a StatefulSet replaces."""
        self._node.detach_volumes("quoin-0")
        run("kubectl", "delete", "pod", "quoin-0")
        healthy, written = self._node.replicas(), len(self.load.acknowledged)
        try:
            self._upgrade("image.tag=current")
        except Failed as error:
            if "quoin-0" not in str(error):
                raise Failed(f"Helm's output does not name the replica: {error}") from None
        else:
            raise Failed("the upgrade went ahead with a replica down")
        if self._node.replicas() != healthy:
            raise Failed("the upgrade deleted a healthy pod")
        if len(self.load.acknowledged) == written:
            raise Failed("two replicas accepted no write")
        self._node.attach_volumes("quoin-0")
        self._passed("an upgrade with a replica down was refused, and deleted no pod")

    def upgrade(self) -> None:
        self._upgrade("image.tag=current")
        images = {pod["spec"]["containers"][0]["image"] for pod in self._node.pods().values()}
        if images != {"quoin:current"}:
            raise Failed(f"after the upgrade, the pods run {images}")
        self._passed("the same upgrade, with the replica back, replaced every pod")

    def raise_level(self) -> None:
        self._upgrade("raiseLevel=true")
        # The manual's command, which has to find the node by itself.
        status = self._node.replicas()["quoin-0"].execute("kvctl", "status", "-o", "json")
        if (after := json.loads(status)["level"]) <= _RELEASED_LEVEL:
            raise Failed(f"raiseLevel left the feature level at {after}")
        self._passed(f"raised the feature level to {after}")

    def delete_leader(self) -> None:
        if not (leader := self.load.leader()):
            raise Failed("there is no leader")
        run("kubectl", "delete", "pod", REPLICAS[leader - 1])
        self._passed("the leader's pod was deleted")


def run_drills(options: argparse.Namespace) -> None:
    has_release = options.previous.exists()
    if has_release:
        first_chart, first_image = options.previous / "chart", options.previous / "root"
    else:
        first_chart, first_image = options.chart, options.image
    prepare_network()
    disk = WorkerDisk(options.work, options.system, options.packages)
    disk.import_images(
        {f"{_REPOSITORY}:previous": first_image, f"{_REPOSITORY}:current": options.image}
    )
    with contextlib.closing(ControlPlane(options.work, CLIENT)) as api:
        api.start(options.image / "usr/bin", "persistentvolume-binder")
        # Before the boot: the guest's clock falls behind, and Helm does not backdate its CA.
        run("helm", "install", "quoin", first_chart, "--set=image.tag=previous,config.profile=wan")
        with contextlib.closing(WorkerNode(api, disk, options.guest, options.work)) as node:
            node.start()
            try:
                drills = KubeletDrills(options.chart, api, node)
                drills.upgrade_with_replica_down()
                drills.upgrade()
                if has_release:
                    drills.raise_level()
                drills.delete_leader()
                drills.load.stop()
            except Failed:
                node.save_logs()
                raise


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/trials/kubelet")
    for name in ("work", "guest", "system", "packages", "chart", "image", "previous"):
        parser.add_argument(f"--{name}", type=pathlib.Path, required=True)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    enter_work_directory(options.work)
    try:
        run_drills(options)
    except Failed as error:
        sys.exit(f"error: {error}\nThe logs are in {options.work}")
    shutil.rmtree(options.work)
    print("==> The kubelet drills pass")


if __name__ == "__main__":
    main()
