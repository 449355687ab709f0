#!/usr/bin/env python3
"""Opens Consul's web interface in a real browser, logs in, and prints what the list of nodes says.

browser.py ADDRESS PICTURE [KEY] <TOKEN
PICTURE: a PNG of the page is written there. KEY: the SHA-256 hash of a public key to trust for HTTPS, in base64.
If $BROWSE_KEY is set, the browser clicks its way to that Consul key instead, and expects the value "value-of-KEY".
The browser reaches only loopback addresses.
The browser is Debian's chromium, driven through a pipe (the DevTools protocol): no port is opened for that.
"""
import base64
import json
import os
import subprocess
import sys
import tempfile
import time

PATIENCE_S = 120
# innerText has what a person sees. Buttons and links are found by their words, as a person finds them.
TEXT = "document.body ? document.body.innerText : ''"
CLICK = """(() => {
  const found = [...document.querySelectorAll('a, button')].find(e => e.innerText.trim() == %s && e.offsetParent);
  if (found) found.click();
  return !!found;
})()"""
FOCUS = "(() => { const e = document.querySelector('input[type=password]'); if (e) e.focus(); return !!e; })()"


class Browser:
    def __init__(self, profile, trusted_key):
        to_browser, self.write = os.pipe()
        self.read, from_browser = os.pipe()
        self.process = subprocess.Popen(
            ["sh", "-c", 'exec chromium "$@" 3<&%d 4>&%d' % (to_browser, from_browser), "sh",
             "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--remote-debugging-pipe",
             "--no-proxy-server", "--host-resolver-rules=MAP *.localhost 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
             "--ignore-certificate-errors-spki-list=" + trusted_key,
             "--window-size=1280,900", "--user-data-dir=" + profile, "about:blank"],
            pass_fds=(to_browser, from_browser), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            env={**os.environ, "HOME": profile})
        os.close(to_browser)
        os.close(from_browser)
        self.answers = os.fdopen(self.read, "rb")
        self.count = 0
        self.session = None
        target = self.ask("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.ask("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]

    def ask(self, method, **params):
        self.count += 1
        request = {"id": self.count, "method": method, "params": params}
        if self.session:
            request["sessionId"] = self.session
        os.write(self.write, json.dumps(request).encode() + b"\0")
        while True:
            answer = json.loads(self.read_message())
            if answer.get("id") == self.count:
                if "error" in answer:
                    raise SystemExit(f"{method}: {answer['error']}")
                return answer["result"]

    def read_message(self):
        message = bytearray()
        while (byte := self.answers.read(1)) != b"\0":
            if not byte:
                raise SystemExit("the browser has ended")
            message += byte
        return message

    def evaluate(self, expression):
        return self.ask("Runtime.evaluate", expression=expression)["result"].get("value")

    def wait(self, what, expression, wanted=bool):
        end = time.monotonic() + PATIENCE_S
        while not wanted(value := self.evaluate(expression)):
            if time.monotonic() > end:
                raise SystemExit(f"{what}: not seen. The page says:\n{self.evaluate(TEXT)}")
            time.sleep(0.2)
        return value

    def click(self, words):
        self.wait(f'"{words}"', CLICK % json.dumps(words))

    def take_picture(self, path):
        with open(path, "wb") as file:
            file.write(base64.b64decode(self.ask("Page.captureScreenshot")["data"]))


def browse_to(browser, key):
    parts = key.split("/")
    browser.wait("the list of keys", "(%s, %s)" % (CLICK % '"Key/Value"', TEXT), lambda text: text and parts[0] in text)
    for part in parts:
        browser.click(part)
    print(browser.wait("the value", TEXT, lambda text: text and "value-of-" + key in text))


def main(address, picture, trusted_key=""):
    token = sys.stdin.readline().strip()
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        browser = Browser(profile, trusted_key)
        try:
            browser.ask("Page.navigate", url=address)
            browser.click("Log in")
            browser.wait("the field for the token", FOCUS)
            browser.ask("Input.insertText", text=token)
            browser.click("Log in")
            browser.wait("that the token is accepted", TEXT, lambda text: text and "Logout" in text)
            if key := os.environ.get("BROWSE_KEY"):
                browse_to(browser, key)
                return
            # After the login the page loads once more, which may undo a click.
            nodes = "(%s, %s)" % (CLICK % '"Nodes"', TEXT)
            print(browser.wait("the list of nodes", nodes, lambda text: text and "consul-0" in text))
        finally:
            browser.take_picture(picture)
            browser.process.terminate()
            browser.process.wait()


main(*sys.argv[1:])
