"""The connection that the examples share. Needs `pip install requests`."""

import os
from pathlib import Path
from typing import Any

import requests

ENDPOINT = os.environ["QUOIN_ENDPOINTS"].split(",")[0]  # such as https://10.0.0.100:7379

session = requests.Session()
session.auth = (
    os.environ["QUOIN_USER"],
    Path(os.environ["QUOIN_PASSWORD_FILE"]).read_text().rstrip("\n"),
)


def call(method: str, path: str, **options: Any) -> requests.Response:
    """Sends a request to /v1, and raises requests.HTTPError if it fails."""
    response = session.request(
        method, f"{ENDPOINT}/v1/{path}", verify=os.environ["QUOIN_CACERT"], timeout=60, **options
    )
    response.raise_for_status()
    return response
