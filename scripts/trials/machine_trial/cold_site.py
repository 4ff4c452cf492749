"""A whole site boots from cold, and needs its own service addresses for names and backups."""

import contextlib
import pathlib
import re
import ssl
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from guest import LAN, Guest, Unmet
from nspawn import Failed, NetworkHost, wait_until
from testbed.http_client import HTTPClient
from testbed.process import Process

_SERVER, _NAMES, _FILES, _VIP = "10.0.0.4", "10.0.0.53", "10.0.0.54", "10.0.0.100"
_FOUNDERS = "n1.site.test,n2.site.test,n3.site.test"
_PATIENCE = 1200
# One usual way each to mount a file server that may be late.
_MOUNT_OPTIONS = ("x-systemd.automount", "bg", "nofail,retry=30,x-systemd.mount-timeout=30min")
_EXPORT = """
NFS_CORE_PARAM {{ Protocols = 4; Enable_NLM = false; Enable_RQUOTA = false; Enable_UDP = false; }}
NFSV4 {{ Graceless = true; Only_Numeric_Owners = true; RecoveryRoot = {work}; }}
EXPORT {{
  Export_Id = 1; Path = {path}; Pseudo = /backups; Access_Type = RW; Squash = None; SecType = sys;
  FSAL {{ Name = VFS; }}
}}
"""
# The services of the two addresses, which pass requests on to the server.
_RELAYS = {
    "names": f"UDP4-RECVFROM:53,bind={_NAMES},fork UDP4-SENDTO:{_SERVER}:53",
    "files": f"TCP4-LISTEN:2049,bind={_FILES},fork,reuseaddr TCP4:{_SERVER}:2049",
}
# systemd advances an unset clock to the date of its own release.
_LOST_CLOCK = """[Unit]
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
ExecStart=date --set=@3600
[Install]
WantedBy=sysinit.target
"""


