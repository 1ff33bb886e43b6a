"""The scenarios. Each checks one rule by inspecting the headers of the client's requests and the results of its
calls."""

import base64
import dataclasses
import hmac
import socket
import threading
import urllib.parse
from collections.abc import Callable

from .._cluster import Cluster
from ._proxy import Proxy, Reply, Request, problem_reply
from ._trial import SECRET, TIMEOUT_SECONDS, Failure, Trial, describe, expect, index_of

ScenarioFunction = Callable[[Trial], None]


@dataclasses.dataclass
class Scenario:
    name: str
    section: str  # the anchor of the rule's section in docs/any-language.md
    rule: str
    run: ScenarioFunction


SCENARIOS: list[Scenario] = []


def _scenario(section: str, rule: str) -> Callable[[ScenarioFunction], ScenarioFunction]:
    def add(run: ScenarioFunction) -> ScenarioFunction:
        SCENARIOS.append(Scenario(run.__name__.replace("_", "-"), section, rule, run))
        return run

    return add


def _sign_token(token: str, secret: str = SECRET) -> str:
    digest = hmac.digest(secret.encode(), f"tidemark-session:{token}".encode(), "sha256")
    return f"{token}.{base64.urlsafe_b64encode(digest).decode().rstrip('=')}"


def _lose_reply(request: Request) -> None:
    request.forward()


def _cut_reply(request: Request, stalls_until: threading.Event | None = None) -> Reply | None:
    reply = request.forward()
    return reply and dataclasses.replace(reply, is_cut=True, stalls_until=stalls_until)


def _use_new_cluster(trial: Trial) -> None:
    """Gives the scenario a cluster whose indexes still have one digit, so that `_lengthen_index` needs few writes."""
    trial.cluster = trial.enter_context(Cluster(1, lazy_replicas=1))


def _lengthen_index(trial: Trial) -> None:
    """Writes until the cluster's index has one more digit. Compared as text, the next token is then the lower one."""
    limit = 10 ** len(str(index_of(trial.last_token(trial.key))))
    while index_of(trial.write_at_leader("filler", 0)) < limit:
        pass


def _expect_token(trial: Trial, token: str, op: str, session: str = "ada", **fields: object) -> object:
    """Makes a call, checks that each of its requests carries a session token at least as new as `token`, and returns
    the call's value."""
    earlier_count = len(trial.requests_for(str(fields["key"])))
    value = trial.call_ok(op, session, **fields)
    for request in trial.requests_for(str(fields["key"]))[earlier_count:]:
        hint = ", whose index is higher only as text" if index_of(request.token) and request.token > token else ""
        expect(index_of(request.token) >= index_of(token),
               f"the session had got the token {token}, but its `{op}` carried {request.token or 'no token'}{hint}")
    return value


def _expect_read(trial: Trial, token: str, key: str, value: object, session: str = "ada") -> None:
    found = _expect_token(trial, token, "get", session, key=key)
    expect(found == value, f"`get` gave {found!r} instead of {value!r}")


def _expect_counted_once(trial: Trial) -> None:
    answer = trial.call("add", key=trial.key)
    count = trial.read_at_leader(trial.key)
    ids = [tuple(request.write_id_fields[:3]) for request in trial.requests_for(trial.key)]
    expect(all(ids), f"an attempt had no header Tidemark-Once, and one `add` counted {count or 0} times")
    expect(len(set(ids)) <= 1, f"a retry had a new id, and one `add` counted {count or 0} times")
    expect(answer.get("value") == count == 1, f"`add` gave {describe(answer)} instead of 1. Attempts: {len(ids)}")


def _start_with_a_used_connection(trial: Trial, *urls: str, timeout: float = TIMEOUT_SECONDS) -> None:
    """Starts the driver and makes one call to open a connection. Some HTTP libraries silently retry a failed request,
    but only if it was sent on a reused connection."""
    trial.start_driver(*urls, timeout=timeout)
    trial.call("put", key=trial.other_key, value=0)


@_scenario("requests", "keys and values arrive unchanged")
def encoding(trial: Trial) -> None:
    trial.start_driver()
    key, value = "a/../b c+d%2F&e=?#é😀", {"text": 'é😀"\\\n', "empty": [{}, [], "", None], "large": 2**53 + 1}
    trial.call_ok("put", key=key, value=value)
    expect(trial.read_at_leader(key) is not None, f"the key {key!r} was written as another key")
    expect(trial.read_at_leader(key) == value, f"{value!r} was stored as {trial.read_at_leader(key)!r}")
    expect((found := trial.call_ok("get", key=key)) == value, f"{value!r} was read as {found!r}")


