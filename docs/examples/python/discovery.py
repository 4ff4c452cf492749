"""Registers a service instance under a lease, and looks up the live instances."""

import quoin


def print_instances(client: quoin.Client) -> None:
    items = client.get_prefix("app/services/web/")
    print("instances:", " ".join(item.text for item in items) or "none")


with quoin.Client.from_environment() as client:
    # The key is deleted when the block ends, or ten seconds after this process dies.
    with client.lease(ttl=10) as lease:
        client.put("app/services/web/7", "10.0.0.7:80", lease=lease)
        print_instances(client)
    print_instances(client)
