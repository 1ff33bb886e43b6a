"""A client of the line protocol."""
import contextlib
import json
import socket
from typing import Any


class Lines:
    def __init__(self, port: int) -> None:
        self._socket = socket.create_connection(("127.0.0.1", port), timeout=30)
        self._replies = self._socket.makefile("rb", buffering=1 << 20)

    def ask(self, **body: Any) -> bytes:
        """Returns the reply as it came."""
        self._socket.sendall(json.dumps({"body": {"msg_id": 1, **body}}).encode() + b"\n")
        return self._replies.readline()

    def close(self) -> None:
        self._replies.close()
        self._socket.close()


def ask(port: int, **body: Any) -> dict[str, Any]:
    """Asks on a new connection. If the node does not answer, the result has the type "none"."""
    try:
        with contextlib.closing(Lines(port)) as lines:
            return json.loads(lines.ask(**body))["body"]
    except (OSError, ValueError) as error:
        return {"type": "none", "text": str(error)}