@_scenario("carry-the-token", "reads and writes carry the token of the session's last write")
def own_write(trial: Trial) -> None:
    _use_new_cluster(trial)
    trial.start_driver()
    trial.call_ok("put", key=trial.key, value="old")
    _lengthen_index(trial)
    _expect_token(trial, trial.last_token(trial.key), "put", key=trial.key, value="new")
    _expect_read(trial, trial.last_token(trial.key), trial.key, "new")


@_scenario("carry-the-token", "a session starts without a token, and takes the token of a 404 or a 412")
def token_of_an_error(trial: Trial) -> None:
    trial.start_driver()
    trial.write_at_leader(trial.key, "theirs")
    expect(trial.call_ok("get", key=trial.other_key) is None, "`get` gave a value for a missing key")
    expect(not trial.requests_for(trial.other_key)[0].token,
           "a session without a token sent the header Tidemark-Session")
    _expect_read(trial, trial.last_token(trial.other_key), trial.key, "theirs")
    trial.write_at_leader(trial.other_key, "theirs")
    answer = trial.call("create", key=trial.other_key, value="ours")
    expect(answer.get("error") == "failed", f"`create` of a key that exists gave {describe(answer)}")
    _expect_read(trial, trial.last_token(trial.other_key), trial.other_key, "theirs")


@_scenario("carry-the-token", "a reply without a token leaves the session's token as it is")
def reply_without_token(trial: Trial) -> None:
    trial.start_driver()
    trial.call_ok("put", key=trial.key, value="new")
    token = trial.last_token(trial.key)
    trial.inject_faults(lambda _: problem_reply(503, 11, "no_leader"), lambda _: problem_reply(413, 12, "too_large"))
    trial.call("get", key=trial.key)
    trial.inject_faults()
    _expect_read(trial, token, trial.key, "new")


def _run_overlapping_writes(trial: Trial, meanwhile: Callable[[], object] = lambda: None) -> str:
    """Runs two overlapping writes, and delays the first write's reply until the second write has returned. Returns the
    second write's session token."""
    trial.start_driver(required_feature="overlap")
    trial.call_ok("put", key=trial.other_key, value="old")
    is_written, may_return, replies = threading.Event(), threading.Event(), []
    trial.callback(may_return.set)

    def delay_reply(request: Request) -> Reply | None:
        reply = request.forward()
        if not reply or reply.status != 200:
            return reply
        replies.append(reply)
        is_written.set()
        may_return.wait()
        # If the client has retried, send the first reply again. The retry's own reply might have a newer token.
        return replies[0]

    trial.fault = delay_reply
    first = trial.driver.send("put", session="ada", key=trial.key, value="slow")
    expect(is_written.wait(TIMEOUT_SECONDS), "`put` has not reached a node")
    meanwhile()
    trial.call_ok("put", key=trial.other_key, value="new")
    may_return.set()
    answer = trial.wait_for_answer(first)
    expect(not answer.get("error"), f"the slow `put` gave {describe(answer)}. Does the driver run calls concurrently?")
    return trial.last_token(trial.other_key)


@_scenario("calls-that-overlap", "a late reply does not take the token back")
def late_reply(trial: Trial) -> None:
    _use_new_cluster(trial)
    _expect_read(trial, _run_overlapping_writes(trial, lambda: _lengthen_index(trial)), trial.other_key, "new")


@_scenario("calls-that-overlap", "a late reply from an earlier leader does not take the token back")
def late_reply_of_old_leader(trial: Trial) -> None:
    _expect_read(trial, _run_overlapping_writes(trial, lambda: trial.cluster.leader().kill()), trial.other_key, "new")


@_scenario("give-each-write-an-id", "a write does not let the cluster forget an earlier write that is still open")
def first_unanswered(trial: Trial) -> None:
    _run_overlapping_writes(trial)
    slow = trial.requests_for(trial.key)[0].write_id_fields
    later = trial.requests_for(trial.other_key)[-1].write_id_fields
    if len(later) == 4 and later[:1] == slow[:1]:
        expect(int(later[3]) <= int(slow[1]), f"while write {slow[1]} was open, another had the id {':'.join(later)}")


@_scenario("give-each-write-an-id", "each new write has a new id")
def new_ids(trial: Trial) -> None:
    trial.start_driver()
    sums = [trial.call_ok("add", session, key=trial.key) for session in ("ada", "ada", "bob", "ada")]
    ids = [":".join(request.write_id_fields[:2]) or "none" for request in trial.requests_for(trial.key)]
    expect(sums == [1, 2, 3, 4], f"four calls of `add` gave {sums}. Their CLIENT:SEQ were {', '.join(ids)}")


