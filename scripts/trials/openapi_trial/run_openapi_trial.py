"""Checks the served OpenAPI document against the cluster that scripts/trials/openapi started."""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import requests  # type: ignore[import-untyped]
from successful_calls import Caller, call_destructive_operations, call_operations

HERE = Path(__file__).parent
COMMITTED = HERE.parents[2] / "docs/reference/openapi.json"
FUZZING_SECONDS = 90


def close_objects(node: Any) -> None:
    """Makes an undocumented response field a mismatch; the published document allows new fields."""
    if isinstance(node, dict):
        if node.get("type") == "object" and "properties" in node:
            node["additionalProperties"] = False
        node = list(node.values())
    if isinstance(node, list):
        for child in node:
            close_objects(child)


def main(seed: str) -> None:
    url, ca = os.environ["QUOIN_ENDPOINTS"], os.environ["QUOIN_CACERT"]
    password = Path(os.environ["QUOIN_PASSWORD_FILE"]).read_text().strip()
    served = requests.get(f"{url}/openapi.json", auth=("root", password), verify=ca, timeout=10)
    if served.content != COMMITTED.read_bytes():
        sys.exit(f"{url}/openapi.json differs from {COMMITTED}: regenerate it, or rebuild kvnode")
    document = served.json()
    close_objects(document)
    Path("openapi.json").write_text(json.dumps(document))

    caller = Caller(document, url, ca, password)
    call_operations(caller)
    command = [str(Path(sys.executable).with_name("schemathesis"))]
    command += ["--config-file", str(HERE / "schemathesis.toml"), "run", "openapi.json"]
    command += ["--url", url, "--tls-verify", ca, "--auth", f"root:{password}"]
    command += ["--seed", seed, "--max-time", str(FUZZING_SECONDS)]
    hooks = {"SCHEMATHESIS_HOOKS": str(HERE / "hooks.py")}
    status = subprocess.run(command, env=os.environ | hooks, check=False).returncode
    call_destructive_operations(caller)
    caller.check_coverage()
    sys.exit(status)


if __name__ == "__main__":
    main(sys.argv[1])
