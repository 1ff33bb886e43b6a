"""The driver with which tidemark_server.check_client tests the Python package (docs/any-language.md)."""

import collections
import json
import sys
import threading

import tidemark
from tidemark._cookie import Cookie

ERRORS = {tidemark.MayHaveHappened: "unknown", tidemark.HistoryLost: "lost"}
sessions = collections.defaultdict(tidemark.Session)
printing = threading.Lock()


def carry_out(op, name, session, key=None, value=None, cookie=None):
    match op:
        case "get":
            return db.get(key, session=session)
        case "put" | "create":
            db.put(key, value, if_absent=op == "create", session=session)
        case "add":
            return db.increment(key, session=session)
        case "sign":
            return cookies.value(session)
        case "verify":
            sessions[name] = cookies.session(f"tidemark={cookie}", None)
    return None


def answer(number, **fields):
    with printing:
        print(json.dumps({"id": number, **fields}), flush=True)


def serve(number, *arguments, **fields):
    try:
        answer(number, value=carry_out(*arguments, **fields))
    except tidemark.Error as error:
        answer(number, error=ERRORS.get(type(error), "failed"))


for line in sys.stdin:
    operation = json.loads(line)
    number, op = operation.pop("id"), operation.pop("op")
    if op == "start":
        db = tidemark.Client(operation["endpoints"], timeout=operation["timeout_ms"] / 1000)
        cookies = Cookie(operation["secret"])
        answer(number, value=["cookie", "overlap"])
    else:
        name = operation.pop("session")
        threading.Thread(target=serve, args=(number, op, name, sessions[name]), kwargs=operation).start()
