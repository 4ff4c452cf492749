"""Certificates for clusters with TLS, issued with openssl."""

import pathlib
import subprocess
from dataclasses import dataclass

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


def issue(authority: Identity, directory: pathlib.Path, name: str) -> Identity:
    """For a server or a client on the loopback address."""
    certificate, key = _request(
        directory, name, "-CA", str(authority.certificate), "-CAkey", str(authority.key),
        "-addext", "basicConstraints=critical,CA:FALSE",
        "-addext", "subjectAltName=IP:127.0.0.1",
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
