"""`node upgrade` converts the directories that release 2ea0cca has written."""

import fcntl
import hashlib
import json
import re
import shutil
import unittest

from nodes import Piped, Served, wait_for
from samples import NODE, THREE, InFolder

LOG = "log-0000000000000001"


def contents(folder):
    return {str(path.relative_to(folder)): path.is_file() and hashlib.sha1(path.read_bytes()).digest()
            for path in folder.rglob("*")}


def init(name, names):
    body = {"type": "init", "msg_id": 1, "node_id": name, "node_ids": names}
    return json.dumps({"src": "c1", "dest": name, "body": body}) + "\n"


def flip(path, offset):
    data = bytearray(path.read_bytes())
    data[offset] ^= 0x10
    path.write_bytes(data)


def changed(keys, key, *value):
    return [[key, *value] if one[0] == key else one for one in keys]


class Upgrade(InFolder):
    def upgrade(self, *flags, status=0):
        return self.run_program(NODE, "upgrade", "data", *flags, status=status)

    def refusal(self, *flags, status=3):
        before = contents(self.data)
        said = self.upgrade(*flags, status=status)
        self.assertEqual(contents(self.data), before)
        return said

    def expect_keys(self, keys, names, *flags):
        checked = self.run_program(NODE, "check", "data")
        present = sum(len(key) == 2 for key in keys)
        self.assertEqual(checked.count(f"({present} keys,"), len(names), checked)
        with Piped(NODE, self.folder, names, *flags) as cluster:
            cluster.start_all()
            self.assertTrue(cluster.read(names[-1], [key[0] for key in keys]) == keys)
            self.assertEqual(cluster.ask(names[-1], type="status", meta=True)["level"], 3)


class OfASingleNode(Upgrade):
    def setUp(self):
        super().setUp()
        self.known = self.unpack("2ea0cca/single")

    def test_a_start_and_a_check_name_the_command(self):
        before = contents(self.data)
        for words in (["--data-dir", "data"], ["check", "data"]):
            said = self.run_program(NODE, *words, stdin=init("n1", ["n1"]), status=3)
            self.assertIn("`node upgrade DIR`", said)
        self.assertEqual(contents(self.data), before)

    def test_all_keys_are_there_and_the_old_directory_is_kept(self):
        before = contents(self.data / "n1")
        self.upgrade()
        self.assertEqual(sorted(path.name for path in self.data.iterdir()), ["n1", "n1.format2"])
        self.assertEqual(contents(self.data / "n1.format2"), before)
        self.expect_keys(self.known["keys"], ["n1"])

    def test_old_sessions_are_refused_and_old_indexes_are_not_from_the_future(self):
        self.upgrade()
        session = self.known["session"]
        with Piped(NODE, self.folder, ["n1"]) as cluster:
            cluster.start_all()
            read = cluster.call("n1", type="read", key="created", session=session)
            self.assertEqual(read["reason"], "token_other_cluster")
            read = cluster.call("n1", type="ryw_read", key="created", last_write_index=session["index"])
            self.assertEqual(read["value"], 1)

    def test_a_second_run_keeps_what_was_written_since(self):
        self.upgrade()
        with Piped(NODE, self.folder, ["n1"]) as cluster:
            cluster.start_all()
            cluster.call("n1", type="write", key="late", value="since")
        self.assertIn("nothing to do", self.refusal(status=0))

    def test_a_last_record_that_is_not_written_is_left_out(self):
        log = self.data / "n1" / LOG
        data = log.read_bytes()
        # The record's frame, the entry's position and the command's id come before the key.
        begin = data.rindex(b'"late"') - 24 - 18 - 24 - 5
        log.write_bytes(data[:begin] + bytes(8192) + b"torn" + data[begin + 8196:])
        self.assertIn("half written", self.upgrade())
        self.expect_keys(changed(self.known["keys"], "late"), ["n1"])

    def test_a_last_record_that_is_cut_off_is_left_out(self):
        log = self.data / "n1" / LOG
        data = log.read_bytes()
        log.write_bytes(data[:data.rindex(b"the last write")])
        self.assertIn("half written", self.upgrade())
        self.expect_keys(changed(self.known["keys"], "late"), ["n1"])

    def test_damage_is_named(self):
        snapshot, = self.data.glob("n1/snapshot-*")
        for path in (self.data / "n1/identity", self.data / "n1" / LOG, snapshot):
            for offset in (0, 9, 20, 40, 100, 200, 500):
                if offset < path.stat().st_size:
                    flip(path, offset)
                    self.assertIn(f"n1/{path.name} is damaged at byte", self.refusal())
                    flip(path, offset)

    def test_what_is_no_data_directory_is_refused(self):
        self.assertIn("the one above it", self.run_program(NODE, "upgrade", "data/n1", status=3))
        self.assertIn("cannot list", self.run_program(NODE, "upgrade", "none", status=3))
        self.run_program(NODE, "upgrade", "", status=2)
        self.upgrade()
        shutil.rmtree(self.data / "n1")
        self.assertIn("remove .format2 from their names", self.refusal())
        shutil.rmtree(self.data / "n1.format2")
        self.assertIn("contains no node's directory", self.refusal())

    def test_what_is_in_the_way_is_not_replaced(self):
        for name in ("n1.format2", "n1.upgrading"):
            (self.data / name).mkdir()
            (self.data / name / "mine").write_text("mine")
            self.assertIn("is in the way", self.refusal())
            shutil.rmtree(self.data / name)

    def test_a_copy_under_another_name_is_left_alone(self):
        shutil.copytree(self.data / "n1", self.data / "backup")
        before = contents(self.data / "backup")
        self.assertIn("data/backup was ignored", self.upgrade())
        self.assertEqual(contents(self.data / "backup"), before)


