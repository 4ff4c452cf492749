"""Five nodes, a service on each, and the observer."""

import json
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import trial_service
from lab_sockets import Line
from segment_observer import Observer
from verdicts import Violation, require, wait

from demo_lab import Lab, inside

CERTIFICATE = (
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=trial"
    " -keyout key.pem -out certificate.pem"
)


def addresses(count: int) -> list[str]:
    """So many that are free on the segment; .200 is the client's."""
    return [f"10.77.0.{n}" for n in range(101, 250) if n != 200][:count]


class TrialLab(Lab):
    """The lab in the profile lan-fast."""

    hosts = (1, 2, 3, 4, 5)
    observer: Observer

    def __init__(self, programs: Path, data: Path, folder: Path) -> None:
        super().__init__(str(programs / "kvctl"), data, folder)
        self.faultlab = str(programs / "faultlab")

    def manage(self, *words: str) -> None:
        """Runs `faultlab lab`."""
        command = [self.faultlab, "lab", *words, "--data", str(self.data)]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)

    def up(self) -> None:
        """Starts the nodes and guards that do not run."""
        self.manage("up", "--nodes", str(len(self.hosts)), "--profile", "lan-fast")

    def serve(self) -> None:
        """Starts the services."""
        subprocess.run(CERTIFICATE.split(), cwd=self.folder, check=True, capture_output=True)
        for n in self.hosts:
            service = inside(f"h{n}", sys.executable, trial_service.__file__, str(n))
            self.start(f"service {n}", *service)
        wait("services run", lambda: all(self.server(f"10.77.0.1{n}") for n in self.hosts))

    def test_observer(self) -> None:
        """Puts an address on two hosts: an observer that misses this proves nothing."""
        address = "10.77.0.99"
        for n in (1, 2):
            adding = inside(f"h{n}", "ip", "address", "add", f"{address}/32", "dev", "eth0")
            subprocess.run(adding, check=True)
        control = Observer()
        control.watch([address])
        try:
            wait("the observer notices two holders", lambda: address in control.doubles)
        finally:
            control.stop()

    def server(self, address: str) -> int:
        """The host that a client reaches there; 0 for none."""
        return int(Line.to(address, trial_service.PORT).ask_once("/") or 0)

    def call(self, path: str, body: dict[str, object] | None = None) -> Any:
        """Asks the first node that answers, which costs far less than starting kvctl."""
        text = None if body is None else json.dumps(body)
        answer = ""

        def is_answered() -> bool:
            nonlocal answer
            answers = (Line.to(f"10.77.0.1{n}", 7379).ask_once(path, text) for n in self.hosts)
            answer = next(filter(None, answers), "")
            return bool(answer)

        wait(f"{path} is answered", is_answered)
        return json.loads(answer)

    def leadership(self) -> tuple[int, int]:
        """The leader and its term."""
        found = self.call("/v1/cluster/leader")
        return found["leader"], found["term"]

    def holders(self, watched: list[str]) -> dict[str, int]:
        """As the observer sees them; 0 is nobody."""
        return {address: self.observer.holder(address) for address in watched}

    def held(self, watched: list[str], beside: tuple[int, ...] = ()) -> dict[str, int]:
        """Waits until all are answered for, and none by those hosts."""
        found: dict[str, int] = {}

        def is_so() -> bool:
            found.update(self.holders(watched))
            return not {0, *beside} & set(found.values())

        wait(f"every address has a holder{f' beside {beside}' if beside else ''}", is_so)
        return found

    def is_settled(self) -> bool:
        """Whether every node could hold every address, and each is where the table says."""
        table = self.call("/v1/addresses")
        heard = [node for node in table["nodes"] if node["heard_ms_ago"] < 150]
        healthy = sum(one["state"] == "healthy" for node in heard for one in node["health"])
        return healthy == len(self.hosts) * len(table["addresses"]) and all(
            not line["moving"] and line["holder"] == self.observer.holder(line["address"])
            for line in table["addresses"]
        )

    def settle(self) -> None:
        """Waits for that."""
        wait("all nodes are healthy and no address moves", self.is_settled, pause=0.05)
        self.require_single_holders()

    def place(self, wanted: dict[str, int]) -> None:
        """Moves addresses to these hosts."""
        for address, host in wanted.items():
            if self.observer.holder(address) != host:
                self.call(f"/v1/addresses/{address}/move", {"to": host})
        self.settle()

    def require_single_holders(self) -> None:
        """Ends the trial if the observer has ever seen two."""
        require(self.observer.thread.is_alive(), "the observer runs")
        if self.observer.doubles:
            raise Violation("; ".join(self.observer.doubles.values()))

    def keep_logs(self) -> None:
        """Copies them to where they outlast the lab."""
        kept = Path(tempfile.mkdtemp(prefix="address-trials-"))
        for log in self.data.glob("h*/*.log"):
            shutil.copy(log, kept / f"{log.parent.name}-{log.name}")
        print(f"the logs are in {kept}", flush=True)


@contextmanager
def standing(programs: Path, data: Path) -> Iterator[TrialLab]:
    """A new lab, which is taken away afterwards."""
    if Path("/run/netns/quoin-sw").exists():
        raise SystemExit("a lab stands already: scripts/lab down takes it away")
    with tempfile.TemporaryDirectory() as folder:
        lab = TrialLab(programs, data, Path(folder))
        try:
            lab.up()
            lab.serve()
            lab.test_observer()
            lab.observer = Observer()
            try:
                yield lab
                lab.require_single_holders()
            finally:
                lab.observer.stop()
        except Exception:
            lab.keep_logs()
            raise
        finally:
            lab.stop()
            lab.manage("down")
