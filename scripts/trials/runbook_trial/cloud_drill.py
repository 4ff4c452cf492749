"""The hook and the readiness probe of ROUTED-NETWORKS.md, against a mock cloud API."""

import time

from nspawn import Failed, Machine, wait_until
from runbook import expect, rejected
from service_cluster import ServiceCluster, script

_SECTION = "A cloud API"
_ADDRESS, _PORT = "10.0.0.90", 8700
_HOOK = "etc/quoin/programs/cloud"


class CloudDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster = cluster
        self._api = f"http://{cluster.server.address}:{_PORT}"

    def run(self) -> None:
        cluster = self._cluster
        cluster.create()
        for host in cluster.hosts:
            (host.root / _HOOK).write_text(cluster.book.listings(_SECTION)[0])
            (host.root / _HOOK).chmod(0o755)
        with cluster.server.in_network(*script("mock_cloud.py"), cluster.server.address, _PORT):
            wait_until("the mock", lambda: cluster.client.run(f"curl {self._api}/log").status == 0)
            cluster.book.run(_SECTION)
            self._settled()
            cluster.book.run("A cloud load balancer")
            self._planned_move()
            self._stale_tokens()
            self._repair("with a standby")
            cluster.witness.must(
                f"kvctl address set {_ADDRESS} --nodes {cluster.node_id(self._settled())}"
            )
            self._repair("without a standby")
            self._new_definition()
            print("".join(f"    {line}\n" for line in self._log()), end="", flush=True)

    def _log(self) -> list[str]:
        return self._cluster.client.must(f"curl -fsS {self._api}/log").splitlines()

    def _token(self) -> int:
        """That of the last successful claim."""
        changes = map(str.split, self._log())
        return [int(words[2]) for words in changes if words[::3] == ["PUT", "200"]][-1]

    def _owner(self) -> str:
        return self._cluster.client.must(f"curl -fsS {self._api}/addresses/{_ADDRESS}")

    def _settled(self) -> Machine:
        """Waits until the API names the holder, on which alone the probe must succeed."""
        cluster = self._cluster
        wait_until(
            "the API to name the holder",
            lambda: [host.name for host in cluster.hosts_with(_ADDRESS)] == [self._owner()],
        )
        holder = cluster.holder(_ADDRESS)
        # The client has no credentials.
        for node in (node for node in cluster.nodes if node.is_on):
            probe = f"curl -sk -o /dev/null -w %{{http_code}} https://{node.address}:7379"
            status = cluster.client.must(f"{probe}/readyz/{_ADDRESS}")
            expect(status, "200" if node is holder else "503")
            expect(cluster.client.must(f"{probe}/v1/kv/secret"), "401")
        return holder

    def _planned_move(self) -> None:
        print("==> A planned move releases, and claims with a higher token", flush=True)
        holder, token = self._settled(), self._token()
        self._cluster.move(_ADDRESS, self._cluster.other_host(holder))
        self._settled()
        expect("\n".join(self._log()), f"DELETE {holder.name} {token} ")
        if self._token() <= token:
            raise Failed("the fencing token did not grow")

    def _stale_tokens(self) -> None:
        print("==> A former holder's late release and late claim are rejected", flush=True)
        former, token = self._settled(), self._token()
        former.cut_power()
        successor = self._settled()
        former.boot()
        release = f"DELETE {former.name} {token} 409"
        wait_until("the release after the crash", lambda: release in self._log())
        rejected(former, f"QUOIN_FENCING_TOKEN={token} /{_HOOK} claim {_ADDRESS} cloud", "409")
        self._cluster.wait_for_all_nodes()
        if self._owner() != successor.name or self._settled() is not successor:
            raise Failed("a stale token changed the assignment")

    def _repair(self, case: str) -> None:
        print(f"==> Verification repairs a changed assignment, {case}", flush=True)
        before, began = self._settled(), time.monotonic()
        self._cluster.client.must(f"curl -fsS -X POST {self._api}/addresses/{_ADDRESS}?host=other")
        wait_until("a repair", lambda: self._owner() != "other")
        seconds = time.monotonic() - began
        print(f"{before.name} -> {self._settled().name} after {seconds:.1f} s", flush=True)

    def _new_definition(self) -> None:
        print("==> Removal releases, and tokens still grow when the address returns", flush=True)
        token = self._token()
        self._cluster.witness.must(f"kvctl address rm {_ADDRESS}")
        wait_until("the release", lambda: not self._owner())
        self._cluster.book.run(_SECTION)
        self._settled()
        if self._token() <= token:
            raise Failed("the fencing token did not grow")
