"""browser: the page in Debian's headless Chromium, used as a person uses it.

    with Browser() as b:
        b.open("http://127.0.0.1:7402/", PHONE, dark=True)
        b.shows("#verdict", "Healthy")
        b.click("Pause")
"""

import base64
import os
import shutil

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By

from doors import OUTSIDE
from harness import START_S, check, comes_true, equal

WIDE, PHONE = (1440, 900), (375, 740)
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
         "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
         "--disable-dev-shm-usage", "--hide-scrollbars", "--force-color-profile=srgb",
         "--disable-lcd-text",
         "--host-resolver-rules=MAP *.test 127.0.0.1, "
         f"MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE {OUTSIDE}"]


def program(name):
    path = shutil.which(name)
    check(path, f"there is no {name}: scripts/setup browser")
    return path


class Browser:
    def __init__(self):
        options = webdriver.ChromeOptions()
        options.binary_location = program("chromium")
        options.accept_insecure_certs = True  # the authority of a test's nodes
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        for flag in FLAGS + ["--no-sandbox"] * (os.geteuid() == 0):
            options.add_argument(flag)
        self.driver = webdriver.Chrome(service=Service(program("chromedriver")), options=options)
        self.driver.set_script_timeout(START_S)
        self.run = self.driver.execute_script

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.driver.quit()

    def tell(self, command, **arguments):
        """A command of Chromium's DevTools protocol."""
        return self.driver.execute_cdp_cmd(command, arguments)

    def look(self, size=WIDE, dark=False, sharpness=1):
        """On this screen, and in this theme. A phone has a touch screen."""
        self.tell("Emulation.setDeviceMetricsOverride", width=size[0], height=size[1],
                  deviceScaleFactor=sharpness, mobile=size[0] == PHONE[0])
        self.tell("Emulation.setTouchEmulationEnabled", enabled=size[0] == PHONE[0])
        self.tell("Emulation.setEmulatedMedia", features=[
            {"name": "prefers-color-scheme", "value": "dark" if dark else "light"},
            {"name": "prefers-reduced-motion", "value": "reduce"}])
        self.driver.execute_async_script(
            "requestAnimationFrame(() => requestAnimationFrame(arguments[0]))")

    def open(self, address, *screen, **theme):
        self.driver.get("about:blank")
        self.complaints()
        self.look(*screen, **theme)
        self.driver.get(address)

    def find(self, selector):
        return self.driver.find_element(By.CSS_SELECTOR, selector)

    def text(self, selector):
        """What can be seen of the first such element, with single blanks."""
        return " ".join(self.run("const e = document.querySelector(arguments[0]);"
                                 "return e?.checkVisibility() ? e.innerText : ''",
                                 selector).split())

    def shows(self, selector, *parts):
        """Waits until the element has all these words, and returns its text."""
        seen = [""]

        def has_all():
            seen[0] = self.text(selector)
            return seen[0] and all(part in seen[0] for part in parts)
        check(comes_true(has_all, START_S),
              f"{selector} lacks {parts}: `{seen[0]}`\n{self.complaints()}")
        return seen[0]

    def click(self, label, within="body"):
        self.find(within).find_element(
            By.XPATH, f".//*[self::button or self::option][.='{label}']").click()

    def press(self, *keys):
        webdriver.ActionChains(self.driver).send_keys(*keys).perform()

    def complaints(self):
        """What the console has got since the last call: errors, and refusals by the policy."""
        return [entry["message"] for entry in self.driver.get_log("browser")
                if entry["level"] in ("WARNING", "SEVERE")]

    def is_quiet(self, but=()):
        """No complaints, but those with one of these words."""
        equal([c for c in self.complaints() if not any(word in c for word in but)], [], "console")

    def picture(self, down_to="main", sharpness=1, dark=False, width=WIDE[0]):
        """A PNG of the page from its top to just below this element."""
        self.look((width, WIDE[1]), dark, sharpness)
        bottom = self.run("return document.querySelector(arguments[0]).getBoundingClientRect()"
                          ".bottom + scrollY", down_to)
        self.look((width, int(bottom) + 15), dark, sharpness)
        return base64.b64decode(self.tell("Page.captureScreenshot")["data"])
