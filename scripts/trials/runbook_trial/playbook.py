"""Runs the playbook of AUTOMATION.md on the machines, with the real host's Ansible."""

import json
import pathlib
import re
import subprocess
from collections.abc import Sequence

from nspawn import Failed, Machine

_ROLES = pathlib.Path(__file__).parents[2] / "ansible/roles"
# Stands in for ssh, whose last two arguments are the host and the command.
_SSH = """#!/bin/bash
exec env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root \\
  nsenter --target="${@: -2:1}" --all sh -c "cd && ${@: -1}"
"""


class Playbook:
    def __init__(self, text: str, directory: pathlib.Path, nodes: Sequence[Machine]) -> None:
        self.directory, self._nodes = directory, nodes
        self.variables: dict[str, object] = {}
        (directory / "quoin.yml").write_text(text)
        (directory / "ssh").write_text(_SSH)
        (directory / "ssh").chmod(0o755)

    def run(self, *options: str) -> list[int]:
        """Returns the number of changed tasks for each machine."""
        hosts = "".join(f"{node.name} ansible_host={node.init_pid}\n" for node in self._nodes)
        (self.directory / "inventory").write_text(f"[quoin]\n{hosts}")
        command = ["ansible-playbook", "-i", "inventory", "quoin.yml", "--diff", "-vvv", *options]
        result = subprocess.run(
            [*command, "--extra-vars", json.dumps(self.variables)],
            cwd=self.directory,
            env={
                "PATH": "/usr/bin:/bin",
                "HOME": str(self.directory),
                "LC_ALL": "C.UTF-8",
                "ANSIBLE_ROLES_PATH": str(_ROLES),
                "ANSIBLE_SSH_EXECUTABLE": str(self.directory / "ssh"),
                "ANSIBLE_SSH_TRANSFER_METHOD": "piped",
                "ANSIBLE_PIPELINING": "1",
                "ANSIBLE_REMOTE_USER": "root",
                "ANSIBLE_GATHERING": "explicit",
                "ANSIBLE_PYTHON_INTERPRETER": "/usr/bin/python3",
            },
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=600,
            check=False,
        )
        if result.returncode != 0:
            start = max(result.stdout.find("fatal:"), 0) or len(result.stdout) - 3000
            raise Failed(f"the playbook failed:\n{result.stdout[start:][:3000]}")
        for name, line in (("tls.key", 1), ("root-password", 0)):
            secret = (self.directory / "quoin-secret" / name).read_text().splitlines()[line]
            if secret in result.stdout:
                raise Failed(f"the playbook has printed {name}")
        changed = [int(count) for count in re.findall(r" changed=(\d+) ", result.stdout)]
        print(f"    ansible-playbook {' '.join(options)}: changed tasks {changed}", flush=True)
        return changed
