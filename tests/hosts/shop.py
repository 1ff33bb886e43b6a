"""An application on a host. It writes new keys, and reads the newest key at each address with that write's session token.

Prints a line for each acknowledged write and each answered read. Calls that fail are expected while nodes are down.
"""

import contextlib
import itertools
import os
import sys
import threading
import time

import tidemark

PACE_S = 0.1
newest: tuple[int, str] | None = None


def client(addresses: list[str]) -> tidemark.Client:
    return tidemark.Client(addresses, ca="certs/client-ca.pem", token_file="shop.token", timeout=3)


def report(*words: object) -> None:
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def read_at(address: str, written: threading.Condition) -> None:
    db = client([address])
    while True:
        with written:
            written.wait()
            assert newest
            number, token = newest
        with contextlib.suppress(tidemark.Error), tidemark.session(token):
            report("fresh" if db.get(f"shop/{number}") == number else "stale", number, address)


def main(addresses: list[str]) -> None:
    global newest
    db, written = client(addresses), threading.Condition()
    for address in addresses:
        threading.Thread(target=read_at, args=(address, written), daemon=True).start()
    for number in itertools.count(1):
        with contextlib.suppress(tidemark.Error), tidemark.session() as session:
            db.put(f"shop/{number}", number)
            report("written", number, session.token)
            with written:
                newest = number, session.token
                written.notify_all()
        time.sleep(PACE_S)


if __name__ == "__main__":
    main(sys.argv[1:])
