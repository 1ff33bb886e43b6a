#!/usr/bin/env python3
"""The alert rules, with made-up metrics in promtool, and with a real Prometheus and real faults."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from loopback import wait_for
from rig.watched import ON_A_SMALL_DISK, Cluster, own_address
from rig.web import ask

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
    "tidemark_reload_failed": "0x10 1 0x28",
    "tidemark_connections": "1000x30 2000x4 1000x4",
    "tidemark_max_connections": "2000x40",
    # And of a read replica that has lost its copy once.
    "tidemark_replica_has_copy": "1x10 0 1x28",
    "tidemark_replica_age_seconds": "0.3x10 stale 0.3x28",
    "tidemark_replica_loads_total": "1x11 2x28",
    # And of its backups. The clock begins at 0.
    "tidemark_backup_last_success_timestamp_seconds": "-86400x40",
    'tidemark_backup_files,state="good"': "7x40",
    'tidemark_backup_files,state="foreign"': "0x40",
}
REMAINING, LIFETIME, EXPIRING = (f'tidemark_certificate_{name}_seconds,port="peers"'
                                 for name in ("remaining", "lifetime", "expiring"))
CREATED, SUCCEEDED = (f'kube_cronjob_{name},cronjob="tidemark-backup"' for name in ("created", "status_last_successful_time"))


def failed_job(reason, ended=1):
    job = 'job_name="tidemark-backup-29"'
    return {CREATED: "0x40", f"kube_job_created,{job}": "100x40", f'kube_job_failed,{job},condition="true"': f"{ended}x40",
            f"kube_job_status_failed,{job}" + (reason and f',reason="{reason}"'): "1x40"}


def info(instance, cluster):
    return f'tidemark_info,instance="{instance}",cluster_id="{cluster}"'


FAULTS = [
    (None, {}),
    (None, {"tidemark_has_leader": "0x40", "tidemark_removed": "1x40"}),
    (None, {"tidemark_commit_index": "7x40", 'tidemark_peer_match_index,peer="n2"': "7x40"}),
    ("TidemarkNodeDown", {"up": "1x30 0x9"}),
    ("TidemarkNoLeader", {"tidemark_has_leader": "1x36 0x3"}),
    ("TidemarkTwoClusters", {info("db2", "a"): "1x40", info("db3", "a"): "1x40", info("db4", "b"): "_x30 1x9"}),
    (None, {info("db2", "a"): "1x40", info("db3", "a"): "1x40", info("db4", ""): "1x40"}),
    (None, {info("db2", "a"): "1x40", info("db3", "b") + ',job="tidemark-test"': "1x40"}),
    (None, {info("db2", "a"): "1x40", info("db3", "b"): "_x38 1 1 1"}),  # db2 may have stopped since its last scrape
    (None, {info("db2", "a"): "1x40", info("db1", "b"): "1x40"}),  # db1 has the metrics of a replica
    ("TidemarkFrequentElections", {"tidemark_elections_won_total": "1x30 2+1x9"}),
    ("TidemarkFollowerLags", {"tidemark_commit_index": "7x30 8x9", 'tidemark_peer_match_index,peer="n2"': "7x40"}),
    ("TidemarkFollowerLags", {'tidemark_peer_match_index,peer="n2"': "0+80000x40"}),
    ("TidemarkDiskFull", {"tidemark_disk_full": "0x38 1 1"}),
    ("TidemarkDiskAlmostFull", {"tidemark_disk_size_bytes": "6000x40"}),
    ("TidemarkDiskAlmostFull", {"tidemark_state_bytes": "300x40"}),
    (None, {"tidemark_max_data_bytes": "230x40"}),
    ("TidemarkDataAlmostFull", {"tidemark_max_data_bytes": "210x40"}),
    ("TidemarkMemoryAlmostFull", {"tidemark_data_capacity_bytes": "210x40"}),
    ("TidemarkSlowDisk", {'tidemark_sync_seconds_bucket,le="0.5"': "0+900x40"}),
    ("TidemarkSlowDisk", {"tidemark_sync_pending_seconds": "0+15x40"}),
    ("TidemarkStateDiverged", {"tidemark_diverged": "0x38 1 1"}),
    ("TidemarkRequestsFail", {'tidemark_requests_total,type="write",outcome="unavailable"': "0+20x40"}),
    ("TidemarkConnectionsNearLimit", {"tidemark_max_connections": "2000x10 1100x29"}),
    (None, {REMAINING: "28000x40", LIFETIME: "86400x40"}),
    (None, {REMAINING: "80000x40", LIFETIME: "86400x40", EXPIRING: "2000000x40"}),
    ("TidemarkCertificateExpires", {REMAINING: "80000x40", LIFETIME: "86400x40", EXPIRING: "1000000x40"}),
    ("TidemarkCertificateExpires", {REMAINING: "20000x40", LIFETIME: "86400x40", EXPIRING: "20000x40"}),
    ("TidemarkReloadFailed", {"tidemark_reload_failed": "0x30 1x9"}),
    ("TidemarkReplicaIsStale", {"tidemark_replica_age_seconds": "0.3x25 15+15x14"}),
    ("TidemarkReplicaIsStale", {"tidemark_replica_has_copy": "1x25 0x14", "tidemark_replica_age_seconds": "0.3x25 stale"}),
    ("TidemarkReplicaReloads", {"tidemark_replica_loads_total": "1x30 2+1x9"}),
    ("TidemarkBackupIsOld", {"tidemark_backup_last_success_timestamp_seconds": "-100000x40"}),
    ("TidemarkBackupIsOld", {CREATED: "-100000x40"}),
    ("TidemarkBackupIsOld", {CREATED: "-200000x40", SUCCEEDED: "-100000x40"}),
    (None, {CREATED: "-200000x40", SUCCEEDED: "0x40", 'kube_cronjob_created,cronjob="other-backup"': "-200000x40"}),
    ("TidemarkForeignBackups", {'tidemark_backup_files,state="foreign"': "1x40"}),
    ("TidemarkForeignBackups", failed_job("")),
    ("TidemarkForeignBackups", failed_job("") | {SUCCEEDED: "50x40"}),
    (None, failed_job("") | {SUCCEEDED: "200x40"}),
    (None, failed_job("", ended=0)),
    (None, failed_job("BackoffLimitExceeded")),
]
# The same for twenty minutes with a value each minute, which is Prometheus' default.
SLOW_SCRAPES = [
    (None, {"tidemark_has_leader": "1x10 0 1x9", "up": "1x10 0 1x9", "tidemark_reload_failed": "0x10 1 0x9"}),
    (None, {"tidemark_commit_index": "1000+1000x20", 'tidemark_peer_match_index,peer="n2"': "999+1000x20"}),
    (None, {"tidemark_elections_won_total": "1x10 2+1x4 6x5"}),
    ("TidemarkNoLeader", {"tidemark_has_leader": "1x10 0x9"}),
    ("TidemarkTwoClusters", {info("db2", "a"): "1x20", info("db3", "b"): "1x20"}),
    ("TidemarkFollowerLags", {"tidemark_commit_index": "1000+1000x20", 'tidemark_peer_match_index,peer="n2"': "999x20"}),
    ("TidemarkFrequentElections", {"tidemark_elections_won_total": "1x10 2+1x5 7x4"}),
]


def case(alert, metrics, interval="15s", at="10m", firing='ALERTS{alertstate="firing"}'):
    series = []
    for text, values in metrics.items():
        name, _, labels = text.partition(",")
        usual = "".join(label + "," for label in ('job="tidemark"', 'instance="db1"')
                        if not re.search(rf"\b{label.split('=')[0]}=", labels))
        series.append({"series": f"{name}{{{usual}{labels}}}", "values": values})
    expected = [{"labels": f'{{alertname="{alert}"}}', "value": 1}] if alert else []
    check = {"expr": f"count by (alertname) ({firing})", "eval_time": at, "exp_samples": expected}
    return {"interval": interval, "input_series": series, "promql_expr_test": [check]}


def scraped_each_minute(values, second):
    """Turns promtool's values for each minute into values for each 5 s, of which only one in a minute is there."""
    expanded = []
    for word in values.split():
        first, step, more = re.fullmatch(r"(\d+)(?:\+(\d+))?(?:x(\d+))?", word).groups("0")
        expanded += [int(first) + i * int(step) for i in range(int(more) + 1)]
    return " ".join(str(value) if at == second else "_" for value in expanded for at in range(0, 60, 5))


