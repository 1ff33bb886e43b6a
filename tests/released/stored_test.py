"""Today's programs use what the releases from 3293cd5b on have stored."""

import json
import subprocess
import tarfile
import time
import unittest

import offered
from nodes import Piped, Served, wait_for
from samples import (
    CLIENT,
    HARNESS,
    NEWEST_LEVEL,
    NODE,
    RELEASES,
    SAMPLES_FOLDER,
    THREE,
    InFolder,
    releases_from,
    since,
)


def expect_items(test, cluster, name, known, fields=("key", "value", "mod_index", "mod_stamp"), age_ms=0):
    """The node has the keys that the release has listed, and no others but those written since."""
    items = [item for item in cluster.call(name, type="scan", meta=True)["items"]
             if item["key"] not in ("new", "short")]
    test.assertEqual(*([[item[field] for field in fields] + ["ttl_ms" in item] for item in listed]
                       for listed in (items, known["items"])))
    lifetimes = {item["key"]: item["ttl_ms"] for item in items if "ttl_ms" in item}
    test.assertEqual(list(lifetimes), ["log/lease", "snapshot/lease"])
    for lifetime in lifetimes.values():
        elapsed_ms = known.get("lifetime_ms", 86_400_000) - lifetime
        test.assertTrue(age_ms <= elapsed_ms < age_ms + 3_600_000, elapsed_ms)


