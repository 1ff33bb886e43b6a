"""A client of HTTP, which can check each response against openapi.json."""

import dataclasses
import email.utils
import http.client
import json
import socket
import ssl
from typing import Any

from loopback import LOCALHOST, TIMEOUT, local_name

TYPES = {"object": dict, "array": list, "string": str, "integer": int, "boolean": bool, "null": type(None)}
OF_EVERY_RESPONSE = {"date", "cache-control", "x-content-type-options", "content-type", "content-length", "connection"}


@dataclasses.dataclass
class Response:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def json(self) -> Any:
        return json.loads(self.body)

    @property
    def session(self) -> dict[str, str]:
        """The header that goes on with its session."""
        return {"Tidemark-Session": self.headers["Tidemark-Session"]}


class Description:
    """Is stricter than a client should be: a field or a header that is not described is an error."""

    def __init__(self, document: dict):
        self.document = document

    def resolved(self, part: dict) -> dict:
        if "$ref" not in part:
            return part
        kind, name = part["$ref"].split("/")[-2:]
        return self.document["components"][kind][name]

    def check_value(self, value: Any, schema: dict) -> None:
        schema = self.resolved(schema)
        if names := schema.get("type"):
            assert type(value) in [TYPES[name] for name in ([names] if isinstance(names, str) else names)], (value, schema)
        assert value in schema.get("enum", [value]), (value, schema)
        if "properties" in schema:
            assert set(schema["required"]) <= set(value) <= set(schema["properties"]), (value, schema)
            for name, field in value.items():
                self.check_value(field, schema["properties"][name])
        for item in value if "items" in schema else []:
            self.check_value(item, schema["items"])

    def check(self, method: str, target: str, response: Response) -> None:
        path = "/v1/keys/{key}" if target.startswith("/v1/keys/") else target.partition("?")[0]
        operation = self.document["paths"].get(path, {}).get("get" if method == "HEAD" else method.lower())
        responses = operation["responses"] if operation else {}
        assert str(response.status) in responses or response.status >= 400, response
        described = self.resolved(responses.get(str(response.status), {"$ref": "responses/Problem"}))
        assert response.headers["Cache-Control"] == "no-store"
        assert email.utils.parsedate_to_datetime(str(response.headers["Date"])).tzname() == "UTC"
        if path.startswith("/v1/"):
            known = OF_EVERY_RESPONSE | {name.lower() for name in described.get("headers", {})}
            assert {name.lower() for name in response.headers} <= known, response.headers.items()
        if response.body:
            kind = response.headers.get_content_type()
            schema = described["content"][kind].get("schema", {})
            if kind.endswith("json"):
                self.check_value(response.json, schema)


class Server:
    """A node, or a proxy in front of nodes."""

    def __init__(self, port: int, host: str = LOCALHOST):
        self.port, self.host = port, host
        self.tls: ssl.SSLContext | None = None
        self.description: Description | None = None

    def connect(self, tls: ssl.SSLContext | None = None) -> http.client.HTTPConnection:
        if tls or self.tls:
            return http.client.HTTPSConnection(local_name(), self.port, timeout=TIMEOUT, context=tls or self.tls)
        return http.client.HTTPConnection(self.host, self.port, timeout=TIMEOUT)

    def socket(self) -> socket.socket:
        return socket.create_connection((self.host, self.port), timeout=TIMEOUT)

    def ask(self, method: str, target: str, body: Any = None, headers: dict[str, str] | None = None,
            over: http.client.HTTPConnection | None = None) -> Response:
        """A body that is not bytes is sent as JSON."""
        if body is not None and not isinstance(body, bytes):
            body, headers = json.dumps(body).encode(), {"Content-Type": "application/json", **(headers or {})}
        connection = over or self.connect()
        try:
            connection.request(method, target, body, headers or {})
            got = connection.getresponse()
            response = Response(got.status, got.headers, got.read())
        finally:
            if not over:
                connection.close()
        if self.description:
            self.description.check(method, target, response)
        return response

    def load_description(self) -> bool:
        response = self.get("/v1/openapi.json")
        if response.status == 200:
            self.description = Description(response.json)
        return response.status == 200

    def get(self, target: str, headers: dict[str, str] | None = None) -> Response:
        return self.ask("GET", target, None, headers)

    def put(self, key: str, value: Any, headers: dict[str, str] | None = None) -> Response:
        return self.ask("PUT", "/v1/keys/" + key, value, headers)


class Events:
    """A stream of server-sent events."""

    def __init__(self, node: Server, query: str, headers: dict[str, str] | None = None):
        self.connection = node.connect()
        self.connection.request("GET", "/v1/changes?" + query, headers={"Accept": "text/event-stream", **(headers or {})})
        self.response = self.connection.getresponse()
        assert self.response.status == 200, self.response.read()
        assert self.response.headers["Content-Type"] == "text/event-stream; charset=utf-8"

    def next(self) -> dict | None:
        """Returns None at the end of the stream."""
        event = {"event": "message"}
        while (line := self.response.readline().decode()) != "\n":
            if not line:
                return None
            name, _, value = line.rstrip("\n").partition(": ")
            event[name] = json.loads(value) if name == "data" else value
        return event

    def next_but_keep_alives(self) -> dict | None:
        while (event := self.next()) and event["event"] == "keep-alive":
            pass
        return event

    def close(self) -> None:
        self.response.close()
        self.connection.close()


def ask(url: str, method: str = "GET", value: Any = None, headers: dict[str, str] | None = None) -> tuple[int, str, Any]:
    """Returns the status, the body and the headers. The status is 0 if nobody listens."""
    address, _, target = url.removeprefix("http://").partition("/")
    host, _, port = address.rpartition(":")
    try:
        response = Server(int(port), host).ask(method, "/" + target, value, headers)
    except OSError:
        return 0, "", None
    return response.status, response.body.decode(), response.headers
