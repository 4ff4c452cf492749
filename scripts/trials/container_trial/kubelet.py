"""Stands in for the scheduler, the kubelet, a volume provisioner and cluster DNS.

A replica that exits ends the trial, because no drill should make one exit.
"""

import base64
import os
import pathlib
import signal
import sys
import threading
import time
from dataclasses import dataclass, field

from control_plane import DOMAIN, NAMESPACE, NODE, ControlPlane, request
from nspawn import Failed
from oci_runtime import Container, Json, Options, Runtime, run

_PODS = f"/api/v1/namespaces/{NAMESPACE}/pods"


@dataclass
class Pod:
    name: str
    spec: Json
    container: Container
    # For each probe that has passed, how often it has failed since.
    failures: dict[str, int] = field(default_factory=dict)
    kill_at: float | None = None
    reported: Json | None = None

    def passes(self, probe: str) -> bool:
        limit: int = self.spec["containers"][0].get(probe, {}).get("failureThreshold", 0)
        return self.failures.get(probe, limit) < limit

    def probe(self, name: str) -> None:
        """Repeats a probe until the container exits, or until the startup probe has passed."""
        container = self.spec["containers"][0]
        probe = container[name]
        ports = {port["name"]: port["containerPort"] for port in container["ports"]}
        port, path = ports[probe["httpGet"]["port"]], probe["httpGet"]["path"]
        while self.container.exit_status is None:
            timeout = probe["timeoutSeconds"]
            if request(self.container.address, port, f"GET {path}", timeout=timeout)[0] == 200:
                self.failures[name] = 0
            elif name in self.failures:
                self.failures[name] += 1
            if name == "startupProbe" and self.passes(name):
                self.failures["livenessProbe"] = 0
                self.start_probes("livenessProbe", "readinessProbe")
                return
            time.sleep(probe["periodSeconds"])

    def start_probes(self, *names: str) -> None:
        for name in names:
            if name in self.spec["containers"][0]:
                threading.Thread(target=self.probe, args=[name], daemon=True).start()


