"""Loads configuration and follows its changes."""

import json

from quoin import call

call("PUT", "kv/app/config/color", data="blue")

page = call("GET", "kv", params={"prefix": "app/config/"}).json()
for item in page["items"]:
    print(f"loaded {item['key']}={item['value']}")

call("PUT", "kv/app/config/color", data="green")

# Starting right after the revision of the read misses no change, not even the one above.
# Progress notifications keep an idle watch from reaching the client's timeout.
watch = {"prefix": "app/config/", "from_revision": page["revision"] + 1, "progress_ms": 10_000}
with call("GET", "watch", params=watch, stream=True) as stream:
    for line in stream.iter_lines():
        message = json.loads(line)
        if "error" in message:
            raise RuntimeError(message["error"]["message"])
        for event in message.get("events", []):
            print(f"changed {event['key']}={event.get('value', '')}")  # a delete has no value
        if "events" in message:
            break  # A service would continue, and reconnect from the last revision plus one.
