"""Opens pages of `harness report` in a browser, uses them with mouse and keys, and measures a large one."""
import json
import os
import re
import subprocess
import time
import unittest

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

HARNESS = os.path.abspath("harness/harness")
NODE = os.path.abspath("node/node")
TMP = os.environ["TEST_TMPDIR"]
PICTURES = os.environ.get("TEST_UNDECLARED_OUTPUTS_DIR", TMP)

# Scrolls for a second. Returns the frames in this second, and how long drawing one took.
SCROLL = """
const done = arguments[1];
showTimeRange(run.end * 0.3, run.end * (0.3 + arguments[0]));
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
showTimeRange(run.end * 0.3, run.end * 0.4);
picture.draw();
for (const part of [0.031, 0.2, -0.4, 0.0123]) {
  pan(part);
  picture.draw();
}
const shifted = pixels();
picture.messageLayer.cacheKey = '';
picture.draw();
const anew = pixels();
return shifted.filter((value, i) => Math.abs(value - anew[i]) > 3).length;
"""

# Draws the picture without its letters. Returns where they would be, and whether the ground there is plain.
TEXTS = """
const {context} = picture;
const texts = [];
context.fillText = (text, x, y) => texts.push({text, left: x, right: x + context.measureText(text).width, top: y - 6, bottom: y + 5});
picture.draw();
delete context.fillText;
const copy = Object.assign(document.createElement('canvas'), {width: picture.width, height: picture.height});
const pixels = copy.getContext('2d', {willReadFrequently: true});
pixels.drawImage(picture.canvas, 0, 0);
return texts.map((one) => {
  const ground = pixels.getImageData(one.left, one.top, one.right - one.left, one.bottom - one.top).data;
  return {...one, plain: ground.every((value, i) => value === ground[i % 4])};
});
"""

# Returns the straight lines that are drawn.
LINES = """
const lines = [];
picture.drawLine = (...ends) => lines.push(ends);
picture.draw();
delete picture.drawLine;
return lines;
"""

SVG_TEXTS = """
return [...document.querySelectorAll('text')].map((one) => {
  const {x, y, width, height} = one.getBBox();
  return {text: one.textContent, left: x, right: x + width, top: y + 1, bottom: y + height - 1};
});
"""


def page_of(source, name, *flags):
    path = os.path.join(TMP, name)
    subprocess.run([HARNESS, "report", source, "-o", path, *flags], check=True, stdout=subprocess.DEVNULL)
    return path


def transcript(name, lines):
    path = os.path.join(TMP, name + ".jsonl")
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(json.dumps(line) + "\n" for line in lines)
    return path


def sent(src, dest, kind, us=None, **body):
    return {"src": src, "dest": dest, "body": {"type": kind, **body}, **({} if us is None else {"us": us})}


def failed_replay(name, last_lines):
    """Replays a write, two idle seconds, a read and these lines. Returns the path of the page."""
    source = transcript(name, [
        {"start": ["n1", "n2", "n3"]},
        sent("c1", "n1", "write", msg_id=1, key="x", value="new"),
        sent("n1", "c1", "write_ok", in_reply_to=1, **{"...": "<any>"}),
        {"advance_ms": 2000},
        *last_lines,
    ])
    path = os.path.join(TMP, name + ".html")
    done = subprocess.run([HARNESS, "replay", source, "--node", NODE, "--report", path], capture_output=True, check=False)
    assert done.returncode == 1, done
    return path


def gossip_run():
    """Writes a merged recording of another program: short exchanges, long pauses, a restart and a second test."""
    def broadcast(number, us):
        return [
            sent("c1", "n1", "broadcast", us, msg_id=number, message=number),
            sent("n1", "c1", "broadcast_ok", us + 90 * (number - 1), in_reply_to=number),
            sent("n1", "a-long-name", "gossip", [us + 50, us + 300], message=10**22),
        ]
    return transcript("gossip", [
        {"start": ["n1", "a-long-name"]}, *broadcast(1, 0),
        {"advance_ms": 5000}, {"kill": "n1"}, {"advance_ms": 5000}, {"restart": "n1"},
        sent("c2", "n1", "read", 11_000_000, msg_id=1), sent("n1", "c2", "read_ok", 15_000_000, in_reply_to=1),
        {"advance_ms": 3_600_000}, {"note": "test 2 of 2 begins"}, *broadcast(2, 3_611_000_000),
    ])


