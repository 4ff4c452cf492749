"""Installs, upgrades and removes Quoin with Ansible, apt and rpm, beside other package managers."""

import argparse
import contextlib
import json
import pathlib
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator

from nspawn import Failed, Machine, prepare_network, wait_until
from playbook import Playbook
from runbook import Runbook, expect, rejected

_CONFIGURATION = "/etc/quoin/node.yaml"
_UPGRADE = "dpkg --install /var/lib/quoin-ansible/quoin.deb"
_PLAYBOOK = "/usr/bin/ansible-playbook"
_SITE = {"roles": [{"name": "web", "permissions": [{"prefix": "shop/", "access": "readwrite"}]}]}
_LISTS_LOCK = "/var/lib/apt/lists/lock"
_DPKG_LOCK = "/var/lib/dpkg/lock-frontend"
# Comes before the real one on PATH, and keeps its errors for _HOLD.
_APT_GET = """#!/bin/bash
set -o pipefail
{ /usr/bin/apt-get "$@" 2>&1 >&3 | tee --append /root/apt-errors >&2; } 3>&1
"""
# Holds a lock as apt and dpkg do, until apt-get has failed on it often enough or the input ends.
_HOLD = """
import fcntl, select, sys
path, failures = sys.argv[1], int(sys.argv[2])
with open(path, 'w') as lock, open('/root/apt-errors', 'w+') as errors:
    fcntl.lockf(lock, fcntl.LOCK_EX)
    print(flush=True)
    while open(errors.name).read().count('Could not get lock ' + path) < failures:
        if select.select([0], [], [], 0.2)[0]:
            sys.exit(1)
"""


def _process(machine: Machine, unit: str = "quoin-kvnode") -> str:
    return machine.must(f"systemctl show -p MainPID --value {unit}").strip()


@contextlib.contextmanager
def _locked(machine: Machine, path: str, failures: int = 2) -> Iterator["subprocess.Popen[str]"]:
    with machine.start(f'python3 -c "{_HOLD}" {path} {failures}') as holder:
        assert holder.stdout
        if error := holder.stdout.readline().strip():
            raise Failed(f"cannot lock {path}: {error}")
        yield holder


