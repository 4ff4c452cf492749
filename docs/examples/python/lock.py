"""Takes a lock, and uses its fencing token to protect a write."""

import quoin

with quoin.Client.from_environment() as client:
    with client.lock("app/locks/report", wait=30) as lock:
        # This process could be paused until the lock expires. `lock=` makes such a late write fail.
        client.put("app/report", "done", lock=lock)
        print("wrote the report under the lock")

    try:
        client.put("app/report", "late", lock=lock)
    except quoin.LockLost:
        print("rejected a write after the release")
