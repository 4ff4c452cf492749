"""A kube-apiserver on a plain Quoin node, and the controllers that the chart relies on."""

import http.client
import json
import os
import pathlib
import secrets
import shutil
import ssl

from nspawn import wait_until
from oci_runtime import Json, run
from testbed.cluster import QuoinCluster
from testbed.process import Process

NAMESPACE = "shop"
DOMAIN = f"{NAMESPACE}.svc.cluster.local"
# The name of the only Kubernetes node.
NODE = "trial"
SERVICE_NETWORK = "10.96.0.0/24"
_CONTROLLERS = (
    "statefulset,job,endpointslice,disruption,garbagecollector,serviceaccount,pvc-protection"
)


def request(
    address: str,
    port: int,
    line: str,
    body: str | None = None,
    headers: dict[str, str] | None = None,
    timeout: float = 10,
) -> tuple[int, bytes]:
    """HTTPS without verification, as a kubelet probes. The status is 0 if there is no response."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    connection = http.client.HTTPSConnection(address, port, timeout=timeout, context=context)
    method, path = line.split()
    try:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        return response.status, response.read()
    except (OSError, http.client.HTTPException):
        return 0, b""
    finally:
        connection.close()


def enter_work_directory(work: pathlib.Path) -> None:
    """Empties `work`, and makes it the home of kubectl and Helm."""
    shutil.rmtree(work, ignore_errors=True)
    work.mkdir()
    os.umask(0o022)
    # The user's own clusters, proxies and Helm settings must stay out of reach.
    path = os.environ["PATH"]
    os.environ.clear()
    os.environ.update(PATH=path, HOME=str(work), KUBECONFIG=str(work / "kubeconfig"))


class ControlPlane:
    """The API server listens on `address`."""

    def __init__(self, work: pathlib.Path, address: str) -> None:
        self._work = work
        self._address = address
        self._token = secrets.token_hex()
        self._processes: list[Process] = []

    def start(self, programs: pathlib.Path, *more_controllers: str) -> None:
        work = self._work
        store = QuoinCluster(programs, work / "store", size=1)
        self._processes += store.nodes
        store.start()
        run("openssl", "genrsa", "-out", work / "accounts.key")
        (work / "tokens").write_text(f"{self._token},admin,admin,system:masters\n")
        self.spawn(
            "kube-apiserver", "--etcd-servers=http://127.0.0.1:7381",
            f"--bind-address={self._address}", f"--advertise-address={self._address}",
            f"--cert-dir={work}", f"--token-auth-file={work}/tokens",
            "--kubelet-preferred-address-types=InternalIP",
            # No controller would remove the taint of a new node.
            "--disable-admission-plugins=TaintNodesByCondition",
            f"--service-cluster-ip-range={SERVICE_NETWORK}", "--service-account-issuer=trial",
            f"--service-account-key-file={work}/accounts.key",
            f"--service-account-signing-key-file={work}/accounts.key",
        )  # fmt: skip
        wait_until("kube-apiserver", lambda: self.call("GET /readyz")[0] == 200, 180)
        server = {
            "server": f"https://{self._address}:6443",
            "certificate-authority": "apiserver.crt",
        }
        context = {"cluster": "trial", "user": "admin", "namespace": NAMESPACE}
        configuration = {
            "clusters": [{"name": "trial", "cluster": server}],
            "users": [{"name": "admin", "user": {"token": self._token}}],
            "contexts": [{"name": "trial", "context": context}],
            "current-context": "trial",
        }
        pathlib.Path(os.environ["KUBECONFIG"]).write_text(json.dumps(configuration))
        controllers = ",".join([_CONTROLLERS, *more_controllers])
        self.spawn(
            "kube-controller-manager", f"--kubeconfig={os.environ['KUBECONFIG']}",
            "--leader-elect=false", "--secure-port=0", f"--controllers={controllers}",
        )  # fmt: skip
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        self.call("POST /api/v1/namespaces", {"metadata": {"name": NAMESPACE, "labels": labels}})
        self.call("POST /api/v1/nodes", {"metadata": {"name": NODE}})

    def spawn(self, program: str, *arguments: str) -> None:
        self._processes.append(Process([program, *arguments], self._work / f"{program}.log"))
        self._processes[-1].start()

    def call(self, line: str, body: Json | None = None) -> tuple[int, bytes]:
        kind = "merge-patch+json" if line.startswith("PATCH") else "json"
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": f"application/{kind}"}
        return request(self._address, 6443, line, json.dumps(body) if body else None, headers)

    def objects(self, kind: str, group: str = "api/v1") -> dict[str, Json]:
        items = json.loads(self.call(f"GET /{group}/namespaces/{NAMESPACE}/{kind}")[1])["items"]
        return {item["metadata"]["name"]: item for item in items}

    def close(self) -> None:
        for process in self._processes:
            process.kill()
