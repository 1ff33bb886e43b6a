"""The state of one running scenario: the driver, the proxies, and the requests that have passed through them."""

import contextlib
import json
import threading
import urllib.parse
from collections.abc import Callable, Sequence
from typing import Any

from .._cluster import Cluster, ClusterError
from ._driver import Answer, Driver, DriverError
from ._proxy import Fault, Proxy, Reply, Request, send_request

SECRET = "s3cret"
TIMEOUT_SECONDS = 10  # the default timeout of the client's calls, in seconds
_START_TIMEOUT_SECONDS = 120  # long, because a command such as `go run` compiles the driver first
_GRACE_SECONDS = 20


class Failure(Exception):
    """The client has broken the scenario's rule."""


class Skip(Exception):
    """The driver lacks a feature that the scenario needs."""


def expect(condition: object, failure: str) -> None:
    if not condition:
        raise Failure(failure)


def describe(answer: Answer) -> str:
    return f'the error "{answer["error"]}"' if answer.get("error") else json.dumps(answer.get("value"))


def index_of(token: str) -> int:
    parts = token.split(":")
    return int(parts[1]) if len(parts) == 4 and parts[1].isdecimal() else 0


class Trial(contextlib.ExitStack):
    def __init__(self, name: str, cluster: Cluster, command: Sequence[str], trace: Callable[[str], None]) -> None:
        super().__init__()
        self.cluster = cluster
        self.key, self.other_key = f"{name}.a", f"{name}.b"
        self.requests: list[Request] = []
        # A scenario replaces this function to inject faults into the requests for `self.key`.
        self.fault: Fault = Request.forward
        self.ended = threading.Event()
        self.callback(self.ended.set)
        self._command, self._trace = command, trace

    def start_proxy(self, upstream: str) -> Proxy:
        return self.enter_context(Proxy(upstream, self._handle_request))

    def start_driver(self, *urls: str, required_feature: str = "", timeout: float = TIMEOUT_SECONDS) -> None:
        """Starts the driver with `urls` as its endpoints. The default is one proxy in front of a --lazy replica, which
        gives the oldest answer that a session token allows."""
        self.driver = self.enter_context(contextlib.closing(Driver(self._command, self._trace)))
        endpoints = urls or [self.start_proxy(self.cluster.endpoints[0]).url]
        operation_id = self.driver.send("start", endpoints=endpoints, timeout_ms=int(timeout * 1000), secret=SECRET)
        answer = self.driver.receive(operation_id, _START_TIMEOUT_SECONDS)
        if answer is None:
            raise DriverError("the driver does not answer `start`. Does it flush stdout?")
        features = answer.get("value")
        if not isinstance(features, list) or any(feature not in ("cookie", "overlap") for feature in features):
            raise DriverError('the answer to `start` must be a list, which may have "cookie" and "overlap", '
                              f"but it is {describe(answer)}")
        if required_feature and required_feature not in features:
            raise Skip(f'the driver does not list "{required_feature}"')

    def wait_for_answer(self, operation_id: int) -> Answer:
        answer = self.driver.receive(operation_id, TIMEOUT_SECONDS + _GRACE_SECONDS)
        if answer is None:
            raise Failure(f"a call has not returned {_GRACE_SECONDS} s after its timeout")
        return answer

    def call(self, op: str, session: str = "ada", **fields: Any) -> Answer:
        return self.wait_for_answer(self.driver.send(op, session=session, **fields))

    def call_ok(self, op: str, session: str = "ada", **fields: Any) -> Any:
        """Makes a call that must succeed."""
        answer = self.call(op, session, **fields)
        expect(not answer.get("error"), f"`{op}` should have succeeded, but gave {describe(answer)}")
        return answer.get("value")

    def requests_for(self, key: str) -> list[Request]:
        return [request for request in self.requests if request.mentions_key(key)]

    def last_tokens(self, key: str) -> list[str]:
        """Returns the session tokens that nodes sent for the attempts of the latest call about this key.

        A client may have several attempts in flight, and needs to read only one of the replies.
        """
        answered = [((request.method, request.target, request.body), request.reply.token)
                    for request in self.requests_for(key) if request.reply and request.reply.token]
        expect(answered, f"no request for the key {key} has reached a node")
        return [token for call, token in answered if call == answered[-1][0]]

    def last_token(self, key: str) -> str:
        """Returns the oldest session token with which the latest call about this key may have ended."""
        return min(self.last_tokens(key), key=index_of)

    def inject_faults(self, *faults: Fault) -> None:
        remaining = list(faults)
        self.fault = lambda request: (remaining.pop(0) if remaining else Request.forward)(request)

    def read_at_leader(self, key: str) -> Any:
        """Reads the key linearizably from the leader, bypassing the client under test and the lazy replica."""
        reply = self._ask_leader("GET", key)
        return json.loads(reply.body) if reply.status == 200 else None

    def write_at_leader(self, key: str, value: Any) -> str:
        """Writes directly to the leader, bypassing the client under test, and returns the write's session token."""
        return self._ask_leader("PUT", key, json.dumps(value).encode()).token

    def _ask_leader(self, method: str, key: str, body: bytes = b"") -> Reply:
        for _ in range(10):  # a busy machine may cause an election
            reply = send_request(self.cluster.leader().endpoint, method, f"/v1/key?key={urllib.parse.quote(key)}", body)
            if reply and reply.status in (200, 404):
                return reply
            self.cluster.wait_until_ready()
        raise ClusterError(f"the leader does not answer:\n{self.cluster.log()}")

    def _handle_request(self, request: Request) -> Reply | None:
        self.requests.append(request)
        reply = self.fault(request) if request.mentions_key(self.key) else request.forward()
        tidemark_headers = "".join(f", {name}: {value}"
                                   for name, value in request.headers.items() if "tidemark" in name.lower())
        reply_text = ("no reply" if reply is None
                      else "half a reply" if reply.is_cut else f"{reply.status} {reply.token}")
        self._trace(f"{request.method} {request.target}{tidemark_headers} -> {reply_text}")
        return reply
