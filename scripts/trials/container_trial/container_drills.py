"""What happens to the replicas, and what must hold afterwards."""

import argparse
import contextlib
import json
import pathlib
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable

from compose_project import ComposeProject
from control_plane import DOMAIN, ControlPlane, enter_work_directory, request
from kubelet import Kubelet
from nspawn import Failed, wait_until
from oci_runtime import HOST, Container, Runtime, run
from workload import Workload

_FOUNDERS = ("quoin-0", "quoin-1", "quoin-2")
# Many election timeouts: long enough for two founders to go ahead, if they would.
_ALONE_SECONDS = 4
_WAIT = ("--wait", "--timeout=90s")
_STARTED = time.monotonic()


def passed(what: str, load: Workload, voters: int = 3) -> None:
    load.check(voters)
    seconds = time.monotonic() - _STARTED
    print(f"{seconds:4.0f} s {len(load.acknowledged):5} writes  {what}", flush=True)


def expect_no_cluster(replicas: Callable[[], dict[str, Container]]) -> None:
    wait_until("two founders to start", lambda: len(replicas()) == 2)
    deadline = time.monotonic() + _ALONE_SECONDS
    while time.monotonic() < deadline:
        for name, replica in replicas().items():
            if request(replica.address, 7379, "GET /readyz", timeout=1)[0] == 200:
                raise Failed(f"{name} is ready although a founder is missing")
        time.sleep(0.2)


