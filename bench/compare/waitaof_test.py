#!/usr/bin/env python3
"""The comparison with a Redis that is as durable as Tidemark. The test plays Redis, so it needs none."""
import contextlib
import io
import json
import pathlib
import socket
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

sys.dont_write_bytecode = True
sys.path.insert(0, "bench/compare")
import rates
from settings import Settings, find_program
from stores import HOST, ReplicatedRedis


def read_command(stream):
    lines = [stream.readline() for _ in range(2 * int(stream.readline()[1:]))]
    return [line.decode().strip() for line in lines[1::2]]


class WaitAof(unittest.TestCase):
    def test_a_write_counts_only_when_the_primary_and_a_replica_have_synced_it(self):
        server = self.enterContext(socket.create_server((HOST, 0)))
        generator = self.enterContext(subprocess.Popen(
            [find_program("generator", None), f"--protocol={ReplicatedRedis.protocol}", "--work=fill", "--keys=2",
             "--connections=1", f"--write-port={server.getsockname()[1]}"], stdout=subprocess.PIPE))
        server.settimeout(60)
        link = self.enterContext(server.accept()[0])
        stream = self.enterContext(link.makefile("rb"))

        def answer(command, reply):
            self.assertEqual(read_command(stream)[:len(command)], command)
            for byte in reply:
                link.sendall(bytes([byte]))

        answer(["SET"], b"-OOM\r\n")
        for reply in b"-ERR\r\n", *(b"*2\r\n:%d\r\n:%d\r\n" % synced for synced in [(1, 0), (0, 2), (1, 1), (1, 2)]):
            answer(["SET"], b"+OK\r\n")
            answer(["WAITAOF", "1", "1"], reply)
        result = json.load(generator.stdout)
        self.assertEqual((result["writes"], result["errors"]), (2, 4))

    def test_a_redis_without_waitaof_is_left_out_with_a_message(self):
        redis = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "redis")
        redis.touch(0o700)
        settings = Settings({"redis": str(redis)}, None, [], 1, 1, [200, 300], ["redis-writes"], 3)
        self.enterContext(mock.patch.multiple(rates, Tidemark=mock.MagicMock(), load=lambda *_, **__: {"rate": 1}))
        self.enterContext(mock.patch.multiple(ReplicatedRedis, __enter__=mock.Mock(), __exit__=lambda *_: None))
        for version, sides in ("6.2.14", 1), ("7.0.15", 1), ("7.2.0", 2), ("8.0.2", 2), ("10.0.0", 2):
            with self.subTest(version), contextlib.redirect_stderr(io.StringIO()) as stderr:
                redis.write_text(f"#!/bin/sh\necho Redis server v={version} malloc=jemalloc-5.3.0\n")
                (row,) = rates.measure_table(settings)
                self.assertEqual(len(row["rounds"]), sides)
                self.assertEqual(f"redis {version} is left out: this row needs 7.2" in stderr.getvalue(), sides == 1)


if __name__ == "__main__":
    unittest.main()
