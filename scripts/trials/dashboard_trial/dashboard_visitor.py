"""A dashboard user with a keyboard and no mouse."""

import base64
import json
from pathlib import Path
from typing import Any
from urllib.parse import quote

from chromium import Chromium

_KEYS = {
    "Tab": 9,
    "Enter": 13,
    "Escape": 27,
    " ": 32,
    "End": 35,
    "ArrowDown": 40,
    "a": 65,
    "/": 191,
}
_TYPED = {"Enter": "\r", " ": " ", "/": "/"}
_CONTROL, _SHIFT = 2, 8
_MAX_TABS = 200


def require(condition: object, message: str) -> None:
    if not condition:
        raise SystemExit(f"error: {message}")


def _find(selector: str) -> str:
    return f"document.querySelector({json.dumps(selector)})"


def _visible(selector: str) -> str:
    found = f"[...document.querySelectorAll({json.dumps(selector)})]"
    return f"{found}.filter((one) => one.checkVisibility())"


class Visitor(Chromium):
    """Records the page's requests, those that were forbidden, and its errors."""

    def __init__(self, program: str, width: int, pictures: Path | None) -> None:
        self.requests: list[str] = []
        self.forbidden: list[str] = []
        self.protocols: set[str] = set()
        self.errors: list[str] = []
        self._width = width
        self._pictures = pictures
        super().__init__(program)
        for domain in ("Network", "Runtime", "Log"):
            self._order(f"{domain}.enable")
        # The cluster's CA is new, and the browser has no option to trust a CA file.
        self._order("Security.setIgnoreCertificateErrors", ignore=True)
        self._order("Emulation.setFocusEmulationEnabled", enabled=True)
        self._order("Emulation.setScrollbarsHidden", hidden=True)
        self.resize()

    def resize(self, width: int | None = None, height: int = 900) -> None:
        """Without arguments, restores the trial's size."""
        size = {"width": width or self._width, "height": height}
        screen = {**size, "deviceScaleFactor": 1, "mobile": False}
        self._order("Emulation.setDeviceMetricsOverride", **screen)

    def _hear(self, event: str, details: dict[str, Any]) -> None:
        if event == "Network.requestWillBeSent":
            self.requests.append(details["request"]["url"])
        elif event == "Network.responseReceived":
            self.protocols.add(details["response"].get("protocol", ""))
            if details["response"]["status"] == 403:
                self.forbidden.append(details["response"]["url"])
        elif event == "Runtime.exceptionThrown":
            self.errors.append(str(details["exceptionDetails"]))
        elif event == "Log.entryAdded" and details["entry"]["source"] == "security":
            # What the Content-Security-Policy blocks never appears as a request.
            self.errors.append(details["entry"]["text"])

    def visit(self, url: str, user: str = "", password: str = "") -> None:
        """Opens the dashboard, and authenticates in whichever way the node demands."""
        if user:
            # This stands in for the browser's own password prompt, which cannot be typed into.
            login = url.replace("//", f"//{user}:{quote(password, safe='')}@")
            self._order("Page.navigate", url=f"{login}dashboard/page.css")
            self._wait("location.pathname != 'blank'")
        self._order("Page.navigate", url=url)
        self._wait(f"{_visible('#login, #summary > div')}.length")
        if self._value(f"{_visible('#login')}.length"):
            self.submit_login(user, password)
        self.see("#connection", "Live")

    def reload(self) -> None:
        # The old page keeps running until the new one arrives, so it is marked, not emptied.
        self._value("window.isOutgoing = true")
        self._order("Page.reload")
        self._wait("!window.isOutgoing")

    def follow(self, fragment: str) -> None:
        self._value(f"location.hash = {json.dumps(fragment)}")

    def expect_fragment(self, fragment: str) -> None:
        self._wait(f"location.hash == {json.dumps(fragment)}")

    def is_on_screen(self, selector: str) -> bool:
        """Whether a click on its top or bottom edge would hit it, without scrolling."""
        return bool(
            self._value(f"""((one) => {{
              const {{ left, width, top, bottom }} = one.getBoundingClientRect();
              const hit = (y) => document.elementFromPoint(left + width / 2, y) == one;
              return hit(top + 1) && hit(bottom - 1);
            }})({_find(selector)})""")
        )

    def submit_login(self, user: str, password: str) -> None:
        self.fill("#login-user", user)
        self.fill("#login-password", password)
        self.press("Enter")

    def press(self, key: str, modifiers: int = 0) -> None:
        stroke = {"key": key, "windowsVirtualKeyCode": _KEYS[key], "modifiers": modifiers}
        self._order("Input.dispatchKeyEvent", type="keyDown", text=_TYPED.get(key, ""), **stroke)
        self._order("Input.dispatchKeyEvent", type="keyUp", **stroke)

    def is_focused(self, selector: str) -> bool:
        return bool(self._value(f"document.activeElement == {_find(selector)}"))

    def focus(self, selector: str) -> None:
        """Moves there with Tab or Shift-Tab, and requires a visible focus ring."""
        self._wait(f"{_find(selector)}?.checkVisibility()")
        position = f"document.activeElement.compareDocumentPosition({_find(selector)})"
        for _ in range(_MAX_TABS):
            if self.is_focused(selector):
                break
            is_above = self._value(f"{position} & Node.DOCUMENT_POSITION_PRECEDING")
            self.press("Tab", _SHIFT if is_above else 0)
        require(self.is_focused(selector), f"Tab does not reach {selector}")
        outline = self._value("getComputedStyle(document.activeElement).outlineStyle")
        require(outline != "none", f"{selector} has no focus ring")

    def use(self, selector: str, key: str = "Enter") -> None:
        self.focus(selector)
        self.press(key)

    def act(self, label: str) -> None:
        self.use(f'[aria-label^="{label}"]')

    def view(self, name: str) -> None:
        self.use(f'#tabs [href="#{name}"]')
        self._wait(f"{_visible(f'#{name}-view')}.length")

    def fill(self, selector: str, text: str) -> None:
        self.focus(selector)
        self.press("a", _CONTROL)
        self._order("Input.insertText", text=text)

    def append(self, selector: str, text: str) -> None:
        self.focus(selector)
        self.press("End", _CONTROL)
        self._order("Input.insertText", text=text)

    def confirm(self, selector: str = "#confirm") -> None:
        self.use(selector)
        self.miss("dialog[open]")

    def see(self, selector: str, text: str) -> None:
        shows = f"one.innerText.includes({json.dumps(text)})"
        self._wait(f"{_visible(selector)}.some((one) => {shows})")

    def see_match(self, selector: str, pattern: str) -> None:
        self._wait(f"{_visible(selector)}.some((one) => /{pattern}/.test(one.innerText))")

    def miss(self, selector: str) -> None:
        """Waits until nothing visible matches."""
        self._wait(f"!{_visible(selector)}.length")

    def inspect(self, name: str) -> None:
        """Requires that nothing overflows sideways, and takes the screenshots."""
        wide = self._value("""
            [...document.querySelectorAll("html, dialog, table, ul, ol, .panel")]
              .filter((one) => one.scrollWidth > one.clientWidth)
              .map((one) => one.id || one.tagName)""")
        require(wide == [], f"{name}: too wide at {self._width} pixels: {wide}")
        if self._pictures is None:
            return
        self._pictures.mkdir(parents=True, exist_ok=True)
        is_whole_page = self._value(f"!{_find('dialog[open]')}")
        for scheme in ("dark", "light"):
            media = {"prefers-color-scheme": scheme, "prefers-reduced-motion": "reduce"}
            features = [{"name": feature, "value": value} for feature, value in media.items()]
            self._order("Emulation.setEmulatedMedia", features=features)
            picture = self._order("Page.captureScreenshot", captureBeyondViewport=is_whole_page)
            file = self._pictures / f"{name}-{self._width}-{scheme}.png"
            file.write_bytes(base64.b64decode(picture["data"]))
