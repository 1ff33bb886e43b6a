#!/usr/bin/env python3
"""The alert rules, with made-up metrics in promtool, and with a real Prometheus and real faults."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, "node/watch/testing")
from watched import ON_A_SMALL_DISK, Cluster, ask, own_address, wait_for

RULES = pathlib.Path("packaging/alerts.yml").absolute()
ALERTS = re.findall(r"alert: (\w+)", RULES.read_text())

# Ten minutes of a busy node that is well, with a value each 15 s.
WELL = {
    "up": "1x40",
    "tidemark_has_leader": "1x10 0 1x28",
    "tidemark_removed": "0x40",
    "tidemark_diverged": "0x40",
    "tidemark_elections_won_total": "1x10 2x29",
    "tidemark_commit_index": "100000+100000x40",
    'tidemark_peer_match_index,peer="n2"': "90000+100000x40",
    "tidemark_disk_full": "0x40",
    "tidemark_disk_free_bytes": "500x40",
    "tidemark_disk_size_bytes": "1000x40",
    "tidemark_state_bytes": "100x40",
    "tidemark_data_bytes": "200x40",
    "tidemark_max_data_bytes": "0x40",
    'tidemark_sync_seconds_bucket,le="0.5"': "0+1000x40",
    'tidemark_sync_seconds_bucket,le="1"': "0+1001x40",
    'tidemark_sync_seconds_bucket,le="+Inf"': "0+1001x40",
    "tidemark_sync_pending_seconds": "0.001x40",
    'tidemark_requests_total,type="write",outcome="ok"': "0+100x40",
    'tidemark_requests_total,type="write",outcome="unavailable"': "0+1x40",
    'tidemark_requests_total,type="read",outcome="key_missing"': "0+100x40",
    'tidemark_requests_total,type="probe",outcome="unavailable"': "0+30x40",
    'tidemark_certificate_remaining_seconds,port="peers"': "2000000x40",
}
FAULTS = [
    (None, {}),
    (None, {"tidemark_has_leader": "0x40", "tidemark_removed": "1x40"}),
    (None, {"tidemark_commit_index": "7x40", 'tidemark_peer_match_index,peer="n2"': "7x40"}),
    ("TidemarkNodeDown", {"up": "1x30 0x9"}),
    ("TidemarkNoLeader", {"tidemark_has_leader": "1x36 0x3"}),
    ("TidemarkFrequentElections", {"tidemark_elections_won_total": "1x30 2+1x9"}),
    ("TidemarkFollowerLags", {"tidemark_commit_index": "7x30 8x9", 'tidemark_peer_match_index,peer="n2"': "7x40"}),
    ("TidemarkFollowerLags", {'tidemark_peer_match_index,peer="n2"': "0+80000x40"}),
    ("TidemarkDiskFull", {"tidemark_disk_full": "0x38 1 1"}),
    ("TidemarkDiskAlmostFull", {"tidemark_disk_size_bytes": "6000x40"}),
    ("TidemarkDiskAlmostFull", {"tidemark_state_bytes": "300x40"}),
    (None, {"tidemark_max_data_bytes": "230x40"}),
    ("TidemarkDataAlmostFull", {"tidemark_max_data_bytes": "210x40"}),
    ("TidemarkSlowDisk", {'tidemark_sync_seconds_bucket,le="0.5"': "0+900x40"}),
    ("TidemarkSlowDisk", {"tidemark_sync_pending_seconds": "0+15x40"}),
    ("TidemarkStateDiverged", {"tidemark_diverged": "0x38 1 1"}),
    ("TidemarkRequestsFail", {'tidemark_requests_total,type="write",outcome="unavailable"': "0+20x40"}),
    ("TidemarkCertificateExpires", {'tidemark_certificate_remaining_seconds,port="peers"': "1000000x40"}),
]


def case(alert, changes):
    series = []
    for text, values in (WELL | changes).items():
        name, _, labels = text.partition(",")
        series.append({"series": f'{name}{{job="tidemark",instance="db1",{labels}}}', "values": values})
    firing = [{"labels": f'{{alertname="{alert}"}}', "value": 1}] if alert else []
    check = {"expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "10m", "exp_samples": firing}
    return {"interval": "15s", "input_series": series, "promql_expr_test": [check]}


class Alerts(unittest.TestCase):
    def test_each_fault_fires_its_rule_and_no_other(self):
        self.assertEqual({alert for alert, _ in FAULTS}, {None, *ALERTS})
        with tempfile.NamedTemporaryFile("w", suffix=".yml", dir=os.environ.get("TEST_TMPDIR")) as file:
            json.dump({"rule_files": [str(RULES)], "evaluation_interval": "15s", "tests": [case(*one) for one in FAULTS]}, file)
            file.flush()
            subprocess.run(["promtool", "test", "rules", file.name], check=True)

    def test_each_rule_has_its_section_and_names_only_metrics_of_the_manual(self):
        manual = pathlib.Path("docs/monitor.md").read_text()
        self.assertEqual(re.findall(r"^### (\w+)", manual, re.MULTILINE), ALERTS)
        self.assertEqual(re.findall(r"monitor\.md#(\w+)", RULES.read_text()), [alert.lower() for alert in ALERTS])
        for name in re.findall(r"tidemark_(\w+)", RULES.read_text()):
            self.assertIn(f"`{name.removesuffix('_bucket')}`", manual)

    def test_prometheus_sees_a_full_disk_a_lagging_follower_and_a_lost_leader(self):
        if subprocess.run([*ON_A_SMALL_DISK, os.environ.get("TEST_TMPDIR", "/mnt"), "true"], check=False).returncode:
            self.skipTest("there are no user namespaces in which to mount a small disk")
        cluster = self.enterContext(Cluster(one_voter=True, small_disks=True))
        leader, full, lagging = cluster.nodes
        # The same rules, which wait for a second in place of minutes.
        (cluster.dir / "rules.yml").write_text(re.sub(r"(for:|offset) \d+[sm]", r"\1 1s", RULES.read_text()))
        (cluster.dir / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "250ms"},
            "rule_files": ["rules.yml"],
            "scrape_configs": [{"job_name": "tidemark", "static_configs": [{"targets": [f"{node.address}:7410" for node in cluster.nodes]}]}],
        }))
        prometheus = f"{own_address()}:9090"
        cluster.run("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--log.level=warn",
                    f"--web.listen-address={prometheus}")

        def firing():
            status, body, _ = ask(f"http://{prometheus}/api/v1/alerts")
            alerts = json.loads(body)["data"]["alerts"] if status == 200 else []
            return {(one["labels"]["alertname"], one["labels"].get("peer") or one["labels"].get("instance"))
                    for one in alerts if one["state"] == "firing"}

        ballast = full.fill_disk()
        while not full.metrics()["disk_full"]:
            self.assertEqual(leader.put("x", "v" * 20_000)[0], 200)
        alerts = {("TidemarkDiskFull", f"{full.address}:7410"), ("TidemarkDiskAlmostFull", f"{full.address}:7410")}
        wait_for(lambda: alerts <= firing())
        self.assertGreater(leader.metrics()["sync_seconds_count"], 0)
        ballast.unlink()

        lagging.relay.open.clear()
        leader.put("x", "new")
        wait_for(lambda: ("TidemarkFollowerLags", "n3") in firing())
        lagging.relay.open.set()
        wait_for(lambda: not firing())

        leader.process.kill()
        alerts = {("TidemarkNodeDown", f"{leader.address}:7410"), *(("TidemarkNoLeader", f"{node.address}:7410") for node in (full, lagging))}
        wait_for(lambda: alerts <= firing())


if __name__ == "__main__":
    if not shutil.which("promtool") or not shutil.which("prometheus"):
        print("SKIPPED: the package prometheus is not installed")
    else:
        unittest.main()
