"""The BIRD recipe of ROUTED-NETWORKS.md: the router's route follows the holder."""

import contextlib
import datetime
import time
from collections.abc import Callable, Iterator

from nspawn import Failed, Machine, isolation, wait_until
from service_cluster import ServiceCluster

_SECTION = "BGP with BIRD"
_ADDRESS = "192.0.2.80"
_ROUNDS = 3
# Far below BGP's hold time of 240 s, which is what a dead host would cost without BFD.
_LIMIT_SECONDS = 10
# Injects a fault into the holder on entry, and repairs it on exit.
_Fault = Callable[[Machine], contextlib.AbstractContextManager[None]]


@contextlib.contextmanager
def _monitor(machine: Machine, kind: str, text: str) -> Iterator[Callable[[], float]]:
    """Yields a function that waits for a new address or route with `text`, and returns its time."""
    command = ("timeout", 60, "nice", "-n", -20, "ip", "-4", "-tshort", "monitor", kind)
    with machine.in_network(*command) as process:

        def first() -> float:
            for line in process.stdout or ():
                if text in line and "Deleted" not in line:
                    return datetime.datetime.fromisoformat(line[1 : line.index("]")]).timestamp()
            raise Failed(f"{machine.name} got no {kind} '{text}'")

        try:
            yield first
        finally:
            # timeout passes this signal on.
            process.terminate()
            process.wait()


class BirdDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster, self._router = cluster, cluster.server

    def run(self) -> None:
        cluster, router = self._cluster, self._router
        cluster.create()
        for_hosts, for_router = cluster.book.listings(_SECTION)
        for machine in (*cluster.hosts, router):
            cluster.install(machine, "bird2")
            text = for_router if machine is router else for_hosts
            (machine.root / "etc/bird/bird.conf").write_text(text)
        # A redirect would let the client bypass the router, which shares its segment.
        router.must("cd /proc/sys/net/ipv4; echo 0 | tee conf/*/send_redirects; echo 1 >ip_forward")
        router.must("birdc configure")
        cluster.client.must(f"ip route add 192.0.2.0/24 via {router.address}")
        cluster.book.run(_SECTION)
        # With each fault, whether the holder is also the leader, which adds an election.
        faults: dict[str, tuple[_Fault, bool]] = {
            "planned move, from the start of kvctl": (self._move, False),
            "kvnode killed on a follower": (self._kill, False),
            "kvnode killed on the leader": (self._kill, True),
            "host dead": (self._power_off, True),
            "host partitioned from its peers": (self._isolate, True),
        }
        print("==> Milliseconds until the router has the new route (since the claim)", flush=True)
        for name, fault in faults.items():
            runs = sorted(self._measure(*fault) for _ in range(_ROUNDS))
            figures = ", ".join(f"{total:.0f} ({routing:.0f})" for total, routing in runs)
            print(f"    {name}: {figures}", flush=True)
        cluster.witness.must(f"kvctl address rm {_ADDRESS}")
        wait_until("the route to go", lambda: not router.must("ip route show proto bird"))

    def _settled(self) -> Machine:
        cluster = self._cluster
        cluster.wait_for_all_nodes()
        for session in ("bfd sessions", "protocols"):
            state = "Established" if session == "protocols" else " Up "
            self._wait_for_router(f"birdc show {session} | grep -c '{state}'", "2\n")
        holder = cluster.holder(_ADDRESS)
        self._wait_for_router("ip route show proto bird", f"{_ADDRESS} via {holder.address} ")
        self._check_client(holder)
        return holder

    def _wait_for_router(self, command: str, text: str) -> None:
        wait_until(f"'{text}' from {command}", lambda: text in self._router.run(command).text)

    def _check_client(self, holder: Machine) -> None:
        with self._cluster.traffic(holder, "serve", 8081):
            probe = f"echo | curl -s -m 0.5 telnet://{_ADDRESS}:8081"
            client = self._cluster.client
            wait_until("a response through the router", lambda: "8081" in client.run(probe).text)

    def _measure(self, fault: _Fault, leads: bool) -> tuple[float, float]:
        """Milliseconds until the route leads to the successor: from the fault, and its claim."""
        holder = self._settled()
        successor = self._cluster.other_host(holder)
        leader = holder if leads else successor
        self._cluster.witness.must(f"kvctl leader move {self._cluster.node_id(leader)}")
        with (
            _monitor(self._router, "route", f"{_ADDRESS} via {successor.address} ") as route,
            _monitor(successor, "address", f" {_ADDRESS}/32") as claim,
        ):
            # The monitors must have subscribed, and a new leader must know the nodes' health.
            time.sleep(2)
            began = time.time()
            with fault(holder):
                claimed, routed = claim(), route()
                self._check_client(successor)
        if routed - began > _LIMIT_SECONDS:
            raise Failed(f"the route took {routed - began:.1f} s")
        return (routed - began) * 1000, (routed - claimed) * 1000

    @contextlib.contextmanager
    def _move(self, holder: Machine) -> Iterator[None]:
        self._cluster.move(_ADDRESS, self._cluster.other_host(holder))
        yield

    @contextlib.contextmanager
    def _kill(self, holder: Machine) -> Iterator[None]:
        holder.kill("quoin-kvnode")
        yield

    @contextlib.contextmanager
    def _power_off(self, holder: Machine) -> Iterator[None]:
        holder.cut_power()
        yield
        holder.boot()

    def _isolate(self, holder: Machine) -> contextlib.AbstractContextManager[None]:
        """Its BGP session stays up, so only the removal of the address withdraws the route."""
        return isolation(holder, self._cluster.nodes)
