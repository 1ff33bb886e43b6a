"""Scenarios that time one task: commands from a pipe, and a scan."""
import contextlib
import functools
import json
import pathlib
import re
import time

from measure import Contender, Rounds, fill, in_turn, key_name, median, ratio, short
from report import Report, table
from settings import Failed, Json, Settings, run, say
from stores import HOST, Etcd, Redis, Store, Tidemark

VALUE = "v" * 128


def piped_gets(command: list[object], count: int) -> Json:
    began = time.monotonic()
    output = run(*command, text="get x\n" * count).stdout
    seconds = time.monotonic() - began
    if output.count(VALUE) != count:
        raise Failed(f"{command[0]} has printed the value {output.count(VALUE)} times, not {count}: {output[-300:]!r}")
    return {"ms": 1000 * seconds}


def measure_pipe(settings: Settings) -> Json:
    count = 2 * settings.keys
    contenders: dict[str, Contender] = {}
    with contextlib.ExitStack() as stack:
        ours = stack.enter_context(Tidemark(settings))
        command: list[object] = [settings.program("client"), "--connect", f"{HOST}:{ours.ports[ours.order[0]]}"]
        run(*command, "write", "x", VALUE)
        contenders["client_cli"] = functools.partial(piped_gets, command, count)
        if settings.has("redis"):
            command = stack.enter_context(Redis(settings)).cli()
            run(*command, "set", "x", VALUE)
            contenders[pathlib.Path(str(command[0])).name] = functools.partial(piped_gets, command, count)
        rounds = in_turn(settings, contenders, "ms")
    return {"title": f"{count:,} piped gets", "rounds": rounds}


def scanned(store: Store, answer: bytes, count: int, seconds: float) -> Json:
    """A value begins with the number of its key."""
    found = re.findall(rb"key:0000([0-9a-f]{8}).{1,16}?\1", answer, re.DOTALL)
    if found != [b"%08x" % number for number in range(count)]:
        raise Failed(f"{store.protocol} has not answered with the first {count:,} keys: {answer[:200]!r}")
    return {"ms": 1000 * seconds}


def scan_tidemark(store: Tidemark, count: int) -> Json:
    request = {"type": "scan", "msg_id": 1, "end": key_name(count), "limit": 100_000, "last_write_index": 0}
    pages = []
    with store.connect(0) as link, link.makefile("rb", buffering=1 << 20) as replies:
        began = time.monotonic()
        while True:
            link.sendall(json.dumps({"body": request}).encode() + b"\n")
            pages.append(replies.readline())
            if not (following := re.search(rb'"next": "([^"]*)"', pages[-1][-1000:])):
                break
            request["after"] = following[1].decode()
        seconds = time.monotonic() - began
    return scanned(store, b"".join(pages), count, seconds)


def scan_etcd(store: Etcd, count: int) -> Json:
    """A serializable Range over gRPC, which is faster than etcd's JSON."""
    message = b"\x0a\x10" + key_name(0).encode() + b"\x12\x10" + key_name(count).encode() + b"\x38\x01"
    request, answer = store.folder / "request", store.folder / "answer"
    request.write_bytes(len(message).to_bytes(5, "big") + message)
    done = run("curl", "-q", "-sS", "--http2-prior-knowledge", "-H", "content-type: application/grpc",
               "-H", "te: trailers", "--data-binary", f"@{request}", "-o", answer, "-w", "%{time_total}",
               f"http://{HOST}:{store.ports[0]}/etcdserverpb.KV/Range")
    return scanned(store, answer.read_bytes(), count, float(done.stdout))


def measure_scan(settings: Settings) -> Json:
    keys = settings.sizes[1]
    count = keys // 10
    with contextlib.ExitStack() as stack:
        say(f"loading {keys:,} keys")
        ours = stack.enter_context(Tidemark(settings, size=1))
        fill(ours, keys)
        contenders: dict[str, Contender] = {"Tidemark": lambda: scan_tidemark(ours, count)}
        if settings.has("etcd"):
            etcd = stack.enter_context(Etcd(settings, size=1))
            fill(etcd, keys)
            contenders["etcd"] = lambda: scan_etcd(etcd, count)
        rounds = in_turn(settings, contenders, "ms")
    return {"title": f"a scan of {count:,} among {keys:,} keys", "rounds": rounds}


def report_task(result: Json) -> Report:
    rounds: Rounds = result["rounds"]
    ours = rounds[0][1]
    return Report(table([result["title"], "ms", "times as long"], [
        [name, short(median(each, "ms")), "" if each is ours else ratio(each, ours, "ms")]
        for name, each in rounds]))