class ChartDrills:
    def __init__(
        self, chart: pathlib.Path, api: ControlPlane, kubelet: Kubelet, runtime: Runtime
    ) -> None:
        self._chart = chart
        self._api = api
        self._kubelet = kubelet
        self._install("quoin-2", "quoin-1", "quoin-0")
        names = [f"quoin.{DOMAIN}"]
        self.load = Workload(runtime.resolve, kubelet.replicas, names, self._authority())
        self.load.add_user(kubelet.replicas()["quoin-1"])
        self.load.start()
        self._passed("installed; nothing was founded without the first founder")

    def _authority(self) -> str:
        return str(self._api.objects("configmaps")["quoin-ca"]["data"]["ca.crt"])

    def _passed(self, what: str, voters: int = 3) -> None:
        if self._kubelet.job_errors:
            raise Failed(f"a hook failed: {self._kubelet.job_errors}")
        passed(what, self.load, voters)

    def _helm(self, *words: object) -> None:
        run("helm", *words, *_WAIT)

    def _upgrade(self, setting: str) -> None:
        self._helm("upgrade", "quoin", self._chart, "--reuse-values", "--set", setting)

    def _release(self, name: str) -> None:
        self._kubelet.held.discard(name)
        wait_until(f"{name} to start", lambda: name in self._kubelet.replicas())

    def _install(self, first: str, second: str, last: str, restore: str = "") -> None:
        self._kubelet.held = set(_FOUNDERS)
        command = ["helm", "install", "quoin", str(self._chart), f"--set=restore={restore}"]
        helm = subprocess.Popen([*command, *_WAIT], stdout=subprocess.DEVNULL)
        try:
            self._release(first)
            self._release(second)
            expect_no_cluster(self._kubelet.replicas)
            self._release(last)
            if helm.wait() != 0:
                raise Failed("helm install failed")
        finally:
            helm.kill()

    def mistakes(self) -> None:
        for setting, reason in (
            ("replicas=2", "cannot be lower than founders"),
            ("founders=1", "cannot be changed"),
            ("config.node.id=1", "config.node cannot be set"),
            ("restore=/mnt/saved.snap", "is on no volume"),
            ("replica=5", "schema"),
            ("config.histroy.keep=1h", "schema"),
        ):
            try:
                self._upgrade(setting)
            except Failed as error:
                if reason not in str(error):
                    raise
            else:
                raise Failed(f"the chart accepted {setting}")

    def restart_all(self) -> None:
        self._kubelet.held = set(_FOUNDERS)
        self._kubelet.cut_power(*_FOUNDERS)
        # An upgrade that keeps the number of replicas needs no quorum.
        run("helm", "upgrade", "quoin", self._chart, "--reuse-values", "--timeout=20s")
        for name in ("quoin-1", "quoin-0", "quoin-2"):
            self._release(name)
        self._passed("all killed, and restarted with new IP addresses")

    def _stop(self, name: str) -> None:
        self._kubelet.held = {name}
        self._kubelet.cut_power(name)

    def _wipe(self, name: str) -> None:
        self._stop(name)
        run("kubectl", "delete", "--wait=false", f"pvc/data-{name}", f"pod/{name}")
        self._release(name)

    def lose_volumes(self) -> None:
        self._wipe("quoin-0")
        self._passed("the first founder's volume wiped")
        for role in ("leader", "follower"):
            self._kubelet.replicas()["quoin-0"].execute("kvctl", "leader", "move", "2")
            wait_until("quoin-1 to lead", lambda: self.load.leader() == 2)
            self._wipe("quoin-1" if role == "leader" else "quoin-2")
            self._passed(f"the {role}'s volume wiped")

    def scale(self) -> None:
        founders = self._kubelet.replicas()
        self._upgrade("replicas=5")
        self._passed("scaled to five", 5)
        if self._kubelet.jobs_run:
            raise Failed("a hook ran although no upgrade removed or replaced a pod")
        founders["quoin-0"].execute("kvctl", "leader", "move", "5")
        self._upgrade("replicas=3")
        self._passed("scaled to three, without the leader")
        self._upgrade("replicas=5")
        self._passed("scaled to five on the retained volumes", 5)
        self._helm("rollback", "quoin")
        wait_until("two pods to end", lambda: len(self._kubelet.replicas()) == 3)
        self._passed("rolled back to three")
        if self._kubelet.replicas() != founders:
            raise Failed("scaling restarted a founder")

    def update(self) -> None:
        before = set(self._kubelet.replicas().values())
        self._upgrade("config.backup.keep=3")
        if before & set(self._kubelet.replicas().values()):
            raise Failed("a new configuration did not restart every replica")
        self._passed("rolling update")
        budget = self._api.objects("poddisruptionbudgets", "apis/policy/v1")["quoin"]["status"]
        if (budget["expectedPods"], budget["desiredHealthy"]) != (3, 2):
            raise Failed(f"the disruption budget does not protect the quorum: {budget}")

    def _expect_refusal(self, *command: object) -> None:
        try:
            self._helm(*command)
        except Failed as error:
            if not self._kubelet.job_errors:
                raise Failed(f"no hook has failed, but {error}") from None
        errors, self._kubelet.job_errors = self._kubelet.job_errors, []
        if not errors or "quoin-0" not in errors[0]:
            raise Failed(f"no hook named quoin-0 as the obstacle to helm {command[0]}: {errors}")

    def update_with_replica_down(self) -> None:
        upgrade = "upgrade", "quoin", self._chart, "--reuse-values"
        self._stop("quoin-0")
        healthy = self._kubelet.replicas()
        self._expect_refusal("rollback", "quoin")
        # Helm leaves a refused rollback pending, which blocks upgrades.
        pending = "owner=helm,name=quoin,status=pending-rollback"
        run("kubectl", "delete", "secret", "--selector", pending)
        self._expect_refusal(*upgrade, "--set=config.backup.keep=4")
        # Neither of these replaces a pod.
        run("helm", *upgrade, "--set=service.annotations.team=shop")
        run("helm", *upgrade, "--set=config.backup.keep=4,updateStrategy=OnDelete")
        run("kubectl", "delete", "pod", "quoin-0")
        self._release("quoin-0")
        self._passed("the first replica down: no rollout, but it got new settings with OnDelete")
        repaired = self._kubelet.replicas()
        if not healthy.items() < repaired.items():
            raise Failed("a healthy replica was restarted while another was down")

        self._stop("quoin-2")
        run("helm", *upgrade, "--set=updateStrategy=RollingUpdate")
        self._release("quoin-2")
        run("kubectl", "rollout", "status", "statefulset/quoin", "--timeout=90s")
        kept = dict(self._kubelet.replicas().items() & repaired.items())
        if kept.keys() != {"quoin-0"}:
            raise Failed("the rollout did not replace exactly the pods with the old settings")
        self._passed("the last replica down: the rollout began with it")

    def disaster(self) -> None:
        # Backups trail by up to ten seconds, and only what they hold can be restored.
        self.load.stop()
        statuses = [self.load.status(each) for each in self._kubelet.replicas().values()]
        index = max(status["node"]["commit_index"] for status in statuses)
        backups = self._kubelet.volume(
            self._api.objects("persistentvolumeclaims")["backups-quoin-0"]
        )
        wait_until(
            "the backups to hold every write",
            lambda: any(int(log.stem.split("-")[-1]) >= index for log in backups.glob("*.log")),
        )
        self._kubelet.held = set(_FOUNDERS)
        self._kubelet.cut_power(*_FOUNDERS)
        self._helm("uninstall", "quoin")
        wait_until("the pods to be deleted", lambda: not self._api.objects("pods"))
        lost = self._api.objects("persistentvolumeclaims").keys() - {"backups-quoin-0"}
        run("kubectl", "delete", "pvc", *lost)
        # A restored cluster has a new ID, but the user and the CA stay.
        (old,) = self.load.clusters
        self.load.clusters.clear()
        self.load.start()
        self._install("quoin-0", "quoin-1", "quoin-2", restore="/var/backups/quoin")
        self._passed("total loss, restored from the first founder's backups")
        if old in self.load.clusters:
            raise Failed(f"the restored cluster has the ID of the lost one, {old}")
        self._wipe("quoin-0")
        self._passed("the first founder's volume wiped, with restore still set")

    def rotate(self) -> None:
        first = self._kubelet.replicas()["quoin-0"]
        first.execute("kvctl", "ca", "rotate")
        first.execute("kvctl", "ca", "rotate", "--finish")
        exported = first.execute("kvctl", "ca", "export", "-")
        files = {
            "tls.crt": run("openssl", "x509", typed=exported),
            "tls.key": run("openssl", "pkey", typed=exported),
        }
        patch = json.dumps({"stringData": files})
        run("kubectl", "patch", "secret", "quoin", "--patch-file=/dev/stdin", typed=patch)
        self._upgrade("replicas=3")
        self.load.trust(self._authority())
        self._wipe("quoin-1")
        self._passed("the CA rotated, the Secret updated, and a volume wiped")


