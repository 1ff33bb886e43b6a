"""One command line serves every start, and never creates a second cluster."""
import unittest

from rig.programs import CLIENT, NODE
from unattended import HOUR, Case, await_log, await_members, get, until

IMPATIENT = "--request-timeout-ms=700"


class BootstrapUntil(Case):
    def test_after_the_time_data_is_served_but_lost_volumes_found_nothing(self):
        for seconds, warning in (-1, "has passed"), (25 * HOUR, "more than a day ahead"):
            (node,) = self.cluster(1)
            self.client(node, "write", "k", 1)
            node.kill()
            self.serve(node, [node], until(seconds))
            self.assertEqual(self.client(node, "read", "k").stdout, "1\n")
            self.lose_volume(node)
            self.serve(node, [node], until(seconds), IMPATIENT)
            self.assert_no_cluster(node)
            await_log(node, warning)
            self.assertRegex(get(node.http, "/readyz")[1], r"--bootstrap-until \d{4}-")
            self.lose_volume(node)

    def test_a_founder_or_a_voter_whose_time_passes_while_it_waits_agrees_no_more(self):
        for early in 0, 1:
            nodes = self.nodes(2)
            late = nodes[1 - early]
            self.serve(nodes[early], nodes, until(1))
            await_log(nodes[early], "has passed")
            self.serve(late, nodes, until(HOUR), IMPATIENT)
            await_log(nodes[early], f"connected to {late.name}")
            await_log(late, f"connected to {nodes[early].name}")
            self.assert_no_cluster(late)
            await_log(late, "use an odd number")
            nodes[early].kill()
            self.serve(nodes[early], nodes, until(HOUR))
            await_members(*nodes)
            for node in nodes:
                self.lose_volume(node)

    def test_the_time_may_come_from_a_file_or_a_variable(self):
        time = until(HOUR).partition("=")[2]
        (self.dir / "config").write_text(f"bootstrap-until = {time}\n")
        for node, variables in zip(self.nodes(2), [{"TIDEMARK_CONFIG": str(self.dir / "config")},
                                                   {"TIDEMARK_BOOTSTRAP_UNTIL": time}], strict=True):
            node.start(f"--cluster={node.name}={node.peer}", "--in-memory", env=variables)
            await_members(node)
            self.assertNotRegex(node.log(), "is unknown|needs quotes")

    def test_a_malformed_time_is_refused_with_one_that_works(self):
        serve = NODE, "serve", "--id=n1", "--cluster=n1=127.0.0.1:0", "--in-memory"
        for time in "", "1h", "2030-01-01", "2030-01-01T10:00:00", "2030-02-30T10:00:00Z", "infinite-future":
            self.assertIn("An hour from now is 2", self.exits(2, *serve, "--bootstrap-until", time).stderr)
        self.assertIn("contradict", self.exits(2, *serve, until(HOUR), TIDEMARK_BOOTSTRAP="true").stderr)


