#!/usr/bin/env python3
"""Three nodes with TLS and default flags, on a link of 5 Mbit/s with a round trip of one second.

Unlike a relay, the link delays the packets of TCP itself, so the system's own time-outs are under test. It is a TUN
device in a network namespace of this test: what is sent to FAR comes back to NEAR, later. Skipped where the system
allows neither.
"""
import fcntl
import json
import os
import queue
import socket
import struct
import subprocess
import tempfile
import threading
import time
from pathlib import Path

from rig import namespaces

NEAR, FAR = "10.9.0.1", "10.9.0.2"
NAMES = ("n1", "n2", "n3")
ONE_WAY_S, BYTES_PER_S, LONGEST_QUEUE_S = 0.5, 625_000, 0.2


def make_link():
    tunsetiff, tun_without_info = 0x400454CA, 0x1001
    tun = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(tun, tunsetiff, struct.pack("16sH22x", b"slow", tun_without_info))
    for command in ("link set lo up", f"address add {NEAR}/24 dev slow", "link set slow up"):
        subprocess.run(["ip", *command.split()], check=True)
    flying = queue.Queue()

    def depart():
        free_at = 0
        while packet := os.read(tun, 2000):
            now = time.monotonic()
            if packet[0] >> 4 == 4 and free_at < now + LONGEST_QUEUE_S:
                free_at = max(free_at, now) + len(packet) / BYTES_PER_S
                # Swapping the two addresses changes no checksum.
                flying.put((free_at + ONE_WAY_S, packet[:12] + packet[16:20] + packet[12:16] + packet[20:]))

    def arrive():
        for due, packet in iter(flying.get, None):
            time.sleep(max(0, due - time.monotonic()))
            os.write(tun, packet)

    for work in (depart, arrive):
        threading.Thread(target=work, daemon=True).start()


def ask(number, **body):
    try:
        with socket.create_connection(("127.0.0.1", 7000 + number), timeout=30) as connection:
            connection.sendall(json.dumps({"body": {"msg_id": 1, **body}}).encode() + b"\n")
            return json.loads(connection.makefile().readline())["body"]
    except OSError as error:
        return {"type": str(error)}


def run(directory):
    make_link()
    subprocess.run(["tools/certs", f"{directory}/certs", *NAMES], check=True, stdout=subprocess.DEVNULL)
    cluster = ",".join(f"{name}={FAR}:{8000 + i}" for i, name in enumerate(NAMES))
    log = Path(directory, "log")
    with log.open("a") as stderr:
        for i, name in enumerate(NAMES):
            own = f"{directory}/certs/{name}"
            subprocess.Popen(  # ends with the namespace
                ["node/node", "serve", "--id", name, "--cluster", cluster, "--bootstrap", "--in-memory",
                 "--client-listen", f"127.0.0.1:{7000 + i}", "--peer-listen", f"{NEAR}:{8000 + i}",
                 "--peer-cert", f"{own}.pem", "--peer-key", f"{own}.key",
                 "--peer-ca", f"{directory}/certs/peer-ca.pem"], stderr=stderr)
    try:
        deadline = time.monotonic() + 90
        while ask(0, type="write", key="x", value=0)["type"] != "write_ok":
            assert time.monotonic() < deadline, "no write is acknowledged"
        term = ask(0, type="status")["term"]
        for i in range(6):
            answer = ask(i % 3, type="write", key="x", value="x" * 10_000)
            assert answer["type"] == "write_ok", answer
        assert ask(0, type="status")["term"] == term, "a leader was lost"
        assert "timed out" not in log.read_text(), "a connection was given up"
    finally:
        print(log.read_text())


def main():
    if not os.access("/dev/net/tun", os.W_OK):
        return print("SKIPPED: this needs /dev/net/tun")
    namespaces.enter(*namespaces.PROCESSES, programs=["ip"])
    with tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR")) as directory:
        return run(directory)


if __name__ == "__main__":
    main()
