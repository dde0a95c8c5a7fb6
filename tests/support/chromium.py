"""A headless Chromium with one tab, driven through the DevTools protocol on a pipe. Elements are named by CSS selectors."""

import base64
import json
import os
import select
import shutil
import subprocess
import tempfile
from typing import Any

from machine import WAIT_S, save_screenshot
from polling import eventually

OPTIONS = ("--headless --no-sandbox --disable-gpu --no-first-run --disable-background-networking --disable-component-update "
           "--force-prefers-reduced-motion --lang=en-US --window-size=1400,860 --remote-debugging-pipe")
# The first element that matches and is shown, on the page or in one of its frames, and its middle on the page.
FIND = """(selector, text) => {
    for (const frame of [null, ...document.querySelectorAll('iframe')]) {
        for (const element of (frame ? frame.contentDocument : document).querySelectorAll(selector)) {
            if (element.getClientRects().length && element.textContent.includes(text)) {
                element.scrollIntoView({block: 'nearest'});
                const box = element.getBoundingClientRect(), origin = frame ? frame.getBoundingClientRect() : {x: 0, y: 0};
                return {x: origin.x + box.x + box.width / 2, y: origin.y + box.y + box.height / 2, text: element.innerText};
            }
        }
    }
}"""


class Chromium:
    def __init__(self) -> None:
        self.folder = tempfile.mkdtemp(prefix="pb-chromium-")
        # It reads commands from descriptor 3, and answers on 4.
        self.process = subprocess.Popen(["bash", "-c", f"exec chromium {OPTIONS} --user-data-dir=. 3<&0 4>&1 </dev/null &>log"], bufsize=0,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, cwd=self.folder, env=dict(os.environ, HOME=self.folder))
        self.number, self.pending, self.tab = 0, b"", {}
        target = self.call("Target.createTarget", url="about:blank")
        self.tab = self.call("Target.attachToTarget", targetId=target["targetId"], flatten=True)

    def close(self) -> None:
        self.process.stdin.close()
        self.process.wait(WAIT_S)
        shutil.rmtree(self.folder, ignore_errors=True)

    def receive(self) -> dict[str, Any]:
        while b"\0" not in self.pending:
            assert select.select([self.process.stdout], [], [], WAIT_S)[0], "Chromium does not answer"
            assert (more := self.process.stdout.read(1 << 20)), "Chromium has ended"
            self.pending += more
        message, self.pending = self.pending.split(b"\0", 1)
        return json.loads(message)

    def call(self, method: str, **params: Any) -> dict[str, Any]:
        self.number += 1
        self.process.stdin.write(json.dumps({"id": self.number, "method": method, "params": params} | self.tab).encode() + b"\0")
        while (message := self.receive()).get("id") != self.number:
            pass
        assert "error" not in message or method == "Runtime.evaluate", message
        return message.get("result", {})

    def value(self, expression: str) -> Any:
        """None if it throws, or while one page replaces another."""
        return self.call("Runtime.evaluate", expression=expression, returnByValue=True).get("result", {}).get("value")

    def open(self, url: str) -> None:
        self.call("Page.navigate", url=url)

    def find(self, selector: str, text: str = "") -> dict[str, Any]:
        """Waits until the element is shown and has stopped moving."""
        places = [None]

        def at_rest() -> Any:
            places.append(self.value(f"document.readyState == 'complete' && ({FIND})(...{json.dumps([selector, text])})"))
            return places[-1] == places[-2] and places[-1]
        return eventually(at_rest, f"{selector} with the text '{text}'")

    def click(self, selector: str, text: str = "") -> None:
        place = self.find(selector, text)
        for event in ("mouseMoved", "mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=event, x=place["x"], y=place["y"], button="left", clickCount=1)

    def fill(self, selector: str, text: str) -> None:
        self.click(selector)
        self.call("Input.insertText", text=text)

    def screenshot(self, name: str) -> None:
        save_screenshot(name, lambda: base64.b64decode(self.call("Page.captureScreenshot")["data"]))
