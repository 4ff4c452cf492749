"""Makes the syncs of a machine's running node slow."""

import contextlib
import pathlib
import subprocess
from collections.abc import Iterator

from nspawn import Machine

_SOURCE = pathlib.Path(__file__).parents[2] / "bench/compare_etcd/preload/slow_sync.c"
_LIBRARY, _TRIGGER = "usr/local/lib/slow_sync.so", "etc/slow-disk"


def prepare(machine: Machine) -> None:
    """Call it before the node starts."""
    command = ["cc", "-shared", "-fPIC", "-O2", "-o", machine.root / _LIBRARY, _SOURCE, "-ldl"]
    subprocess.run(list(map(str, command)), check=True)
    drop_in = machine.root / "etc/systemd/system/quoin-kvnode.service.d/slow-disk.conf"
    drop_in.parent.mkdir(exist_ok=True)
    settings = f"LD_PRELOAD=/{_LIBRARY} SLOW_SYNC_MS=400 SLOW_SYNC_WHILE=/{_TRIGGER}"
    drop_in.write_text(f"[Service]\nEnvironment={settings}\n")
    machine.must("systemctl daemon-reload")


@contextlib.contextmanager
def slow(machine: Machine) -> Iterator[None]:
    machine.must(f"touch /{_TRIGGER}")
    yield
    machine.must(f"rm /{_TRIGGER}")