@_scenario("give-each-write-an-id", "a write whose reply is lost is retried with the same id, and counts once")
def lost_reply(trial: Trial) -> None:
    _start_with_a_used_connection(trial)
    trial.inject_faults(_lose_reply, _lose_reply)
    _expect_counted_once(trial)


@_scenario("retry-and-fail-over", "a write is retried after a 503, half a reply, a proxy's 502 and a 504")
def passing_errors(trial: Trial) -> None:
    trial.start_driver()
    trial.inject_faults(lambda _: problem_reply(503, 11, "no_leader"), _cut_reply,
                        lambda _: Reply(502, {"Content-Type": "text/html"}, b"<h1>Bad Gateway</h1>"),
                        lambda _: problem_reply(504, 13, "timed_out", "unknown"))
    _expect_counted_once(trial)


@_scenario("traps", "half a reply is not taken for the value, and the wait for its rest is limited")
def half_a_value(trial: Trial) -> None:
    trial.start_driver()
    trial.write_at_leader(trial.key, 12345678)
    trial.inject_faults(_cut_reply)
    expect((found := trial.call_ok("get", key=trial.key)) == 12345678, f"`get` gave {found!r} instead of 12345678")
    trial.inject_faults(lambda request: _cut_reply(request, stalls_until=trial.ended))
    answer = trial.driver.receive(trial.driver.send("get", session="ada", key=trial.key), TIMEOUT_SECONDS)
    if answer is None:
        raise Failure("`get` waited for the rest of a body for its whole timeout, instead of retrying")
    expect(answer.get("value") == 12345678, f"when a body stalled, `get` gave {describe(answer)} instead of 12345678")


@_scenario("retry-and-fail-over", "a call passes over an endpoint that is down and one that hangs")
def dead_endpoints(trial: Trial) -> None:
    def hang(_: Request) -> None:
        trial.ended.wait()

    closed_port = trial.enter_context(socket.socket())
    closed_port.bind(("127.0.0.1", 0))
    trial.start_driver(f"http://127.0.0.1:{closed_port.getsockname()[1]}", trial.enter_context(Proxy("", hang)).url,
                       trial.start_proxy(trial.cluster.endpoints[0]).url)
    trial.write_at_leader(trial.key, "there")
    expect(trial.call_ok("get", key=trial.key) == "there", "`get` missed a write")


@_scenario("retry-and-fail-over", "a write whose leader dies before the reply is retried elsewhere, and counts once")
def killed_leader(trial: Trial) -> None:
    leader = trial.cluster.leader()

    def kill(request: Request) -> None:
        request.forward()
        leader.kill()

    nodes = sorted(trial.cluster.nodes, key=lambda node: node is not leader)
    _start_with_a_used_connection(trial, *(trial.start_proxy(node.endpoint).url for node in nodes))
    trial.inject_faults(kill)
    _expect_counted_once(trial)
    _expect_read(trial, trial.last_token(trial.key), trial.key, 1)


def _expect_unknown(trial: Trial, later_reply: Reply) -> None:
    """Checks that the client reports an unknown outcome if a write takes effect, the write's reply is lost, and each
    retry gets `later_reply`."""
    def fault(request: Request) -> Reply | None:
        if any(earlier.reply and earlier.reply.status == 200 for earlier in trial.requests_for(trial.key)):
            return later_reply
        request.forward()
        return None

    trial.fault = fault
    answer = trial.call("add", key=trial.key)
    expect(trial.requests_for(trial.key), f"`add` gave {describe(answer)} without sending the write")
    expect(answer.get("error") == "unknown", f'`add` gave {describe(answer)} instead of "unknown". Its first attempt '
           f"got no reply, and only a later attempt got status {later_reply.status}")
    trial.fault = Request.forward


def _expect_unknown_in_silence(trial: Trial) -> None:
    """Checks that the client reports an unknown outcome if a write takes effect, and each attempt times out."""
    def withhold_reply(request: Request) -> None:
        request.forward()
        trial.ended.wait()

    trial.fault = withhold_reply
    answer = trial.call("add", key=trial.key)
    expect(trial.requests_for(trial.key), f"`add` gave {describe(answer)} without sending the write")
    expect(answer.get("error") == "unknown",
           f'`add` gave {describe(answer)} instead of "unknown". Its attempts reached a node, and then timed out')


def _with_short_timeout(trial: Trial, check: Callable[[], None]) -> None:
    for timeout in 2, TIMEOUT_SECONDS:
        _start_with_a_used_connection(trial, timeout=timeout)
        try:
            return check()
        except Failure:
            # On a busy machine, the 2 s timeout may expire before the client has sent the write. In that case, try
            # again with the longer timeout.
            if trial.requests_for(trial.key) or timeout == TIMEOUT_SECONDS:
                raise


