#!/usr/bin/env python3
"""Opens the live page in headless Chromium. Its pictures are among the test's outputs; docs/images/live.png is live_light.png."""
import base64
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import threading
import unittest

from loopback import Relay, wait_for
from rig.programs import CLIENT, NODE, new_token, run
from rig.watched import Cluster, Node

try:
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service
except ImportError:
    webdriver = None

# The colour of each text, and the one behind it.
COLOURS = """
  const behind = (element) => {
    const colour = getComputedStyle(element).backgroundColor;
    return colour === "rgba(0, 0, 0, 0)" ? behind(element.parentElement) : colour;
  };
  return [...document.body.querySelectorAll("*")].filter((element) => element.innerText && element.offsetParent)
    .map((element) => [getComputedStyle(element).color, behind(element)]);
"""

# Records each state that the page goes through, however briefly.
RECORD = """
  const texts = (selector) => [...document.querySelectorAll(selector)].map((one) => one.offsetParent ? one.innerText : "");
  window.states = [];
  new MutationObserver(() => states.push({
    verdict: texts("#verdict")[0], problem: texts("#problem")[0], roles: texts(".role"), lags: texts(".lag"), writes: texts("#writes")[0],
    cells: texts("td"),
  })).observe(document.body, {subtree: true, childList: true, attributes: true});
"""
# The figures that take more than one line, or reach beyond their card or table.
CLIPPED = """
  return [...document.querySelectorAll("dd, td")].filter((figure) => {
    const range = document.createRange();
    range.selectNodeContents(figure);
    const lines = [...range.getClientRects()];
    const frame = figure.closest("dl, #replicas").getBoundingClientRect();
    return lines.some(({top, right}) => top !== lines[0].top || right > frame.right + 1);
  }).map((figure) => figure.innerText);
"""

# Replaces a text in each /live.json from now on.
REWRITE = """
  const [before, after] = arguments, original = fetch;
  window.fetch = async (path, options) => {
    const response = await original(path, options);
    return path === "live.json" ? new Response((await response.text()).replaceAll(before, after)) : response;
  };
"""
ONE_VOTER = "1 of 1 voter is ready; do not stop a voter now, because no majority would be left"


def restore_from_backup(cluster):
    """Replaces the cluster with one that is restored from its backup, at the same addresses."""
    backup = cluster.dir / "backup"
    run(CLIENT, "--connect", cluster.nodes[0].client, "backup", backup)
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        shutil.rmtree(node.folder)
        run(NODE, "restore", backup, "--data-dir", node.folder, "--id", node.name)
        node.process = cluster.start(node.process.args, node.http_port, node.host)
    for node in cluster.nodes:
        wait_for(node.is_ready)


def luminance(colour):
    red, green, blue = (((int(part) / 255 + 0.055) / 1.055) ** 2.4 for part in re.findall(r"\d+", colour))
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue


