"""Loads configuration and follows its changes."""

import quoin

with quoin.Client.from_environment() as client:
    client.put("app/config/color", "blue")

    items = client.get_prefix("app/config/")
    for item in items:
        print(f"loaded {item.key}={item.text}")

    client.put("app/config/color", "green")

    # Starting right after the revision of the read misses no change, not even the one above.
    with client.watch("app/config/", from_revision=items.revision + 1) as watch:
        for event in watch:
            print(f"changed {event.key}={event.text}")
            break  # A service would continue.