class Directories(InFolder):
    def expect_everything(self, cluster, known):
        for name in cluster.names:
            for key, *value in known["keys"]:
                reply = cluster.call(name, type="ryw_read", key=key, last_write_index=0,
                                     session=cluster.call(name, type="read", key=key,
                                                          session=known["session"])["session"])
                self.assertEqual([reply["value"]] if "value" in reply else [], value, key)
            self.assertEqual(cluster.call(name, **known["retried"])["commit_index"],
                             known["commit_index"])
            self.assertEqual(cluster.call(name, type="write", key="new", value=name,
                                          session=known["session"])["type"], "write_ok")

    def expect_versions(self, cluster, known):
        """The level rises, and all old keys have the index of that entry at every node."""
        old = [key for key, *value in known["keys"] if value]
        indexes = {cluster.call(name, type="read", key=key, meta=True)["mod_index"]
                   for name in cluster.names for key in old}
        self.assertEqual(len(indexes), 1, indexes)
        self.assertGreater(indexes.pop(), known["commit_index"])

    def expect_use(self, sample, names):
        known = self.unpack(sample)
        checked = self.run_program(NODE, "check", "data")
        self.assertEqual(checked.count("snapshot up to entry"), len(names), checked)
        dumped = self.run_program(NODE, "dump", "--keys", "data")
        self.assertIn("before the snapshot", str([json.loads(l) for l in dumped.split("\n") if l]))
        # The directories name the ports of their time, which nodes on stdin do not use. The
        # second start reads what the first has added.
        for _ in range(2):
            with Piped(NODE, self.folder, names) as cluster:
                cluster.start_all()
                self.expect_everything(cluster, known)
                self.expect_versions(cluster, known)

    def test_of_a_single_node(self):
        self.expect_use("3293cd5b/single", ["n1"])

    def test_a_single_node_takes_new_requests_at_once(self):
        self.unpack("3293cd5b/single")
        with Piped(NODE, self.folder, ["n1"]) as cluster:
            cluster.start_all()
            reply = cluster.ask("n1", type="write", key="lock", value=1, if_index=0, ttl_ms=9000)
            self.assertEqual(reply["type"], "write_ok", reply)

    def test_of_a_cluster(self):
        self.expect_use("3293cd5b/cluster", THREE)

    def test_a_stopped_cluster_of_each_level_starts_over_tcp_and_reaches_the_newest(self):
        for level, release in enumerate(["3293cd5b", "1d17fce3", "ab4b5c65", "effe706a", "1f85c316"], 1):
            self.setUp()
            known = self.unpack(f"{release}/cluster")
            with self.subTest(level=level), Served(NODE, self.folder, THREE) as cluster:
                cluster.start_all()
                wait_for(lambda c=cluster: all(c.ask(name, type="status", meta=True).get("level") == NEWEST_LEVEL for name in THREE),
                         "the level to rise")
                self.expect_everything(cluster, known)
                for name in THREE:
                    self.assertEqual(cluster.call(name, type="txn", txn=[["delete", "new"]])["type"], "txn_ok")
                    self.assertFalse(cluster.ask(name, type="status").get("diverged"))

    def expect_versions_and_lifetimes(self, sample, names):
        known = self.unpack(sample)
        self.run_program(NODE, "check", "data")
        for _ in range(2):
            with Piped(NODE, self.folder, names) as cluster:
                cluster.start_all()
                self.expect_everything(cluster, known)
                for name in names:
                    expect_items(self, cluster, name, known)
                    self.assertEqual(cluster.call(name, type="status", meta=True)["max_data_bytes"], 10**9)
                    for outcome in known.get("outcomes", ()):
                        self.assertEqual(cluster.call(name, **outcome["request"])["txn"], outcome["txn"])

    @since("1d17fce3")
    def test_of_a_single_node_with_versions_and_lifetimes(self, release):
        self.expect_versions_and_lifetimes(f"{release}/single", ["n1"])

    @since("1d17fce3")
    def test_of_a_cluster_with_versions_and_lifetimes(self, release):
        self.expect_versions_and_lifetimes(f"{release}/cluster", THREE)

    @since("1f85c316")
    def test_a_forced_cluster_keeps_its_keys_and_the_id_of_the_old_one(self, release):
        known = self.unpack(f"{release}/forced")
        self.run_program(NODE, "check", "data")
        with Served(NODE, self.folder, ["n1"]) as cluster:
            cluster.start_all()
            expect_items(self, cluster, "n1", known)
        self.assertTrue((self.data / f"n1/replaced-{known['session']['cluster']}").exists())

    @since("fbbc2ba5")
    def test_the_same_retries_get_their_values_after_a_limit_for_kept_reads(self, release):
        known = self.unpack(f"{release}/kept_reads")
        self.assertEqual(set(known["kept"]), {False, True})
        self.assertIn("limit_kept_reads", self.run_program(NODE, "dump", "data"))
        self.run_program(NODE, "check-backup", "backup")
        with Piped(NODE, self.folder, ["n1"]) as cluster:
            cluster.start_all()
            self.assertEqual(cluster.read("n1", ["count"]), [["count", len(known["requests"])]])
            self.assertEqual([cluster.ask("n1", **request)["type"] == "txn_ok" for request in known["requests"]], known["kept"])
            self.assertEqual(cluster.read("n1", ["count"]), [["count", len(known["requests"])]])

    def test_a_stored_lifetime_ends_and_an_etag_still_matches(self):
        known = self.unpack("1d17fce3/single")
        self.assertIn('"short"', self.run_program(NODE, "dump", "--keys", "data"))
        with Served(NODE, self.folder, ["n1"], http=True) as cluster:
            cluster.start_all()
            wait_for(lambda: cluster.read("n1", ["short"]) == [["short"]], "the key to expire")
            for status in (200, 412):
                with cluster.http("n1", "PUT", "/v1/keys/late", {"If-Match": known["etag"]}, "2") as reply:
                    self.assertEqual(reply.status, status)