@_scenario("report-the-outcome", "a write that times out after a late or lost reply has an unknown outcome")
def unknown_at_timeout(trial: Trial) -> None:
    _with_short_timeout(trial, lambda: _expect_unknown_in_silence(trial))
    trial.key += "2"  # so that the attempts of the first write do not count for the second
    _with_short_timeout(trial, lambda: _expect_unknown(trial, problem_reply(503, 11, "no_leader")))


@_scenario("report-the-outcome", "a write whose retry is refused has an unknown outcome, which the next read reveals")
def unknown_at_refusal(trial: Trial) -> None:
    _start_with_a_used_connection(trial)
    _expect_unknown(trial, problem_reply(403, 10, "access_denied"))
    expect(trial.call_ok("get", key=trial.key) == 1, "the next `get` was not linearizable, and missed the write")


@_scenario("retry-and-fail-over", "a write whose outcome the cluster has forgotten is not sent again with a new id")
def forgotten_outcome(trial: Trial) -> None:
    _start_with_a_used_connection(trial)
    trial.inject_faults(_lose_reply, lambda _: problem_reply(409, 13, "outcome_forgotten", "unknown"))
    answer = trial.call("add", key=trial.key)
    expect((count := trial.read_at_leader(trial.key) or 0) <= 1, f"one `add` counted {count} times")
    expect(answer.get("error") == "unknown", f'`add` gave {describe(answer)} instead of "unknown"')


@_scenario("when-data-was-lost", "another cluster's refusal of the token is reported, and a new session can write")
def swapped_cluster(trial: Trial) -> None:
    proxy = trial.start_proxy(trial.cluster.endpoints[0])
    trial.start_driver(proxy.url)
    for session in "ada", "bob":
        trial.call_ok("put", session, key=trial.key, value="precious")
    proxy.upstream = trial.enter_context(Cluster(1)).endpoints[0]
    for session, op in ("ada", "get"), ("bob", "add"):
        answer = trial.call(op, session, key=trial.key)
        expect(answer.get("error") == "lost", f'`{op}` gave {describe(answer)} instead of "lost"')
    expect(trial.call_ok("add", "eve", key=trial.other_key) == 1, "`add` in a new session did not give 1")


@_scenario("keep-the-token-in-a-cookie", "the cookie has the session's token and its signature")
def signed_cookie(trial: Trial) -> None:
    trial.start_driver(required_feature="cookie")
    trial.call_ok("put", key=trial.key, value="new")
    cookie, valid_cookies = trial.call_ok("sign"), [_sign_token(token) for token in trial.last_tokens(trial.key)]
    expect(urllib.parse.unquote(str(cookie)) in valid_cookies,
           f"the cookie is {cookie!r} instead of {valid_cookies[0]!r}")


@_scenario("keep-the-token-in-a-cookie", "another server's cookie continues the session")
def foreign_cookie(trial: Trial) -> None:
    trial.start_driver(required_feature="cookie")
    for session, colon in ("ada", ":"), ("bob", "%3A"):
        token = trial.write_at_leader(trial.key, session)
        trial.call_ok("verify", session, cookie=_sign_token(token).replace(":", colon))
        _expect_read(trial, token, trial.key, session, session)
    tokens = [trial.write_at_leader(trial.key, value) for value in ("old", "new")]
    trial.call_ok("verify", "eve", cookie=_sign_token("+".join(["2", *tokens])))
    answer = trial.call("get", "eve", key=trial.key)
    expect(answer.get("value") == "new", f"with a set of two tokens in the cookie, `get` gave {describe(answer)}")


@_scenario("keep-the-token-in-a-cookie", "an invalid cookie gives a session without a token")
def forged_cookie(trial: Trial) -> None:
    trial.start_driver(required_feature="cookie")
    token = trial.write_at_leader(trial.key, "there")
    for number, cookie in enumerate([_sign_token(token, "another secret"), token, f"{token}.", "none", "", "%ff.é"]):
        trial.call_ok("verify", f"user{number}", cookie=cookie)
        trial.call_ok("get", f"user{number}", key=trial.key)
        # The cookie is invalid, so the first request must carry no token. Later requests are not checked, because the
        # client may have got a valid token from a linearizable read by then.
        if sent := next((earlier.token for earlier in trial.requests if earlier.target.startswith("/v1/")), ""):
            raise Failure(f"with the cookie {cookie!r}, `get` carried the token {sent}")
        trial.requests.clear()