def session_reads():
    """Writes a transcript with a read that waits, and one that is redirected while its client sends an echo."""
    return transcript("reads", [
        {"start": ["n1", "n2"]},
        sent("c1", "n2", "ryw_read", msg_id=1, key="x"),
        sent("n2", "c1", "ryw_read_ok", in_reply_to=1, value=1, served_by="n2", waited_ms=30),
        sent("c1", "n2", "ryw_read", msg_id=2, key="y"), {"advance_ms": 99},
        sent("c1", "n2", "echo", msg_id=3, echo="still silent"), sent("n2", "c1", "echo_ok", in_reply_to=3), {"advance_ms": 1},
        sent("n2", "c1", "ryw_read_ok", in_reply_to=2, value=2, served_by="n1", reason="follower_behind_redirected_to_leader"),
    ])


def busy_run():
    """Writes a run of 3,000 operations, in which a read misses a write that was 1,000 operations before it."""
    lines = [{"start": ["n1", "n2", "n3"]}]
    for i in range(1, 3001):
        client, us = f"c{i % 12}", i * 1000
        if i == 2000:
            lines.append(sent(client, "n3", "ryw_read", us, msg_id=i, key="k", last_write_index=1000))
            lines.append(sent("n3", client, "ryw_read_ok", us + 500, in_reply_to=i, value=999, served_by="n3",
                              follower_applied_index=999))
        else:
            lines.append(sent(client, "n1", "write", us, msg_id=i, key="k", value=i))
            lines.append(sent("n1", client, "write_ok", us + 500, in_reply_to=i, commit_index=i))
    return transcript("busy", lines)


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
        cls.gossip = page_of(gossip_run(), "gossip.html")
        cls.failed = failed_replay("failed", [
            sent("c1", "n3", "read", msg_id=2, key="x"),
            {"advance_ms": 3000},
            sent("n3", "c1", "read_ok", in_reply_to=2, value="newer", msg_id="<any>"),
        ])
        cls.simulated = os.path.join(TMP, "simulated.jsonl")
        subprocess.run([HARNESS, "simulate", "--seed=7", "--sim-seconds=1", "--nodes=5", "--futures=0", "--no-liveness",
                        "--no-serve-options", "--transcript", cls.simulated], check=True, stdout=subprocess.DEVNULL)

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

    def labels(self):
        return {one["text"]: one for one in self.browser.execute_script(TEXTS)}

    def toggle(self, name):
        self.browser.find_element(By.XPATH, f"//label[contains(., '{name}')]/input").click()

    def assert_legible(self, texts, width, height):
        self.assertGreater(len(texts), 3)
        for i, one in enumerate(texts):
            self.assertTrue(0 <= one["left"] < one["right"] <= width and 0 <= one["top"] < one["bottom"] <= height, one)
            self.assertNotRegex(one["text"], r"…$|\de[+-]\d|NaN|undefined")
            for other in texts[:i]:
                across = one["left"] < other["right"] and other["left"] < one["right"]
                self.assertFalse(across and one["top"] < other["bottom"] and other["top"] < one["bottom"], (one, other))

    def test_idle_time_is_folded(self):
        self.open(self.gossip)
        self.assertLessEqual({"broadcast 1 → ok", "broadcast 2 → ok", "+5 s", "+3,600 s"}, set(self.labels()))
        width = "picture.boxOf(0).right - picture.boxOf(0).left"
        self.assertGreater(self.value(width), 100)
        self.toggle("fold idle time")
        self.assertLess(self.value(width), 5)
        self.assertNotIn("+5 s", self.labels())

    def test_it_opens_at_the_mismatch_with_a_diff(self):
        self.open(self.failed)
        marked = [self.browser.find_element(By.CSS_SELECTOR, f"#problems {tag}").text for tag in ("del", "ins")]
        self.assertEqual(marked, ['"newer"', '"new"'])
        self.assertIn("n3 → c1: read_ok", self.text("details"))
        self.assertLessEqual({"✖ mismatch", 'read x → "new"'}, set(self.labels()))
        self.browser.save_screenshot(os.path.join(PICTURES, "failed.png"))

    def test_it_opens_at_a_request_that_is_not_answered(self):
        self.open(failed_replay("silent", [{"kill": "n2"}, {"kill": "n3"}, sent("c1", "n1", "write", msg_id=2, key="y", value=1)]))
        self.assertIn("It got no answer", self.text("details"))
        self.assertLessEqual({"✖ mismatch", "write y = 1 → no answer"}, set(self.labels()))

    def test_heartbeats_are_hidden_at_first(self):
        self.open(self.failed)
        self.press("0")
        few = self.value("picture.countEventsInView()")
        self.assertLess(few, 40)
        self.assertIn("append_entries", self.text("around"))
        self.toggle("heartbeats")
        self.assertGreater(self.value("picture.countEventsInView()"), few + 100)

    def test_thinning_keeps_the_same_messages_wherever_the_drawing_begins(self):
        self.open(self.failed)
        self.press("0")
        self.toggle("heartbeats")
        kept, kept_from_anywhere = self.browser.execute_script("""
            const slotWidth = picture.scale.positionOf(run.end) / 3.3;
            const keptFrom = (begin) => thinnedEventsBetween(picture, begin, run.end, slotWidth);
            return [keptFrom(run.begin), [...run.events.at].flatMap(keptFrom)];""")
        self.assertEqual(set(kept_from_anywhere), set(kept))

    def test_arrows_end_on_the_line_of_the_name(self):
        self.open(self.gossip)
        labels, lines = self.labels(), self.browser.execute_script(LINES)
        heights = {}
        for name in ("n1", "a-long-name", "c1"):
            label = labels[name]
            beside = [y1 for x1, y1, _, y2 in lines if y1 == y2 and 0 < x1 - label["right"] < 8 and label["top"] + 3 < y1 < label["bottom"] - 3]
            self.assertEqual(len(beside), 1, name)
            heights[name] = beside[0]
        arrows = [(y1, y2) for _, y1, _, y2 in lines]
        for src, dest in (("c1", "n1"), ("n1", "a-long-name"), ("n1", "c1")):
            self.assertEqual(arrows.count((heights[src], heights[dest])), 2)

    def test_no_label_is_cut_covered_or_struck_through(self):
        self.addCleanup(self.browser.execute_cdp_cmd, "Emulation.clearDeviceMetricsOverride", {})
        pages = (self.stale, self.failed, self.gossip, page_of(self.simulated, "simulated.html"))
        for width in (1400, 400):
            metrics = {"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": False}
            self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)
            for page in pages:
                self.open(page)
                self.assertLessEqual(self.value("document.documentElement.scrollWidth"), width)
                for move in ("0", "pan(0.3)", "zoom(0.1)", "showWholeRun()", "$('fold').click()"):
                    with self.subTest(page=page, width=width, move=move):
                        texts = self.browser.execute_script(f"{move}; {TEXTS}")
                        self.assert_legible(texts, *self.value("[picture.width, picture.height]"))
                        self.assertEqual([one for one in texts if not one["plain"]], [])
                        names = self.value("run.lanes.filter((_, lane) => !picture.isLaneHidden(lane))")
                        self.assertLessEqual(set(names), {one["text"] for one in texts})

    def test_no_label_of_an_image_is_cut_or_covered(self):
        for source in ("harness/report/testdata/stale_read.jsonl", gossip_run(), self.simulated):
            with self.subTest(source=source):
                self.open(page_of(source, "image.svg", "--svg"))
                size = self.value("document.documentElement.getAttribute('viewBox')").split()[2:]
                self.assert_legible(self.browser.execute_script(SVG_TEXTS), *map(int, size))

    def test_large_numbers_have_no_exponent(self):
        self.open(self.gossip)
        self.assertIn("up to 4 s", self.value("strip.caption"))
        self.press("/", "gossip", Keys.ENTER)
        self.assertIn(f'"message": {10**22}', self.text("details"))

    def test_unknown_messages_go_by_their_type(self):
        self.open(self.gossip)
        self.assertEqual(re.split(r"\s*\n", self.text("groups")), ["clients", "gossip", "logs and faults"])
        self.open(self.failed)
        self.assertIn("forwarded requests", self.text("groups"))

    def test_kills_restarts_and_the_border_between_tests(self):
        self.open(self.gossip)
        self.assertLessEqual({"n1 is killed", "down", "n1 starts again", "test 2 of 2 begins"}, set(self.labels()))

    def test_distant_operations_of_a_violation_are_shown_together(self):
        self.open(page_of(busy_run(), "busy.html"))
        read = {"ryw_read k → 999", "✖ needed ≥ 1000, got 999"}
        self.assertLessEqual(read | {"write k = 1000 → ok"}, set(self.labels()))
        self.toggle("only the violation")
        self.assertLessEqual(read | {"write k = 1999 → ok"}, set(self.labels()))

    def test_it_opens_at_the_violation(self):
        self.open(self.stale)
        self.assertIn("needed ≥ 42, got 39", self.text("problems"))
        self.assertIn("c1: ryw_read x", self.text("details"))
        self.assertIn("Stale: needed ≥ 42, got 39", self.text("details"))
        self.browser.save_screenshot(os.path.join(PICTURES, "stale.png"))

    def test_a_click_selects(self):
        self.open(self.stale)
        self.press("0")
        self.await_frame()  # after the frame that the key asked for
        self.click_at(*self.value("[picture.boxOf(0).left + 5, picture.boxOf(0).top + 5]"))
        self.assertIn("Committed at index 42", self.text("details"))
        reply = self.value("run.events.kind.findIndex((kind) => run.texts[kind] === 'append_reply')")
        at = "run.events.at[%d] - transitTimeOf(run, %d) / 2" % (reply, reply)
        self.click_at(*self.value(f"[picture.xOfTime({at}), (picture.laneY(0) + picture.laneY(1)) / 2]"))
        self.assertIn("n2 → n1: append_reply", self.text("details"))
        self.assertIn("match_index", self.text("details"))

    def click_at(self, x, y):
        middle = self.value("[picture.width / 2, picture.height / 2]")
        canvas = self.browser.find_element(By.ID, "picture")
        ActionChains(self.browser, duration=0).move_to_element_with_offset(canvas, x - middle[0], y - middle[1]).click().perform()
        self.await_frame()

    def await_frame(self):
        self.browser.execute_async_script("requestAnimationFrame(arguments[0])")

    def click_operation(self, number, share=0.5):
        box = self.value(f"picture.boxOf({number})")
        self.click_at(box["left"] + share * (box["right"] - box["left"]), box["top"] + 10)

    def test_a_read_says_who_served_it_after_what_wait_and_why(self):
        self.open(page_of(session_reads(), "reads.html"))
        self.assertLessEqual({"ryw_read x → 1 (waited 30 ms)", "ryw_read y → 2 (redirected to n1)"}, set(self.labels()))
        self.click_operation(0)
        self.assertIn("It was served by n2 after it had waited 30 ms.", self.text("details"))
        for share in 0.05, 0.3, 0.5, 0.7, 0.95:  # the echo happens meanwhile
            self.click_operation(1, share)
            self.assertIn("served by n1: n2 redirected the read, because it was behind the session; the answer took at least 100 ms",
                          self.text("details"))
        self.click_operation(2)
        self.assertIn("still silent", self.text("details"))
        self.browser.save_screenshot(os.path.join(PICTURES, "reads.png"))

    def test_overlapping_requests_have_rows_of_their_own(self):
        for count in 7, 60:
            self.open(page_of(transcript("rows", [
                *(sent("c1", "n1", "write", msg_id=i, key="k", value=i) for i in range(count)),
                *(sent("n1", "c1", "write_ok", in_reply_to=i) for i in range(count))]), "rows.html"))
            self.assertEqual(self.value("new Set([...run.operations.at.keys()].map((i) => picture.boxOf(i).top)).size"), count)
            self.assertEqual("more requests: drag up or down" in self.labels(), count == 60)
            for i in 0, count - 1, 3:
                self.browser.execute_script(f"selectOperation({i}); select(NONE, NONE, NONE)")  # scrolls to its row
                self.await_frame()
                self.click_operation(i)
                self.assertIn(f"c1: write k = {i}\n", self.text("details"))

    def test_the_search_finds_the_texts_of_the_picture(self):
        for page, text, details in ((page_of(session_reads(), "reads.html"), "waited 30 ms", "ryw_read x"),
                                    (self.stale, "needed ≥ 42", "Stale"), (self.stale, "stale", "Stale"),
                                    (self.failed, "stale", "stale, or otherwise wrong"), (self.gossip, "down", "Select something")):
            self.open(page)
            self.press("/", text, Keys.ENTER)
            self.assertEqual(self.text("found"), "1 found")
            self.assertIn(details, self.text("details"))

    def test_a_violation_has_the_same_times_in_the_headline_and_the_details(self):
        self.open(page_of("testdata/histories/sessions_stale.history", "history.html"))
        self.press(Keys.ESCAPE, "V")
        times = re.search(r"([\d.]+) ms to ([\d.]+) ms", self.text("details")).groups()
        stated = re.findall(r"([\d.]+) ms to ([\d.]+) ms", self.text("problems"))
        self.assertIn(list(map(float, times)), [list(map(float, pair)) for pair in stated])

    def test_keys_step_zoom_and_search(self):
        self.open(self.stale)
        self.press(Keys.HOME)
        first = self.text("details")
        self.assertIn("the network splits", first)
        self.press(Keys.ARROW_RIGHT)
        self.assertIn("c1 → n1: write", self.text("details"))
        self.press(Keys.ARROW_LEFT)
        self.assertEqual(self.text("details"), first)
        span = self.value("picture.toTime - picture.fromTime")
        self.press("+")
        self.assertLess(self.value("picture.toTime - picture.fromTime"), span)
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

    def test_narrow_boxes_merge_only_if_they_touch_and_have_the_same_colour(self):
        self.open(page_of("testdata/histories/sessions_stale.history", "history.html"))
        bars = self.browser.execute_script("""
            const bars = [];
            const bar = new OperationBar({fillRect(left, top, width) { bars.push([this.fillStyle, left, width]); }});
            for (const [colour, left] of [['red', 0], ['red', 3], ['blue', 6], ['blue', 10]]) {
              bar.add({left, right: left + 3, top: 0, bottom: 20}, colour);
            }
            bar.flush();
            return bars;""")
        self.assertEqual(bars, [["red", 0, 6], ["blue", 6, 3], ["blue", 10, 3]])

    def test_a_hundred_thousand_events(self):
        path = page_of(large_run(), "large.html")
        size = os.path.getsize(path)
        self.assertLessEqual(size, 10_000_000)
        begin = time.monotonic()
        self.open(path)
        print(f"100,000 events: {size:,} bytes, opened in {time.monotonic() - begin:.1f} s", flush=True)
        self.assertEqual(self.value("run.eventGroups.length"), 100_000)
        for share in (0.98, 0.1, 0.01, 0.001):
            frames, drawing = self.browser.execute_async_script(SCROLL, share)
            print(f"  with {share:.1%} of the run in view: {frames} frames/s, {drawing:.1f} ms to draw one", flush=True)
            # Other tests share the processors with this one.
            if os.environ.get("TIMED"):
                self.assertLess(drawing, 200)
        self.assertEqual(self.browser.execute_script(SHIFT), 0)


if __name__ == "__main__":
    unittest.main()