class OfACluster(Upgrade):
    def setUp(self):
        super().setUp()
        self.known = self.unpack("2ea0cca/cluster")
        self.keys = changed(self.known["keys"], "pending", 1)

    def test_the_most_complete_log_is_taken_and_not_the_longest(self):
        before = {name: contents(self.data / name) for name in THREE}
        self.assertIn(f"from data/{self.known['most_complete']},", self.upgrade())
        self.assertEqual({name: contents(self.data / f"{name}.format2") for name in THREE}, before)
        self.expect_keys(self.keys, THREE)

    def test_each_node_votes_and_a_lost_one_is_admitted_again_on_a_network(self):
        self.upgrade()
        with Served(NODE, self.folder, THREE) as cluster:
            cluster.start("n2")
            cluster.start("n3")
            self.assertEqual(cluster.call("n2", type="write", key="new", value=1)["type"], "write_ok")
            shutil.rmtree(self.data / "n1")
            cluster.start("n1")
            wait_for(lambda: cluster.ask("n1", type="status")["last_index"], "a log")
            self.assertEqual(cluster.read("n1", [key[0] for key in self.keys]), self.keys)

    def test_a_majority_of_the_directories_is_enough(self):
        shutil.rmtree(self.data / self.known["most_complete"])
        self.upgrade()
        self.expect_keys(self.known["keys"], THREE)

    def test_an_emptied_directory_is_as_a_missing_one(self):
        for path in (self.data / "n1").iterdir():
            path.unlink()
        self.upgrade()
        self.expect_keys(self.keys, THREE)

    def test_a_minority_is_not_enough(self):
        for name in ("n2", "n3"):
            shutil.rmtree(self.data / name)
        self.assertIn("there is no directory of n2, n3", self.refusal())
        self.assertIn("may be lost", self.upgrade("--accept-loss"))
        self.expect_keys(changed(changed(self.known["keys"], "late"), "overruled", 1), THREE)

    def test_a_link_is_refused_before_anything_is_moved(self):
        (self.data / "n2").rename(self.folder / "elsewhere")
        (self.data / "n2").symlink_to(self.folder / "elsewhere")
        self.assertIn("data/n2 is a symbolic link", self.refusal())

    def test_an_old_directory_with_the_name_of_a_draft_is_kept(self):
        (self.data / "n2").rename(self.data / "n2.upgrading")
        self.assertIn("data/n2.upgrading is in the way", self.refusal())

    def test_a_running_node_is_not_disturbed(self):
        with open(self.data / "n3/lock") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.assertIn("data/n3 is in use", self.refusal(status=5))

    def test_a_directory_of_another_cluster_or_format_is_refused(self):
        self.data.rename(self.folder / "ours")
        for sample, said in (("2ea0cca/emptied", "belong to different clusters"),
                             ("3293cd5b/cluster", "data/n3 has format")):
            self.unpack(sample)
            for name in ("n1", "n2"):
                shutil.rmtree(self.data / name)
                shutil.copytree(self.folder / "ours" / name, self.data / name)
            self.assertIn(said, self.refusal())
            shutil.rmtree(self.data)

    def test_an_interrupted_run_is_finished_and_no_node_starts_meanwhile(self):
        old = contents(self.data / "n2")
        self.upgrade()
        # The renames of a run, from the last to the first.
        undo = [*((name, f"{name}.upgrading") for name in reversed(THREE)),
                *((f"{name}.format2", name) for name in reversed(THREE))]
        for count in range(1, len(undo) + 1):
            with self.subTest(renames_left=count):
                for source, target in undo[:count]:
                    (self.data / source).rename(self.data / target)
                if count > len(THREE):  # A run that has begun again was interrupted, too.
                    (self.data / "n2.upgrading/identity").unlink()
                said = self.run_program(NODE, "--data-dir", "data", stdin=init("n3", THREE), status=3)
                self.assertIn("an upgrade that is not finished", said)
                self.upgrade()
                checked = self.run_program(NODE, "check", "data")
                self.assertEqual(len(set(re.findall(r"cluster (\w{8})", checked))), 1, checked)
                self.assertEqual(contents(self.data / "n2.format2"), old)
        self.expect_keys(self.keys, THREE)


