"""The disk of the Kubernetes node. It is filled natively, because that is slow under emulation."""

import hashlib
import io
import json
import pathlib
import shutil
import tarfile

from nspawn import wait_until
from oci_runtime import run
from testbed.process import Process

# Where the guest mounts the disk.
MOUNT = "/opt/kubernetes"
PAUSE_IMAGE = "docker.io/library/pause:trial"
_DEBIAN_PROGRAMS = (
    "bin/containerd", "bin/containerd-shim-runc-v2", "sbin/runc",
    "lib/cni/ptp", "lib/cni/host-local", "lib/cni/loopback",
)  # fmt: skip


def _write_image(archive: pathlib.Path, name: str, files: pathlib.Path, *command: str) -> None:
    """Writes an image of one layer, in the format of `docker save`."""
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as tar:
        tar.add(files, ".")
    digest = hashlib.sha256(layer.getbuffer()).hexdigest()
    configuration = {
        "architecture": "amd64",
        "os": "linux",
        "config": {"Env": ["PATH=/usr/bin"], "Cmd": command},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}"]},
    }
    manifest = [{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}]
    with tarfile.open(archive, "w") as tar:
        for path, content in (
            ("manifest.json", json.dumps(manifest).encode()),
            ("config.json", json.dumps(configuration).encode()),
            ("layer.tar", layer.getvalue()),
        ):
            member = tarfile.TarInfo(path)
            member.size = len(content)
            tar.addfile(member, io.BytesIO(content))


class WorkerDisk:
    """`system` is the guest's root directory, and `packages` has containerd, runc and CNI."""

    def __init__(self, work: pathlib.Path, system: pathlib.Path, packages: pathlib.Path) -> None:
        self.tree = work / "worker"
        self._work, self._system, self._packages = work, system, packages
        (self.tree / "bin").mkdir(parents=True)
        for path in _DEBIAN_PROGRAMS:
            shutil.copy(packages / "usr" / path, self.tree / "bin")
        for name in ("kubelet", "kube-proxy"):
            shutil.copy(shutil.which(name) or name, self.tree / "bin")

    def _native(self, program: str) -> list[str]:
        """The guest's programs may need a newer C library than this machine has."""
        libraries = self._system / "usr/lib/x86_64-linux-gnu"
        loader = [f"{libraries}/ld-linux-x86-64.so.2", "--library-path", str(libraries)]
        return [*loader, f"{self._packages}/usr/bin/{program}"]

    def import_images(self, images: dict[str, pathlib.Path]) -> None:
        """Adds each directory under its name. Call `network.isolate` first, for a private /run."""
        pause, archive = self._work / "pause", self._work / "image.tar"
        pause.mkdir()
        shutil.copy(self._system / "usr/bin/busybox", pause)
        settings, socket = self._work / "import.toml", pathlib.Path("/run/import.sock")
        settings.write_text(
            f'version = 2\nroot = "{self.tree}/containerd"\ngrpc.address = "{socket}"\n'
            'disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]\n'
        )
        command = [*self._native("containerd"), f"--config={settings}"]
        containerd = Process(command, self._work / "import.log")
        containerd.start()
        try:
            wait_until("containerd", socket.exists)
            ctr = [*self._native("ctr"), f"--address={socket}", "--namespace=k8s.io"]
            _write_image(archive, PAUSE_IMAGE, pause, "/busybox", "sleep", "1000000")
            run(*ctr, "images", "import", archive)
            for name, files in images.items():
                _write_image(archive, name, files)
                run(*ctr, "images", "import", archive)
        finally:
            containerd.stop()
        archive.unlink()

    def write(self) -> pathlib.Path:
        disk = self._work / "worker.disk"
        run("mke2fs", "-q", "-t", "ext4", "-E", "lazy_itable_init=0", "-d", self.tree, disk, "8G")
        shutil.rmtree(self.tree)
        return disk