class Backups(InFolder):
    def expect_restored(self, known, *flags, age_ms=0):
        with Served(NODE, self.folder, ["n1"]) as cluster:
            cluster.start_all(*flags)
            expect_items(self, cluster, "n1", known, age_ms=age_ms)
            read = [CLIENT, "--connect", cluster.address("n1"), "--json", "read", "late", "--session"]
            self.run_program(*read, known["token"])
            self.assertIn("token_lost_history", self.run_program(*read, known["token_after_backup"], status=1))

    @since("1d17fce3")
    def test_a_backup_is_restored(self, release):
        known = self.unpack(f"{release}/single")
        self.data.rename(self.folder / "gone")
        self.run_program(NODE, "check-backup", "backup", "--session", known["token"])
        self.run_program(NODE, "restore", "backup", "--data-dir", "data", "--id", "n1")
        # A backup with a time has aged. A restore may count up to two seconds less.
        age_s = time.time() - known["backup_time"] - 2 if "backup_time" in known else 0
        self.expect_restored(known, "--bootstrap", age_ms=age_s * 1000)

    @since("1d17fce3")
    def test_a_restored_cluster_still_judges_the_tokens_of_its_parent(self, release):
        self.expect_restored(self.unpack(f"{release}/restored"))

    @since("1d17fce3")
    def test_an_export_is_imported(self, release):
        self.expect_imported(release, "export.jsonl")

    def expect_imported(self, release, file):
        known = self.unpack(f"{release}/single")
        self.data.rename(self.folder / "gone")
        with Served(NODE, self.folder, ["n1"]) as cluster:
            cluster.start_all("--bootstrap")
            self.run_program(CLIENT, "--connect", cluster.address("n1"), "import", file)
            # From 0.17 on, a file says when its keys expire, so they have aged since it was written.
            age_s = time.time() - known["backup_time"] - 60 if release in releases_from("66259eb1") else 0
            expect_items(self, cluster, "n1", known, fields=["key", "value"], age_ms=age_s * 1000)

    @since("b30c5f9d")
    def test_the_newest_backup_of_a_folder_is_restored(self, release):
        self.unpack(f"{release}/backups")
        self.data.rename(self.folder / "gone")
        self.run_program(NODE, "restore", "backups", "--data-dir", "data", "--id", "n1")
        with Served(NODE, self.folder, ["n1"]) as cluster:
            cluster.start_all("--bootstrap")
            self.assertEqual(cluster.read("n1", ["taken"]), [["taken", 3]])

    @since("b30c5f9d")
    def test_the_next_backup_prunes_only_the_oldest_and_has_the_same_metrics(self, release):
        known = self.unpack(f"{release}/backups")
        with Served(NODE, self.folder, ["n1"]) as cluster:
            cluster.start_all()
            self.run_program(CLIENT, "--connect", cluster.address("n1"), "backup", "backups", "--keep", "3",
                             "--fail-on-foreign", "--metrics-file", "today.prom")
        self.assertEqual([(self.folder / file).exists() for file in known["files"]], [False, True, True])
        released, today = (offered.metrics_in((self.folder / file).read_text()) for file in ("backup.prom", "today.prom"))
        self.assertEqual((len(released), offered.dropped(released, today)), (3, {}))

    @since("426d0031")
    def test_the_dump_of_a_backup_is_imported(self, release):
        self.expect_imported(release, "dump.jsonl")


class Configurations(InFolder):
    @since("fbbc2ba5")
    def test_the_saved_output_of_print_config_sets_the_same_values(self, release):
        def settings(text):
            return {line.partition("  #")[0] for line in text.splitlines() if not line.startswith("#")}

        self.unpack(f"{release}/configurations")
        for command in "serve", "replica":
            saved = settings((self.folder / f"{command}.toml").read_text())
            self.assertGreaterEqual(len(saved), 10)
            today = settings(self.run_program(NODE, command, "--config", f"{command}.toml", "--print-config"))
            self.assertEqual({line.replace('"', "").replace(" ", "") for line in saved}
                             - {line.replace('"', "").replace(" ", "") for line in today}, set())


class Transcripts(InFolder):
    def test_the_templates_and_scenarios_still_pass(self):
        transcripts = sorted(SAMPLES_FOLDER.glob("*/transcripts/*.jsonl"))
        self.assertIn("33 passed, 0 failed", self.run_program(HARNESS, "replay", "--strict", "--node", NODE, *transcripts))


