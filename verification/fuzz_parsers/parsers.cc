#include "verification/fuzz_parsers/parsers.h"

#include <cstdint>
#include <set>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/random.h"
#include "common/json/parse.h"
#include "harness/recording/input_text.h"
#include "node/net/clients/tokens.h"
#include "node/net/peers/hello.h"
#include "node/recorder/codec.h"
#include "node/wire/gateway.h"
#include "node/wire/peer/frame.h"
#include "node/wire/testing/random_messages.h"
#include "node/wire/testing/sealed_frame.h"
#include "protocol/reply_codec.h"
#include "protocol/request_codec.h"
#include "verification/fuzz_parsers/http.h"

namespace tidemark::fuzz_parsers {
namespace {

// --- Frames: the input is the kind, the version and the body ---

// Adds a length and a checksum. Otherwise almost every input would fail at these.
std::string FrameOf(std::string_view input) {
  const std::string length(4, '\0'), checksum(8, '\0');
  return wire::Sealed(Concat(length, input.substr(0, 2), checksum, input.substr(2)));
}

bool AcceptsFrame(std::string_view input) {
  (void)wire::FrameLength(input, size_t{1} << 20);
  (void)wire::DecodeFrame(input);
  if (input.size() < 2) return false;
  const std::string frame = FrameOf(input);
  const absl::StatusOr<server::PeerMessage> message = wire::DecodeFrame(frame);
  if (!message.ok()) return false;
  std::string again;
  wire::AppendFrame(*message, /*version=*/static_cast<uint8_t>(input[1]), &again);
  TM_ASSERT(again == frame);  // each message has one form
  return true;
}

std::vector<std::string> ValidFrames() {
  Random random(1);
  std::set<std::pair<char, size_t>> seen;
  std::vector<std::string> inputs;
  for (int i = 0; i < 5'000; ++i) {
    std::string frame;
    wire::AppendFrame(wire::RandomPeerMessage(&random), wire::kNewestPeerVersion, &frame);
    if (frame.size() > 600 || !seen.emplace(frame[4], frame.size() / 32).second) continue;
    inputs.push_back(frame.substr(4, 2) + frame.substr(wire::kFrameHeadBytes));
  }
  return inputs;
}

// --- Lines of clients ---

constexpr wire::GatewayOptions kOptions{.of_one_client = true};

std::string Recorded(const server::Input& input) {
  std::string part;
  recorder::AppendInputs(Time{}, absl::MakeSpan(&input, 1), &part);
  return part.substr(1);
}

// A recorded request is the same when it is read, and so is the line that `harness merge` prints.
void CheckRecorded(protocol::ClientRequest request) {
  if (request.from.client.empty()) request.from.client = "c1";
  const std::string recorded = Recorded(request);
  const absl::StatusOr<recorder::StepInputs> read = recorder::ReadInputs(recorded);
  TM_ASSERT(read.ok() && Recorded(read->inputs.front()) == recorded);
  const std::string line = protocol::RequestLine("n1", request);
  const wire::ClientLine again = wire::DecodeClientLine(line, /*truncated=*/false, kOptions);
  const auto* const same = std::get_if<protocol::ClientRequest>(&again.message);
  TM_ASSERT(same != nullptr && Recorded(*same) == recorded);
}

bool AcceptsLine(std::string_view input) {
  const bool truncated = input.starts_with('~');  // the beginning of a line that is too long
  if (truncated) input.remove_prefix(1);
  const wire::ClientLine line = wire::DecodeClientLine(input, truncated, kOptions);
  const auto* const request = std::get_if<protocol::ClientRequest>(&line.message);
  if (request != nullptr) CheckRecorded(*request);
  const auto* refused = std::get_if<wire::Refused>(&line.message);
  if (refused == nullptr) return true;
  std::string reply;
  if (refused->from) {
    protocol::AppendReply("n1", 0, {*refused->from, refused->error}, /*stock=*/false, &reply);
  } else {
    protocol::AppendRefusal(0, refused->error, &reply);
  }
  TM_ASSERT(reply.find('\n') == std::string::npos && json::ParseJson(reply).ok());
  return false;
}

std::vector<std::string> ValidLines() {
  std::vector<std::string> lines;
  constexpr std::string_view kWriteWithId =
      R"("type": "write", "key": 1, "value": 2, )"
      R"("once": {"client": 3, "seq": 2, "key": "ce54df8f78199f01"})";
  constexpr std::string_view kReadInASession =
      R"("type": "ryw_read", "key": "x", "last_write_index": 0, "explain": true, "session": )"
      R"({"cluster": "9f3a1c20", "index": 12, "term": 2, "stamp": "5be1c09a"})";
  constexpr std::string_view kChanges =
      R"("type": "changes", "prefix": "a/", "max_wait_ms": 5, "limit": 2, "meta": true, "since": )"
      R"({"cluster": "9f3a1c20", "index": 12, "term": 2, "stamp": "5be1c09a"})";
  constexpr std::string_view kRequests[] = {
      R"("type": "echo", "echo": [1, {"a": "\u00e4\n"}, null, -1.5e3])",
      R"("type": "status")",
      R"("type": "open")",
      R"("type": "auth", "token": "reader.0123456789abcdef")",
      R"("type": "read", "key": "x", "session": {})",
      R"("type": "write", "key": {"b": 1, "a": [2]}, "value": "new")",
      kWriteWithId,
      R"("type": "cas", "key": 1, "from": 1, "to": 2, "create_if_not_exists": true)",
      R"("type": "delete", "key": "x")",
      R"("type": "txn", "txn": [["r", 1, null], ["w", 2, 3], ["append", 4, 5]])",
      R"("type": "ryw_read", "key": "x", "last_write_index": 10, "max_wait_ms": 5)",
      kReadInASession,
      R"("type": "read", "key": "x", "meta": true)",
      R"("type": "write", "key": "x", "value": 1, "if_index": 7, "if_stamp": "5be1c09a")",
      R"("type": "write", "key": "x", "value": 1, "if_index": 0, "ttl_ms": 30000)",
      R"("type": "delete", "key": "x", "if_exists": true)",
      R"("type": "txn", "txn": [["if_index", "x", 7], ["w", "x", 3]])",
      R"("type": "ryw_read", "key": 1, "session": {}, "max_staleness_ms": 9, "if_behind": "fail")",
      R"("type": "scan", "prefix": "a\n", "after": "a\nb", "limit": 5, "reverse": true)",
      R"("type": "scan", "start": "a", "end": 5, "keys_only": true, "meta": true, "session": {})",
      R"("type": "scan", "count_only": true, "linearizable": true)",
      R"("type": "changes", "key": [1], "since": {}, "keys_only": true, "max_staleness_ms": 0)",
      kChanges,
      R"("type": "fate", "write_id": {"writer": 2, "seq": 2, "tag": "91b8e089dca16839"})",
      R"("type": "members")",
      R"("type": "add_member", "node": "n4", "role": "learner", "peer": "h:1", "client": "h:2")",
      R"("type": "remove_member", "node": "n1", "changed_at": 17, "force": true)",
      R"("type": "replace_member", "node": "n1", "by": "n4", "session": {})",
      R"("type": "promote", "node": "n4")",
      R"("type": "demote", "node": "n\"4", "wait": true)",
      R"("type": "transfer_leader", "to": "n2")",
  };
  for (const std::string_view fields : kRequests) {
    lines.push_back(Concat(R"({"body": {"msg_id": 1, )", fields, "}}"));
    lines.push_back(
        Concat(R"({"src": "c1", "dest": "n1", "id": 3, "body": {"msg_id": 1, )", fields, "}}"));
  }
  return lines;
}

// --- The inputs of a recorded step ---

bool AcceptsRecorded(std::string_view input) {
  const absl::StatusOr<recorder::StepInputs> step = recorder::ReadInputs(input);
  if (!step.ok()) return false;
  for (const server::Input& one : step->inputs) {
    TM_ASSERT(!recording::InputText("n1", one).empty());
  }
  return true;
}

std::vector<std::string> ValidRecorded() {
  std::vector<std::string> steps = {
      Recorded(server::DeadlinePassed{}),
      Recorded(server::Persisted{7}),
      Recorded(server::SnapshotTaken{}),
  };
  for (const std::string& line : ValidLines()) {
    wire::ClientLine decoded = wire::DecodeClientLine(line, /*truncated=*/false, kOptions);
    auto* const request = std::get_if<protocol::ClientRequest>(&decoded.message);
    if (request != nullptr) steps.push_back(Recorded(std::move(*request)));
  }
  Random random(1);
  for (int i = 0; i < 100; ++i) steps.push_back(Recorded(wire::RandomPeerMessage(&random)));
  return steps;
}

// --- Hellos ---

net::Hello HelloOf(const NodeId& node) {
  net::Hello hello;
  hello.node = {node, Incarnation(17)};
  hello.cluster = ClusterId(5);
  hello.node_ids = {"n1", "n2", "n3"};
  hello.peer_address = "10.0.0.1:7412";
  return hello;
}

bool AcceptsHello(std::string_view input) {
  const absl::StatusOr<std::optional<net::ParsedHello>> parsed = net::ParseHello(input);
  if (!parsed.ok() || !*parsed) return false;
  const net::Hello& theirs = (**parsed).hello;
  TM_ASSERT((**parsed).bytes <= input.size());
  // As a node answers it.
  net::Hello own = HelloOf("n1");
  own.refusal = net::ReasonToRefuse(own, theirs);
  if (own.refusal.empty()) {
    const uint32_t version = net::CommonVersion(own.versions, theirs.versions);
    TM_ASSERT(version >= own.versions.oldest && version <= own.versions.newest);
  }
  std::string answer;
  net::AppendHello(own, &answer);
  const auto parsed_answer = net::ParseHello(answer);
  TM_ASSERT(parsed_answer.ok() && *parsed_answer && (**parsed_answer).bytes == answer.size());
  return own.refusal.empty();
}

std::vector<std::string> ValidHellos() {
  std::vector<std::string> hellos(3);
  net::Hello hello = HelloOf("n2");
  net::AppendHello(hello, &hellos[0]);
  hello.to = "n1";
  hello.purpose = net::Purpose::kSnapshots;
  net::AppendHello(hello, &hellos[1]);
  hello.versions = {1, 9};
  hello.cluster = {};
  net::AppendHello(hello, &hellos[2]);
  return hellos;
}

// --- Files with tokens ---

bool AcceptsTokens(std::string_view input) {
  const net::Tokens::Contents tokens = net::Tokens::Parse(input, "tokens");
  for (const auto& [id, token] : tokens.table) {
    TM_ASSERT(!id.empty() && id.find('.') == std::string::npos && token.hash.size() == 64);
    TM_ASSERT(!tokens.Suspends(id));
  }
  return tokens.problem.ok() && !tokens.table.empty();
}

std::vector<std::string> ValidTokens() {
  const std::string hash(64, 'a');
  return {Concat("reader read ", hash, "\n"),
          Concat("shop write:my%20shop/,read:%C3%BC:,read:* ", hash, "\n"),
          Concat("# comment\n\nw write ", hash, "\n a\tadmin\t", hash, " the rest is ignored")};
}

}  // namespace

const std::vector<Parser>& Parsers() {
  static const auto* const parsers = new std::vector<Parser>{
      {"frames", AcceptsFrame, ValidFrames},        {"lines", AcceptsLine, ValidLines},
      {"recorded", AcceptsRecorded, ValidRecorded}, {"hellos", AcceptsHello, ValidHellos},
      {"tokens", AcceptsTokens, ValidTokens},       {"http", AcceptsHttp, ValidHttp},
  };
  return *parsers;
}

}  // namespace tidemark::fuzz_parsers
