"""The clients of docker_test.py's full node, which has the host name `tidemark`.

usage: full_node.py fill          fills the store, overwrites keys beside stalled watchers, and prints the number of keys
       full_node.py check KEYS    checks what the store has afterwards
"""
import base64
import json
import random
import socket
import sys

HOST, TIMEOUT = "tidemark", 120
VALUE_BYTES, BATCH_KEYS = 8000, 8
WATCHER_COUNT = 200
OVERWRITTEN_KEYS = 800  # more than the kernel would queue for a watcher by default
NOISE = base64.b64encode(random.Random(1).randbytes(1 << 20)).decode()

connection = socket.create_connection((HOST, 7411), TIMEOUT).makefile("rwb", 1 << 17)


def value_of(number, is_overwritten):
    start = (number * 1037389 + is_overwritten) % (len(NOISE) - VALUE_BYTES)
    return NOISE[start:start + VALUE_BYTES]


def send_line(request):
    connection.write(request.encode() + b"\n")
    connection.flush()
    return json.loads(connection.readline() or sys.exit("the node has closed the connection"))


def call(**request):
    return send_line(json.dumps({"msg_id": 1, **request}))


def write_batch(first, is_overwritten):
    # json.dumps would take more time than the node does.
    writes = ",".join(f'["w","k{number}","{value_of(number, is_overwritten)}"]'
                      for number in range(first, first + BATCH_KEYS))
    return send_line(f'{{"type":"txn","msg_id":1,"txn":[{writes}]}}')


def open_stalled_watcher():
    stream = socket.create_connection((HOST, 7410), TIMEOUT)
    stream.sendall(f"GET /v1/changes?prefix=k HTTP/1.1\r\nHost: {HOST}\r\nAccept: text/event-stream\r\n\r\n".encode())
    head = stream.recv(999)
    assert head.startswith(b"HTTP/1.1 200"), head
    return stream


def fill():
    key_count = 0
    while (reply := write_batch(key_count, False))["type"] == "txn_ok":
        key_count += BATCH_KEYS
    assert reply["reason"] == "data_full" and key_count > OVERWRITTEN_KEYS, (key_count, reply)
    print(f"the store is full with {key_count} keys", file=sys.stderr)
    watchers = [open_stalled_watcher() for _ in range(WATCHER_COUNT)]
    for first in range(0, OVERWRITTEN_KEYS, BATCH_KEYS):
        reply = write_batch(first, True)
        assert reply["type"] == "txn_ok", reply
    for watcher in watchers:
        watcher.close()
    print(key_count)


def check(key_count):
    counted = call(type="scan", count_only=True)
    assert counted.get("count") == key_count, counted
    for number in *range(0, key_count, 37), OVERWRITTEN_KEYS - 1, key_count - 1:
        assert call(type="read", key=f"k{number}").get("value") == value_of(number, number < OVERWRITTEN_KEYS), number


if sys.argv[1] == "fill":
    fill()
else:
    check(int(sys.argv[2]))
