"""Runs RECIPES.md on a cluster that was installed as INSTALL.md describes."""

import argparse
import pathlib
import platform
import re
import shutil
import signal
import sys

from nspawn import Failed, Machine, prepare_network, wait_until
from runbook import PASSWORD, Runbook, expect, rejected
from testbed.skips import report_skip

_PAGE = "guides/RECIPES.md"
_INSTALL_PAGE = "getting-started/INSTALL.md"
_DNS = "DNS discovery with CoreDNS"
_BACKUPS = "Encrypted off-site backups with rclone"
_EXPIRY = "Expire old off-site backups"
_RCLONE = "rclone --config /etc/quoin/rclone.conf"
_RESTORE = "Restore from the encrypted copy"
_RESTART = "systemctl daemon-reload && systemctl restart quoin-kvnode"
_DROP_IN = "etc/systemd/system/quoin-kvnode.service.d/backup.conf"
_SECRET = "a-value-that-must-not-leak"
_MMAP = {"x86_64": 9, "aarch64": 222}[platform.machine()]
# For each setting in the page's table, a command that works only with it.
_PROBES = {
    "ReadWritePaths": "touch /mnt/offsite/quoin/probe && rm /mnt/offsite/quoin/probe",
    "ProtectHome": "cat /home/readable",
    # Maps anonymous memory that is both writable and executable.
    "MemoryDenyWriteExecute": f"perl -e 'exit(syscall({_MMAP}, 0, 4096, 7, 34, -1, 0) == -1)'",
}