class Installers:
    def __init__(self, options: argparse.Namespace) -> None:
        self._options = options
        mirror = options.work / "mirror"
        shutil.copytree(options.debs / "libjemalloc2", mirror)
        subprocess.run(
            "dpkg-scanpackages . >Packages 2>/dev/null", shell=True, cwd=mirror, check=True
        )
        self.machines = [
            Machine(f"n{n}", f"10.0.0.{n}", options.image, options.work, mirror) for n in (1, 2, 3)
        ]
        self.n1, self.n2, self.n3 = self.machines
        self._files = options.work / "control"
        self._files.mkdir()
        (self._files / "site.yaml").write_text(json.dumps(_SITE))
        book = Runbook(options.checkout / "docs", {}, ["guides/AUTOMATION.md"])
        self._playbook = Playbook(book.listings("The Ansible role")[0], self._files, self.machines)

    def boot(self) -> None:
        for machine in self.machines:
            machine.boot()
            shutil.copytree(self._options.debs / "installers", machine.root / "root/debs")
            # Without lists, apt takes the files from their paths.
            machine.must("rm -rf /var/lib/apt/lists/*")
            machine.must("apt-get install --yes --no-install-recommends ./debs/*.deb")
            # Its hook would only slow apt down: the trial runs it by itself.
            machine.must("rm /etc/apt/apt.conf.d/99needrestart")
            machine.must("cat >/usr/sbin/apt-get && chmod 755 /usr/sbin/apt-get", _APT_GET)
        # The other machines reach no mirror.
        self.n1.must("echo 'deb [trusted=yes] file:/mnt/offsite ./' >/etc/apt/sources.list")
        shutil.copy(self._options.deb, self.n1.root / "root")
        self.n1.must("dpkg --extract quoin_*.deb deb && deb/usr/bin/kvctl cluster secret secret")
        shutil.copytree(self.n1.root / "root/secret", self._files / "quoin-secret")

    def _as_on_first_boot(self) -> None:
        """Leaves n1 without a dependency of the package, and without package lists."""
        self.n1.must("dpkg --purge libjemalloc2 && rm -rf /var/lib/apt/lists/*")

    def scripts(self) -> None:
        print("==> The scripts wait for apt's locks, but not forever", flush=True)
        shutil.copytree(self._options.checkout / "scripts/lib", self.n1.root / "root/scripts/lib")
        install = "bash -c 'source scripts/lib/common.sh; {} require_packages libjemalloc2'"
        self._as_on_first_boot()
        with _locked(self.n1, _LISTS_LOCK), _locked(self.n1, _DPKG_LOCK):
            expect(self.n1.must(install.format("")), "Waiting up to", _LISTS_LOCK, _DPKG_LOCK)
        self._as_on_first_boot()
        with _locked(self.n1, _DPKG_LOCK, failures=100):
            rejected(self.n1, install.format("apt_lock_seconds=3;"), "Could not get lock")

    def _play(self, *options: str, changes: bool) -> None:
        if [count > 0 for count in self._playbook.run(*options)] != [changes] * 3:
            raise Failed(f"expected {'changes' if changes else 'no change'} on every machine")

    def role(self) -> None:
        version = subprocess.check_output([_PLAYBOOK, "--version"], text=True).splitlines()[0]
        print(f"==> {version} installs with held locks, empty lists and no mirror", flush=True)
        for machine in self.machines:
            machine.must("dpkg --purge quoin")
            machine.must("rm -rf /var/lib/quoin /var/lib/quoin-ansible /var/backups/quoin")
        self._as_on_first_boot()
        shutil.copy(self._options.deb, self._files / "quoin.deb")
        variables = self._playbook.variables = {"quoin_options": ["--vip", "10.0.0.100"]}
        self._play("--check", changes=True)
        with _locked(self.n1, _LISTS_LOCK) as lists, _locked(self.n2, _DPKG_LOCK) as dpkg:
            self._play(changes=True)
            if (lists.poll(), dpkg.poll()) != (0, 0):
                raise Failed("the role has not met the locks")
        self._play("--check", changes=False)

        print("==> It changes settings of each type, and the site", flush=True)
        variables["quoin_settings"] = {
            "reads.lease": False,
            "backup.keep": 3,
            "history.keep": ["9h", 99],
        }
        self._play("--check", changes=True)
        self._play(changes=True)
        expect(self.n1.must(f"cat {_CONFIGURATION}"), '"9h,99"', 'keep: "3"', 'lease: "off"')
        self.n1.must("kvctl role rm web")
        if not any(self._playbook.run("--check")):
            raise Failed("check mode has not noticed the missing role")

        print("==> It upgrades, and does the restart that the package leaves pending", flush=True)
        repack = (
            "dpkg-deb -R quoin.deb deb && sed -i '/^Version/s/$/+1/' deb/DEBIAN/control && "
            "dpkg-deb -Znone -b deb quoin.deb >/dev/null && rm -r deb"
        )
        subprocess.run(repack, shell=True, cwd=self._files, check=True)
        policy = self.n2.root / "usr/sbin/policy-rc.d"
        policy.write_text("#!/bin/sh\nexit 101\n")
        policy.chmod(0o755)
        variables["quoin_raise_level"] = True
        before = [_process(machine) for machine in self.machines]
        self._play(changes=True)
        policy.unlink()
        for machine, old in zip(self.machines, before, strict=True):
            if _process(machine) == old:
                raise Failed(f"{machine.name} has not restarted")
        self._play(changes=False)

    def use_ansible(self, program: pathlib.Path) -> None:
        # Only this trial's mount namespace sees it.
        subprocess.run(["mount", "--bind", program, _PLAYBOOK], check=True)

    def pending_restarts(self) -> None:
        n1, before = self.n1, _process(self.n1)
        n1.must(f"cp -a {_CONFIGURATION} good.yaml")
        for damage, cause in (
            (f"echo 'history: {{keep: 48h' >>{_CONFIGURATION}", "rejects"),
            (f"echo 'no-such-key: 1' >>{_CONFIGURATION}", "no-such-key"),
            (f"chown root {_CONFIGURATION} && chmod 600 {_CONFIGURATION}", "rejects"),
            (f"rm {_CONFIGURATION}", "is missing"),
        ):
            print(f"==> An upgrade leaves the restart pending after: {damage}", flush=True)
            printed = n1.must(f"{damage} && {_UPGRADE}")
            if _process(n1) != before:
                raise Failed(f"the node has restarted:\n{printed}")
            expect(printed, "the restart is pending", cause)
            n1.must(f"cp -a good.yaml {_CONFIGURATION}")

        print("==> needrestart leaves it pending, and the package's advice works", flush=True)
        guard = _process(n1, "quoin-vipguard")
        expect(n1.must("needrestart -l -r a -u NeedRestart::UI::stdio"), "quoin-kvnode")
        if (_process(n1), _process(n1, "quoin-vipguard")) != (before, guard):
            raise Failed("needrestart has restarted a unit")
        n1.must(printed.partition("then run: ")[2].splitlines()[0])
        if _process(n1) == before:
            raise Failed("the node has not restarted")

        print("==> An upgrade leaves a stopped node stopped", flush=True)
        printed = n1.must(f"systemctl stop quoin-kvnode && {_UPGRADE}")
        if _process(n1) != "0" or "pending" in printed:
            raise Failed(f"the node has started, or is said to need a restart:\n{printed}")

    def rpm(self) -> None:
        print("==> Erasing the RPM releases a managed unit, and keeps the node's files", flush=True)
        self.n2.destroy()
        self.n3.destroy()
        n1, rpm = self.n1, "rpm --force-debian --nodeps"
        shutil.copy(self._options.rpm, n1.root / "root/quoin.rpm")
        n1.must(
            f"dpkg --purge quoin && rm -rf /var/lib/quoin /var/backups/quoin && {rpm} -i quoin.rpm"
        )
        (n1.root / "etc/systemd/system/web.service").write_text("[Service]\nExecStart=sleep 1d\n")
        n1.must("systemctl daemon-reload && kvctl setup --host 10.0.0.1 --unit web.service")
        n1.must("kvctl put kept yes")
        before = _process(n1)
        n1.must(f"{rpm} --reinstall quoin.rpm && systemctl start web")
        if _process(n1) == before or n1.runs("web"):
            raise Failed("an upgrade has not restarted the node, or has released the unit")
        printed = n1.must(f"{rpm} -e quoin")
        expect(printed, "web.service is no longer managed", "several hosts")
        n1.must("systemctl start web && systemctl is-active web")
        if "purge" in printed or "quoin-hold" in printed + n1.must("find /etc/systemd"):
            raise Failed(f"the supervisor's files remain, or the advice is wrong:\n{printed}")
        n1.must(f"{rpm} -i quoin.rpm")
        wait_until("the node", lambda: n1.run("kvctl get kept").text.strip() == "yes")
        n1.must(printed.partition("run: ")[2].splitlines()[0])
        n1.must("systemctl stop web && systemctl start web && ! systemctl is-active web")


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/trials/dependencies")
    for name in ("--image", "--debs", "--checkout", "--work", "--deb", "--rpm", "--ansible"):
        parser.add_argument(name, type=pathlib.Path, required=True)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    prepare_network()
    trial = Installers(options)
    try:
        trial.boot()
        trial.scripts()
        trial.role()
        trial.use_ansible(options.ansible)
        trial.role()
        trial.pending_restarts()
        trial.rpm()
    except Failed as error:
        sys.exit(f"error: {error}")
    finally:
        for machine in trial.machines:
            machine.destroy()


if __name__ == "__main__":
    main()
