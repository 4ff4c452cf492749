"""Takes a lock, and uses its fencing token to protect a write."""

import requests
from quoin import call

NAME = "app%2Flocks%2Freport"  # app/locks/report, percent-encoded

lock = call("POST", f"locks/{NAME}", json={"ttl": "10s", "wait": "30s"}).json()
# This process could be paused until its lease expires. The header makes such a late write fail.
fence = {"If-Lock": f"{NAME}@{lock['token']}"}
try:
    call("POST", f"leases/{lock['lease']}/renew")  # Repeat every third of the TTL.
    call("PUT", "kv/app/report", data="done", headers=fence)
    print("wrote the report under the lock")
finally:
    call("DELETE", f"locks/{NAME}", params={"token": lock["token"]})

try:
    call("PUT", "kv/app/report", data="late", headers=fence)
except requests.HTTPError as error:
    if error.response is None or error.response.json()["error"]["code"] != "lock_lost":
        raise
    print("rejected a write after the release")