class Recipes:
    def __init__(self, options: argparse.Namespace) -> None:
        self._options = options
        self._offsite: pathlib.Path = options.work / "offsite"
        self._offsite.mkdir()
        self.machines = {
            f"n{n}": Machine(f"n{n}", f"10.0.0.{n}", options.image, options.work, self._offsite)
            for n in range(1, 5)
        }
        self.n1, self.n2, self.n3, self.n4 = self.machines.values()
        self.book = Runbook(options.docs, self.machines, [_PAGE])

    def _renew(self, machine: Machine, *programs: str) -> None:
        """Boots a new machine with the named downloads installed, and Quoin's package at hand."""
        machine.destroy()
        machine.boot()
        shutil.copy(self._options.package, machine.root / "root")
        for program in programs:
            shutil.copytree(self._options.debs / program, machine.root / "root" / program)
            machine.must(f"dpkg --install {program}/*.deb")

    def _create_files(self, heading: str) -> None:
        """Writes each listing to the machine and path that its comment names."""
        for listing in self.book.listings(heading):
            named = re.search(r"(?m)^# (\w+):/([^\s,]+)", listing)
            if not named:
                raise Failed(f"this listing names no file:\n{listing}")
            path = self.machines[named[1]].root / named[2]
            text = listing.replace("PASSWORD", PASSWORD)
            if path.name == "node.yaml":
                text = path.read_text().replace("backup:\n", text)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)

    def install(self) -> None:
        self._renew(self.n1, "rclone")
        self._renew(self.n2)
        self._renew(self.n3)
        self._renew(self.n4, "bind9-dnsutils")
        Runbook(self._options.docs, self.machines, [_INSTALL_PAGE]).run("Create the cluster")

    def _wait_for_records(self, *addresses: str) -> None:
        query = "dig +short +time=2 +tries=1 @10.0.0.4 db.example.internal"
        wait_until(
            f"DNS to return {addresses}",
            lambda: set(self.n4.run(query).text.split()) == set(addresses),
        )

    def dns(self) -> None:
        self._create_files(_DNS)
        shutil.copy(self._options.coredns, self.n4.root / "usr/bin")
        ca = self.n1.root / "var/lib/quoin/n1/tls/authority.pem"
        shutil.copy(ca, self.n4.root / "etc/coredns")
        printed = ""
        for printed in self.book.steps(_DNS):
            # A reader types slower than CoreDNS starts.
            if "coredns.service" in printed:
                self._wait_for_records("10.0.0.21")
        expect(printed, "10.0.0.21", "5432 a.db.example.internal.")

        print("==> CoreDNS's user can only read the records", flush=True)
        kvctl = f"kvctl --user coredns:{PASSWORD}"
        self.n1.must(f"{kvctl} get /skydns/internal/example/db/a")
        rejected(self.n1, f"{kvctl} put /skydns/internal/example/db/a x", "permission")
        rejected(self.n1, f"{kvctl} get shop/1", "permission")

        print("==> A record ends with its lease", flush=True)
        record = """/skydns/internal/example/db/b '{"host":"10.0.0.22"}'"""
        self.n1.must(f"kvctl put --ttl 5s {record}")
        self._wait_for_records("10.0.0.21", "10.0.0.22")
        self._wait_for_records("10.0.0.21")

        # A change of permissions ends a token as its twelve hours do.
        print("==> CoreDNS logs in again when its token ends, and outlasts a node", flush=True)
        self.n1.must("kvctl role add spare && kvctl user grant coredns spare")
        self.n1.must(f"kvctl put {record}")
        self._wait_for_records("10.0.0.21", "10.0.0.22")
        self.n1.must("systemctl stop quoin-kvnode")
        self.n2.must("kvctl --timeout 20s del /skydns/internal/example/db/b")
        self._wait_for_records("10.0.0.21")
        self.n1.must("systemctl start quoin-kvnode")

    def _wait_for_copy(self) -> None:
        """Waits until the off-site copy can restore every write made so far."""
        now = self.n1.must("date '+%F %T'").strip()
        fetch = f"{_RCLONE} sync offsite: fetched"
        verify = f"sleep 1 && {fetch} && kvctl restore fetched --at '{now}'"
        wait_until("the off-site copy", lambda: self.n1.run(verify).status == 0, 60)

    def backups(self) -> None:
        self._create_files(_BACKUPS)
        self.book.run(_BACKUPS)
        self.n1.must(f"kvctl --timeout 20s put shop/1 {_SECRET}")
        self._wait_for_copy()
        for path in (self._offsite / "quoin").iterdir():
            data = path.read_bytes()
            if "." in path.name or not data.startswith(b"RCLONE") or _SECRET.encode() in data:
                raise Failed(f"{path} is not encrypted")

    def _wait_for_run(self) -> None:
        """Waits for a run that begins after this call. An idle node runs the command ever less."""
        self.n1.must("kvctl put shop/3 x")
        self._wait_for_copy()

    def _wait_for_failure(self, is_failing: bool) -> None:
        wait_until(
            f"backup.command to {'fail' if is_failing else 'succeed'}",
            lambda: ("copy-backups" in self.n1.run("kvctl status").text) == is_failing,
            60,
        )

    def incremental_copies(self) -> None:
        remote = self._offsite / "quoin"
        print("==> A failed run loses nothing", flush=True)
        remote.chmod(0)
        self.n1.must("kvctl put shop/3 x")
        self._wait_for_failure(True)

        print("==> A run does not list the remote", flush=True)
        # The node's user can now look files up and write them, but not list them. Root still can.
        remote.chmod(0o300)
        self._wait_for_failure(False)
        self._wait_for_copy()

        print("==> A run skips the files that it has copied, but not a changed one", flush=True)
        # These are no backups, so the node leaves them alone.
        self.n1.must("cd /var/backups/quoin && echo 1 | tee same >changed")
        self._wait_for_run()
        self.n1.must(f"{_RCLONE} deletefile offsite:same")
        # The same size, and a clock that has gone back.
        self.n1.must("cd /var/backups/quoin && echo 2 >changed && touch -d '1 hour ago' changed")
        self._wait_for_run()
        if self.n1.must(f"{_RCLONE} cat offsite:changed") != "2\n":
            raise Failed("the changed file was not copied")
        if "same" in self.n1.must(f"{_RCLONE} lsf offsite:").split():
            raise Failed("a run has looked at a file that was already copied")
        self.n1.must("cd /var/backups/quoin && rm same changed")
        self.n1.must(f"{_RCLONE} deletefile offsite:changed")
        remote.chmod(0o755)

    def expiry(self) -> None:
        self.n1.must(f"touch -d '100 days ago' expired && {_RCLONE} copy expired offsite:")
        ((_, command),) = self.book.commands(_EXPIRY)
        # As if the backups had stopped.
        rejected(self.n1, command.replace("--max-age 3d", "--max-age 3d --exclude '*.snapshot'"))
        expect(self.n1.must(f"{_RCLONE} lsf offsite:"), "expired")
        self.book.run(_EXPIRY)
        if "expired" in self.n1.must(f"{_RCLONE} lsf offsite:"):
            raise Failed("the old file has not expired")
        self._wait_for_run()

    def sandbox(self) -> None:
        page = (self._options.docs / _PAGE).read_text()
        settings = re.findall(r"(?m)\| `(\w+=\S+)` \|$", page)
        if [setting.partition("=")[0] for setting in settings] != list(_PROBES):
            raise Failed(f"the page's settings are {settings}: update the probes")
        self.n1.must("echo x >/home/readable")
        script = self.n1.root / "usr/local/bin/copy-backups"
        originals = {path: path.read_text() for path in (script, self.n1.root / _DROP_IN)}
        results = self.n1.root / "var/lib/quoin/probes"
        probes = "".join(f"{{ {test}; }} >&2 && echo {name}\n" for name, test in _PROBES.items())
        script.write_text(
            f"#!/bin/sh\ncd /var/lib/quoin\n{{\n{probes}}} >probes.new\nmv probes.new probes\n"
        )
        for setting in ("", *settings):
            print(f"==> The sandbox with {setting or 'no drop-in'}", flush=True)
            self.n1.must("systemctl stop quoin-kvnode")
            results.unlink(missing_ok=True)
            (self.n1.root / _DROP_IN).write_text(f"[Service]\n{setting}\n")
            self.n1.must(f"{_RESTART} && kvctl --timeout 20s put probe x")
            wait_until("backup.command to run", results.exists)
            if results.read_text().strip() != setting.partition("=")[0]:
                raise Failed(f"these probes succeeded: {results.read_text().split()}")
        for path, text in originals.items():
            path.write_text(text)
        self.n1.must(_RESTART)

    def core_dump(self) -> None:
        """INSTALL.md's settings let the kernel write a core dump from inside the sandbox."""
        if pathlib.Path("/proc/sys/kernel/core_pattern").read_text() != "core\n":
            report_skip("the core dump: kernel.core_pattern is not the default")
            return
        print("==> A crashed node leaves a core dump, and restarts", flush=True)
        section = (self._options.docs / _INSTALL_PAGE).read_text().partition("## Crash")[2]
        drop_in = self.n2.root / _DROP_IN
        drop_in.parent.mkdir(exist_ok=True)
        drop_in.write_text("\n".join(["[Service]", *re.findall(r"`(\w+=\S+)`", section), ""]))
        self.n2.must(f"{_RESTART} && systemctl kill --kill-whom=main --signal=ILL quoin-kvnode")
        wait_until("a core dump", lambda: any((self.n2.root / "var/lib/quoin").glob("core*")))
        wait_until("n2 to serve", lambda: self.n2.run("kvctl get shop/1").status == 0)

    def restore(self) -> None:
        self.n1.must(f"kvctl --timeout 20s put shop/2 {_SECRET} && kvctl ca export quoin-ca.pem")
        self._wait_for_copy()
        kept = ("etc/quoin/rclone.conf", "root/quoin-ca.pem")
        for name in kept:
            shutil.copy(self.n1.root / name, self._options.work)
        for machine in (self.n1, self.n2, self.n3):
            machine.destroy()
        self._renew(self.n1, "rclone")
        self.n1.must("apt install ./quoin_*.deb")
        for name in kept:
            shutil.copy(self._options.work / pathlib.Path(name).name, self.n1.root / "root")
        self.book.run(_RESTORE)
        for key in ("shop/1", "shop/2"):
            expect(self.n1.must(f"kvctl get {key}"), _SECRET)
        print("==> CoreDNS resumes, and so do the off-site copies", flush=True)
        self._wait_for_records("10.0.0.21")
        self._create_files(_BACKUPS)
        self.n1.must("cp rclone.conf /etc/quoin")
        for _, command in self.book.commands(_BACKUPS):
            if "config create" not in command:
                self.n1.must(command)
        self._wait_for_copy()


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/trials/recipes")
    for name in ("--image", "--docs", "--package", "--debs", "--work", "--coredns"):
        parser.add_argument(name, type=pathlib.Path, required=True)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    prepare_network()
    recipes = Recipes(options)
    try:
        recipes.install()
        recipes.dns()
        recipes.backups()
        recipes.incremental_copies()
        recipes.expiry()
        recipes.sandbox()
        recipes.core_dump()
        recipes.restore()
        if recipes.book.unused:
            raise Failed(f"sections that were not run: {recipes.book.unused}")
    except Failed as error:
        for machine in recipes.machines.values():
            if machine.is_on:
                journal = "journalctl -q -n 10 -u 'quoin-*' -u coredns 2>/dev/null"
                print(machine.run(journal).text, file=sys.stderr)
        sys.exit(f"error: {error}")
    finally:
        for machine in recipes.machines.values():
            machine.destroy()
    print("==> The recipes pass")


if __name__ == "__main__":
    main()
