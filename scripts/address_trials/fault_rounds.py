"""Six addresses on five nodes, and one fault after the other."""

import random
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from itertools import cycle

from host_faults import Fault, deaf, frozen, killed, mute, sick, unplugged
from lab_sockets import Line
from trial_lab import TrialLab, addresses
from trial_service import PORT
from verdicts import Violation, percentile, require, wait

WATCHED = addresses(6)
# In milliseconds; the sublease is that of lan-fast.
SUBLEASE = 480
CHECK_INTERVAL = 200


class Round:
    """One fault, with an open connection to every address."""

    def __init__(self, lab: TrialLab, number: int) -> None:
        self.lab = lab
        self.number = number
        lab.place(dict(zip(WATCHED, cycle(lab.hosts))))
        # Not in step with checks and renewals.
        time.sleep(random.uniform(0, CHECK_INTERVAL / 1000))
        self.before = lab.held(WATCHED)
        self.lines = {address: Line.to(address, PORT) for address in WATCHED}
        for address, line in self.lines.items():
            require(line.ask("/") is not None, f"a client reaches {address}")
        self.leader, self.term = lab.leadership()
        self.began = time.monotonic()
        self.struck: list[str] = []
        self.gaps: list[float] = []
        self.story = f"node {self.leader} led"

    def strike(self, faults: dict[int, Fault], at_least: float = 0) -> None:
        """Keeps faults up until clients reach these hosts' addresses elsewhere."""
        lab = self.lab
        self.story += "".join(f", {host} was {fault.__name__}" for host, fault in faults.items())
        self.struck = [address for address in WATCHED if self.before[address] in faults]
        with ExitStack() as stack:
            began = {host: stack.enter_context(fault(lab, host)) for host, fault in faults.items()}
            lab.held(WATCHED, beside=tuple(faults))
            self.gaps = [max(lab.observer.arrival(a) - began[self.before[a]] for a in self.struck)]
            for address in self.struck:
                require(lab.server(address) not in (0, *faults), f"a client reaches {address}")
            time.sleep(max(0, self.began + at_least - time.monotonic()))

    def holder(self, *faults: Fault) -> None:
        """Any node, the leader too; the faults take turns."""
        self.strike({random.choice(list(self.before.values())): faults[self.number % len(faults)]})

    def several(self) -> None:
        """Two nodes, which is all that five can spare, and the service of a third."""
        faults: list[Fault] = [killed, frozen, mute, deaf, unplugged]
        hosts = random.sample(self.lab.hosts, 3)
        # Mended in the opposite order: a node is started once the others are well again.
        chosen = [*sorted(random.choices(faults, k=2), key=faults.index), sick]
        self.strike(dict(zip(hosts, chosen, strict=True)))

    def move(self) -> None:
        """An operator moves one address, which serves on until its holder hears of it."""
        address = random.choice(WATCHED)
        self.struck = [address]
        others = [host for host in self.lab.hosts if host != self.before[address]]
        self.lab.call(f"/v1/addresses/{address}/move", {"to": random.choice(others)})
        self.lab.held([address], beside=(self.before[address],))
        self.gaps = [self.lab.observer.silence(address, self.began)]

    def change_leader(self) -> None:
        """It hands over, is killed, or freezes; watched until its last subleases are over."""
        fault = (None, killed, frozen)[self.number % 3]
        span = SUBLEASE * 1.2 / 1000
        if fault:
            self.strike({self.leader: fault}, at_least=span)
        else:
            self.lab.call("/v1/cluster/leader/transfer", {})
            time.sleep(span)
        wait("there is a new term", lambda: self.lab.leadership()[1] > self.term)
        others = [address for address in WATCHED if address not in self.struck]
        self.gaps = [max(self.lab.observer.silence(a, self.began) for a in others)]

    def finish(self) -> list[bool]:
        """For each address that was left alone, whether its connection has broken."""
        self.lab.settle()
        broken = [line.ask("/") is None for a, line in self.lines.items() if a not in self.struck]
        for line in self.lines.values():
            line.connection.close()
        return broken


@dataclass
class Kind:
    """A fault, and the most that its gaps may be in milliseconds, where that is promised."""

    play: Callable[[Round], None]
    median: int | None = None
    p99: int | None = None
    spares_others: bool = True


KINDS = {
    "move": Kind(Round.move, 20, 100),
    "sick": Kind(lambda one: one.holder(sick), CHECK_INTERVAL + 30),
    "kill": Kind(lambda one: one.holder(killed), 100, 400),
    "link": Kind(lambda one: one.holder(unplugged)),
    "freeze": Kind(lambda one: one.holder(frozen), SUBLEASE + 100),
    "one-way": Kind(lambda one: one.holder(mute, deaf)),
    "leader": Kind(Round.change_leader, 0, 0),
    "several": Kind(Round.several, spares_others=False),
}


def measure(lab: TrialLab, name: str, rounds: int) -> list[str]:
    """Prints the line of one kind; returns the promises that it broke."""
    kind = KINDS[name]
    gaps: list[float] = []
    broken: list[bool] = []
    for number in range(rounds):
        one = Round(lab, number)
        try:
            kind.play(one)
            found = one.finish()
        except Violation as violation:
            raise Violation(f"{name}, round {number + 1}, {one.story}: {violation}") from None
        if any(found):
            print(f"  {time.strftime('%X')} {one.story}: {sum(found)} other connections broke")
        gaps += one.gaps
        broken += found
    median, p99, most = (percentile(gaps, share) for share in (50, 99, 100))
    print(f"{name:8}{rounds:7}{median:8}{p99:7}{most:7}   {sum(broken)} of {len(broken)}")
    missed = [
        f"{name}: the {what} is {gap} ms, above {limit}"
        for what, gap, limit in (("median", median, kind.median), ("p99", p99, kind.p99))
        if limit is not None and gap > limit
    ]
    if kind.spares_others and any(broken):
        missed.append(f"{name}: connections of addresses held elsewhere broke")
    return missed


def run(lab: TrialLab, names: list[str], rounds: int) -> None:
    """So many rounds of each of these kinds."""
    lab.observer.watch(WATCHED)
    check = f"--check http://127.0.0.1:{PORT}/health --interval {CHECK_INTERVAL}ms"
    for address in WATCHED:
        lab.control(*f"address add {address} --name web {check} --rise 1 --fall 1".split())
    lab.settle()
    print("Milliseconds from the fault until another node answers for the address;")
    print("for `move` how long it is silent, for `leader` how long one held elsewhere is.\n")
    print("fault    rounds  median    p99   most   connections broken elsewhere")
    missed = [miss for name in names for miss in measure(lab, name, rounds)]
    print(f"\nthe observer heard {lab.observer.answers:,} answers, never two to one question")
    if missed:
        raise Violation("; ".join(missed))
