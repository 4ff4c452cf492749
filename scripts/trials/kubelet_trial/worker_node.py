"""A Kubernetes node in a guest, and the scheduler, cluster DNS and volumes that its pods need."""

import json
import os
import pathlib
import shutil
from dataclasses import dataclass

from control_plane import NAMESPACE, NODE, SERVICE_NETWORK, ControlPlane
from guest import CLIENT, Guest
from nspawn import Failed
from oci_runtime import Json, run
from worker_disk import MOUNT, PAUSE_IMAGE, WorkerDisk

REPLICAS = ("quoin-0", "quoin-1", "quoin-2")
_POD_NETWORK = "10.244.0.0/24"
_CONTAINERD = f"""
version = 2
root = "{MOUNT}/containerd"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{PAUSE_IMAGE}"
disable_apparmor = true
cni = {{ bin_dir = "{MOUNT}/bin", conf_dir = "{MOUNT}/cni" }}
"""
_CNI = {
    "cniVersion": "1.0.0",
    "name": "pods",
    "plugins": [
        {
            "type": "ptp",
            "ipam": {
                "type": "host-local",
                "subnet": _POD_NETWORK,
                "routes": [{"dst": "0.0.0.0/0"}],
            },
        }
    ],
}
_KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    # The API server has no client certificate, and the network is the trial's own.
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"},
    # Generating an RSA key is slow under emulation.
    "tlsCertFile": "apiserver.crt",
    "tlsPrivateKeyFile": "apiserver.key",
    "clusterDNS": [CLIENT],
    "clusterDomain": "cluster.local",
    "makeIPTablesUtilChains": False,
}
_START = f"""
# The emulator translates a program again for each address that it is loaded at.
sysctl -qw kernel.randomize_va_space=0 net.ipv4.ip_forward=1
mkdir {MOUNT} && mount /dev/vdb {MOUNT} && cd {MOUNT} || exit
PATH={MOUNT}/bin:$PATH
start() {{ setsid "$@" </dev/null &>"$1.log" & }}
start containerd --config=containerd.toml
until [ -S /run/containerd/containerd.sock ]; do sleep 1; done
node=(--kubeconfig=kubeconfig --hostname-override={NODE})
start kubelet "${{node[@]}}" --config=kubelet.json --node-ip=$1
start kube-proxy "${{node[@]}}" --proxy-mode=nftables
"""


@dataclass(frozen=True)
class RunningPod:
    name: str
    uid: str
    address: str

    def execute(self, *command: str, typed: str = "") -> str:
        options = ["--stdin"] if typed else []
        return run("kubectl", "exec", *options, self.name, "--", *command, typed=typed)


class WorkerNode:
    def __init__(
        self, api: ControlPlane, disk: WorkerDisk, image: pathlib.Path, work: pathlib.Path
    ) -> None:
        self._api, self._work = api, work
        self._start_services()
        self._configure(disk.tree)
        for replica in REPLICAS:
            self.attach_volumes(replica)
            for claim in (f"data-{replica}", f"backups-{replica}"):
                (disk.tree / "volumes" / claim).mkdir(parents=True)
                self._add_volume(claim, replica)
        drive = ["-drive", f"file={disk.write()},format=raw,if=virtio,cache=unsafe"]
        # The scheduler needs room for the chart's default requests.
        self.guest = Guest(2, image, work, memory_mib=4096, options=drive)
        for destination in (_POD_NETWORK, SERVICE_NETWORK):
            run("ip", "route", "add", destination, "via", self.guest.address)

    def _start_services(self) -> None:
        access = os.environ["KUBECONFIG"]
        options = "--leader-elect=false", "--secure-port=0"
        self._api.spawn("kube-scheduler", f"--kubeconfig={access}", *options)
        zones = self._work / "Corefile"
        plugin = f"kubernetes cluster.local {{\n kubeconfig {access} trial\n }}"
        zones.write_text(f". {{\n bind {CLIENT}\n {plugin}\n}}\n")
        self._api.spawn("coredns", f"-conf={zones}")

    def _configure(self, tree: pathlib.Path) -> None:
        for name in ("kubeconfig", "apiserver.crt", "apiserver.key"):
            shutil.copy(self._work / name, tree)
        (tree / "containerd.toml").write_text(_CONTAINERD)
        (tree / "kubelet.json").write_text(json.dumps(_KUBELET))
        (tree / "cni").mkdir()
        (tree / "cni/pods.conflist").write_text(json.dumps(_CNI))

    def _add_volume(self, claim: str, label: str) -> None:
        nodes = [{"matchExpressions": [{"key": label, "operator": "Exists"}]}]
        spec = {
            "accessModes": ["ReadWriteOnce"],
            "capacity": {"storage": "16Gi"},
            "claimRef": {"namespace": NAMESPACE, "name": claim},
            "local": {"path": f"{MOUNT}/volumes/{claim}"},
            "nodeAffinity": {"required": {"nodeSelectorTerms": nodes}},
        }
        volume = {"metadata": {"name": claim}, "spec": spec}
        status, response = self._api.call("POST /api/v1/persistentvolumes", volume)
        if status != 201:
            raise Failed(f"cannot create the volume {claim}: {response!r}")

    def attach_volumes(self, replica: str) -> None:
        run("kubectl", "label", "node", NODE, f"{replica}=attached")

    def detach_volumes(self, replica: str) -> None:
        """The replica's next pod stays pending, as if the machine with its disks were down."""
        run("kubectl", "label", "node", NODE, f"{replica}-")

    def start(self) -> None:
        self.guest.boot()
        self.guest.must(f"set -- {self.guest.address}\n{_START}")

    def pods(self) -> dict[str, Json]:
        return {name: pod for name, pod in self._api.objects("pods").items() if name in REPLICAS}

    def replicas(self) -> dict[str, RunningPod]:
        """The replicas whose pods have an address and are not being deleted."""
        return {
            name: RunningPod(name, pod["metadata"]["uid"], pod["status"]["podIP"])
            for name, pod in self.pods().items()
            if "podIP" in pod["status"] and "deletionTimestamp" not in pod["metadata"]
        }

    def save_logs(self) -> None:
        """Copies the guest's logs and the cluster's events into the work directory."""
        (self._work / "events.log").write_text(run("kubectl", "get", "events"))
        logs = self.guest.run(f"tail -n 500 {MOUNT}/*.log /var/log/pods/*/*/*.log", seconds=60)
        (self._work / "guest.log").write_text(logs.text)

    def close(self) -> None:
        self.guest.cut_power()
