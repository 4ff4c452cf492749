"""Somebody at the dashboard who has a keyboard and no mouse."""

import base64
import json
from pathlib import Path
from typing import Any

from chromium import Chromium

_KEYS = {"Tab": 9, "Enter": 13, "Escape": 27, " ": 32, "ArrowDown": 40, "a": 65, "/": 191}
_TYPED = {"Enter": "\r", " ": " ", "/": "/"}
_CONTROL, _SHIFT = 2, 8
_MOST_TABS = 200


def require(holds: object, otherwise: str) -> None:
    if not holds:
        raise SystemExit(f"error: {otherwise}")


def _find(selector: str) -> str:
    return f"document.querySelector({json.dumps(selector)})"


def _shows(selector: str, text: str) -> str:
    return f"{_find(selector)}?.innerText.includes({json.dumps(text)})"


class Visitor(Chromium):
    """Notes all that the page asks for, and all that goes wrong in it."""

    def __init__(self, program: str, width: int, pictures: Path | None) -> None:
        self.requests: list[str] = []
        self.faults: list[str] = []
        self._width = width
        self._pictures = pictures
        super().__init__(program)
        for domain in ("Network", "Runtime", "Log"):
            self._order(f"{domain}.enable")
        self._order("Emulation.setFocusEmulationEnabled", enabled=True)
        self._order("Emulation.setScrollbarsHidden", hidden=True)
        screen = {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": False}
        self._order("Emulation.setDeviceMetricsOverride", **screen)

    def _hear(self, event: str, details: dict[str, Any]) -> None:
        if event == "Network.requestWillBeSent":
            self.requests.append(details["request"]["url"])
        elif event == "Runtime.exceptionThrown":
            self.faults.append(str(details["exceptionDetails"]))
        elif event == "Log.entryAdded" and details["entry"]["source"] == "security":
            # What the page's own policy has stopped may never become a request.
            self.faults.append(details["entry"]["text"])

    def visit(self, url: str) -> None:
        self._order("Page.navigate", url=url)
        self.see("#verdict", "Writes are served")

    def press(self, key: str, modifiers: int = 0) -> None:
        stroke = {"key": key, "windowsVirtualKeyCode": _KEYS[key], "modifiers": modifiers}
        self._order("Input.dispatchKeyEvent", type="keyDown", text=_TYPED.get(key, ""), **stroke)
        self._order("Input.dispatchKeyEvent", type="keyUp", **stroke)

    def is_at(self, selector: str) -> bool:
        return bool(self._value(f"document.activeElement == {_find(selector)}"))

    def reach(self, selector: str) -> None:
        """Goes there with Tab or Shift-Tab; the focus must be seen."""
        self._wait(f"{_find(selector)}?.checkVisibility()")
        position = f"document.activeElement.compareDocumentPosition({_find(selector)})"
        for _ in range(_MOST_TABS):
            if self.is_at(selector):
                break
            is_above = self._value(f"{position} & Node.DOCUMENT_POSITION_PRECEDING")
            self.press("Tab", _SHIFT if is_above else 0)
        require(self.is_at(selector), f"Tab does not lead to {selector}")
        outline = self._value("getComputedStyle(document.activeElement).outlineStyle")
        require(outline != "none", f"{selector} does not show that it has the focus")

    def use(self, selector: str, key: str = "Enter") -> None:
        self.reach(selector)
        self.press(key)

    def act(self, label: str) -> None:
        self.use(f'[aria-label^="{label}"]')

    def fill(self, selector: str, text: str) -> None:
        self.reach(selector)
        self.press("a", _CONTROL)
        self._order("Input.insertText", text=text)

    def agree(self, selector: str = "#yes") -> None:
        self.use(selector)
        self.miss("dialog[open]")

    def see(self, selector: str, text: str) -> None:
        self._wait(_shows(selector, text))

    def miss(self, selector: str) -> None:
        self._wait(f"!{_find(selector)}")

    def await_leader(self, beside: int) -> None:
        self._wait(f"/^node (?!{beside}$)/.test({_find('#leader')}.innerText)")

    def look(self, name: str) -> None:
        """Nothing may be wider than its place; takes the pictures."""
        wide = self._value("""
            [...document.querySelectorAll("html, dialog, table, ul, ol")]
              .filter((one) => one.scrollWidth > one.clientWidth)
              .map((one) => one.id || one.tagName)""")
        require(wide == [], f"{name}: too wide at {self._width} pixels: {wide}")
        if self._pictures is None:
            return
        self._pictures.mkdir(parents=True, exist_ok=True)
        whole = self._value(f"!{_find('dialog[open]')}")
        for scheme in ("dark", "light"):
            wishes = {"prefers-color-scheme": scheme, "prefers-reduced-motion": "reduce"}
            features = [{"name": wish, "value": value} for wish, value in wishes.items()]
            self._order("Emulation.setEmulatedMedia", features=features)
            picture = self._order("Page.captureScreenshot", captureBeyondViewport=whole)
            file = self._pictures / f"{name}-{self._width}-{scheme}.png"
            file.write_bytes(base64.b64decode(picture["data"]))
