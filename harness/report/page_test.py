"""Opens pages of `harness report` in a browser, uses them with mouse and keys, and measures a large one."""
import json
import os
import subprocess
import time
import unittest

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

HARNESS = os.path.abspath("harness/harness")
TMP = os.environ["TEST_TMPDIR"]
PICTURES = os.environ.get("TEST_UNDECLARED_OUTPUTS_DIR", TMP)

# Scrolls for a second. Returns the frames in this second, and how long drawing one took.
SCROLL = """
const done = arguments[1];
show(run.end * 0.3, run.end * (0.3 + arguments[0]));
let frames = 0;
let drawing = 0;
for (const one of [picture, strip]) {
  one.draw = function (...others) {
    const before = performance.now();
    Object.getPrototypeOf(one).draw.apply(one, others);
    drawing += performance.now() - before;
  };
}
const begin = performance.now();
requestAnimationFrame(function frame() {
  pan(0.005);
  ++frames;
  if (performance.now() - begin < 1000) return requestAnimationFrame(frame);
  delete picture.draw;
  delete strip.draw;
  done([frames, drawing / frames]);
});
"""

# Scrolls to and fro. Returns how many bytes of the picture differ from one that is drawn anew.
SHIFT = """
const pixels = () => {
  const copy = document.createElement('canvas');
  const {width, height} = Object.assign(copy, {width: picture.canvas.width, height: picture.canvas.height});
  const context = copy.getContext('2d');
  context.drawImage(picture.canvas, 0, 0);
  return context.getImageData(0, 0, width, height).data;
};
show(run.end * 0.3, run.end * 0.4);
picture.draw();
for (const part of [0.031, 0.2, -0.4, 0.0123]) {
  pan(part);
  picture.draw();
}
const shifted = pixels();
picture.layer.looks = '';
picture.draw();
const anew = pixels();
return shifted.filter((value, i) => Math.abs(value - anew[i]) > 3).length;
"""


def page_of(source, name):
    path = os.path.join(TMP, name)
    subprocess.run([HARNESS, "report", source, "-o", path], check=True, stdout=subprocess.DEVNULL)
    return path


def large_run():
    """Writes a recorded transcript of 100,000 messages. Returns its path."""
    path = os.path.join(TMP, "large.jsonl")
    with open(path, "w", encoding="utf-8") as file:
        def message(src, dest, body, us):
            file.write(json.dumps({"src": src, "dest": dest, "body": body, "us": us}) + "\n")
        file.write('{"start": ["n1", "n2", "n3", "n4", "n5"]}\n')
        for i in range(25_000):
            us, client, index = 5000 + i * 800, f"c{i % 40}", i + 1
            leader, follower = f"n{1 + i // 5000}", f"n{1 + (i // 5000 + 1 + i % 4) % 5}"
            term = 1 + i // 5000
            message(client, leader, {"type": "write", "msg_id": i, "key": i % 7, "value": i}, us)
            message(leader, follower, {"type": "append_entries", "term": term, "prev_index": i, "commit_index": i,
                                       "boot_id": f"{term * 0x123456789:016x}", "entries": [{"term": term}]}, [us + 50, us + 900])
            message(follower, leader, {"type": "append_reply", "term": term, "match_index": index}, [us + 950, us + 2000])
            message(leader, client, {"type": "write_ok", "in_reply_to": i, "msg_id": i, "commit_index": index}, us + 2100)
    return path


