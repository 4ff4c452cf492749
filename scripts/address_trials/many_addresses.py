"""100 addresses on five nodes, of which a follower is killed."""

import time
from itertools import cycle

from host_faults import killed
from trial_lab import TrialLab, addresses
from verdicts import percentile, require

WATCHED = addresses(100)
LIMIT_MS = 500


def run(lab: TrialLab, rounds: int) -> None:
    """Its addresses are back in time, and neither the others nor consensus notice."""
    observer = lab.observer
    observer.period = 0.05
    observer.watch(WATCHED)
    for address in WATCHED:
        lab.call("/v1/addresses", {"address": address, "name": "web"})
    lab.settle()
    gaps: list[float] = []
    disturbed = 0
    _, first_term = lab.leadership()
    for number in range(rounds):
        lab.place(dict(zip(WATCHED, cycle(lab.hosts))))
        before = lab.held(WATCHED)
        leader, _ = lab.leadership()
        followers = sorted(set(before.values()) - {leader})
        victim = followers[number % len(followers)]
        its = [address for address in WATCHED if before[address] == victim]
        with killed(lab, victim) as began:
            lab.held(WATCHED, beside=(victim,))
            gaps.append(max(map(observer.arrival, its)) - began)
            require(all(map(lab.server, its)), "a client reaches every address that moved")
            # What the move has delayed shows within a sublease.
            time.sleep(0.5)
        lab.settle()
        others = sum(observer.silence(a, began) > 0 for a in WATCHED if a not in its)
        disturbed += others
        print(
            f"node {victim} is killed: its {len(its)} addresses are back after"
            f" {gaps[-1] * 1000:.0f} ms; {others} others paused; term {lab.leadership()[1]}"
        )
    elections = lab.leadership()[1] - first_term
    most = percentile(gaps, 100)
    print(f"median {percentile(gaps, 50)} ms, at most {most} ms, {elections} elections")
    require(most <= LIMIT_MS, f"all are back within {LIMIT_MS} ms")
    require(elections == 0, "there is no election")
    require(disturbed == 0, "the addresses of other nodes answer all the time")
