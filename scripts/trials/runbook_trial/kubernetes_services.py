"""Creates a cluster's nodes and services in a kube-apiserver on this host, for kube-proxy.

usage: kubernetes_services.py TOKEN FIRST COUNT [NODE=ADDRESS...]
"""

import http.client
import json
import ssl
import sys


def main() -> None:
    token, first, count, *nodes = sys.argv[1:]
    # The server has just made its own certificate.
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    server = http.client.HTTPSConnection("127.0.0.1", 6443, context=context, timeout=60)

    def create(path: str, name: str, **fields: object) -> None:
        metadata = {"name": name, "labels": {"kubernetes.io/service-name": name}}
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        server.request("POST", path, json.dumps({"metadata": metadata, **fields}), headers)
        response = server.getresponse()
        text = response.read()
        if response.status != 201:
            sys.exit(f"error: {path}: {text.decode()}")

    for name, _, address in (node.partition("=") for node in nodes):
        addresses = [{"type": "InternalIP", "address": address}]
        create("/api/v1/nodes", name, status={"addresses": addresses})
    for index in range(int(first), int(first) + int(count)):
        name, ports = f"service-{index}", [{"port": 80}]
        create("/api/v1/namespaces/default/services", name, spec={"ports": ports})
        pods = [{"addresses": [f"10.{net}.{index // 250}.{index % 250 + 1}"]} for net in (244, 245)]
        create(
            "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices",
            name,
            addressType="IPv4",
            endpoints=pods,
            ports=ports,
        )


if __name__ == "__main__":
    main()
