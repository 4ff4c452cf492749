"""Debian machines with real systemd: systemd-nspawn on overlays of one image, on two bridges."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

from testbed import network

# One bridge for each: 10.0.0.0/24 and 10.0.1.0/24.
SITES = ("site0", "site1")
_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"


class Failed(RuntimeError):
    """The product or the runbook did not do what it says."""


@dataclass(frozen=True)
class Result:
    status: int
    # Standard output and standard error.
    text: str


def wait_until(what: str, condition: Callable[[], bool], seconds: float = 30) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise Failed(f"waited {seconds} s for {what}")
        time.sleep(0.2)


def _host(*words: object) -> None:
    subprocess.run([str(word) for word in words], check=True)


def prepare_network() -> None:
    network.isolate()
    for site in SITES:
        network.add_bridge(site)


@contextlib.contextmanager
def partition(*links: tuple["Machine", "Machine"]) -> Iterator[None]:
    """Drops every frame from the first machine of a pair to the second. No link loses carrier."""
    rules = "".join(f"iifname {one.name} oifname {other.name} drop; " for one, other in links)
    chain = f"chain forward {{ type filter hook forward priority 0; {rules}}}"
    _host("nft", f"table bridge partition {{ {chain}; }}")
    try:
        yield
    finally:
        _host("nft", "delete table bridge partition")


def isolation(one: "Machine", of: Iterable["Machine"]) -> contextlib.AbstractContextManager[None]:
    """Partitions a machine from the others of a group, in both directions."""
    others = [other for other in of if other is not one]
    return partition(*((one, other) for other in others), *((other, one) for other in others))


class NetworkHost(network.Namespace):
    """A network namespace on a bridge. It has no disk, and runs programs of the real host."""

    def connect(self, mac: str | None = None) -> None:
        self.create(SITES[int(self.address.split(".")[2])], mac)
        # A new namespace inherits the real host's IPv4 settings.
        self.network_shell("echo 0 >/proc/sys/net/ipv4/ip_forward")
        self.network_shell("ip route add 10.0.0.0/16 dev eth0")

    @contextlib.contextmanager
    def in_network(self, *words: object) -> Iterator["subprocess.Popen[str]"]:
        """Runs a program of the real host in this machine's network namespace."""
        with subprocess.Popen(
            [*self.prefix, *map(str, words)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        ) as process:
            try:
                yield process
            finally:
                process.kill()

    def network_shell(self, commands: str) -> str:
        with self.in_network("bash", "-ec", commands) as shell:
            output = shell.communicate()[0]
        if shell.returncode != 0:
            raise Failed(f"{self.name}: {commands} exited with {shell.returncode}")
        return output

    def accept_direct(self, address: str) -> None:
        """Makes it a backend of a balancer in direct mode."""
        self.network_shell(
            "cd /proc/sys/net/ipv4/conf/all; echo 1 >arp_ignore; echo 2 >arp_announce; "
            f"ip address add {address}/32 dev lo"
        )


class Machine(NetworkHost):
    """`shared` is mounted at /mnt/offsite."""

    def __init__(
        self, name: str, address: str, image: pathlib.Path, work: pathlib.Path, shared: pathlib.Path
    ) -> None:
        super().__init__(name, address)
        self._has_inside_link = False
        self._image = image
        self._home = work / name
        self.root = self._home / "root"
        self._shared = shared
        self._nspawn: subprocess.Popen[bytes] | None = None
        self._init = 0
        unified = pathlib.Path("/sys/fs/cgroup/unified")
        parent = unified if unified.is_dir() else unified.parent
        self.cgroup = parent / f"quoin-runbook-{os.getpid()}-{name}"

    def boot(self) -> None:
        """Starts it, on a new disk unless it has one."""
        if not self.root.exists():
            self._make_disk()
        self.connect()
        if self._has_inside_link:
            self.add_inside_link()
        self.cgroup.mkdir()
        command = [
            "systemd-nspawn", "--quiet", "--boot", "--register=no", "--keep-unit",
            "--console=passive", "--resolv-conf=off", "--capability=CAP_NET_ADMIN",
            f"--machine={self.name}", f"--directory={self.root}",
            f"--network-namespace-path={self.path}",
            f"--bind={self._shared}:/mnt/offsite",
        ]  # fmt: skip
        enter = f'echo $$ >{self.cgroup}/cgroup.procs && exec "$@" >{self._home}/console 2>&1'
        self._nspawn = subprocess.Popen(
            ["sh", "-c", enter, "sh", *command],
            stdin=subprocess.DEVNULL,
            env={
                "PATH": _PATH,
                "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1",
                # The settings of its own network namespace, as on a real machine.
                "SYSTEMD_NSPAWN_API_VFS_WRITABLE": "network",
            },
        )
        wait_until(f"{self.name} to boot", self._has_booted, 60)

    def _has_booted(self) -> bool:
        if self._nspawn is None or self._nspawn.poll() is not None:
            raise Failed(f"{self.name} does not boot: {(self._home / 'console').read_text()}")
        pid = self._nspawn.pid
        children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        self._init = int(children[-1]) if children else 0
        with contextlib.suppress(OSError):
            if pathlib.Path(f"/proc/{self._init}/comm").read_text() == "systemd\n":
                state = self.run("systemctl is-system-running").text.strip()
                return state in ("running", "degraded")
        return False

    def _make_disk(self) -> None:
        for name in ("upper", "work", "root"):
            (self._home / name).mkdir(parents=True)
        layers = f"lowerdir={self._image},upperdir={self._home}/upper,workdir={self._home}/work"
        _host("mount", "-t", "overlay", "overlay", "-o", layers, self.root)
        (self.root / "etc/machine-id").write_text(os.urandom(16).hex() + "\n")
        (self.root / "etc/hostname").write_text(self.name + "\n")
        # As Debian's installer writes it.
        (self.root / "etc/hosts").write_text(f"127.0.0.1 localhost\n127.0.1.1 {self.name}\n")

    @property
    def inside_address(self) -> str:
        return self.address.replace("10.0.0.", "10.0.1.")

    def add_inside_link(self) -> None:
        """Connects eth1 to the second bridge, until the machine is destroyed."""
        self._has_inside_link = True
        self.add_link(SITES[1], f"{self.name}-inside", "eth1", self.inside_address)

    def start(self, command: str) -> "subprocess.Popen[str]":
        """Runs a shell command as root, in root's home."""
        return subprocess.Popen(
            ["nsenter", f"--target={self._init}", "--all", "sh", "-c", f"cd && {command}"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            env={"PATH": _PATH, "HOME": "/root", "DEBIAN_FRONTEND": "noninteractive"},
        )

    def run(self, command: str, typed: str = "") -> Result:
        process = self.start(command)
        try:
            text = process.communicate(typed, timeout=120)[0]
        except subprocess.TimeoutExpired:
            process.kill()
            raise Failed(f"{self.name}: {command} did not end") from None
        return Result(process.returncode, text)

    def must(self, command: str, typed: str = "") -> str:
        result = self.run(command, typed)
        if result.status != 0:
            raise Failed(f"{self.name}: {command} exited with {result.status}:\n{result.text}")
        return result.text

    def unit_processes(self, unit: str) -> pathlib.Path:
        """The file in which the kernel lists the processes of a service."""
        return self.cgroup / "payload/system.slice" / f"{unit}.service/cgroup.procs"

    def runs(self, unit: str) -> bool:
        with contextlib.suppress(OSError):
            return bool(self.unit_processes(unit).read_text())
        return False

    def kill(self, *units: str) -> None:
        """Sends SIGKILL to the processes of services, without systemd's knowledge."""
        for unit in units:
            for pid in self.unit_processes(unit).read_text().split():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(int(pid), signal.SIGKILL)

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """No process runs, not even systemd. The kernel and its clock do."""
        self._set_frozen(True)
        try:
            yield
        finally:
            self._set_frozen(False)

    def _set_frozen(self, is_frozen: bool) -> None:
        (self.cgroup / "payload/cgroup.freeze").write_text(str(int(is_frozen)))

    def shut_down(self) -> None:
        self.run("systemctl poweroff")
        wait_until(f"{self.name} to halt", lambda: self.has_halted, 100)
        self.cut_power()

    @property
    def has_halted(self) -> bool:
        return not self._nspawn or self._nspawn.poll() is not None

    @property
    def init_pid(self) -> int:
        return self._init

    @property
    def is_on(self) -> bool:
        return self._nspawn is not None

    def cut_power(self) -> None:
        if self._nspawn is None:
            return
        # Its processes must not react to the loss of the link. One that has halted has none.
        with contextlib.suppress(FileNotFoundError):
            self._set_frozen(True)
        # Before the kill, so that the others see silence and no closed connections.
        self.delete()
        if self._nspawn.poll() is None:
            os.kill(self._init or self._nspawn.pid, signal.SIGKILL)
        self._nspawn.wait()
        self._nspawn = None
        for directory, _, _ in os.walk(self.cgroup, topdown=False):
            os.rmdir(directory)

    def destroy(self) -> None:
        """It is off, and its disk is gone."""
        self.cut_power()
        self._has_inside_link = False
        if self.root.is_mount():
            _host("umount", self.root)
        shutil.rmtree(self._home, ignore_errors=True)