class Recordings(InFolder):
    def unpack_each(self):
        """Unpacks each sample that has recordings, and yields its name and the path of its recordings."""
        for path in sorted(SAMPLES_FOLDER.glob("*/*.tar.xz")):
            with tarfile.open(path) as archive:
                found = {"recording.1", "recordings"} & set(archive.getnames())
            if found:
                sample = f"{path.parent.name}/{path.name.removesuffix('.tar.xz')}"
                self.setUp()
                self.unpack(sample)
                yield sample, found.pop().removesuffix(".1")

    def test_each_is_merged_reported_and_rerun(self):
        samples = []
        for sample, recordings in self.unpack_each():
            samples.append(sample)
            with self.subTest(sample=sample):
                merged = subprocess.check_output([HARNESS, "merge", recordings], cwd=self.folder)
                self.assertTrue(b'_ok"' in merged, "no reply is shown")
                (self.folder / "merged.jsonl").write_bytes(merged)
                self.run_program(HARNESS, "report", "merged.jsonl", "--out", "run.html")
                self.assertIn("n1", (self.folder / "run.html").read_text())
                self.expect_rerun(sample.partition("/")[0], recordings)
        self.assertEqual({sample.partition("/")[0] for sample in samples}, set(RELEASES[1:]))
        self.assertIn("ab4b5c65/feeding", samples)

    def expect_rerun(self, release, recordings):
        """A step may differ in today's node. The rerun then names the release that repeats it exactly."""
        said = self.run_program(HARNESS, "rerun", recordings, status=None)
        verdicts = [line.split()[0] for line in said.splitlines() if line.startswith(("same ", "DIFFERS "))]
        nodes = {path.stem for path in self.folder.glob("recordings/*")} or {"n1"}
        self.assertEqual(len(verdicts), len(nodes), said)
        advice = f"use the harness of release 0.{RELEASES.index(release) + 1}.0."
        self.assertEqual(said.count(advice), verdicts.count("DIFFERS"), said)

    def test_a_rerun_that_differs_names_the_release(self):
        self.unpack("3293cd5b/cluster")
        self.assertIn("Release 0.2.0 made this recording", self.run_program(HARNESS, "rerun", "recordings/n2", status=1))


class Clients(InFolder):
    def test_session_and_token_files(self):
        known = self.unpack("3293cd5b/single")
        with Served(NODE, self.folder, ["n1"], "--tokens", "tokens", "--insecure-network") as cluster:
            cluster.start_all()
            client = [CLIENT, "--connect", cluster.address("n1")]
            self.run_program(*client, "read", "late", status=1)
            client += ["--token-file", "app.token", "--insecure-network"]
            for session in (["--session-file", "session"], ["--session", known["token"]]):
                self.assertEqual(self.run_program(*client, *session, "read", "late"), "1\n")

    def test_another_cluster_refuses_the_session_of_the_file(self):
        self.unpack("3293cd5b/single")
        self.data.rename(self.folder / "gone")
        with Served(NODE, self.folder, ["n1"]) as cluster:
            cluster.start_all("--bootstrap")
            said = self.run_program(CLIENT, "--connect", cluster.address("n1"), "--json",
                                    "--session-file", "session", "read", "late", status=1)
        self.assertIn("token_other_cluster", said)


class RightsAndLocks(InFolder):
    @since("ab4b5c65")
    def test_access_tokens_with_prefixes_have_the_same_rights(self, release):
        rights = self.unpack(f"{release}/tokens")
        # The older samples have a remark that looks like a prefix, and the first has a repeated id. Follow the node's advice.
        file = self.folder / "tokens"
        check = [NODE, "serve", "--tokens", file, "--insecure-network", "--print-config"]
        if release == "ab4b5c65":
            refused = subprocess.run(check, capture_output=True, text=True, check=False)
            self.assertIn('line 2: the id "shop" is repeated. Remove line 1', refused.stderr)
            file.write_text(file.read_text().partition("\n")[2])
        if release not in releases_from("1f85c316"):
            refused = subprocess.run(check, capture_output=True, text=True, check=False)
            self.assertRegex(refused.stderr, 'line 3: "shop/" looks like a prefix.* begin a comment with #')
            file.write_text(file.read_text().replace(" shop/ and others", " # shop/ and others"))
        self.assertEqual([len(allowed) for allowed in rights.values()], [0, 3, 5, 8])
        self.assertEqual(offered.rights(NODE, self.folder, rights), rights)

    @since("ab4b5c65")
    def test_a_lock_excludes_one_of_the_release(self, release):
        known = self.unpack(f"{release}/lock")
        with Served(NODE, self.folder, ["n1"]) as cluster:
            cluster.start_all()
            client = [CLIENT, "--connect", cluster.address("n1"), "--timeout-ms=60000"]
            locked = [*client, "lock", known["name"], "--ttl", "1h", "--max-wait", "0", "--"]
            self.run_program(*locked, "true", status=1)
            self.assertEqual(cluster.call("n1", **known["release"])["type"], "delete_ok")
            acquire = [*client, "--json", "write", known["name"], "old", "--if-index", "0"]
            self.assertIn("index_mismatch", self.run_program(*locked, *acquire, status=1))
            self.run_program(*acquire)


if __name__ == "__main__":
    unittest.main()