class WithAnEmptiedNode(Upgrade):
    def test_it_has_a_vote_again(self):
        known = self.unpack("2ea0cca/emptied")
        self.upgrade()
        with Piped(NODE, self.folder, THREE) as cluster:
            cluster.start("n2")
            cluster.start("n3")
            self.assertEqual(cluster.read("n3", [key[0] for key in known["keys"]]), known["keys"])

    def test_it_makes_no_majority_but_has_the_keys(self):
        known = self.unpack("2ea0cca/emptied")
        shutil.rmtree(self.data / "n1")
        self.assertIn("there is no directory of n1", self.refusal())
        shutil.rmtree(self.data / "n2")
        self.upgrade("--accept-loss")
        self.expect_keys(known["keys"], THREE)


class WithLargeValues(Upgrade):
    def test_a_long_list_is_kept_and_can_grow(self):
        known = self.unpack("2ea0cca/long_list")
        self.assertIn('key "list" needs a max_value_bytes', self.refusal("--max-value-bytes", "2000000"))
        self.upgrade()
        self.expect_keys(known["keys"], ["n1"])
        with Piped(NODE, self.folder, ["n1"]) as cluster:
            cluster.start_all()
            reply = cluster.call("n1", type="txn", txn=[["append", "list", 1], ["r", "list", None]])
            self.assertEqual(len(reply["txn"][1][2]), 51)

    def test_a_missing_segment_is_noticed(self):
        self.unpack("2ea0cca/long_list")
        sorted(self.data.glob("n1/log-*"))[2].unlink()
        self.assertIn("data/n1 is damaged", self.refusal())

    def test_long_lines_go_on_with_the_flag_that_allowed_them(self):
        known = self.unpack("2ea0cca/long_lines")
        self.assertIn("start its nodes with --max-line-bytes", self.upgrade())
        self.expect_keys(known["keys"], ["n1"], "--max-line-bytes", "3000000")
        with Piped(NODE, self.folder, ["n1"], "--max-line-bytes", "3000000") as cluster:
            cluster.start_all()
            reply = cluster.call("n1", type="write", key=1, value="w" * 2_999_000)
            self.assertEqual(reply["type"], "write_ok")


if __name__ == "__main__":
    unittest.main()