class Page(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium")
        # It is to reach nothing but the nodes.
        for flag in ("headless", "no-sandbox", "disable-gpu", "hide-scrollbars", "no-proxy-server",
                     "host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*"):
            options.add_argument("--" + flag)
        options.set_capability("goog:loggingPrefs", {"browser": "WARNING"})
        service = Service(shutil.which("chromedriver"), env=os.environ | {"HOME": os.environ.get("TEST_TMPDIR", "/tmp"), "TMPDIR": "/tmp"})
        cls.browser = webdriver.Chrome(service=service, options=options)
        cls.addClassCleanup(cls.browser.quit)

    def open(self, node):
        self.addCleanup(self.browser.get, "about:blank")
        self.browser.get_log("browser")
        self.browser.get(node.url)

    def texts(self, selector):
        return self.browser.execute_script(
            "return [...document.querySelectorAll(arguments[0])].map((one) => one.offsetParent ? one.innerText : '')", selector)

    def numbers(self, selector):
        return [float(text.replace(",", "").replace("–", "nan") or "nan") for text in self.texts(selector)]

    def set_width(self, width):
        self.addCleanup(self.browser.execute_cdp_cmd, "Emulation.clearDeviceMetricsOverride", {})
        self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": 720 if width > 500 else 1500, "deviceScaleFactor": 1, "mobile": width < 500})

    def save_picture(self, name):
        if outputs := os.environ.get("TEST_UNDECLARED_OUTPUTS_DIR"):
            self.browser.save_screenshot(str(pathlib.Path(outputs) / f"live_{name}.png"))

    def await_the_verdict_of_health(self, node, beginning):
        """Waits until the page's verdict begins like this, and is the last line of `tidemark health` at the node."""
        def agree():
            if not (shown := self.texts("#verdict span")[0]).startswith(beginning):
                return False
            health = subprocess.run([CLIENT, "--connect", node.client, "health"], capture_output=True, text=True, check=False)
            return health.stdout.splitlines()[-1] == shown

        wait_for(agree)

    def leader_of(self, cluster):
        wait_for(lambda: "leader" in self.texts(".role"))
        return cluster.nodes[self.texts(".role").index("leader")]

    def keep_busy(self, cluster, replicas):
        """Writes at the leader, and reads each write at all nodes and replicas."""
        done = threading.Event()

        def work():
            while not done.is_set():
                key = f"users/{os.urandom(1)[0]}"
                session = cluster.nodes[0].put(key, os.urandom(8).hex())[2]["Tidemark-Session"]
                for node in 2 * cluster.nodes[::-1] + 3 * replicas:
                    node.get(f"/v1/keys/{key}", Tidemark_Session=session)

        thread = threading.Thread(target=work)
        thread.start()
        cluster.callback(thread.join)
        cluster.callback(done.set)

    def test_a_follower_shows_the_whole_cluster_legibly(self):
        cluster = self.enterContext(Cluster(flags=["--bootstrap", "--election-timeout-ms", "4000", "8000"]))  # n1 stays the leader
        cluster.nodes[2].relay.delay = cluster.nodes[2].relay.delay_back = 0.02
        region = cluster.replica(cluster.nodes[1], name="west")
        self.keep_busy(cluster, [region, cluster.replica(region, "--prefix=users/", name="web-1")])
        self.open(cluster.nodes[1])
        wait_for(lambda: self.texts(".role") == ["leader", "follower", "follower"] and all(reads > 0 for reads in self.numbers(".reads")))
        wait_for(lambda: self.numbers("#prevented")[0] > 30)
        self.assertEqual([writes > 0 for writes in self.numbers(".writes")], [True, False, False])
        self.assertEqual(self.numbers(".term"), [cluster.nodes[0].metrics()["term"]] * 3)
        self.assertEqual(self.texts(".shares")[0], "100 % itself, as the leader")
        self.assertRegex(self.texts(".wait")[2], r"^Wait: .* median, .* p99$")
        self.assertGreater(min(self.numbers("#reads, #writes, #keys")), 0)
        wait_for(lambda: [reads > 0 for reads in self.numbers("td:nth-child(7)")] == [True, True])
        for line in self.browser.find_elements("css selector", "polyline"):
            self.assertNotEqual(line.get_dom_attribute("points").split()[0], "0,20", "the curve begins at zero")
        # This line names the release, which would outdate the picture in the manual.
        self.assertRegex(self.texts("#about")[0], r"seen from n2, release \d")
        self.browser.execute_script("document.querySelector('#about').style.visibility = 'hidden'")
        backgrounds = set()
        for name, scheme, width in ("light", "light", 1000), ("dark", "dark", 1000), ("phone", "dark", 320):
            self.browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": scheme}]})
            self.set_width(width)
            self.assertLessEqual(self.browser.execute_script("return document.documentElement.scrollWidth"), width)
            for text, behind in self.browser.execute_script(COLOURS):
                darker, lighter = sorted([luminance(text), luminance(behind)])
                self.assertGreater((lighter + 0.05) / (darker + 0.05), 4.5, (text, behind))
                backgrounds.add(luminance(behind) < 0.1)
            self.save_picture(name)
        self.assertEqual(backgrounds, {False, True})
        self.assertEqual(self.browser.get_log("browser"), [])
        asked = self.browser.execute_script("return performance.getEntriesByType('resource').map(({name}) => name)")
        self.assertEqual(set(asked), {f"{cluster.nodes[1].url}/{path}" for path in ("live.css", "live.js", "live.json", "v1/replicas")})

    def test_each_index_of_a_restored_cluster_is_on_one_line(self):
        cluster = self.enterContext(Cluster(on_disk=True))
        restore_from_backup(cluster)
        replica = cluster.replica(cluster.nodes[1], name="west")
        for node, card_count, rows in (cluster.nodes[0], 3, ["west"]), (replica, 1, []):
            self.open(node)
            wait_for(lambda count=card_count: [index > 1e15 for index in self.numbers(".applied")] == [True] * count)
            wait_for(lambda rows=rows: self.texts("td:first-child") == rows)
            for width in 320, 360, 700, 960, 1280:
                self.set_width(width)
                self.assertEqual(self.browser.execute_script(CLIPPED), [], width)
                self.assertLessEqual(self.browser.execute_script("return document.documentElement.scrollWidth"), width)
                self.save_picture(f"restored_{node.name}_{width}")

    def test_the_lag_of_an_empty_member_leaves_out_the_indexes_that_restores_have_skipped(self):
        cluster = self.enterContext(Cluster(["n1"], on_disk=True))
        (node,) = cluster.nodes
        entry_count = json.loads(node.put("x", 1)[1])["commit_index"]
        for _ in range(2):
            restore_from_backup(cluster)
        run(CLIENT, "--connect", node.client, "members", "add", f"n2={node.host}:7499")
        metrics = node.metrics()
        self.assertGreater(metrics["commit_index"], 1e15)
        self.assertIn(metrics['peer_lag_entries{peer="n2"}'], range(entry_count + 1, entry_count + 30))

    def test_a_replica_without_a_copy_has_no_lag(self):
        cluster = self.enterContext(Cluster(["n1"], on_disk=True))
        (node,) = cluster.nodes
        restore_from_backup(cluster)
        for page in range(20):
            writes = [["w", f"{page}/{i}", base64.b64encode(os.urandom(3000)).decode()] for i in range(100)]
            self.assertEqual(node.ask(type="txn", txn=writes)["type"], "txn_ok")
        link = cluster.enter_context(contextlib.closing(Relay(node.client_port, node.host)))
        link.bytes_per_s = 20_000  # so the load takes longer than a test waits
        replica = Node(cluster, "west", cluster.dir / "west")
        replica.start_replica([f"{node.host}:{link.port}"])
        self.open(node)
        wait_for(lambda: self.texts("td")[:3] == ["west", "loading", "n1"])
        self.assertEqual(self.texts("td")[4], "–")
        self.assertIsNone(node.web.get("/v1/replicas").json["replicas"][0]["lag"])
        self.open(replica)
        wait_for(lambda: self.texts("#verdict") == [f"not ready: {replica.why_not_ready()}"])
        self.assertEqual(self.texts(".lag"), ["–"])
        self.assertNotIn("replica_lag_entries", replica.metrics())
        link.bytes_per_s = float("inf")
        wait_for(lambda: self.texts(".lag") == ["0"])

    def test_no_verdict_counts_a_candidate_as_ready(self):
        cluster = self.enterContext(Cluster(flags=["--bootstrap", "--election-timeout-ms", "4000", "8000"]))
        self.open(cluster.nodes[1])
        self.await_the_verdict_of_health(cluster.nodes[1], "healthy: 3 of 3")
        # As if the election began just after the followers had checked themselves.
        self.browser.execute_script(RECORD + REWRITE, r'role=\"follower\"', r'role=\"candidate\"')
        wait_for(lambda: self.texts(".role").count("candidate") == 2)
        for state in self.browser.execute_script("return states"):
            self.assertFalse("candidate" in state["roles"] and state["verdict"].startswith("healthy"), state)

    def test_it_says_who_does_not_answer_and_shows_names_as_text(self):
        names = ["n1", "n2", '<img src"x">\\&amp;']
        leader, own, other = self.enterContext(Cluster(names, one_voter=True)).nodes
        self.open(own)
        wait_for(lambda: self.texts(".role") == ["learner", "leader", "learner"])
        self.assertEqual(self.texts(".name"), sorted(names))
        self.assertEqual(self.texts("img"), [])
        wait_for(lambda: self.texts("#verdict") == [f"healthy: {ONE_VOTER}"])
        other.relay.flows.clear()
        before = json.loads(leader.put("x", 1)[1])["commit_index"]
        wait_for(lambda: self.texts(".trouble")[0].startswith("No answer for") and self.numbers(".lag")[0] > 0)
        wait_for(lambda: self.numbers(".applied")[1:] == [before, before])
        wait_for(lambda: self.texts("#verdict") == [f"degraded: {ONE_VOTER}"])
        self.assertEqual(self.texts("img"), [])
        own.process.kill()
        wait_for(lambda: re.search(r"This node does not answer .* figures below are [1-9]\d* s old", self.texts("#problem")[0]))
        self.assertEqual(self.texts("#verdict"), [""])

    def test_a_killed_leader_is_never_shown_beside_its_successor(self):
        cluster = self.enterContext(Cluster(flags=["--bootstrap", "--election-timeout-ms", "2000", "4000"]))  # no election before the kill
        self.open(cluster.nodes[0])
        leader = self.leader_of(cluster)
        own, other = (node for node in cluster.nodes if node is not leader)
        for number in range(30):
            leader.put("x", number)
        self.open(own)
        self.await_the_verdict_of_health(own, "healthy: 3 of 3 voters are ready")
        self.browser.execute_script(RECORD)
        leader.process.kill()
        self.await_the_verdict_of_health(own, "degraded: 2 of 3 voters are ready")
        self.assertIsNot(self.leader_of(cluster), leader)
        dead = cluster.nodes.index(leader)
        for state in self.browser.execute_script("return states"):
            self.assertLessEqual(state["roles"].count("leader"), 1, state)
            self.assertIn(state["lags"][dead], ("0", "–"), state)
            if state["verdict"].startswith("healthy"):
                self.assertEqual(state["roles"][dead], "leader", state)
        self.browser.refresh()
        self.await_the_verdict_of_health(own, "degraded: 2 of 3 voters are ready")
        other.process.kill()
        self.await_the_verdict_of_health(own, "unavailable: 0 of 3 voters are ready")
        self.assertEqual(self.texts(".trouble")[cluster.nodes.index(own)], "It knows no leader")

    def test_it_follows_a_partition_of_the_leader_and_its_end(self):
        cluster = self.enterContext(Cluster())
        self.open(cluster.nodes[0])
        leader = self.leader_of(cluster)
        own = next(node for node in cluster.nodes if node is not leader)
        self.open(own)
        self.await_the_verdict_of_health(own, "healthy: 3 of 3")
        self.browser.execute_script(RECORD)
        leader.relay.flows.clear()
        self.await_the_verdict_of_health(own, "degraded: 2 of 3")
        self.assertRegex(self.texts(".trouble")[cluster.nodes.index(leader)], "^No answer")
        leader.relay.flows.set()
        self.await_the_verdict_of_health(own, "healthy: 3 of 3")
        self.assertEqual(max(state["roles"].count("leader") for state in self.browser.execute_script("return states")), 1)

    def test_a_restarted_node_shows_no_verdict_from_before(self):
        cluster = self.enterContext(Cluster(on_disk=True))
        own = cluster.nodes[1]
        self.open(own)
        self.await_the_verdict_of_health(own, "healthy: 3 of 3")
        for node in cluster.nodes:
            node.kill()
        wait_for(lambda: "does not answer" in self.texts("#problem")[0])
        self.browser.execute_script(RECORD)
        cluster.ends(subprocess.Popen(own.process.args))
        self.await_the_verdict_of_health(own, "unavailable: 0 of 3")
        for state in self.browser.execute_script("return states"):
            self.assertTrue(state["problem"] or state["verdict"].startswith("unavailable"), state)

    def test_a_member_that_has_yet_to_start_has_a_card(self):
        leader, follower = self.enterContext(Cluster(["n1", "n2"], one_voter=True)).nodes
        subprocess.run([CLIENT, "--connect", leader.client, "members", "add", f"n4={leader.host}:7499"], check=True)
        for node in leader, follower:
            self.open(node)
            self.await_the_verdict_of_health(node, "degraded: 1 of 1")
            self.assertEqual(self.texts(".name"), ["n1", "n2", "n4"])
            self.assertRegex(self.texts(".trouble")[2], "^No answer")

    def test_the_replicas_of_a_dead_member_are_silent(self):
        cluster = self.enterContext(Cluster(["n1", "n2"], one_voter=True))
        cluster.replica(cluster.nodes[1], name="west")
        self.open(cluster.nodes[0])
        wait_for(lambda: self.texts("td")[:2] == ["west", "ok"])
        cluster.nodes[1].kill()
        wait_for(lambda: re.fullmatch(r"west silent for \d+ s", " ".join(self.texts("td")[:2])))
        self.assertIn("1 read replica is silent", self.texts("#verdict")[0])
        self.assertEqual(self.texts("#missing"), ["No reports have come from n2."])

    def test_a_cluster_without_replicas_has_no_panel_for_them_when_a_member_dies(self):
        own, other = self.enterContext(Cluster(["n1", "n2"], one_voter=True)).nodes
        other.kill()
        self.open(own)
        wait_for(lambda: "n2" in self.browser.find_element("id", "missing").get_property("textContent"))
        self.assertEqual(self.texts("#fleet"), [""])

    def test_a_token_that_may_not_list_replicas_is_told_so_even_if_none_is_connected(self):
        cluster = self.enterContext(Cluster(["n1"], tokens=True))
        (node,) = cluster.nodes
        node.token = new_token(cluster.dir / "tokens", "monitor", "read:tidemark-monitor/")
        wait_for(lambda: node.get("/v1/status")[0] == 200)
        self.open(node)
        field = self.browser.find_element("id", "token")
        wait_for(field.is_displayed)
        field.send_keys(f"{node.token}\n")
        wait_for(lambda: self.texts("#missing")[0].startswith("The replicas are not shown"))

    def test_an_old_report_at_a_former_upstream_does_not_replace_a_newer_one(self):
        own, other = self.enterContext(Cluster(["n1", "n2"], one_voter=True)).nodes
        own.report({"name": "west", "number": 1, "silent": True, "reported_ms_ago": 70_000})
        self.open(own)

        def is_fed_by_other():
            other.report({"name": "west", "number": 1})
            return self.texts("td")[:3] == ["west", "ok", "n2"]

        wait_for(is_fed_by_other)
        self.browser.execute_script(RECORD)
        other.kill()
        wait_for(lambda: self.texts("#missing") == ["No reports have come from n2."])
        self.assertEqual({state["cells"][2] for state in self.browser.execute_script("return states")}, {"n2"})
        self.assertEqual(self.texts("td:first-child"), ["west"])

    def test_a_replica_has_rows_only_for_the_replicas_below_it(self):
        cluster = self.enterContext(Cluster(["n1"]))
        west = cluster.replica(cluster.nodes[0], name="west")
        cluster.replica(west, name="web-1")
        self.open(west)
        wait_for(lambda: "web-1" in self.texts("td:first-child"))
        self.assertEqual(self.texts(".name, td:first-child"), ["west", "web-1"])

    def test_rates_leave_out_what_happened_while_the_tab_was_hidden(self):
        (node,) = self.enterContext(Cluster(["n1"])).nodes
        self.open(node)
        wait_for(lambda: self.texts("#writes") == ["0"])
        self.browser.execute_script("Object.defineProperty(document, 'hidden', {value: true, configurable: true})")
        wait_for(lambda: self.texts("#verdict") == [""])
        for number in range(50):
            node.put("x", number)
        written_at = node.metrics()["uptime_seconds"]
        wait_for(lambda: node.metrics()["uptime_seconds"] > written_at + 6)
        self.browser.execute_script(RECORD + "delete document.hidden")
        wait_for(lambda: self.texts("#verdict, #writes") == [f"healthy: {ONE_VOTER}", "0"])
        self.assertLessEqual({state["writes"] for state in self.browser.execute_script("return states")}, {"–", "0"})

    def test_downtime_counts_from_before_the_page_was_opened(self):
        leader, own, other = self.enterContext(Cluster(one_voter=True)).nodes
        other.process.kill()
        killed_at = own.metrics()["uptime_seconds"]
        wait_for(lambda: own.metrics()["uptime_seconds"] > killed_at + 6)
        leader.process.kill()
        self.open(own)
        wait_for(lambda: "".join(self.texts(".trouble")[2:]))
        self.assertGreaterEqual(int(re.search(r"(\d+) s", self.texts(".trouble")[2])[1]), 5)

    def test_a_node_shows_its_subscribers_and_a_replica_shows_itself(self):
        cluster = self.enterContext(Cluster(["n1"]))
        (node,) = cluster.nodes
        replica = cluster.replica(node, "--prefix=a")
        self.open(node)
        wait_for(lambda: self.texts(".subscribers") == ["Feeds 1 read replica"])
        self.assertEqual(self.texts("#age, .loads"), ["", ""])
        self.open(replica)
        wait_for(lambda: self.texts("#verdict") == [f"ready: fed by {node.client}"])
        self.assertEqual(self.texts("#prevented, .role, .term, .loads, .lag, .subscribers"), ["", "replica", "", "1", "0", ""])
        self.assertRegex(self.texts("#age")[0], r"^(?!0 s)[\d.]+ s$")
        wait_for(lambda: replica.get("/v1/keys/b", Tidemark_Session="new") and self.texts(".shares") == ["100 % its upstream"])
        self.assertEqual(self.texts(".wait"), [""])
        self.save_picture("replica")
        node.kill()
        wait_for(lambda: self.texts("#verdict") == ["not ready: no upstream feeds this replica"])
        self.assertIn(node.client, self.texts(".trouble")[0])

    def test_the_reads_of_replicas_count_once_and_their_names_stay_text(self):
        own, other = self.enterContext(Cluster(["n1", "n2"], one_voter=True)).nodes
        name = "<img src=x>"
        self.open(own)

        def shows_the_reports():
            other.report({"name": name, "number": 1, "prefix": name, "reads_per_second": 400, "forwarded_per_second": 100},
                         {"name": "gone", "number": 2, "above": 1, "upstream": name, "reads_per_second": 7, "silent": True})
            return self.texts("#verdict, #reads, tr:first-child td") == [
                f"healthy: {ONE_VOTER}; 1 read replica is silent",
                "300", name, "ok", "n2", f'"{name}"', "0", "5 ms", "400", "25 %"]

        wait_for(shows_the_reports)
        plain, verdict, warning = (self.browser.find_element("css selector", one).value_of_css_property("color")
                                   for one in ("h1", "#verdict", "#verdict strong"))
        self.assertEqual((verdict == plain, warning == plain), (True, False))
        self.assertRegex(self.texts("td:nth-child(2)")[1], r"^silent for \d+ s$")
        self.assertEqual(self.texts("img"), [])

    def test_an_error_of_the_node_is_not_taken_for_silence(self):
        cluster = self.enterContext(Cluster(["n1"], tokens=True))
        self.open(cluster.nodes[0])
        field = self.browser.find_element("id", "token")
        wait_for(field.is_displayed)
        self.browser.execute_script("arguments[0].value = 'x'.repeat(70_000)", field)
        field.send_keys("\n")
        self.assertEqual(wait_for(lambda: self.texts("#problem")[0]), "The node does not accept this access token.")
        field.send_keys(f"{cluster.token}\n")
        wait_for(lambda: self.texts(".role") == ["leader"])
        (cluster.dir / "tokens").rename(cluster.dir / "moved")
        self.assertRegex(wait_for(lambda: self.texts("#problem")[0]), r"^This node answers with an error \(.*tokens file")
        (cluster.dir / "moved").rename(cluster.dir / "tokens")
        wait_for(lambda: self.texts("#problem, #verdict") == ["", f"healthy: {ONE_VOTER}"])

    def test_it_asks_for_an_access_token(self):
        cluster = self.enterContext(Cluster(["n1"], tokens=True))
        self.open(cluster.nodes[0])
        field = self.browser.find_element("id", "token")
        wait_for(field.is_displayed)
        field.send_keys("  \n")
        wait_for(lambda: "does not accept" in self.texts("#problem")[0] and field.is_displayed())
        self.browser.refresh()
        field = self.browser.find_element("id", "token")
        wait_for(field.is_displayed)
        field.send_keys("test.wröng€\n")
        wait_for(lambda: "does not accept" in self.texts("#problem")[0])
        self.assertEqual(self.texts(".role"), [])
        field.send_keys(f" {cluster.token}\n")
        wait_for(lambda: self.texts(".role") == ["leader"])
        self.assertEqual(self.browser.execute_script("return [location.search, localStorage.length, document.cookie]"), ["", 0, ""])
        self.assertEqual(self.browser.execute_script("return Object.keys(sessionStorage)"), ["tidemark access token for /"])
        self.browser.refresh()
        wait_for(lambda: self.texts(".role") == ["leader"])
        with open(cluster.dir / "tokens", "a", encoding="utf-8") as tokens:
            tokens.write("a bad line\n")
        wait_for(lambda: "cannot reload" in self.texts(".trouble")[0])
        wait_for(lambda: self.texts("#verdict") == [f"healthy: {ONE_VOTER}"])


if __name__ == "__main__":
    if webdriver is None or not shutil.which("chromium") or not shutil.which("chromedriver"):
        print("SKIPPED: one of chromium, chromium-driver and python3-selenium is not installed")
    else:
        unittest.main()
