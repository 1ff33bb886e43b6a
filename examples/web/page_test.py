"""Uses the example in headless Chromium."""

import os
import pathlib
import re
import subprocess
import tempfile
import unittest
import urllib.request

import serve
from loopback import wait_for
from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from stack import Stack

NODE = os.environ["NODE_PROGRAM"]


class Example(unittest.TestCase):
    def open(self, address):
        options = webdriver.ChromeOptions()
        options.binary_location = "/usr/bin/chromium"
        for argument in ("headless=new", "no-sandbox", "disable-gpu", "disable-dev-shm-usage", "no-proxy-server"):
            options.add_argument("--" + argument)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        home = {**os.environ, "HOME": self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))}
        self.browser = webdriver.Chrome(service=Service("/usr/bin/chromedriver", env=home), options=options)
        self.addCleanup(self.browser.quit)
        self.browser.get(address)
        wait_for(self.find("button").is_enabled)

    def find(self, selector):
        return self.browser.find_element(By.CSS_SELECTOR, selector)

    def save(self, name):
        self.find("#name").clear()
        self.find("#name").send_keys(name)
        self.find("button").click()
        return wait_for(lambda: self.find("#verdict").text)

    def rows(self):
        return [[cell.text for cell in row.find_elements(By.TAG_NAME, "td")]
                for row in self.browser.find_elements(By.CSS_SELECTOR, "tbody tr")]

    def test_the_token_prevents_the_stale_read_that_the_switch_shows(self):
        cluster, address = serve.start(self.enterContext(Stack()), NODE)
        self.open(address)
        self.assertEqual([name for _, _, name in self.rows()], ["nobody", "nobody"])

        cluster.settle()
        cluster.link.flows.clear()  # so that n3 is behind however slow this machine is
        self.find("#forget").click()
        self.assertEqual(self.save("<b>Ada</b>"), "A stale read: you have just saved “<b>Ada</b>”.")
        self.assertEqual(self.rows(), [["worker 1", "n1", "<b>Ada</b>"], ["worker 2", "n3", "nobody"]])
        if pictures := os.environ.get("TEST_UNDECLARED_OUTPUTS_DIR"):
            self.browser.save_screenshot(f"{pictures}/stale.png")

        cluster.link.flows.set()
        self.find("#forget").click()
        for name in "Grace", "Zoë":
            self.assertEqual(self.save(name), "Both workers show what you saved.")
            self.assertEqual([(worker, one) for worker, _, one in self.rows()],
                             [("worker 1", name), ("worker 2", name)])
        self.assertTrue(self.browser.get_cookie("tidemark")["httpOnly"])
        self.assertEqual(self.browser.get_log("browser"), [])

    def test_the_command_serves_the_page_and_leaves_no_process(self):
        command = [pathlib.Path(__file__).with_name("run"), "--node", NODE, "--port", "0"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as run:
            try:
                address = re.search(r"http://\S+", run.stdout.readline())[0]
                with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(address) as page:
                    self.assertIn(b"Your profile", page.read())
                children = pathlib.Path(f"/proc/{run.pid}/task/{run.pid}/children").read_text().split()
            finally:
                run.terminate()
        self.assertEqual((run.returncode, len(children)), (0, 6))
        self.assertEqual([child for child in children if os.path.exists(f"/proc/{child}")], [])


if __name__ == "__main__":
    unittest.main()
