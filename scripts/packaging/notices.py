"""Prints the licences and notices of the third-party code that is linked statically.

usage: notices.py RESOLVED CHECKOUTS SWIFT_LICENSE BINARY...

RESOLVED is a Package.resolved, and CHECKOUTS is SwiftPM's directory of those packages. The texts in
./notices are those that neither a checkout nor the toolchain has.
"""

import json
import pathlib
import re
import subprocess
import sys
from collections.abc import Callable, Iterator

# Returns a component's notice, given the checkout that contains the component.
Source = Callable[[pathlib.Path], str]


class NoticeError(Exception):
    pass


def read(path: pathlib.Path) -> str:
    return path.read_text(encoding="utf-8")


def whole(name: str) -> Source:
    return lambda checkout: read(checkout / name)


def stored(name: str) -> Source:
    return lambda _: read(pathlib.Path(__file__).parent / "notices" / name)


def comment(name: str, first: str, last: str) -> Source:
    """The lines of a source file from the one with `first` to the next one with `last`."""

    def extract(checkout: pathlib.Path) -> str:
        pattern = f"^[^\n]*{re.escape(first)}.*?{re.escape(last)}[^\n]*"
        found = re.search(pattern, read(checkout / name), re.DOTALL | re.MULTILINE)
        if not found:
            raise NoticeError(f"the notice in {checkout / name} has changed: update {__file__}")
        return re.sub(r"(?m)^(//| \*) ?", "", found[0])

    return extract


def boringssl(directory: str) -> Source:
    """The vendored copies omit BoringSSL's LICENSE, but every file has its own header."""

    def collect(checkout: pathlib.Path) -> str:
        sources = checkout / directory
        terms = comment("crypto/mem.cc", "Licensed under the Apache", "limitations under")(sources)
        holders = {
            holder.strip()
            for path in sources.rglob("*")
            if path.is_file()
            for holder in re.findall(r"(?m)^\W*(Copyright .*)", read(path))
        }
        return "\n".join([read(sources / "hash.txt"), *sorted(holders), "", terms])

    return collect


_XKCP = "Sources/CXKCP/FIPS202-opt64"
# Every resolved package, with the code that it vendors under other terms. Before adding one, read
# its NOTICE file and search its sources for other copyright holders.
VENDORED: dict[str, dict[str, Source]] = {
    "swift-argument-parser": {},
    "swift-asn1": {},
    "swift-atomics": {},
    "swift-certificates": {
        "musl": comment(
            "Sources/X509/X509BaseTypes/TimeCalculations.swift", "Rich Felker", "OTHER DEALINGS"
        ),
    },
    "swift-collections": {},
    "swift-crypto": {
        "BoringSSL": boringssl("Sources/CCryptoBoringSSL"),
        "fiat-crypto": stored("fiat-crypto.txt"),
        "XKCP": comment(f"{_XKCP}/KeccakHash.c", "eXtended Keccak", "publicdomain"),
        "brg_endian.h": comment(f"{_XKCP}/brg_endian.h", "Brian Gladman", "fitness for purpose"),
    },
    "swift-log": {},
    "swift-nio": {
        "llhttp": whole("Sources/CNIOLLHTTP/LICENSE"),
        "uSHET": stored("ushet.txt"),
        "sha1.c": comment("Sources/CNIOSHA1/c_nio_sha1.c", "WIDE Project", "SUCH DAMAGE"),
    },
    "swift-nio-ssl": {
        "BoringSSL": boringssl("Sources/CNIOBoringSSL"),
        "fiat-crypto": stored("fiat-crypto.txt"),
    },
    "swift-system": {},
}
# Packages that only tests use, each with a symbol that a binary would have if it linked them.
TEST_ONLY = {"swift-nio-http2": "8NIOHPACK"}
# Code whose notices are not shipped. The toolchain has no copy of ICU's.
UNLISTED = {"ICU": "icudt", **TEST_ONLY}


def reject_unlisted(binary: str) -> None:
    command = ["nm", "--defined-only", "--no-sort", binary]
    symbols = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout
    if not symbols:
        raise NoticeError(f"{binary} is stripped, so its contents are unknown: build it again")
    for name, symbol in UNLISTED.items():
        if symbol in symbols:
            raise NoticeError(f"{binary} contains {name}: unlink it, or add it to {__file__}")


def package_notices(resolved: pathlib.Path, checkouts: pathlib.Path) -> Iterator[tuple[str, str]]:
    for pin in json.loads(read(resolved))["pins"]:
        identity = pin["identity"]
        if identity in TEST_ONLY:
            continue
        if identity not in VENDORED:
            raise NoticeError(f"the dependency {identity} has no licence entry in {__file__}")
        location = pin["location"].removesuffix(".git")
        checkout = checkouts / location.rpartition("/")[2]
        licences = sorted(checkout.glob("LICENSE*"))
        if not licences:
            raise NoticeError(f"{checkout} has no LICENSE file")
        texts = map(read, [*sorted(checkout.glob("NOTICE*")), *licences])
        version = pin["state"].get("version") or pin["state"]["revision"]
        yield f"{checkout.name} {version} ({location})", "\n".join(texts)
        for name, source in VENDORED[identity].items():
            yield f"{name}, in {checkout.name}", source(checkout)


def main() -> None:
    resolved, checkouts, swift_license = map(pathlib.Path, sys.argv[1:4])
    try:
        for binary in sys.argv[4:]:
            reject_unlisted(binary)
        notices = [
            ("Swift's runtime, standard library, Dispatch and Foundation", read(swift_license)),
            ("Third-party code in Foundation", stored("foundation.txt")(checkouts)),
            *package_notices(resolved, checkouts),
        ]
    except (NoticeError, OSError) as error:
        sys.exit(f"error: {error}")
    sections = ["Quoin's binaries contain code from these projects. Their notices follow.\n"]
    sections += [f"  {title}" for title, _ in notices]
    sections += [f"\n{'=' * 80}\n{title}\n{'=' * 80}\n\n{text.rstrip()}" for title, text in notices]
    sys.stdout.buffer.write("\n".join([*sections, ""]).encode())


if __name__ == "__main__":
    main()
