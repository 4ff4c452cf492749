"""Certificates for clusters with TLS, issued with openssl."""

import pathlib
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass

from testbed.cluster import LOOPBACK, Cluster

# The kind of key that Quoin's CA issues, so that handshakes cost both systems the same.
_NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")


@dataclass(frozen=True)
class Identity:
    """A certificate, its private key and the certificate of its CA."""

    authority: pathlib.Path
    certificate: pathlib.Path
    key: pathlib.Path


def create_authority(directory: pathlib.Path) -> Identity:
    certificate, key = _request(directory, "authority")
    return Identity(certificate, certificate, key)


def secure_etcd(cluster: Cluster, hosts: Sequence[str] = (LOOPBACK,)) -> list[str]:
    """Issues certificates, and returns the flags for TLS, which is mutual between peers."""
    authority = create_authority(cluster.directory)
    cluster.use_tls(authority.certificate)
    node = issue(authority, cluster.directory, "node", hosts)
    return [
        f"--cert-file={node.certificate}", f"--key-file={node.key}",
        f"--peer-cert-file={node.certificate}", f"--peer-key-file={node.key}",
        f"--peer-trusted-ca-file={node.authority}", "--peer-client-cert-auth",
        # As long as Quoin's, so that no token expires during a load.
        "--auth-token-ttl=43200",
    ]  # fmt: skip


def issue(
    authority: Identity, directory: pathlib.Path, name: str, hosts: Sequence[str] = (LOOPBACK,)
) -> Identity:
    """For a server or a client at these IP addresses."""
    certificate, key = _request(
        directory, name, "-CA", str(authority.certificate), "-CAkey", str(authority.key),
        "-addext", "basicConstraints=critical,CA:FALSE",
        "-addext", "subjectAltName=" + ",".join(f"IP:{host}" for host in hosts),
        "-addext", "extendedKeyUsage=serverAuth,clientAuth",
    )  # fmt: skip
    return Identity(authority.certificate, certificate, key)


def _request(
    directory: pathlib.Path, name: str, *options: str
) -> tuple[pathlib.Path, pathlib.Path]:
    certificate, key = directory / f"{name}.pem", directory / f"{name}.key"
    command = [
        "openssl", "req", "-x509", *_NEW_KEY, "-days", "7", "-subj", f"/CN={name}",
        "-out", str(certificate), "-keyout", str(key), *options,
    ]  # fmt: skip
    run = subprocess.run(command, check=False, capture_output=True, text=True)
    if run.returncode:
        raise RuntimeError(f"openssl cannot create {certificate}: {run.stderr}")
    return certificate, key