class Alerts(unittest.TestCase):
    def check(self, evaluation_interval, cases):
        with tempfile.NamedTemporaryFile("w", suffix=".yml", dir=os.environ.get("TEST_TMPDIR")) as file:
            json.dump({"rule_files": [str(RULES)], "evaluation_interval": evaluation_interval, "tests": cases}, file)
            file.flush()
            subprocess.run(["promtool", "test", "rules", file.name], check=True)

    def test_each_fault_fires_its_rule_and_no_other(self):
        self.assertEqual({alert for alert, _ in FAULTS}, {None, *ALERTS})
        self.check("15s", [case(alert, WELL | changes) for alert, changes in FAULTS])

    def test_a_scrape_each_minute_gives_no_false_alarm_and_misses_no_fault(self):
        ever = 'max_over_time(ALERTS{alertstate="firing"}[20m])'
        cases = [case(alert, {name: scraped_each_minute(values, second) for name, values in metrics.items()}, "5s", "20m", ever)
                 for alert, metrics in SLOW_SCRAPES for second in (0, 20, 50)]
        for evaluation_interval in "15s", "1m":
            with self.subTest(evaluation_interval):
                self.check(evaluation_interval, cases)

    def test_each_rule_has_its_section_and_names_only_metrics_of_the_manual(self):
        manual = pathlib.Path("docs/monitor.md").read_text()
        self.assertEqual(re.findall(r"^### (Tidemark\w+)", manual, re.MULTILINE), ALERTS)
        self.assertEqual(re.findall(r"monitor\.md#(\w+)", RULES.read_text()), [alert.lower() for alert in ALERTS])
        metrics_page = pathlib.Path("docs/metrics.md").read_text()
        for name in re.findall(r"tidemark_(\w+)", RULES.read_text()):
            self.assertIn(f"`{name.removesuffix('_bucket')}`", metrics_page)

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
            "scrape_configs": [{"job_name": "tidemark", "static_configs": [{"targets": [node.http for node in cluster.nodes]}]}],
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
        alerts = {("TidemarkDiskFull", full.http), ("TidemarkDiskAlmostFull", full.http)}
        wait_for(lambda: alerts <= firing())
        self.assertGreater(leader.metrics()["sync_seconds_count"], 0)
        ballast.unlink()

        lagging.relay.flows.clear()
        leader.put("x", "new")
        wait_for(lambda: ("TidemarkFollowerLags", "n3") in firing())
        lagging.relay.flows.set()
        wait_for(lambda: not firing())

        leader.process.kill()
        alerts = {("TidemarkNodeDown", leader.http), *(("TidemarkNoLeader", node.http) for node in (full, lagging))}
        wait_for(lambda: alerts <= firing())


if __name__ == "__main__":
    if not shutil.which("promtool") or not shutil.which("prometheus"):
        print("SKIPPED: the package prometheus is not installed")
    else:
        unittest.main()
