"""Creates and scales deployments through the control plane's address.

usage: kubernetes_load.py PKI FIRST COUNT

Creates deployments FIRST to FIRST + COUNT - 1 with one replica, and scales each to two. Keeps
writing until its input ends, so that the load outlasts a fault. Returns when every deployment so
far has two pods, which the scheduler has bound. Like kubectl's users, it repeats a request that
fails, and prints how many did.
"""

import base64
import concurrent.futures
import http.client
import json
import pathlib
import re
import select
import ssl
import sys
import time
from typing import Any

_DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
_REQUEST_SECONDS, _SETTLE_SECONDS = 60, 300


class APIServer:
    def __init__(self, directory: pathlib.Path) -> None:
        kubeconfig = (directory / "super-admin.conf").read_text()
        parts = re.findall(r"client-(?:certificate|key)-data: (\S+)", kubeconfig)
        identity = directory / "super-admin.pem"
        identity.write_bytes(b"".join(map(base64.b64decode, parts)))
        self._tls = ssl.create_default_context(cafile=directory / "pki/ca.crt")
        self._tls.load_cert_chain(identity)
        self._address = re.findall(r"server: https://(\S+)", kubeconfig)[0]
        self.failures: list[str] = []
        self.slowest = 0.0

    def call(self, method: str, path: str, body: object = None) -> Any:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        data = json.dumps(body) if body else None
        began, is_repeated = time.monotonic(), False
        while time.monotonic() < began + _REQUEST_SECONDS:
            server = http.client.HTTPSConnection(self._address, context=self._tls, timeout=20)
            try:
                server.request(method, path, data, {"Content-Type": kind})
                response = server.getresponse()
                text = response.read()
                if response.status < 300 or (response.status == 409 and is_repeated):
                    self.slowest = max(self.slowest, time.monotonic() - began)
                    return json.loads(text)
                self.failures.append(f"{response.status} {text[:200]!r}")
            except (OSError, http.client.HTTPException) as error:
                self.failures.append(repr(error))
            finally:
                server.close()
            is_repeated = True
            time.sleep(0.5)
        sys.exit(f"error: {method} {path}: {self.failures[-1]}")


def _deploy(server: APIServer, number: int) -> None:
    name = f"app-{number}"
    # Without a kubelet, the node is never ready.
    pod = {"containers": [{"name": "app", "image": "app"}], "tolerations": [{"operator": "Exists"}]}
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    spec = {"selector": {"matchLabels": {"app": name}}, "template": template}
    server.call("POST", _DEPLOYMENTS, {"metadata": {"name": name}, "spec": spec})
    server.call("PATCH", f"{_DEPLOYMENTS}/{name}/scale", {"spec": {"replicas": 2}})


def _is_settled(server: APIServer, total: int) -> bool:
    deployments = server.call("GET", _DEPLOYMENTS)["items"]
    if [item["status"].get("replicas") for item in deployments] != [2] * total:
        return False
    pods = server.call("GET", "/api/v1/namespaces/default/pods")["items"]
    return [pod["spec"].get("nodeName") for pod in pods] == ["worker"] * 2 * total


def main() -> None:
    server = APIServer(pathlib.Path(sys.argv[1]))
    first, count = map(int, sys.argv[2:])
    began = time.monotonic()
    if first == 0:
        room = {"pods": "10000", "cpu": "64", "memory": "64Gi"}
        node = {"metadata": {"name": "worker"}, "status": {"capacity": room, "allocatable": room}}
        server.call("POST", "/api/v1/nodes", node)
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        futures = []
        for number in range(first, first + count):
            futures.append(pool.submit(_deploy, server, number))
            # Spreads the writes over the fault.
            time.sleep(0.1)
        for future in futures:
            future.result()
    while not select.select([sys.stdin], [], [], 0.1)[0]:
        change = {"metadata": {"annotations": {"written": str(time.time())}}}
        server.call("PATCH", f"{_DEPLOYMENTS}/app-{first}", change)
    deadline = time.monotonic() + _SETTLE_SECONDS
    while not _is_settled(server, first + count):
        if time.monotonic() > deadline:
            sys.exit("error: not every deployment has two scheduled pods")
        time.sleep(3)
    print(
        f"{first + count} deployments after {time.monotonic() - began:.0f} s; slowest request "
        f"{server.slowest:.1f} s; {len(server.failures)} repeated: {set(server.failures) or ''}"
    )


if __name__ == "__main__":
    main()
