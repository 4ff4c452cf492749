"""A visitor's real browser: Chromium without a window, led through its debugging pipe."""

import json
import os
import subprocess
import tempfile
import time
from types import TracebackType
from typing import Any, Self

_PATIENCE_SECONDS = 30


class Chromium:
    """What `Browser` does, with real clicks on a real page."""

    def __init__(self, program: str) -> None:
        self._profile = tempfile.TemporaryDirectory(prefix="shop-visitor-")
        commands, self._commands = os.pipe()
        self._answers, answers = os.pipe()
        # The browser reads its orders from 3 and answers on 4.
        become = f'exec 3<&{commands} 4>&{answers}; exec "$@"'
        options = ["--headless=new", "--no-sandbox", "--disable-gpu", "--remote-debugging-pipe"]
        options.append(f"--user-data-dir={self._profile.name}")
        self._process = subprocess.Popen(
            ["bash", "-c", become, "bash", program, *options],
            pass_fds=(commands, answers),
            stderr=subprocess.DEVNULL,
        )
        os.close(commands)
        os.close(answers)
        self._left = b""
        self._number = 0
        self._session: str | None = None
        target = self._order("Target.createTarget", url="about:blank")["targetId"]
        attached = self._order("Target.attachToTarget", targetId=target, flatten=True)
        self._session = attached["sessionId"]

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None
    ) -> None:
        # The end of its orders closes it in good order. If it is killed, its other processes write
        # on into the profile while that is removed.
        os.close(self._commands)
        os.close(self._answers)
        try:
            self._process.wait(_PATIENCE_SECONDS)
        finally:
            self._process.kill()
        self._profile.cleanup()

    def _order(self, method: str, **parameters: object) -> dict[str, Any]:
        self._number += 1
        order: dict[str, object] = {
            "id": self._number, "method": method, "params": parameters,
        }  # fmt: skip
        if self._session:
            order["sessionId"] = self._session
        os.write(self._commands, json.dumps(order).encode() + b"\0")
        while True:
            said, _, rest = self._left.partition(b"\0")
            if not rest and b"\0" not in self._left:
                more = os.read(self._answers, 1 << 16)
                if not more:
                    raise ConnectionError("the browser has ended")
                self._left += more
                continue
            self._left = rest
            answer = json.loads(said)
            if answer.get("id") == self._number:
                result: dict[str, Any] = answer.get("result", {})
                return result
            if "method" in answer:
                self._hear(answer["method"], answer["params"])

    def _hear(self, event: str, details: dict[str, Any]) -> None:
        """Gets what the browser says unasked."""

    def _value(self, expression: str) -> Any:
        found = self._order("Runtime.evaluate", expression=expression, returnByValue=True)
        return found.get("result", {}).get("value")

    def _wait(self, condition: str) -> None:
        end = time.monotonic() + _PATIENCE_SECONDS
        while not self._value(f"document.readyState == 'complete' && !!({condition})"):
            if time.monotonic() > end:
                page = self._value("document.body.innerText")
                raise TimeoutError(f"the page does not show what it should: {page}")
            time.sleep(0.05)

    def open(self, port: int, path: str = "/") -> None:
        self._order("Page.navigate", url=f"http://127.0.0.1:{port}{path}")
        self._wait(f"location.port == '{port}' && document.querySelector('form')")

    def log_in(self, port: int, user: str) -> None:
        self.open(port)
        self._value(f"document.querySelector('[name=user]').value = {json.dumps(user)}")
        self._value("document.querySelector('form button').click()")
        self._wait("document.querySelector('#user')")

    def buy(self, port: int, item: str, times: int = 1) -> None:
        """Clicks so often before the next page comes."""
        click = self._value("document.querySelector('[name=click]').value")
        button = f"document.querySelector('button[value={item}]')"
        self._value(f"for (let i = 0; i < {times}; i++) {button}.click()")
        self._wait(f"document.querySelector('[name=click]')?.value != {json.dumps(click)}")

    def text(self, element: str) -> str:
        found = self._value(f"document.querySelector('#{element}')?.innerText ?? ''")
        return " ".join(str(found).split())