class Pages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        options = webdriver.ChromeOptions()
        options.binary_location = "/usr/bin/chromium"
        for argument in ("headless=new", "no-sandbox", "disable-gpu", "disable-dev-shm-usage", "window-size=1400,900"):
            options.add_argument("--" + argument)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        cls.browser = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)
        cls.stale = page_of("harness/report/testdata/stale_read.jsonl", "stale.html")

    @classmethod
    def tearDownClass(cls):
        cls.browser.quit()

    def open(self, path):
        self.browser.get("file://" + path)

    def tearDown(self):
        self.assertEqual(self.browser.get_log("browser"), [])

    def text(self, name):
        return self.browser.find_element(By.ID, name).text

    def press(self, *keys):
        for key in keys:
            ActionChains(self.browser).send_keys(key).perform()

    def value(self, expression):
        return self.browser.execute_script("return " + expression)

    def test_it_opens_at_the_violation(self):
        self.open(self.stale)
        self.assertIn("needed ≥ 42, got 39", self.text("problems"))
        self.assertIn("c1: ryw_read x", self.text("details"))
        self.assertIn("Stale: needed ≥ 42, got 39", self.text("details"))
        self.browser.save_screenshot(os.path.join(PICTURES, "stale.png"))

    def test_a_click_selects(self):
        self.open(self.stale)
        canvas = self.browser.find_element(By.ID, "picture")

        def click(x, y):
            middle = self.value("[picture.width / 2, picture.height / 2]")
            ActionChains(self.browser).move_to_element_with_offset(canvas, x - middle[0], y - middle[1]).click().perform()

        self.press("0")
        time.sleep(0.2)
        click(*self.value("[picture.box(0).left + 5, picture.box(0).top + 5]"))
        self.assertIn("Committed at index 42", self.text("details"))
        reply = self.value("run.events.kind.findIndex((kind) => run.texts[kind] === 'append_reply')")
        at = "run.events.at[%d] - tookOf(run, %d) / 2" % (reply, reply)
        click(*self.value(f"[picture.x({at}), (picture.wire(0) + picture.wire(1)) / 2]"))
        self.assertIn("n2 → n1: append_reply", self.text("details"))
        self.assertIn("match_index", self.text("details"))

    def test_keys_step_zoom_and_search(self):
        self.open(self.stale)
        self.press(Keys.HOME)
        first = self.text("details")
        self.assertIn("the network splits", first)
        self.press(Keys.ARROW_RIGHT)
        self.assertIn("c1 → n1: write", self.text("details"))
        self.press(Keys.ARROW_LEFT)
        self.assertEqual(self.text("details"), first)
        span = self.value("picture.to - picture.from")
        self.press("+")
        self.assertLess(self.value("picture.to - picture.from"), span)
        self.press("/", "append_entries", Keys.ENTER)
        self.assertEqual(self.text("found"), "2 found")
        self.assertIn("n1 → n3: append_entries", self.text("details"))
        self.assertIn("lost", self.text("details"))
        self.press(Keys.ESCAPE, "v")
        self.assertIn("Stale", self.text("details"))
        self.press("?")
        self.assertIn("the next violation", self.text("key"))

    def test_a_filter_hides_messages(self):
        self.open(self.stale)
        self.assertIn("append_entries", self.text("around"))
        self.browser.find_element(By.XPATH, "//label[contains(., 'replication')]/input").click()
        self.assertNotIn("append_entries", self.text("around"))
        self.assertIn("ryw_read", self.text("around"))

    def test_dark_and_light(self):
        corners = []
        for scheme in ("light", "dark"):
            self.browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": scheme}]})
            self.open(self.stale)
            corners.append(self.value("picture.canvas.getContext('2d').getImageData(1, 1, 1, 1).data[0]"))
        self.browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": []})
        self.assertGreater(corners[0], 200)
        self.assertLess(corners[1], 60)

    def test_a_history_without_nodes(self):
        self.open(page_of("testdata/histories/sessions_stale.history", "history.html"))
        self.assertIn("read-your-writes", self.text("problems"))
        self.press(Keys.ARROW_LEFT)
        self.assertIn("session", self.text("details"))

    def test_a_hundred_thousand_events(self):
        path = page_of(large_run(), "large.html")
        size = os.path.getsize(path)
        self.assertLessEqual(size, 10_000_000)
        begin = time.monotonic()
        self.open(path)
        print(f"100,000 events: {size:,} bytes, opened in {time.monotonic() - begin:.1f} s", flush=True)
        self.assertEqual(self.value("run.groups.length"), 100_000)
        for share in (0.98, 0.1, 0.01, 0.001):
            frames, drawing = self.browser.execute_async_script(SCROLL, share)
            print(f"  with {share:.1%} of the run in view: {frames} frames/s, {drawing:.1f} ms to draw one", flush=True)
            # Other tests share the processors with this one.
            if os.environ.get("TIMED"):
                self.assertLess(drawing, 200)
        self.assertEqual(self.browser.execute_script(SHIFT), 0)


if __name__ == "__main__":
    unittest.main()
