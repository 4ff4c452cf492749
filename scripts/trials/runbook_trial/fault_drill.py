"""Two HAProxy hosts and a witness under random faults: never two holders, never two units."""

import collections
import json
import random
import subprocess
import time
from collections.abc import Callable

from exemptions import check_exemption
from nspawn import Failed, Machine, isolation, partition, wait_until
from overlap_observer import Observations
from service_cluster import HOST_NAME_FRONTEND, SETUP, WEB, ServiceCluster, script

_FAULTS = 50
# HAProxy stops within milliseconds, which would hide a successor that does not wait for it.
_SLOW_STOP = "[Service]\nExecStop=/bin/sh -c 'sleep $$(cat /etc/haproxy/stop-delay)'\n"
# In seconds. With the last, the unit has to be killed.
_STOP_DELAYS = (0, 1, 60)
_NODE, _GUARD = "quoin-kvnode", "quoin-vipguard"


class FaultDrill:
    _observer: "subprocess.Popen[str]"

    def __init__(self, cluster: ServiceCluster, seed: int) -> None:
        self._cluster, self._seed = cluster, seed
        # Each gets a machine, and a duration in seconds for the faults that last.
        self._faults: dict[str, Callable[[Machine, float], object]] = {
            "kill kvnode": lambda node, _: node.kill(_NODE),
            "kill vipguard": lambda node, _: node.kill(_GUARD),
            "kill both": lambda node, _: node.kill(_GUARD, _NODE),
            "restart kvnode": lambda node, _: node.must(f"systemctl restart {_NODE}"),
            "restart vipguard": lambda node, _: node.must(f"systemctl restart {_GUARD}"),
            "reboot": self._reboot,
            "power off": self._power_off,
            "isolate": self._isolate,
            "drop incoming": self._drop_incoming,
            "cut one link": self._cut_one_link,
        }

    def run(self) -> None:
        cluster = self._cluster
        cluster.create(HOST_NAME_FRONTEND)
        self._count_commands()
        self._set_stop_delay(0)
        for host in cluster.hosts:
            (host.root / "etc/systemd/system/haproxy.service.d/slow.conf").write_text(_SLOW_STOP)
            host.must("systemctl daemon-reload")
        self._recover()
        lists = [host.unit_processes("haproxy") for host in cluster.hosts]
        observer = (*script("overlap_observer.py"), WEB, cluster.client.address, *lists)
        with cluster.client.in_network(*observer) as self._observer:
            self._check_observer()
            self._inject_faults()
            self._freeze()

    def _count_commands(self) -> None:
        commands = self._cluster.book.commands(SETUP)
        setups = collections.Counter(name for name, line in commands if "kvctl setup" in line)
        machine, service = 1 + max(setups.values()), len(commands) - setups.total()
        print(f"commands: {machine} a machine, with apt install; {service} for the service")
        if machine > 2 or service > 1:
            raise Failed("the setup takes too many commands")

    def _set_stop_delay(self, seconds: int) -> None:
        for host in self._cluster.hosts:
            (host.root / "etc/haproxy/stop-delay").write_text(str(seconds))

    def _observed(self) -> Observations:
        assert self._observer.stdin and self._observer.stdout
        print(file=self._observer.stdin, flush=True)
        return Observations(**json.loads(self._observer.stdout.readline()))

    def _recover(self) -> Machine:
        """Waits until all nodes are back and a client is served, and returns the holder."""
        cluster = self._cluster
        cluster.wait_for_all_nodes()
        wait_until("a response from HAProxy on the holder", cluster.serves_web)
        return cluster.holder(WEB)

    def _check_observer(self) -> None:
        print("==> The observer notices a second holder and a second unit", flush=True)
        cluster = self._cluster
        standby = cluster.other_host(cluster.holder(WEB))
        self._observed()
        # On the witness, because the standby's fence would hide the address.
        cluster.witness.must(f"ip a add {WEB}/32 dev eth0; sleep 0.05; ip a del {WEB}/32 dev eth0")
        permit = "/run/quoin-units/haproxy.service.held"
        standby.must(f"touch {permit}; systemctl start haproxy; systemctl stop haproxy")
        standby.must(f"rm {permit}")
        seen = self._observed()
        print(f"    {seen}", flush=True)
        if not (seen.double_arp and seen.double_ping and seen.double_unit):
            raise Failed("the observer missed an overlap")

    def _inject_faults(self) -> None:
        print(f"==> {_FAULTS} faults with seed {self._seed}", flush=True)
        cluster, dice = self._cluster, random.Random(self._seed)
        kinds = (list(self._faults) * _FAULTS)[:_FAULTS]
        dice.shuffle(kinds)
        holder, history = self._recover(), []
        self._observed()
        for number, kind in enumerate(kinds, 1):
            role = dice.choices(("holder", "standby", "witness"), (8, 1, 1))[0]
            standby = cluster.other_host(holder)
            target = {"holder": holder, "standby": standby, "witness": cluster.witness}[role]
            # From below the sublease to above the sublease plus the stop timeout.
            seconds, delay = dice.uniform(0.5, 8), dice.choice(_STOP_DELAYS)
            # Without this, the last survivor would both lead and hold nearly every time.
            leader = dice.choice((holder, standby))
            cluster.witness.run(f"kvctl leader move {cluster.node_id(leader)}")
            # A holder that is back in time would get the address again, which risks no overlap.
            order = f"{cluster.node_id(standby)},{cluster.node_id(holder)}"
            cluster.witness.must(f"kvctl address set {WEB} --nodes {order} --timeout 20s")
            self._set_stop_delay(delay)
            label = f"{number:2}. {kind}: {role} {target.name}, {cluster.leader().name} leads"
            print(f"{label}, {seconds:.1f} s, stop delay {delay} s", end="", flush=True)
            self._faults[kind](target, seconds)
            # The cluster must have noticed before it can be seen to recover.
            time.sleep(1)
            holder, seen = self._recover(), self._observed()
            print(f" -> {holder.name}", flush=True)
            if seen.double_arp or seen.double_ping or seen.double_unit:
                raise Failed(f"two holders or two units: {seen}")
            if not (seen.held and seen.running):
                raise Failed(f"the observer saw nothing: {seen}")
            history.append(seen)
        print(
            f"no overlap in {sum(seen.rounds for seen in history)} observations, at most "
            f"{max(seen.longest_pause for seen in history) * 1000:.0f} ms apart; the holder "
            f"changed {sum(seen.holder_changes for seen in history)} times",
            flush=True,
        )

    def _freeze(self) -> None:
        print("==> A frozen host keeps its process, but not the address", flush=True)
        self._set_stop_delay(_STOP_DELAYS[-1])
        holder = self._recover()
        with holder.frozen():
            wait_until("a successor", lambda: self._cluster.other_host(holder).runs("haproxy"))
            time.sleep(1)
            thawed = time.monotonic()
        self._recover()
        wait_until("the thawed host to stop the unit", lambda: not holder.runs("haproxy"), 3)
        seen = self._observed()
        if seen.double_arp or seen.double_ping:
            raise Failed(f"two holders: {seen}")
        if not (seen.held and seen.double_unit):
            raise Failed(f"the observer missed the holder or the frozen unit: {seen}")
        overlap = max(0.0, seen.last_double_unit - thawed)
        check_exemption("unit-on-thawed-host", round(overlap * 1000), 1)

    def _reboot(self, node: Machine, _: float) -> None:
        node.shut_down()
        node.boot()

    def _power_off(self, node: Machine, seconds: float) -> None:
        node.cut_power()
        time.sleep(seconds)
        node.boot()

    def _peers(self, node: Machine) -> list[Machine]:
        return [peer for peer in self._cluster.nodes if peer is not node]

    def _isolate(self, node: Machine, seconds: float) -> None:
        """The client still reaches both sides, so only the fence can prevent two holders."""
        with isolation(node, self._cluster.nodes):
            time.sleep(seconds)

    def _drop_incoming(self, node: Machine, seconds: float) -> None:
        with partition(*((peer, node) for peer in self._peers(node))):
            time.sleep(seconds)

    def _cut_one_link(self, node: Machine, seconds: float) -> None:
        with isolation(node, self._peers(node)[:1]):
            time.sleep(seconds)