class Kubelet:
    def __init__(self, api: ControlPlane, runtime: Runtime) -> None:
        self._api = api
        self._runtime = runtime
        self._pods: dict[str, Pod] = {}
        # The names of pods that must not start yet.
        self.held: set[str] = set()
        self.jobs_run = 0
        # The output of each hook that has failed.
        self.job_errors: list[str] = []
        self._lock = threading.Lock()
        self._closed = threading.Event()
        self._thread = threading.Thread(target=self._work, daemon=True)
        self._thread.start()

    def replicas(self) -> dict[str, Container]:
        return {
            pod.name: pod.container
            for pod in list(self._pods.values())
            if pod.spec["restartPolicy"] == "Always" and pod.container.exit_status is None
        }

    def cut_power(self, *names: str) -> None:
        """Kills the pods. They start again, with new addresses, unless they are held."""
        with self._lock:
            for uid, pod in list(self._pods.items()):
                if pod.name in names:
                    self._pods.pop(uid).container.remove()
                    unready = {"conditions": [{"type": "Ready", "status": "False"}]}
                    self._api.call(f"PATCH {_PODS}/{pod.name}/status", {"status": unready})

    def volume(self, claim: Json) -> pathlib.Path:
        return self._runtime.work / f"{claim['metadata']['name']}-{claim['metadata']['uid']}"

    def close(self) -> None:
        self._closed.set()
        self._thread.join()

    def _work(self) -> None:
        try:
            while not self._closed.wait(0.2):
                with self._lock:
                    for item in self._api.objects("pods").values():
                        self._reconcile(item)
                self._publish_names()
        except Exception as error:
            print(f"error: {error}" if isinstance(error, Failed) else repr(error), file=sys.stderr)
            # The main thread may be waiting for Helm.
            os.kill(os.getpid(), signal.SIGTERM)

    def _reconcile(self, item: Json) -> None:
        metadata = item["metadata"]
        name, uid = metadata["name"], metadata["uid"]
        pod = self._pods.get(uid)
        if "deletionTimestamp" in metadata:
            if pod is None or self._terminate(pod):
                self._pods.pop(uid, None)
                at_once = {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}}
                self._api.call(f"DELETE {_PODS}/{name}", at_once)
        elif pod:
            self._report(pod)
        elif name not in self.held:
            self._start(item)

    def _terminate(self, pod: Pod) -> bool:
        if pod.container.exit_status is not None:
            pod.container.remove()
            return True
        if pod.kill_at is None:
            if pod.container.signal("TERM"):
                pod.kill_at = time.monotonic() + pod.spec["terminationGracePeriodSeconds"]
        elif time.monotonic() > pod.kill_at:
            raise Failed(f"{pod.name} did not exit within its grace period")
        return False

    def _start(self, item: Json) -> None:
        name, uid, spec = item["metadata"]["name"], item["metadata"]["uid"], item["spec"]
        (container,) = spec["containers"]
        if container["image"] != self._runtime.image:
            raise Failed(f"the chart uses {container['image']}, not {self._runtime.image}")
        security = spec["securityContext"]
        volumes = {v["name"]: self._prepare(v, uid, security["fsGroup"]) for v in spec["volumes"]}
        mounts = []
        for mount in container["volumeMounts"]:
            source = volumes[mount["name"]]
            if source is None:
                # As the scheduler does. The update makes the StatefulSet recreate a missing claim.
                status = {"message": f"no volume {mount['name']} at {int(time.time())}"}
                self._api.call(f"PATCH {_PODS}/{name}/status", {"status": status})
                return
            mounts.append((source, mount["mountPath"], mount.get("readOnly", False)))
        binding = {"metadata": {"name": name}, "target": {"name": NODE}}
        self._api.call(f"POST {_PODS}/{name}/binding", binding)
        limit = container["resources"]["limits"]["memory"]
        options = Options(
            hostname=spec.get("hostname", name),
            read_only=container["securityContext"]["readOnlyRootFilesystem"],
            command=container["command"],
            user={
                "uid": security["runAsUser"],
                "gid": security["runAsGroup"],
                "additionalGids": [security["fsGroup"]],
            },
            environment={entry["name"]: entry["value"] for entry in container.get("env", [])},
            mounts=mounts,
            memory_limit=int(limit[:-2]) << {"Mi": 20, "Gi": 30}[limit[-2:]],
        )
        self._pods[uid] = Pod(name, spec, Container(self._runtime, options))
        self._pods[uid].start_probes("startupProbe")
        self.jobs_run += spec["restartPolicy"] == "Never"

    def _prepare(self, volume: Json, uid: str, group: int) -> pathlib.Path | None:
        """The volume's directory, or None if its claim is not usable yet."""
        if "persistentVolumeClaim" in volume:
            claims = self._api.objects("persistentvolumeclaims")
            claim = claims.get(volume["persistentVolumeClaim"]["claimName"])
            if claim is None or "deletionTimestamp" in claim["metadata"]:
                return None
            path = self.volume(claim)
            (path / "lost+found").mkdir(parents=True, exist_ok=True)
            # At every start, as with storage drivers that ignore fsGroupChangePolicy.
            run("chgrp", "-R", group, path)
            run("chmod", "-R", "g+rwX", path)
            run("find", path, "-type", "d", "-exec", "chmod", "g+s", "{}", "+")
            return path
        if "secret" in volume:
            source = volume["secret"]
            data = self._api.objects("secrets")[source["secretName"]]["data"]
            files = {name: base64.b64decode(text) for name, text in data.items()}
        else:
            source = volume["configMap"]
            data = self._api.objects("configmaps")[source["name"]]["data"]
            files = {name: text.encode() for name, text in data.items()}
        path = self._runtime.work / f"{volume['name']}-{uid}"
        (path / "..data").mkdir(parents=True, exist_ok=True)
        for name, content in files.items():
            file = path / "..data" / name
            file.write_bytes(content)
            file.chmod(source["defaultMode"])
            os.chown(file, 0, group)
            if not (path / name).exists():
                (path / name).symlink_to(f"..data/{name}")
        return path

    def _report(self, pod: Pod) -> None:
        code, address = pod.container.exit_status, pod.container.address
        is_ready = code is None and pod.passes("readinessProbe")
        if pod.passes("startupProbe") and not pod.passes("livenessProbe"):
            raise Failed(f"{pod.name} failed its liveness probe")
        status = {
            "phase": {None: "Running", 0: "Succeeded"}.get(code, "Failed"),
            "podIP": address,
            "podIPs": [{"ip": address}],
            "conditions": [{"type": "Ready", "status": str(is_ready)}],
        }
        if status == pod.reported:
            return
        if code is not None and pod.spec["restartPolicy"] == "Always":
            raise Failed(f"{pod.name} exited with {code}:\n{pod.container.log.read_text()}")
        if code:
            self.job_errors.append(pod.container.log.read_text())
        if self._api.call(f"PATCH {_PODS}/{pod.name}/status", {"status": status})[0] == 200:
            pod.reported = status

    def _publish_names(self) -> None:
        """A Service's name resolves to its ready pods, because there is no kube-proxy."""
        names: dict[str, list[str]] = {}
        for item in self._api.objects("endpointslices", "apis/discovery.k8s.io/v1").values():
            service = f"{item['metadata']['labels']['kubernetes.io/service-name']}.{DOMAIN}"
            for endpoint in item["endpoints"] or []:
                if endpoint["conditions"]["ready"]:
                    name = (
                        f"{endpoint['hostname']}.{service}" if "hostname" in endpoint else service
                    )
                    names.setdefault(name, []).extend(endpoint["addresses"])
        if names != self._runtime.names:
            self._runtime.publish(names)
