"""The feed works between today's programs and those of the releases, in both directions."""

import base64
import contextlib
import json
import socketserver
import unittest

from nodes import Served
from rig.links import fake_server
from samples import HARNESS, HERE, NODE, InFolder, since


def replies(transcript, client, kind):
    lines = map(json.loads, transcript.read_text(encoding="utf-8").splitlines())
    return [line["body"] for line in lines if line.get("dest") == client and line["body"]["type"] == kind]


class ReleasedUpstream(socketserver.StreamRequestHandler):
    """Answers with the replies of the transcript. Like the release, it ignores unknown fields, refuses unknown requests,
    and sends one page for each credit."""

    def handle(self):
        self.pages = iter(())
        with contextlib.suppress(ConnectionError):
            for line in self.rfile:
                message = json.loads(line)
                request = message.get("body", message)
                if reply := self.answer(request):
                    reply = reply | {"in_reply_to": request["msg_id"]}
                    has_envelope = "body" in message and reply["type"] != "compressed"
                    self.wfile.write(json.dumps({"src": "n1", "body": reply} if has_envelope else reply).encode() + b"\n")

    def answer(self, request):
        match request["type"], request.get("kind"):
            case "status", _:
                return self.server.status
            case ("read" | "ryw_read"), _:
                return replies(self.server.transcript, "c2", "error")[0]
            case "echo", _:
                return {"type": "echo_ok", "echo": request["echo"]}
            case "feed", "subscribe":
                first, *later = replies(self.server.transcript, "c3" if request.get("prefix") else "c2", "feed_ok")
                if request.get("resumes"):
                    since = request["since"]
                    first = {"type": "feed_ok", "after": since["index"], "position": since, "header": first["header"]}
                self.pages = (page for page in later if page["after"] >= first["position"]["index"])
                return first
            case "feed", "credit":
                return next(self.pages, None)
            case "feed", "freshness":
                return replies(self.server.transcript, "c2", "freshness_ok")[0]
        return {"type": "error", "code": 12 if request["type"] == "feed" else 10, "text": "unknown request"}


class CompressingUpstream(ReleasedUpstream):
    def answer(self, request):
        if request.get("kind") == "subscribe" and request.get("zstd"):
            return self.server.page
        return None if request["type"] == "feed" else super().answer(request)


class Feed(InFolder):
    transcript = HERE / "ab4b5c65/feed.jsonl"

    def test_a_node_answers_the_subscribers_of_the_release_as_that_did(self):
        self.run_program(HARNESS, "replay", "--node", NODE, self.transcript)

    def test_a_replica_follows_the_pages_of_the_release(self):
        status = json.loads(self.transcript.with_name("feed_status.json").read_text())
        upstream = fake_server(self, ReleasedUpstream, transcript=self.transcript, status=status)
        (scan,) = replies(self.transcript, "c1", "scan_ok")
        with Served(NODE, self.folder, []) as fleet:
            for name, only in ("all", {}), ("some", {"prefix": "a/"}):
                fleet.start_replica(name, [upstream], *(f"--prefix={one}" for one in only.values()))
                fleet.await_copy(name, scan["session"]["index"])
                found = fleet.call(name, type="scan", meta=True, session=scan["session"], max_staleness_ms=600_000,
                                   if_behind="wait", **only)
                wanted = [item for item in scan["items"] if str(item["key"]).startswith(only.get("prefix", ""))]
                self.assertEqual((found.get("served_by"), found.get("items")), (name, wanted))


class FeedWithDeltasAndReports(Feed):
    transcript = HERE / "b30c5f9d/feed.jsonl"


class FeedWithSignOffs(Feed):
    transcript = HERE / "426d0031/feed.jsonl"


class CompressedLoad(InFolder):
    @since("316dc22c")
    def test_a_replica_loads_the_compressed_page_of_the_release(self, release):
        known = self.unpack(f"{release}/compressed")
        upstream = fake_server(self, CompressingUpstream, transcript=Feed.transcript, status=known["status"], page=known["page"])
        with Served(NODE, self.folder, []) as fleet:
            fleet.start_replica("r1", [upstream])
            fleet.await_copy("r1", known["scan"]["session"]["index"])
            found = fleet.call("r1", type="scan", meta=True, session=known["scan"]["session"])
        self.assertEqual((found["served_by"], found["items"]), ("r1", known["scan"]["items"]))

    @since("316dc22c")
    def test_a_node_sends_a_subscriber_of_the_release_a_zstd_frame_in_the_same_fields(self, release):
        known = self.unpack(f"{release}/compressed")
        with Served(NODE, self.folder, ["n1"]) as cluster:
            cluster.start_all()
            cluster.call("n1", type="read", key="key/0")
            page = cluster.ask("n1", **known["request"])
        self.assertEqual(*((list(one), one["type"], base64.b64decode(one["zstd"])[:4]) for one in (page, known["page"])))


if __name__ == "__main__":
    unittest.main()
