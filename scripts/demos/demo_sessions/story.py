"""Starts two instances of the shop, and tells what a visitor sees when one of them dies."""

import argparse
import contextlib
import http.cookiejar
import pathlib
import re
import socket
import subprocess
import sys
import time
import urllib.parse
import urllib.request
from collections.abc import Iterator

from chromium import Chromium

_SHOP = pathlib.Path(__file__).with_name("shop.py")
_START_SECONDS = 10


class Browser:
    """Keeps cookies and follows redirects, as the visitor's does."""

    def __init__(self) -> None:
        jar = http.cookiejar.CookieJar()
        self._opener = urllib.request.build_opener(urllib.request.HTTPCookieProcessor(jar))
        self.page = ""

    def open(self, port: int, path: str = "/", **form: str) -> None:
        data = urllib.parse.urlencode(form).encode() if form else None
        with self._opener.open(f"http://127.0.0.1:{port}{path}", data, timeout=30) as response:
            self.page = response.read().decode()

    def log_in(self, port: int, user: str) -> None:
        self.open(port, "/login", user=user)

    def buy(self, port: int, item: str, times: int = 1) -> None:
        """Clicks once; the form may be sent several times."""
        click = re.search(r'name="click" value="(\w+)"', self.page)
        if click is None:
            raise LookupError("the page has no basket")
        for _ in range(times):
            self.open(port, "/basket", item=item, click=click[1])

    def text(self, element: str) -> str:
        found = re.search(rf'id="{element}">(.*?)</(?:b|ul)>', self.page)
        return re.sub(r"<li>(.*?)</li>", r"\1 ", found[1]).strip() if found else ""


@contextlib.contextmanager
def instance(name: str, port: int, cluster: str) -> Iterator[subprocess.Popen[bytes]]:
    command = [sys.executable, str(_SHOP), "--name", name, "--port", str(port)]
    with subprocess.Popen([*command, "--cluster", cluster]) as process:
        try:
            wait_for(port)
            yield process
        finally:
            process.kill()


def wait_for(port: int) -> None:
    end = time.monotonic() + _START_SECONDS
    while True:
        try:
            socket.create_connection(("127.0.0.1", port), timeout=1).close()
            return
        except OSError:
            if time.monotonic() > end:
                raise
            time.sleep(0.05)


def check(browser: Browser | Chromium, name: str, basket: str) -> None:
    seen = (browser.text("instance"), browser.text("user"), browser.text("basket"))
    print(f"    instance {seen[0]} shows {seen[1] or 'nobody'} with: {seen[2] or 'nothing'}")
    if seen != (name, "ann", basket):
        sys.exit(f"error: it should be instance {name}, and ann with: {basket}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cluster", default="127.0.0.100:7379", help="host:port")
    parser.add_argument("--ports", type=int, nargs=2, default=(8081, 8082))
    parser.add_argument("--stay", action="store_true", help="leave the shops to a browser")
    parser.add_argument("--chromium", metavar="PROGRAM", help="visit with this real browser")
    options = parser.parse_args()
    if options.chromium:
        with Chromium(options.chromium) as browser:
            tell(browser, options)
    else:
        tell(Browser(), options)


def tell(browser: Browser | Chromium, options: argparse.Namespace) -> None:
    one, two = options.ports
    with instance("two", two, options.cluster):
        with instance("one", one, options.cluster) as first:
            print(f"Ann logs in at instance one, http://127.0.0.1:{one}, and buys bread.")
            browser.log_in(one, "ann")
            browser.buy(one, "bread")
            check(browser, "one", "Bread")
            print("Instance one is killed.")
            first.kill()
            first.wait()
            print(f"She goes on at instance two, http://127.0.0.1:{two}.")
            browser.open(two)
            check(browser, "two", "Bread")
            print("She buys wine; the form is sent twice.")
            browser.buy(two, "wine", times=2)
            check(browser, "two", "Bread Wine")
        with instance("one", one, options.cluster):
            print("Instance one is back.")
            browser.open(one)
            check(browser, "one", "Bread Wine")
            print("Nothing was lost, and nothing is there twice.")
            if options.stay:
                print(f"Try it: http://127.0.0.1:{one} and http://127.0.0.1:{two}. Ctrl-C ends it.")
                with contextlib.suppress(KeyboardInterrupt):
                    while True:
                        time.sleep(3600)


if __name__ == "__main__":
    main()
