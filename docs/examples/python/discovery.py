"""Registers a service instance under a lease, and looks up the live instances."""

from quoin import call


def print_instances() -> None:
    items = call("GET", "kv", params={"prefix": "app/services/web/"}).json()["items"]
    print("instances:", " ".join(item["value"] for item in items) or "none")


# If this process dies, the lease expires and the key is deleted.
lease = call("POST", "leases", json={"ttl": "10s"}).json()["lease"]
call("PUT", "kv/app/services/web/7", data="10.0.0.7:80", params={"lease": lease})
call("POST", f"leases/{lease}/renew")  # Repeat every third of the TTL.
print_instances()

call("DELETE", f"leases/{lease}")  # Deregisters immediately at shutdown.
print_instances()
