"""A small client with one deliberate mistake, to test tidemark_server.check_client: faulty_driver.py MISTAKE

The client implements only what the scenarios in check_client_test.py need.
"""

import collections
import contextlib
import http.client
import itertools
import json
import sys
import threading
import time
import types

MISTAKE = sys.argv[1]
sessions = collections.defaultdict(lambda: types.SimpleNamespace(token="", is_unsure=False))
lock, seq_counter, pending_writes, client_id = threading.Lock(), itertools.count(1), set(), {}


class Error(Exception):
    pass


def send_attempt(endpoint, *request):
    try:
        with contextlib.closing(http.client.HTTPConnection(endpoint[7:], timeout=timeout / 5)) as connection:
            connection.request(*request)
            response = connection.getresponse()
            if MISTAKE == "waits for ever for a body":
                connection.sock.settimeout(None)
            return response.status, response.getheader("Tidemark-Session"), json.loads(response.read())
    except (OSError, http.client.HTTPException) as error:
        if isinstance(error, TimeoutError) and MISTAKE == "takes a timeout for a failure":
            return 503, None, {}
    return 504, None, {}


def keep_token(session, token):
    (_, index, term, _), (_, held_index, held_term, _) = token.split(":"), (session.token or token).split(":")
    order = str if MISTAKE.startswith("compares indexes as text") else int
    if (order(index) >= order(held_index) or MISTAKE == "lets the token go back"
            or (MISTAKE == "lets the token go back to an earlier term" and term != held_term)):
        session.token = token


def call(session, method, target, body=None, write_id=None):
    headers = {"Content-Type": "application/json"}
    if session.token and MISTAKE != "drops the token":
        headers["Tidemark-Session"] = session.token
    if write_id and MISTAKE != "retries without an id":
        headers["Tidemark-Once"] = write_id
    text = None if body is None else json.dumps(body)
    deadline, may_have_happened = time.monotonic() + timeout, False
    for endpoint in endpoints[:1] if MISTAKE == "does not fail over" else itertools.cycle(endpoints):
        status, token, answer = send_attempt(endpoint, method, target, text, headers)
        if MISTAKE == "none, but it hedges":
            send_attempt(endpoint, "PUT", "/v1/key?key=other", "0", {"Content-Type": "application/json"})
            send_attempt(endpoint, method, target, text, headers)  # this reply has a newer token, and loses the race
        if token:
            keep_token(session, token)
        if status in (200, 404):
            return answer if status == 200 else None
        if answer.get("reason", "").startswith("token_"):
            if MISTAKE == "hides a loss":
                return None
            raise Error("lost")
        if answer.get("reason") == "outcome_forgotten" and not may_have_happened:
            client_id.clear()
            return write(session, method, target, body)
        may_have_happened |= bool(write_id) and status == 504
        if status < 500 or time.monotonic() > deadline:
            break
        time.sleep(0.05)
    session.is_unsure |= may_have_happened and MISTAKE != "trusts its token after an unknown outcome"
    raise Error("unknown" if may_have_happened and MISTAKE != "reports an unknown outcome as a failure" else "failed")


def write(session, *request):
    with lock:
        client_id.update(client_id or call(sessions[None], "POST", "/v1/clients"))
        pending_writes.add(seq := 1 if MISTAKE == "reuses an id" else next(seq_counter))
        oldest_pending = seq if MISTAKE == "forgets open writes" else min(pending_writes)
    try:
        return call(session, *request, write_id=f"{client_id['client']}:{seq}:{client_id['key']}:{oldest_pending}")
    finally:
        with lock:
            pending_writes.discard(seq)


def execute(op, session, key=None, value=None, cookie=None):
    match op:
        case "get":
            return call(session, "GET", f"/v1/key?key={key}" + "&max_staleness_ms=0" * session.is_unsure)
        case "put":
            return write(session, "PUT", f"/v1/key?key={key}", value)
        case "add":
            answer = write(session, "POST", "/v1/txn", {"txn": [["add", key, 1]]})
            return answer and answer["txn"][0][2]
        case "verify":
            session.token = cookie.partition(".")[0] if MISTAKE == "accepts any signature" else ""
    return None


def serve(number, op, session, **fields):
    try:
        answer = {"value": execute(op, sessions[session], **fields)}
    except Error as error:
        answer = {"error": str(error)}
    print(json.dumps({"id": number, **answer}) + "\n", end="", flush=True)


start = json.loads(input())
endpoints, timeout = start["endpoints"], start["timeout_ms"] / 1000
print(json.dumps({"id": start["id"], "value": ["cookie", "overlap"]}), flush=True)
for operation in map(json.loads, sys.stdin):
    threading.Thread(target=serve, args=[operation.pop("id")], kwargs=operation).start()