def chart_drills(chart: pathlib.Path, runtime: Runtime) -> None:
    with contextlib.closing(ControlPlane(runtime.work, HOST)) as api:
        api.start(runtime.root / "usr/bin")
        with contextlib.closing(Kubelet(api, runtime)) as kubelet:
            drills = ChartDrills(chart, api, kubelet, runtime)
            drills.mistakes()
            drills.restart_all()
            drills.lose_volumes()
            drills.scale()
            drills.update()
            drills.update_with_replica_down()
            drills.disaster()
            drills.rotate()
            drills.load.stop()
    runtime.close()


def compose_drills(file: pathlib.Path, runtime: Runtime) -> None:
    project = ComposeProject(file, runtime)
    project.up("quoin-0")
    project.up("quoin-2")
    expect_no_cluster(project.replicas)
    if project.is_healthy("quoin-0"):
        raise Failed("quoin-0 is healthy although a founder is missing")
    project.up("quoin-1")
    wait_until("the health checks", lambda: all(map(project.is_healthy, _FOUNDERS)))
    authority = (project.volume("secret") / "tls.crt").read_text()
    load = Workload(runtime.resolve, project.replicas, list(_FOUNDERS), authority)
    load.add_user(project.replicas()["quoin-2"])
    load.start()
    passed("Compose: up", load)
    for name in _FOUNDERS:
        project.kill(name)
    shutil.rmtree(project.volume("data-0"))
    for name in _FOUNDERS:
        project.up(name)
    passed("Compose: all killed, and restarted with new IP addresses and one volume wiped", load)
    load.stop()


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/trials/container")
    for name in ("--home", "--sources", "--archive"):
        parser.add_argument(name, type=pathlib.Path, required=True)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    work = options.home / "run"
    enter_work_directory(work)
    try:
        with contextlib.closing(Runtime(options.archive, work)) as runtime:
            chart_drills(options.sources / "chart", runtime)
            compose_drills(options.sources / "compose.yaml", runtime)
    except Failed as error:
        sys.exit(f"error: {error}\nThe logs and volumes are in {work}")
    shutil.rmtree(work)
    print("==> The container drills pass")


if __name__ == "__main__":
    main()
