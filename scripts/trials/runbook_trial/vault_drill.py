"""VAULT.md: two Vault servers in HA mode, through the loss of Quoin's leader and of their own."""

import json
import shutil
from collections.abc import Sequence

from nspawn import Failed, Machine, wait_until
from runbook import PASSWORD
from service_cluster import ServiceCluster

_SECTION = "Configure Vault"
_LISTENER = """
listener "tcp" {{
  address = "{0}:8200"
  tls_disable = true
}}
api_addr = "http://{0}:8200"
cluster_addr = "https://{0}:8201"
disable_mlock = true
"""


class VaultDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster, self._book = cluster, cluster.book.of("guides/VAULT.md")
        self._token = ""

    def run(self) -> None:
        cluster = self._cluster
        servers = (cluster.server, cluster.client)
        cluster.create_voters()
        self._book.run("Create Vault's user")
        self._start(servers)
        active, standby = servers
        self._call(active, "POST", "sys/mounts/secret", {"type": "kv"})
        print("==> Quoin's leader is killed, and then loses power, while Vault writes", flush=True)
        writer = cluster.client.start(
            "for i in $(seq 20000); do [ -e stop ] && break; curl -fsL -m 20 -d "
            f"""'{{"n":'$i'}}' -H 'X-Vault-Token: {self._token}' """
            f"http://{standby.address}:8200/v1/secret/$i "
            "&& echo $i >>done || echo $i >>failed; done"
        )
        self._wait_for_writes()
        cluster.leader().kill("quoin-kvnode")
        self._require_same_server(servers)
        cluster.wait_for_all_nodes()
        leader = cluster.leader()
        leader.cut_power()
        self._require_same_server(servers)
        cluster.client.must("touch stop failed")
        writer.communicate()
        failures = len(cluster.client.must("cat failed").split())
        print(f"    {len(self._written())} writes succeeded and {failures} failed", flush=True)
        if failures > 2:
            raise Failed("more than the write in flight at each fault has failed")
        print("==> The active Vault is killed, and the standby has every secret", flush=True)
        active.kill("vault")
        wait_until("the standby to take over", lambda: self._is_active(standby), 60)
        for number in self._written():
            if f'"data":{{"n":{number}}}' not in self._call(standby, "GET", f"secret/{number}"):
                raise Failed(f"secret/{number} has changed")
        leader.boot()
        cluster.wait_for_all_nodes()
        self._book.run("Check the result")

    def _require_same_server(self, servers: Sequence[Machine]) -> None:
        self._wait_for_writes()
        if [self._is_active(server) for server in servers] != [True, False]:
            raise Failed("Vault's active server has changed")

    def _start(self, servers: Sequence[Machine]) -> None:
        storage = self._book.listings(_SECTION)[0].replace("PASSWORD", PASSWORD)
        key = ""
        for server in servers:
            home = server.root / "etc/vault.d"
            home.mkdir()
            (home / "vault.hcl").write_text(storage + _LISTENER.format(server.address))
            shutil.copy(self._cluster.nodes[0].root / "var/lib/quoin/n1/tls/authority.pem", home)
            shutil.copy(shutil.which("vault") or "vault", server.root / "usr/bin")
            server.must("systemd-run --unit vault vault server -config /etc/vault.d/vault.hcl")
            self._wait_for_health(server, "501", "503")
            if not key:
                shares = {"secret_shares": 1, "secret_threshold": 1}
                created = json.loads(self._call(server, "PUT", "sys/init", shares))
                key, self._token = created["keys"][0], created["root_token"]
            self._call(server, "PUT", "sys/unseal", {"key": key})
            self._wait_for_health(server, "200" if server is servers[0] else "429")

    def _call(self, server: Machine, method: str, path: str, body: object = None) -> str:
        data = f"-d '{json.dumps(body)}'" if body else ""
        return server.must(
            f"curl -sS --fail-with-body -X {method} {data} -H 'X-Vault-Token: {self._token}' "
            f"http://{server.address}:8200/v1/{path}"
        )

    def _health(self, server: Machine) -> str:
        url = f"http://{server.address}:8200/v1/sys/health"
        return server.run(f"curl -s -m 5 -o /dev/null -w '%{{http_code}}' {url}").text

    def _is_active(self, server: Machine) -> bool:
        return self._health(server) == "200"

    def _wait_for_health(self, server: Machine, *codes: str) -> None:
        wait_until(f"{codes} from {server.name}", lambda: self._health(server) in codes, 60)

    def _written(self) -> list[str]:
        return self._cluster.client.must("touch done && cat done").split()

    def _wait_for_writes(self) -> None:
        goal = len(self._written()) + 50
        wait_until("50 more writes", lambda: len(self._written()) >= goal, 60)
