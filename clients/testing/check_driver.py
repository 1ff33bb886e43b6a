"""The driver with which tidemark_server.check_client tests the Python package (docs/any-language.md)."""

import collections
import json
import sys
import threading

import tidemark
from tidemark._cookie import SessionCookie

ERROR_NAMES = {tidemark.MayHaveHappened: "unknown", tidemark.HistoryLost: "lost"}
sessions = collections.defaultdict(tidemark.Session)
print_lock = threading.Lock()


def execute(op, name, session, key=None, value=None, cookie=None):
    match op:
        case "get":
            return db.get(key, session=session)
        case "put" | "create":
            db.put(key, value, if_absent=op == "create", session=session)
        case "add":
            return db.increment(key, session=session)
        case "sign":
            return cookies.signed_value(session)
        case "verify":
            sessions[name] = cookies.parse_session(f"tidemark={cookie}", None)
    return None


def print_answer(number, **fields):
    with print_lock:
        print(json.dumps({"id": number, **fields}), flush=True)


def serve(number, *arguments, **fields):
    try:
        print_answer(number, value=execute(*arguments, **fields))
    except tidemark.Error as error:
        print_answer(number, error=ERROR_NAMES.get(type(error), "failed"))


for line in sys.stdin:
    operation = json.loads(line)
    number, op = operation.pop("id"), operation.pop("op")
    if op == "start":
        db = tidemark.Client(operation["endpoints"], timeout=operation["timeout_ms"] / 1000)
        cookies = SessionCookie(operation["secret"])
        print_answer(number, value=["cookie", "overlap"])
    else:
        name = operation.pop("session")
        threading.Thread(target=serve, args=(number, op, name, sessions[name]), kwargs=operation).start()
