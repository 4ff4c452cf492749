"""One instance of a small shop. It keeps nothing itself: visits are sessions of the cluster."""

import argparse
import html
import http.cookies
import http.server
import secrets
import urllib.parse

from session_store import Changed, Cluster

_GOODS = {"bread": "Bread", "cheese": "Cheese", "wine": "Wine"}
_COOKIE = "session"

_PAGE = """<!doctype html>
<html lang="en"><meta charset="utf-8"><title>Shop</title>
<style>body {{ font: 1.1rem sans-serif; max-width: 32rem; margin: 3rem auto }}</style>
<h1>Shop</h1>
<p>This page comes from instance <b id="instance">{instance}</b>.</p>
{content}
"""
_LOGIN = """<form method="post" action="/login">
<label>Name <input name="user" required autofocus></label> <button>Log in</button></form>"""
_VISIT = """<p>Hello, <b id="user">{user}</b>. Your basket:</p>
<ul id="basket">{basket}</ul>
<form method="post" action="/basket"><input type="hidden" name="click" value="{click}">
{buttons}</form>
<form method="post" action="/logout"><button>Log out</button></form>"""


class Shop(http.server.BaseHTTPRequestHandler):
    """Answers a visitor's browser."""

    protocol_version = "HTTP/1.1"
    instance: str
    cluster: Cluster

    def do_GET(self) -> None:
        if self.path != "/":
            self.send_error(404)
            return
        visit = self.cluster.read_session(self._session()) if self._session() else None
        if visit is None:
            self._show(_LOGIN)
            return
        user, basket, _ = visit
        self._show(
            _VISIT.format(
                user=html.escape(user),
                basket="".join(f"<li>{_GOODS[item]}</li>" for item in basket.values()),
                # A form that is sent twice has the same one.
                click=secrets.token_hex(8),
                buttons=" ".join(
                    f'<button name="item" value="{item}">{name}</button>'
                    for item, name in _GOODS.items()
                ),
            )
        )

    def do_POST(self) -> None:
        length = int(self.headers.get("Content-Length", 0))
        form = dict(urllib.parse.parse_qsl(self.rfile.read(length).decode()))
        if self.path == "/login" and form.get("user"):
            # A new id with each login: one that was known before must not become worth more.
            self._go_home(self.cluster.begin_session(form["user"], {}))
        elif self.path == "/basket" and form.get("item") in _GOODS and form.get("click"):
            self._put_into_basket(form["item"], form["click"])
            self._go_home()
        elif self.path == "/logout":
            self.cluster.end_session(self._session())
            self._go_home("")
        else:
            self.send_error(400)

    def _put_into_basket(self, item: str, click: str) -> None:
        """Once for each click, also when two instances are at it at the same time."""
        while visit := self.cluster.read_session(self._session()):
            _, basket, revision = visit
            try:
                self.cluster.change_session(self._session(), basket | {click: item}, revision)
                return
            except Changed:
                continue

    def _session(self) -> str:
        cookie = http.cookies.SimpleCookie(self.headers.get("Cookie", "")).get(_COOKIE)
        return cookie.value if cookie else ""

    def _show(self, content: str) -> None:
        page = _PAGE.format(instance=self.instance, content=content).encode()
        self.send_response(200)
        self.send_header("Content-Type", "text/html; charset=utf-8")
        self.send_header("Content-Length", str(len(page)))
        self.end_headers()
        self.wfile.write(page)

    def _go_home(self, session: str | None = None) -> None:
        self.send_response(303)
        self.send_header("Location", "/")
        if session is not None:
            life = "" if session else "; Max-Age=0"
            self.send_header(
                "Set-Cookie", f"{_COOKIE}={session}; HttpOnly; SameSite=Lax; Path=/{life}"
            )
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        """Says nothing: the story tells what happens."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cluster", default="127.0.0.100:7379", help="host:port")
    parser.add_argument("--port", type=int, required=True)
    parser.add_argument("--name", required=True, help="what this instance calls itself")
    options = parser.parse_args()
    Shop.instance = options.name
    Shop.cluster = Cluster(options.cluster)
    http.server.ThreadingHTTPServer(("127.0.0.1", options.port), Shop).serve_forever()


if __name__ == "__main__":
    main()