class DataDirAtTheWrongLevel(Case):
    def setUp(self):
        super().setUp()
        (self.node,) = self.cluster(1)
        self.client(self.node, "write", "k", 1)
        self.client(self.node, "backup", self.dir / "backup")
        self.node.kill()

    def restore(self, volume, *flags, status=0):
        return self.exits(status, NODE, "restore", self.dir / "backup", "--id=n1", f"--data-dir={self.dir}/{volume}", *flags)

    def assert_refused(self, volume, right):
        before = sorted(self.dir.rglob("*"))
        flags = "--id=n1", f"--data-dir={self.dir}/{volume}"
        serve = NODE, "serve", *flags, f"--cluster=n1={self.node.peer}", f"--client-listen={self.node.client}", "--bootstrap"
        for done in self.exits(3, *serve), self.restore(volume, "--if-empty", status=3):
            self.assertIn(f"give --data-dir {self.dir / right}. ", done.stderr)
        self.assertEqual(sorted(self.dir.rglob("*")), before)

    def assert_serves(self, volume):
        self.serve(self.node, [self.node], "--bootstrap", volume=volume)
        await_members(self.node)
        self.assertEqual(self.client(self.node, "read", "k").stdout, "1\n")
        self.node.kill()

    def test_data_is_found_one_level_above_and_below(self):
        (self.dir / "link").symlink_to(self.dir / "n1/n1")
        for volume in "", "n1/n1", "n1/n1//", "n1/n1/.", "link":
            self.assert_refused(volume, "n1")
        self.assert_serves("n1")

    def test_start_is_refused_if_the_data_dir_is_several_levels_too_high_or_low(self):
        for volume in "n1/n1/n1", "n1/n1/n1/n1/", "n1/n1/data":
            self.assert_refused(volume, "n1")
        self.restore("a/n1/n1")
        self.assert_refused("a", "a/n1/n1")

    def test_bootstrap_is_refused_in_a_parent_or_subdirectory_of_existing_data(self):
        self.restore("var/lib/tidemark/data")
        for volume in "var", "var/lib", "var/lib/tidemark/", "var/lib/tidemark/data/a", "var/lib/tidemark/data/a/b/c":
            before = sorted(self.dir.rglob("*"))
            for flag in "--bootstrap", until(HOUR):
                done = self.exits(3, NODE, "serve", "--id=n1", f"--data-dir={self.dir}/{volume}", flag,
                                  f"--cluster=n1={self.node.peer}", f"--client-listen={self.node.client}")
                self.assertIn(f"give --data-dir {self.dir}/var/lib/tidemark/data. ", done.stderr)
            self.assertEqual(sorted(self.dir.rglob("*")), before)

    def test_a_node_that_is_not_bootstrapping_ignores_data_in_nearby_directories(self):
        self.restore("a/old")
        self.serve(self.node, [self.node], until(-1), volume="a")
        await_log(self.node, "waits for the leader")
        self.node.kill()
        self.restore("a")
        self.assert_serves("a")

    def test_bootstrap_ignores_data_in_hidden_shared_or_locked_directories_nearby(self):
        self.restore("a/.snapshot")
        self.restore("tmp")
        (self.dir / "tmp").chmod(0o1777)
        self.serve(self.node, [self.node])
        await_members(self.node)
        for volume in "a", "tmp/new", "n1/new":
            (new,) = self.nodes(1)
            self.serve(new, [new], "--bootstrap", volume=volume)
            await_members(new)

    def test_an_id_whose_directory_has_an_escaped_name_is_found_too(self):
        for folder in "c", "d":
            (self.dir / folder / "db.example").mkdir(parents=True)
        (self.dir / "link").symlink_to(self.dir / "d/db.example")
        for given, right in ("a", "a/db.example"), ("b/db.example", "b"), ("c/db.example/.", "c"), ("link", "d"):
            self.exits(0, NODE, "restore", self.dir / "backup", "--id=db.example", f"--data-dir={self.dir / right}")
            done = self.exits(3, NODE, "serve", "--id=db.example", f"--data-dir={self.dir}/{given}", "--bootstrap",
                              f"--cluster=db.example={self.node.peer}", f"--client-listen={self.node.client}")
            self.assertIn(f"give --data-dir {self.dir / right}. ", done.stderr)

    def test_so_is_a_restored_backup(self):
        self.restore("a")
        self.assert_refused("a/n1", "a")
        self.restore("b/n1")
        self.assert_refused("b", "b/n1")
        self.assertIn(f"but {self.dir}/b/n1 does", self.exits(3, NODE, "check", self.dir / "b").stderr)
        self.assert_serves("b/n1")

    def test_a_node_that_has_only_waited_has_no_data(self):
        self.serve(self.node, [self.node], IMPATIENT, volume="a")
        self.assert_no_cluster(self.node)
        self.node.kill()
        self.restore("a/n1")
        self.assert_refused("a", "a/n1")
        self.assert_serves("a/n1")

    def test_a_restore_that_failed_on_another_level_is_not_called_data(self):
        self.exits(3, NODE, "restore", self.dir / "missing", "--id=n1", f"--data-dir={self.dir}/a/n1")
        self.assert_refused("a", "a/n1")
        self.assertIn(f"{self.dir}/a/n1/n1 has an unfinished restore, but", self.restore("a", status=3).stderr)
        (self.dir / "a/n1/n1").rename(self.dir / "moved")
        self.restore("a")
        (self.dir / "a/n1/restored.new").touch()
        self.assertIn("has the data of a node", self.restore("a/n1", status=3).stderr)
        self.restore("a")
        self.assert_serves("a")

    def test_a_node_with_data_on_both_levels_starts_and_warns(self):
        self.restore("a")
        (self.dir / "a/n1").rename(self.dir / "n1/n1/n1")
        self.assert_serves("n1")
        self.assertIn("ignores the other data", self.node.log())

    def test_other_files_with_the_names_of_ours_are_no_data(self):
        (self.dir / "a/restored.new").mkdir(parents=True)
        for name in "restored", "identity", "lock", "log":
            (self.dir / "a" / name).write_text("the operator's own file")
        self.restore("a")
        self.assert_serves("a")

    def test_the_client_starts_no_cluster_inside_one_of_its_nodes(self):
        (self.dir / "n1/cluster.json").write_text('{"founders": 1, "joined": []}')
        done = self.exits(3, CLIENT, "--node", NODE, "--data-dir", self.dir / "n1/n1", "-c", "read k")
        self.assertIn(f"give --data-dir {self.dir}/n1\n", done.stderr)


