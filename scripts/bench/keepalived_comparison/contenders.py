"""Quoin and keepalived, each with one address and the same check on a `Site`."""

import contextlib
import pathlib
import shutil
import time
from collections.abc import Iterator

from segment_site import BALANCER_PORT, CHECK_PORT, ECHO_PORT, PEERS, Host, Site, run, wait_until
from testbed.cluster import QuoinCluster
from testbed.process import Process

# A service is failing after three checks, one second apart.
CHECK_SECONDS = 3


class Keepalived:
    """VRRP version 3 with `nopreempt`, so that like Quoin it does not fail back."""

    def __init__(self, site: Site, logs: pathlib.Path, interval: float) -> None:
        self._daemons = {}
        for host in site.hosts:
            base = logs / host.name
            base.with_suffix(".conf").write_text(f"""
                vrrp_script service {{
                  script "/bin/bash -c ': </dev/tcp/127.0.0.1/{CHECK_PORT}'"
                  user root
                  interval 1
                  rise 2
                  fall {CHECK_SECONDS}
                }}
                vrrp_instance web {{
                  interface eth1
                  version 3
                  virtual_router_id 51
                  priority {101 - host.number}
                  nopreempt
                  advert_int {interval}
                  virtual_ipaddress {{
                    {site.address}
                  }}
                  track_script {{
                    service
                  }}
                }}
                """)
            # The PID namespace ends keepalived's children with it.
            command = [*host.prefix, "unshare", "--pid", "--fork", "--kill-child", "--mount"]
            start = f"mount -t tmpfs run /run && exec keepalived -nlP -f {base}.conf"
            self._daemons[host] = Process([*command, "sh", "-c", start], base.with_suffix(".log"))
            self.power_on(host)

    def power_on(self, host: Host) -> None:
        self._daemons[host].start()

    def power_off(self, host: Host) -> None:
        self._daemons[host].kill()

    def close(self) -> None:
        for daemon in self._daemons.values():
            daemon.kill()


class Quoin:
    """The nodes' data is on a file system of its own, which can be frozen."""

    def __init__(self, site: Site, logs: pathlib.Path, programs: pathlib.Path) -> None:
        self._site, self._logs, self._programs = site, logs, programs
        self._disk = pathlib.Path("/run/disk")
        self._disk.mkdir()
        run("mkfs.ext4", "-q", "/run/image", "3G")
        run("mount", "-o", "loop", "/run/image", self._disk)
        self.cluster = QuoinCluster(
            programs,
            self._disk / "cluster",
            machines=[host.address for host in site.hosts],
            prefix=lambda number: site.hosts[number - 1].prefix,
        )
        self.cluster.add_guards("10.8.0.0/16,fd08::/64")
        # A log on the frozen disk would stop its writer, which the journal's socket does not.
        for process in (*self.cluster.nodes, *self.cluster.guards):
            process.log = logs / process.log.name
        self.cluster.start()

    def kvctl(self, command: str) -> str:
        host = self._site.hosts[0]
        options = f"--endpoints={host.address}:7379", "--timeout=30s"
        return run(*host.prefix, self._programs / "kvctl", *command.split(), *options)

    def define(self) -> None:
        site = self._site
        check = f"--check tcp://127.0.0.1:{CHECK_PORT}"
        self.kvctl(f"address add {site.address} --name web --quorum optional {check}")
        backend = site.endpoint(site.on_lan(site.backend.number), ECHO_PORT)
        listener = site.endpoint(site.address, BALANCER_PORT)
        self.kvctl(f"balancer add web {listener} --backends {backend}")
        self.wait_for_standbys()

    def wait_for_standbys(self) -> None:
        def is_covered() -> bool:
            time.sleep(0.2)
            with contextlib.suppress(OSError):
                listed = self.cluster.call(1, "GET", "/v1/addresses")["addresses"]
                return all(one["may_fail"] == len(self._site.hosts) - 1 for one in listed)
            return False

        wait_until("every host to be a standby", is_covered, 90)

    def power_on(self, host: Host) -> None:
        self.cluster.guards[host.number - 1].start()
        self.cluster.nodes[host.number - 1].start()

    def power_off(self, host: Host) -> None:
        self.cluster.guards[host.number - 1].kill()
        self.cluster.nodes[host.number - 1].kill()

    def close(self) -> None:
        self.cluster.close()
        shutil.rmtree(self._disk / "cluster", ignore_errors=True)

    @contextlib.contextmanager
    def outage(self, kind: str) -> Iterator[None]:
        """Takes the quorum away, by one of `OUTAGES`."""
        with contextlib.ExitStack() as undo:
            for host, node in zip(self._site.hosts, self.cluster.nodes, strict=True):
                if kind == "kvnodes":
                    node.kill()
                    undo.callback(node.start)
                elif kind == "peers":
                    host.connect(False, PEERS)
                    undo.callback(host.connect, True, PEERS)
            if kind == "disks":
                run("fsfreeze", "--freeze", self._disk)
                undo.callback(run, "fsfreeze", "--unfreeze", self._disk)
                # Only a write shows the nodes that their disks hang.
                with contextlib.suppress(OSError):
                    self.cluster.send(1, "PUT", "/v1/kv/hung", "x", 1)
            yield


OUTAGES = {"kvnodes": "every kvnode killed", "disks": "all disks hung", "peers": "peer network cut"}
