#include "verification/fuzz_parsers/http.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/scan.h"
#include "node/net/http/header_values.h"
#include "node/net/http/testing/fake_channel.h"
#include "node/net/http/translation.h"
#include "protocol/request_codec.h"

namespace tidemark::fuzz_parsers {
namespace {

constexpr protocol::Session kSessionPosition{0x9f3a1c20, 12, 2, 0x5be1c09a};

// The line protocol takes the same request, so its keys and values are canonical, and its numbers
// within their ranges.
std::string CheckLineRoundTrip(protocol::ClientRequest request) {
  request.from.client = "c1";
  const std::string line = protocol::FormatRequestLine("n1", request);
  const std::optional<json::JsonScan> scan = json::ScanJson(line, /*max_depth=*/200);
  TM_ASSERT(scan.has_value());
  json::Problem problem;
  const json::Checked body(*scan->root().Find("body"), &problem);
  const protocol::ClientRequest decoded = protocol::DecodeClientRequest(
      *protocol::FindRequestType(body.Field("type").Text(),
                                 protocol::RequestSource::kClientConnection),
      body, "c1", 0);
  TM_ASSERT(!problem.found() && decoded.body == request.body && decoded.session == request.session);
  return line;
}

// The reply repeats the client's keys, to see that they stay text.
protocol::ReplyBody ReplyTo(const protocol::RequestBody& request, bool should_fail) {
  const protocol::ServedByNode served_by = protocol::ServedByLeader{"n\r\n1"};
  const Index index(kSessionPosition.index);
  if (should_fail) return protocol::Error{protocol::ErrorCode::kUnavailable, "no leader"};
  if (const auto* read = std::get_if<protocol::RywReadRequest>(&request)) {
    return protocol::RywReadOk{
        read->key, served_by, protocol::KeyMeta{kSessionPosition.index, kSessionPosition.stamp, 5}};
  }
  if (const auto* scan = std::get_if<protocol::ScanRequest>(&request)) {
    const auto* const range = std::get_if<protocol::Scan>(&scan->selection);
    return protocol::ScanOk{{{}, 0, range != nullptr ? std::max(range->after, range->prefix) : ""},
                            kSessionPosition,
                            served_by};
  }
  if (const auto* changes = std::get_if<protocol::ChangesRequest>(&request)) {
    const std::string key = std::max<std::string>(changes->watch.key, "\"\"");
    return protocol::ChangesOk{
        {{{12, protocol::Change::Kind::kWrite, key, key, kSessionPosition}}, kSessionPosition},
        served_by};
  }
  const auto* const write = std::get_if<protocol::WriteRequest>(&request);
  if (write == nullptr) return protocol::Error{protocol::ErrorCode::kUnavailable, "removed"};
  if (const auto* txn = std::get_if<protocol::Txn>(&write->operation)) {
    return protocol::TxnOk{txn->ops, index};
  }
  if (std::holds_alternative<protocol::Write>(write->operation)) return protocol::WriteOk{index};
  if (std::holds_alternative<protocol::Delete>(write->operation)) return protocol::DeleteOk{index};
  return protocol::OpenOk{3, 4};
}

// Each head consists of printable lines, and each body is as long as its head says, and is JSON.
void CheckResponses(std::string_view output) {
  while (!output.empty()) {
    TM_ASSERT(output.starts_with("HTTP/1.1 "));
    std::optional<size_t> content_length;
    bool is_stream = false;
    for (std::string_view line; (line = http::TakeUntil('\n', &output)) != "\r";) {
      TM_ASSERT(line.ends_with('\r') && http::IsPrintable(line.substr(0, line.size() - 1)));
      is_stream |= line.starts_with("Content-Type: text/event-stream");
      if (http::TakeUntil(':', &line) == "Content-Length") {
        content_length = std::stoul(std::string(line));
      }
    }
    if (output.empty() || output.starts_with("HTTP/1.1 ")) continue;  // HEAD, 100, 304
    if (is_stream) return;
    TM_ASSERT(content_length && *content_length <= output.size());
    TM_ASSERT(json::ScanJson(output.substr(0, *content_length), /*max_depth=*/200).has_value());
    output.remove_prefix(*content_length);
  }
}

// Returns the requests that reach the node if the input comes in chunks of this size.
std::vector<std::string> RunHttpSession(std::string_view input, size_t chunk_bytes) {
  static const auto* const http_config = new http::HttpConfig{.node = "n1"};
  http::FakeChannel client(http_config);
  client.max_body_bytes = 256;
  std::vector<std::string> lines;
  for (; !input.empty(); input.remove_prefix(std::min(chunk_bytes, input.size()))) {
    client.Send(input.substr(0, chunk_bytes));
    while (lines.size() < client.submitted_requests.size()) {
      const protocol::ClientRequest request = client.submitted_requests[lines.size()];
      lines.push_back(CheckLineRoundTrip(request));
      // An error ends a stream.
      client.Answer(ReplyTo(request.body, /*should_fail=*/lines.size() % 3 == 0), kSessionPosition);
    }
  }
  client.http_session.OnEndOfInput();
  client.http_session.Process();
  TM_ASSERT(client.http_session.is_finished());
  CheckResponses(client.output);
  return lines;
}

std::string HttpRequestText(std::string_view line, std::string_view headers = "",
                            std::string_view body = "") {
  return Concat(line, " HTTP/1.1\r\nHost: [::1]\r\n", headers,
                body.empty() ? "" : Concat("Content-Length: ", body.size(), "\r\n"), "\r\n", body);
}

}  // namespace

bool AcceptsHttp(std::string_view input) {
  const std::vector<std::string> unchunked_requests = RunHttpSession(input, input.size());
  TM_ASSERT(RunHttpSession(input, 1 + input.size() % 23) == unchunked_requests);
  return !unchunked_requests.empty();
}

std::vector<std::string> ValidHttp() {
  constexpr std::string_view kSession = "Tidemark-Session: 9f3a1c20:12:2:5be1c09a\r\n";
  constexpr std::string_view kJson = "Content-Type: application/json; charset=utf-8\r\n";
  return {
      HttpRequestText("GET /v1/keys/a/%C3%BC%0D%0A%22?max_staleness_ms=10&if_behind=wait",
                      kSession),
      HttpRequestText("GET /v1/keys/x?linearizable", "If-None-Match: W/\"1\", \"12-5be1c09a\"\r\n"),
      HttpRequestText("HEAD http://localhost/v1/keys/x",
                      "Tidemark-Session: 9f3a1c20:1-5:2:5be1c09a\r\n"),
      HttpRequestText("PUT /v1/keys/x?ttl_ms=5",
                      "If-Match: \"12-5be1c09a\"\r\nExpect: 100-continue\r\n",
                      R"({"b": [1.5, null], "a": "\u00e4"})"),
      HttpRequestText("PUT /v1/keys/x", "Transfer-Encoding: chunked\r\n") +
          "2;a=b\r\n\"a\r\n1\r\n\"\r\n0\r\nA: b\r\n\r\n",
      HttpRequestText("DELETE /v1/keys/x?if_index=3", "Tidemark-Once: 3:2:ce54df8f78199f01:1\r\n"),
      HttpRequestText("GET /v1/keys?prefix=a+%0A%3E&limit=5&reverse=1&meta",
                      "Tidemark-Session: new\r\n"),
      HttpRequestText("GET /v1/keys?start=a&end=b&after_json=[1,%22%5Cn%22]&count_only=false"),
      HttpRequestText("GET /v1/keys?cursor=12.600.a%22%0A&reverse",
                      "X-Forwarded-Prefix: /a/, /b\r\n"),
      HttpRequestText("GET /v1/keys?cursor=12.600.b", "Accept: */*;q=0.5, text/event-stream\r\n"),
      HttpRequestText("PUT /v1/key?key=a/../b", "If-Match: W/\"12-5be1c09a-gzip\"\r\n",
                      "\xEF\xBB\xBF[]"),
      HttpRequestText("GET /v1/changes?key=%0A&since=9f3a1c20:12:2:5be1c09a&max_wait_ms=9",
                      kSession),
      HttpRequestText("GET /v1/changes?prefix=a",
                      "Accept: text/event-stream\r\nLast-Event-ID: 9f3a1c20:12:2:5be1c09a\r\n"),
      HttpRequestText("POST /v1/txn", kJson,
                      R"({"txn": [["if_index", 1, 0], ["append", [], "x"]]})"),
      HttpRequestText("POST /v1/clients", kJson, "{}") + HttpRequestText("GET /v1/members"),
      "GET /v1/status HTTP/1.0\r\nAuthorization: read\r\nConnection: keep-alive\r\n\r\n",
  };
}

}  // namespace tidemark::fuzz_parsers
