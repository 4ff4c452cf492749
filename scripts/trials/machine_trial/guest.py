"""A Debian machine under QEMU, with software emulation, on the bridge `LAN`."""

import contextlib
import pathlib
import socket
import subprocess
from collections.abc import Sequence

from nspawn import Failed, Result, wait_until
from testbed import network
from testbed.process import Process

LAN = "lan"
# This process's own address on the bridge.
CLIENT = "10.0.0.254"
_BOOT_SECONDS = 600


class Unmet(Failed):
    """A step's check has failed, but left the machines ready for the next step."""


def prepare_network() -> None:
    network.isolate()
    network.add_bridge(LAN, CLIENT)


class Guest:
    """Machine `number` has 10.0.0.`number` on lan0, and a disk of its own on top of `image`.

    With `counts_instructions`, its clock advances with the instructions that it executes. A busy
    host then causes no timeouts in the guest, but the guest's clock falls behind while it works.
    `options` are further arguments of QEMU.
    """

    def __init__(
        self,
        number: int,
        image: pathlib.Path,
        work: pathlib.Path,
        *,
        memory_mib: int = 1024,
        counts_instructions: bool = True,
        options: Sequence[str] = (),
    ) -> None:
        self.name, self.address = f"n{number}", f"10.0.0.{number}"
        self.console = work / f"{self.name}.console"
        self._agent = (f"169.254.{number}.2", 1)
        disk, control = work / f"{self.name}.qcow2", f"{self.name}-control"
        overlay = ["qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b"]
        subprocess.run([*overlay, str(image / "disk"), str(disk)], check=True)
        network.add_tap(self.name, LAN)
        network.add_tap(control, address=f"169.254.{number}.1/30")
        kernel = (
            f"console=ttyS0 rw quiet mitigations=off cryptomgr.notests "
            f"systemd.hostname={self.name} systemd.setenv=TRIAL_NUMBER={number} "
            f"ip={self.address}:::255.255.255.0::lan0:none"
        )
        links = []
        for index, tap in enumerate((self.name, control), start=1):
            mac = f"02:00:00:00:{index:02x}:{number:02x}"
            links += ["-netdev", f"tap,id={tap},ifname={tap},script=no,downscript=no"]
            links += ["-device", f"virtio-net-pci,netdev={tap},mac={mac},romfile="]
        self.emulator = Process(
            [
                "qemu-system-x86_64", "-accel", "tcg", "-cpu", "Westmere", "-no-reboot",
                *(["-icount", "shift=1"] if counts_instructions else []),
                "-m", str(memory_mib), "-nodefaults", "-display", "none",
                "-kernel", image / "vmlinuz", "-initrd", image / "initrd", "-append", kernel,
                "-drive", f"file={disk},if=virtio", "-device", "virtio-rng-pci", *links,
                "-chardev", f"file,id=console,path={self.console},append=on",
                "-serial", "chardev:console", *options,
            ],
            work / f"{self.name}.emulator",
        )  # fmt: skip

    def power_on(self) -> None:
        self.emulator.start()

    def boot(self) -> None:
        self.power_on()
        self.wait_for_boot()

    def wait_for_boot(self) -> None:
        """Waits until it runs commands."""

        def responds() -> bool:
            if not self.emulator.is_running:
                raise Failed(f"{self.name} is off: {self.emulator.log_tail()}")
            with contextlib.suppress(OSError, Failed):
                return self.run("true", seconds=10).status == 0
            return False

        wait_until(f"{self.name} to boot", responds, _BOOT_SECONDS)

    def reboot(self) -> None:
        """The emulator ends at the reset and is started again: its firmware would hang."""
        with contextlib.suppress(OSError, Failed):
            self.run("systemctl reboot", seconds=30)
        wait_until(f"{self.name} to reset", lambda: not self.emulator.is_running, _BOOT_SECONDS)
        self.boot()

    def cut_power(self) -> None:
        """Discards the guest's page cache, but not what it has passed to its disk."""
        self.emulator.kill()

    def run(self, command: str, typed: bytes = b"", seconds: float = 300) -> Result:
        """Runs a Bash command as root, in root's home."""
        with socket.create_connection(self._agent, timeout=min(seconds, 60)) as agent:
            agent.settimeout(seconds)
            agent.sendall(command.encode() + b"\0" + typed)
            agent.shutdown(socket.SHUT_WR)
            reply = b""
            # A daemon that the command has started may keep the connection open.
            while not (b"\0" in reply[-5:] and reply.endswith(b"\n")):
                if not (more := agent.recv(65536)):
                    raise Failed(f"{self.name}: {command} did not end: {reply[-500:]!r}")
                reply += more
        text, _, status = reply.rpartition(b"\0")
        return Result(int(status), text.decode(errors="replace"))

    def must(self, command: str, typed: bytes = b"", seconds: float = 300) -> str:
        try:
            result = self.run(command, typed, seconds)
        except OSError as error:
            raise Failed(f"{self.name}: {command}: {error}") from error
        if result.status != 0:
            raise Failed(f"{self.name}: {command} exited with {result.status}:\n{result.text}")
        return result.text

    def write(self, path: str, content: str | bytes, mode: str = "644") -> None:
        data = content.encode() if isinstance(content, str) else content
        self.must(f"mkdir -p $(dirname {path}) && cat >{path} && chmod {mode} {path}", data)

    def save_journal(self) -> None:
        """Writes the journal beside the console's log, if the machine still responds."""
        with contextlib.suppress(OSError, Failed):
            journal = self.run("journalctl --output=short-monotonic --no-hostname")
            self.console.with_suffix(".journal").write_text(journal.text)

    def install(self, package: pathlib.Path) -> None:
        self.write("quoin.deb", package.read_bytes())
        self.must("dpkg --install quoin.deb")
