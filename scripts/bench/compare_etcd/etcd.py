"""etcd as its own documentation starts it: static cluster, defaults, every write fsynced."""

import base64
import json
import shutil

import certificates
from cluster import Cluster
from testbed.cluster import EtcdCluster


def _text(text):
    """The JSON gateway takes and gives bytes as base64."""
    return base64.b64encode(text.encode()).decode()


class Etcd(Cluster, EtcdCluster):
    # The gateway of etcd answers both on the client port: JSON by HTTP/1.1, gRPC by HTTP/2.

    def __init__(self, directory, size, ports, program, tls=False):
        # Only a limit: by default etcd refuses writes from 2 GB of history on.
        quota = ["--quota-backend-bytes", str(8 << 30)]
        super().__init__(program, directory, size, ports, tls=tls, flags=quota)
        security = certificates.secure_etcd(self) if tls else []
        for node in self.nodes:
            node.command += security

    def term(self):
        return int(self.status(self.leader())["raftTerm"])

    def term_at(self, number: int) -> int:
        status = self.status(number)
        return int(status["raftTerm"]) if status else 0

    def empty(self, number: int) -> None:
        """etcd cannot restart a member without its data: it must be removed and added again."""
        node = self.nodes[number - 1]
        other = number % self.size + 1
        members = self._change_members(other, "list", {})["members"]
        member = next(member["ID"] for member in members if member.get("name") == f"n{number}")
        node.stop()
        self._change_members(other, "remove", {"ID": member})
        shutil.rmtree(node.directory)
        self._change_members(other, "add", {"peerURLs": [self.peer_url(number)]})
        node.command[node.command.index("--initial-cluster-state") + 1] = "existing"

    def _change_members(self, number: int, verb: str, request: dict[str, object]) -> dict:
        """Retries, because etcd rejects a change until its peers have been connected for 5 s."""
        path = f"/v3/cluster/member/{verb}"
        return self.wait_until(path, lambda: self.call(number, "POST", path, request))

    def gauges(self, number: int) -> dict[str, float]:
        return {}

    def serving_address(self):
        return "127.0.0.1", self.client_port(self.leader_node().number)

    def addresses_without(self, number):
        return [(node.host, node.port) for node in self.nodes if node.number != number]

    def put(self, client, key, value):
        body = json.dumps({"key": _text(key), "value": _text(value)})
        return client.request("POST", "/v3/kv/put", body)[0] == 200

    def get(self, client, key):
        status, answer = client.request("POST", "/v3/kv/range", json.dumps({"key": _text(key)}))
        pairs = json.loads(answer).get("kvs") if status == 200 else None
        return base64.b64decode(pairs[0]["value"]).decode() if pairs else None

    def revision_at(self, number):
        status = self.status(number)
        return status and int(status["header"]["revision"])

    def compact(self, number, revision):
        body = json.dumps({"revision": revision})
        return self.ask(number, "POST", "/v3/kv/compaction", body) is not None

    def addresses_given_up(self):
        return None

    def count(self):
        body = {"key": _text("key-"), "range_end": _text("key."), "count_only": True}
        answer = self.ask(self.leader(), "POST", "/v3/kv/range", json.dumps(body))
        return int(json.loads(answer).get("count", 0))