class ColdSiteDrill:
    def __init__(
        self, programs: pathlib.Path, image: pathlib.Path, package: pathlib.Path, work: pathlib.Path
    ) -> None:
        self._kvctl, self._package = programs / "kvctl", package
        self._secret, self._backups = work / "secret", work / "backups"
        self.guests = [Guest(number, image, work, memory_mib=768) for number in (1, 2, 3)]
        server = NetworkHost("server", _SERVER)
        server.create(LAN)
        self._backups.mkdir()
        (work / "exports").write_text(_EXPORT.format(path=self._backups, work=work))
        records = [f"--host-record={guest.name}.site.test,{guest.address}" for guest in self.guests]
        names = ["dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts"]
        files = ["ganesha.nfsd", "-F", "-L", "STDERR", "-f", f"{work}/exports", "-p", "/run/nfs"]
        self._servers = [
            Process([*server.prefix, *names, "--local=/site.test/", *records], work / "names.log"),
            Process([*server.prefix, *files], work / "files.log"),
        ]

    def steps(self) -> Iterator[Callable[[], str]]:
        yield self._install
        yield self._boot_from_cold
        yield self._set_clocks

    def _on_all(self, action: Callable[[Guest], object]) -> None:
        with ThreadPoolExecutor() as pool:
            list(pool.map(action, self.guests))

    def _boot_all(self) -> None:
        # An emulator ends with the thread that has started it.
        for guest in self.guests:
            guest.power_on()
        self._on_all(Guest.wait_for_boot)

    def _write(self, key: str) -> None:
        """Writes through the VIP, and waits until every node's backups have the write."""
        tls = ssl.create_default_context(cafile=self._secret / "tls.crt")
        revision = 0

        def is_written() -> bool:
            nonlocal revision
            client = HTTPClient(_VIP, 7379, 30, tls, lambda _: self._login)
            with contextlib.suppress(OSError), client:
                status, body = client.request("PUT", f"/v1/kv/{key}", "x")
                if status in (200, 201):
                    revision = int(re.findall(rb'"revision":(\d+)', body)[0])
            return revision > 0

        def is_backed_up(guest: Guest) -> bool:
            command = [str(self._kvctl), "restore", str(self._backups / guest.name)]
            text = subprocess.run(command, capture_output=True, text=True, check=False).stdout
            return any(int(found) >= revision for found in re.findall(r"revision (\d+)", text))

        wait_until(f"the VIP to accept {key}", is_written, _PATIENCE)
        wait_until(
            f"all backups to have {key}", lambda: all(map(is_backed_up, self.guests)), _PATIENCE
        )

    def _install(self) -> str:
        for server in self._servers:
            server.start()
        subprocess.run(
            [self._kvctl, "cluster", "secret", self._secret], check=True, capture_output=True
        )

        def install(guest: Guest) -> None:
            guest.install(self._package)
            for file in self._secret.iterdir():
                guest.write(f"secret/{file.name}", file.read_bytes(), "600")
            for name, relay in _RELAYS.items():
                unit = f"[Service]\nExecStart=socat {relay}\n"
                guest.write(f"/etc/systemd/system/{name}.service", unit)
            guest.must(
                f"echo nameserver {_SERVER} >/etc/resolv.conf && mkdir /mnt/nas && "
                f"mount -t nfs4 {_SERVER}:/backups /mnt/nas && "
                f"kvctl setup --founders {_FOUNDERS} --secret secret --vip {_VIP} "
                f"--networks 10.0.0.0/24 --backup /mnt/nas/{guest.name} --set profile=wan "
                "--set health.moves=off --unit names.service --unit files.service",
                seconds=_PATIENCE,
            )

        self._boot_all()
        self._on_all(install)
        self.guests[0].must(
            f"""set -e
            kvctl() {{ command kvctl "$@" --timeout 2m; }}
            until kvctl cluster wait; do sleep 1; done
            kvctl address add {_NAMES} --name names --unit names.service
            kvctl address add {_FILES} --name files --unit files.service
            kvctl role add app
            kvctl role permit app readwrite app/ --prefix
            echo correct-horse | kvctl user add app --role app --password-file /dev/stdin""",
            seconds=_PATIENCE,
        )
        # app:correct-horse
        self._login = "Basic YXBwOmNvcnJlY3QtaG9yc2U="
        self._write("app/before")
        for guest, options in zip(self.guests, _MOUNT_OPTIONS, strict=True):
            guest.write("/etc/systemd/system/lost-clock.service", _LOST_CLOCK)
            guest.must(
                f"echo nameserver {_NAMES} >/etc/resolv.conf && systemctl enable lost-clock && "
                f"echo {_FILES}:/backups /mnt/nas nfs vers=4.2,{options} 0 0 >>/etc/fstab && sync"
            )
        return "installed with host names, and with backups on a file server"

    def _boot_from_cold(self) -> str:
        self._on_all(Guest.cut_power)
        self._boot_all()
        self._write("app/after")
        for guest in self.guests:
            text = guest.must("date +%Y && kvctl get app/before --timeout 1m")
            guest.must("until getent hosts n1.site.test; do sleep 1; done")
            if not text.startswith("1970"):
                raise Failed(f"{guest.name}'s clock is not in 1970: {text}")
        status = self.guests[0].run("kvctl status").text
        if "clock" not in status:
            raise Failed(f"the status does not name the clocks:\n{status}")
        if "not_checked" in (findings := self.guests[0].run("kvctl doctor").text):
            raise Unmet(f"kvctl doctor cannot check the nodes:\n{findings}")
        return "from cold and in 1970, the VIP, the names and the backups return with no operator"

    def _set_clocks(self) -> str:
        self._on_all(lambda guest: guest.must(f"date --set=@{int(time.time())}"))
        self._write("app/later")
        status = ""

        def is_healthy() -> bool:
            nonlocal status
            result = self.guests[0].run("kvctl status --check")
            status = result.text
            return result.status == 0

        try:
            wait_until("a healthy status", is_healthy, 180)
        except Failed as error:
            raise Failed(f"{error}:\n{status}") from None
        return "once the clocks are set, the cluster is healthy"
