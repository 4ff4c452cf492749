"""Our cluster as `kvctl cluster` makes it, asked at its virtual address."""

import json
import re
import shutil
import subprocess

from cluster import Cluster
from testbed.cluster import QuoinCluster

_VIRTUAL_HOST = "127.0.0.100"


class Quoin(Cluster, QuoinCluster):
    token_prefix = "Bearer "

    def __init__(self, directory, size, ports, programs, preload=None, environment=None, tls=False):
        settings = dict(environment or {})
        if preload:
            settings["LD_PRELOAD"] = str(preload)
        self._virtual = (_VIRTUAL_HOST, ports)
        vip = f"{_VIRTUAL_HOST}:{ports}"
        super().__init__(programs, directory, size, ports, settings, vip=vip, tls=tls)

    def _status(self, number):
        status = self.status(number)
        return status and status["node"]

    def term(self):
        return self._status(self.leader())["term"]

    def term_at(self, number: int) -> int:
        status = self._status(number)
        return status["term"] if status else 0

    def empty(self, number: int) -> None:
        node = self.nodes[number - 1]
        node.stop()
        for path in node.directory.iterdir():
            if path.name in ("node.yaml", "tls"):
                continue
            if path.is_dir():
                shutil.rmtree(path)
            else:
                path.unlink()

    def gauges(self, number: int) -> dict[str, float]:
        page = (self.ask(number, "GET", "/metrics") or b"").decode()
        metrics = dict(re.findall(r"^quoin_(\w+) (\S+)$", page, re.MULTILINE))
        found = {}
        if "store_bytes" in metrics:
            live, history = metrics["store_bytes"], metrics["store_history_bytes"]
            found["retained"] = float(live) + float(history)
        if "loop_cpu_max_seconds" in metrics:
            found["loop_ms"] = float(metrics["loop_cpu_max_seconds"]) * 1000
        return found

    def serving_address(self):
        return self._virtual

    def addresses_without(self, number):
        return [self._virtual]

    def put(self, client, key, value):
        return client.request("PUT", f"/v1/kv/{key}", value)[0] == 200

    def get(self, client, key):
        status, answer = client.request("GET", f"/v1/kv/{key}")
        return json.loads(answer)["value"] if status == 200 else None

    def revision_at(self, number):
        status = self._status(number)
        return status and status["revision"]

    def compact(self, number, revision):
        body = json.dumps({"revision": revision})
        return self.ask(number, "POST", "/v1/compact", body) is not None

    def addresses_given_up(self):
        return sum(node.output().count("releasing the VIP") for node in self.nodes)

    def lease_reads(self):
        page = self.ask(self.leader(), "GET", "/metrics")
        found = re.search(rb"^quoin_lease_reads_total (\S+)$", page, re.MULTILINE)
        return float(found[1])

    def count(self):
        answer = self.ask(self.leader(), "GET", "/v1/kv?prefix=key-&count_only=true")
        return json.loads(answer)["count"]

    def log_size(self):
        """Of the first node, which must be stopped: how many commands its log holds, and the bytes
        from the first of them to the last."""
        command = [str(self.programs / "kvctl"), "wal", "dump", "-o", "json"]
        command.append(str(self.directory / "n1"))
        dump = subprocess.run(command, check=True, capture_output=True, text=True).stdout
        count, segments = 0, {}
        for line in dump.splitlines():
            entry = json.loads(line)
            if entry["kind"] == "entry" and "document" in entry["does"]:
                count += 1
                segments.setdefault(entry["segment"], []).append(entry["offset"])
        return count, sum(max(offsets) - min(offsets) for offsets in segments.values())
