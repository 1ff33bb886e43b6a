"use strict";
// Responses as proxies may send them, and connections that break.

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { once } = require("node:events");
const { createServer } = require("node:net");
const { Endpoint } = require("../lib/endpoint.js");
const { parse } = require("../lib/json.js");
const { ResponseParser } = require("../lib/response_parser.js");
const { HOUR_MS, Queue, times } = require("./support.js");

const OK = "HTTP/1.1 200 OK\r\n";
const CHUNKED = `${OK}Transfer-Encoding: Chunked\r\n\r\n`;
const GET = { method: "GET", target: "/" };

function parseInPieces(bytes, size) {
  const parser = new ResponseParser();
  let response;
  for (let at = 0; at < bytes.length && !response; at += size) response = parser.push(bytes.subarray(at, at + size));
  return [(response ?? parser.end()).body, parser.keepsAlive];
}

test("a response is the same however it is split, and is an error if it is cut", () => {
  for (const [text, ...expected] of [
    [`${OK}content-LENGTH:  4 \r\n\r\n€1`, "€1", true], [`${OK}Content-Length: 0\r\n\r\n`, "", true],
    [`${CHUNKED}3;a=b\r\n€\r\nA\r\n01234567\r\n\r\n0\r\nA: b\r\n\r\n`, "€01234567\r\n", true],
    [`HTTP/1.1 100 Continue\r\n\r\n${OK}Connection: Close\r\nContent-Length: 1\r\n\r\n1`, "1", false],
    ["HTTP/1.0 200\r\nContent-Length: 1\r\n\r\n1", "1", false], ["HTTP/1.1 204 No Content\r\n\r\n", "", true],
  ]) {
    const bytes = Buffer.from(text);
    for (let size = 1; size <= bytes.length; ++size) {
      assert.deepEqual(parseInPieces(bytes, size), expected);
      assert.throws(() => parseInPieces(bytes.subarray(0, size - 1), 7), /before the answer was complete/);
    }
  }
  assert.deepEqual(parseInPieces(Buffer.from(`${OK}\r\nto the end`), 3), ["to the end", false]);
});

test("a malformed response is an error at once", () => {
  for (const text of [
    "SSH-2.0\n", `${OK}no colon\r\n\r\n`, `${OK}Content-Length: -1\r\n\r\n`, `${CHUNKED}x\r\n`, `${CHUNKED}1\r\n12\r\n`,
    `${OK}Content-Length: 1\r\nContent-Length: 2\r\n\r\n12`, OK + "a".repeat(200_000),
    `${OK}no colon\r\nContent-Length: 0\r\n\r\n`, `${OK}: no name\r\n\r\n`, "HTTP/1.1 2000\r\n\r\n", "\r\n\r\n",
  ]) {
    assert.throws(() => new ResponseParser().push(Buffer.from(text)), /the answer/);
  }
});

test("a response has only its own headers, whatever names the previous one had", () => {
  const many = times(40, (i) => [`Name-${i}`, String(i)]);
  for (const fields of [many, many.slice(1), [["ETag", "a:b"], ["Empty", ""]], [["EMPTY", "1"], ["etag", "2"]], []]) {
    const head = fields.map(([name, value]) => `\r\n${name}: ${value}`).join("");
    const { headers } = new ResponseParser().push(Buffer.from(`HTTP/1.1 204${head}\r\n\r\n`));
    assert.deepEqual(headers, Object.fromEntries(fields.map(([name, value]) => [name.toLowerCase(), value])));
  }
});

test("responses that arrive in turns on several connections keep their own bytes", async (t) => {
  const asked = new Queue();
  const server = createServer((socket) => socket.on("error", () => {}).on("data", () => asked.put(socket)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const endpoint = new Endpoint(`127.0.0.1:${server.address().port}`, 1);
  t.after(() => (endpoint.closeIdleConnections(), server.close()));
  const [slow, socket] = [endpoint.exchange(GET, {}, HOUR_MS), await asked.get()];
  const pieces = [`${OK}Content-`, "Length: 200003\r\n\r\nabc", "d".repeat(200_000)];
  for (const piece of pieces) {
    socket.setNoDelay(true).write(piece);
    const other = new Endpoint(endpoint.name, 1).exchange(GET, {}, HOUR_MS);
    (await asked.get()).end(`${OK}\r\n${"x".repeat(100)}`);
    assert.equal((await other).body, "x".repeat(100));
  }
  assert.equal((await slow).body, `abc${pieces[2]}`);
});

test("an answer that nobody has asked for reaches no later request", async (t) => {
  const asked = new Queue();
  const server = createServer((socket) => socket.on("error", () => {}).on("data", () => asked.put(socket)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const endpoint = new Endpoint(`127.0.0.1:${server.address().port}`, 1);
  const [own, extra] = [1, 2].map((body) => `${OK}Content-Length: 1\r\n\r\n${body}`);
  for (const [first, later] of [[own + extra], [own, extra]]) {
    const [response, socket] = [endpoint.exchange(GET, {}, HOUR_MS), await asked.get()];
    const closed = new Promise((resolve) => socket.on("close", resolve));
    socket.write(first);
    assert.equal((await response).body, "1");
    if (later) socket.write(later);
    await closed;
  }
  assert.throws(() => endpoint.exchange(GET, { "If-Match": "1\r\nA: b" }, HOUR_MS), /invalid character/);
});

test("only a large integer needs the slow parsing with a reviver", (t) => {
  const [parses, digits] = [t.mock.method(JSON, "parse"), "12345678901234567890"];
  parse(`[0.${digits}, "${digits}", "a: ${digits}, b", 1234567890123456]`);
  assert.deepEqual(parses.mock.calls.map((call) => call.arguments.length), [1]);
  assert.deepEqual([digits, `{"a":[null,-${digits}]}`, "9007199254740992"].map(parse),
    [BigInt(digits), { a: [null, -BigInt(digits)] }, 2n ** 53n]);
});
