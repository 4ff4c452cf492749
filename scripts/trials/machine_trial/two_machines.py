"""Exactly two machines share an address that needs no quorum. The emulated one holds it."""

import os
import pathlib
import subprocess
from collections.abc import Callable, Iterator

from guest import LAN, Guest, Unmet
from nspawn import Failed, NetworkHost, wait_until
from testbed.cluster import QuoinCluster

_ADDRESS = "10.0.0.80"
_PATIENCE = 240
_HOOK = '#!/bin/sh\nlogger -t hook "$1 $QUOIN_FENCING_TOKEN"\n'


class TwoMachinesDrill:
    def __init__(
        self, programs: pathlib.Path, image: pathlib.Path, package: pathlib.Path, work: pathlib.Path
    ) -> None:
        self._programs, self._package = programs, package
        self._guest = Guest(2, image, work)
        self.guests = [self._guest]
        self._guest.power_on()
        self._host = NetworkHost("h1", "10.0.0.1")
        self._host.create(LAN)
        hook = pathlib.Path("/run/programs/hook")
        hook.parent.mkdir()
        hook.write_text("#!/bin/sh\n")
        hook.chmod(0o755)
        # The guest's clock falls behind while it works, so the other host must be patient with it.
        settings = {"PROFILE": "wan", "HEALTH_MOVES": "off", "ADDRESSES_PROGRAMS": "/run/programs"}
        self._cluster = QuoinCluster(
            programs,
            work / "native",
            machines=[self._host.address],
            prefix=lambda _: self._host.prefix,
            environment=os.environ | {f"QUOIN_{key}": value for key, value in settings.items()},
        )
        self._cluster.add_guards("10.0.0.0/24")

    def steps(self) -> Iterator[Callable[[], str]]:
        yield self._install
        yield self._restart_node
        yield self._reboot
        yield self._cut_power
        yield self._boot_alone

    def _native(self, *words: str) -> str:
        command = [*self._host.prefix, *words]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        if result.returncode != 0:
            raise Failed(f"{' '.join(words)}: {result.stdout}{result.stderr}")
        return result.stdout

    def _kvctl(self, command: str) -> str:
        options = f"--endpoints={self._host.address}:7379", "--timeout=90s"
        return self._native(str(self._programs / "kvctl"), *command.split(), *options)

    def _native_holds(self) -> bool:
        return f" {_ADDRESS}/" in self._native("ip", "-o", "address")

    def _wait_for_guest_to_hold(self) -> None:
        command = f"until ip -o address | grep -qF ' {_ADDRESS}/'; do sleep 0.5; done"
        self._guest.must(command, seconds=_PATIENCE)
        self._require_answer()

    def _require_answer(self) -> None:
        def answers() -> bool:
            command = ["ping", "-c", "1", "-W", "1", _ADDRESS]
            return subprocess.run(command, capture_output=True, check=False).returncode == 0

        wait_until("the address to answer a client", answers, 30)

    def _move_to_guest(self) -> None:
        def has_standby() -> bool:
            try:
                listing = self._cluster.call(1, "GET", "/v1/addresses")
                return bool(listing["addresses"][0]["may_fail"])
            except OSError:
                return False

        wait_until("both hosts to be candidates", has_standby, _PATIENCE)
        self._kvctl("address move web --to 2")
        self._wait_for_guest_to_hold()

    def _install(self) -> str:
        self._cluster.start()
        self._guest.wait_for_boot()
        self._guest.install(self._package)
        join = self._kvctl(f"member token --data {self._cluster.directory}").split()[2]
        self._guest.must(f"kvctl setup --join {join} --networks 10.0.0.0/24", seconds=600)
        self._guest.write("/etc/quoin/programs/hook", _HOOK, "755")
        self._kvctl(f"address add {_ADDRESS} --name web --quorum optional --hook hook")
        self._move_to_guest()
        return "two machines share the address"

    def _restart_node(self) -> str:
        self._guest.must("systemctl restart quoin-kvnode", seconds=_PATIENCE)
        self._require_answer()
        self._move_to_guest()
        return "the address is served through a restart of the holder's node"

    def _reboot(self) -> str:
        self._guest.reboot()
        if not self._native_holds():
            raise Unmet("the standby does not hold the address after the holder's reboot")
        self._move_to_guest()
        return "a reboot hands the address over, and the host returns as a standby"

    def _cut_power(self) -> str:
        self._guest.must("sleep 2; sync")
        self._guest.cut_power()
        wait_until("the standby to take over without a quorum", self._native_holds, 15)
        self._require_answer()
        return "after a power cut, the other machine takes over without a quorum"

    def _boot_alone(self) -> str:
        self._cluster.close()
        self._guest.boot()
        self._wait_for_guest_to_hold()
        self._guest.must("until journalctl -qb -t hook | grep claim; do sleep 1; done")
        text = self._guest.run("kvctl address ls").text
        if "without a quorum" not in text:
            raise Unmet(f"kvctl address ls does not say how the address is held:\n{text}")
        return "a machine that boots alone serves the address, and runs its hook"