class Joining(Case):
    def test_a_new_node_says_how_to_add_it_and_that_can_be_repeated(self):
        (first,) = self.cluster(1)
        for new, flag in zip(self.nodes(3)[1:], [until(HOUR), until(-1)], strict=True):
            self.serve(new, [first, new], flag)
            advice = f"members add {new.name} {new.peer}"
            await_log(new, advice)
            self.assertIn(advice, get(new.http, "/readyz?member=true")[1])
            self.client(first, *advice.split(), "--if-missing", "--learner", "--wait")
            await_members(new)
            before = first.ask(type="members")["changed_at"]
            self.assertIn("as a learner", self.client(first, *advice.split(), "--if-missing", "--wait").stderr)
            self.assertEqual(first.ask(type="members")["changed_at"], before)
            self.client(first, *advice.split(), status=1)
        self.client(first, "members", "remove", "n2", "--if-missing", status=2)

    def test_a_node_with_a_changed_id_founds_nothing_beside_its_data(self):
        old, renamed = self.nodes(2)
        self.serve(old, [old])
        await_log(old, "keeps its data")
        old.kill()
        identity = self.dir / "n1/n1/identity"
        without_cluster = identity.read_bytes()
        self.serve(old, [old], "--bootstrap")
        self.client(old, "write", "k", 1)
        old.kill()
        identity.write_bytes(without_cluster)  # as after a crash just after the bootstrap
        restore = NODE, "restore", "missing", "--if-empty", "--id=n2", "--data-dir", self.dir / "n1"
        self.assertIn("nothing is restored", self.exits(0, *restore).stdout)
        for flag in "--bootstrap", until(HOUR):
            self.serve(renamed, [renamed], flag, IMPATIENT, volume="n1")
            self.assert_no_cluster(renamed)
            await_log(renamed, "start it with --id n1")
            await_log(renamed, "it waits for the leader")
            self.assertNotIn("with --bootstrap", renamed.log())
            self.assertNotIn("--bootstrap", get(renamed.http, "/readyz")[1])
            renamed.kill()

    def test_two_clusters_can_share_a_data_directory(self):
        (first,) = self.cluster(1)
        (self.dir / "n1/notes.txt").touch()
        second = self.nodes(2)[1]
        self.serve(second, [second], "--bootstrap", volume="n1")
        self.client(second, "write", "k", 2)
        first.kill()
        second.kill()
        self.serve(second, [second], "--bootstrap", volume="n1")
        self.assertEqual(self.client(second, "read", "k").stdout, "2\n")
        self.assertNotIn("--id n1", second.log())


if __name__ == "__main__":
    unittest.main()
