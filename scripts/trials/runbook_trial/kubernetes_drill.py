"""KUBERNETES.md's control plane, under load through an upgrade and Quoin's faults.

kubeadm writes the certificates and the static pods. No kubelet runs, so systemd starts the pods'
commands, and no container is ever started.
"""

import contextlib
import re
import shlex
import shutil
import time
from collections.abc import Iterator

import slow_disk
from nspawn import Failed, Machine, wait_until
from service_cluster import RELEASE, ServiceCluster, script
from testbed.skips import report_skip

_BATCH = 250
# With the default rates, the controllers would need ten minutes.
_FASTER = " --kube-api-qps=300 --kube-api-burst=300"
_COMPONENTS = {"kube-apiserver": "", "kube-controller-manager": _FASTER, "kube-scheduler": _FASTER}


class KubernetesDrill:
    def __init__(self, cluster: ServiceCluster) -> None:
        self._cluster = cluster
        self._book = cluster.book.of("guides/KUBERNETES.md", "guides/UPGRADING.md")
        self._deployments = 0

    def run(self) -> None:
        cluster = self._cluster
        if not cluster.can_install(RELEASE):
            report_skip(f"the Kubernetes trial: needs {RELEASE} in git and in QUOIN_RELEASED")
            return
        self._create()
        with self._load("A rolling upgrade from 0.4.0"):
            self._book.run("Upgrade the nodes")
            self._book.run("Raise the feature level")
        with self._load("Three leader moves"):
            for _ in range(3):
                cluster.witness.must("kvctl leader move")
                time.sleep(3)
        with self._load("The leader is killed, and so is the node that holds the address"):
            cluster.leader().kill("quoin-kvnode")
            time.sleep(5)
            cluster.wait_for_standby("10.0.0.160")
            cluster.holder("10.0.0.160").kill("quoin-kvnode")
        with self._load("The leader's disk takes 400 ms for a sync"):
            leader = cluster.leader()
            with slow_disk.slow(leader):
                wait_until("another leader", lambda: cluster.leader() is not leader, 90)
        self._book.run("Check the control plane")

    def _create(self) -> None:
        cluster, book = self._cluster, self._book
        for node in cluster.nodes:
            node.must("dpkg --purge quoin")
            cluster.install(node, RELEASE)
            slow_disk.prepare(node)
            # kubeadm takes a host's address from its default route.
            node.must(f"ip route add default via {cluster.server.address}")
        cluster.create_voters()
        for host in cluster.hosts:
            for program in ("kubeadm", *_COMPONENTS):
                shutil.copy(shutil.which(program) or program, host.root / "usr/bin")
            configuration = book.listings("Configure kubeadm")[0]
            (host.root / "root/kubeadm.yaml").write_text(configuration)
        book.run("Let the API servers log in")
        for node in cluster.nodes:
            node.must("cp /mnt/offsite/kubernetes.pem /etc/quoin")
            with (node.root / "etc/quoin/node.yaml").open("a") as settings:
                settings.write(book.listings("Let the API servers log in")[0])
            node.must("systemctl restart quoin-kvnode && kvctl cluster wait --timeout 30s")
        book.run("Add the control plane's address")
        n1, n2 = cluster.hosts
        self._start(n1)
        # What kubeadm join --control-plane copies.
        shutil.copytree(
            n1.root / "etc/kubernetes/pki", n2.root / "etc/kubernetes/pki",
            ignore=shutil.ignore_patterns("apiserver.*"),
        )  # fmt: skip
        self._start(n2)
        cluster.wait_for_standby("10.0.0.160")

    def _start(self, host: Machine) -> None:
        print(f"==> The control plane starts on {host.name}", flush=True)
        for phase in ("certs", "kubeconfig", "control-plane"):
            host.must(f"kubeadm init phase {phase} all --config kubeadm.yaml")
        for name, options in _COMPONENTS.items():
            pod = (host.root / f"etc/kubernetes/manifests/{name}.yaml").read_text()
            flags = shlex.join(re.findall(r"(?m)^    - (--.+)$", pod))
            host.must(f"systemd-run --unit {name} {name} {flags}{options}")
            ready = f"curl -fsk https://{host.address}:6443/readyz"
            wait_until("kube-apiserver", lambda: host.run(ready).status == 0, 120)  # noqa: B023

    @contextlib.contextmanager
    def _load(self, title: str) -> Iterator[None]:
        """No component may exit meanwhile, as one does that loses its leader election."""
        print(f"==> {title}", flush=True)
        cluster = self._cluster
        files = cluster.hosts[0].root / "etc/kubernetes"
        words = (*script("kubernetes_load.py"), files, self._deployments, _BATCH)
        with cluster.client.in_network(*words) as load:
            time.sleep(3)
            yield
            print(f"    {load.communicate()[0]}", end="", flush=True)
            if load.returncode != 0:
                raise Failed(f"{title}: the deployments are incomplete")
        self._deployments += _BATCH
        for host in cluster.hosts:
            for name in _COMPONENTS:
                if not host.runs(name):
                    journal = host.run(f"journalctl -n 9 -u {name}").text
                    raise Failed(f"{name} has exited:\n{journal}")
        cluster.witness.must("kvctl cluster wait --timeout 60s")
