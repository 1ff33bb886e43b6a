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
#include "node/net/access/tokens.h"
#include "node/net/hello/hello.h"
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
  return wire::WithValidChecksum(Concat(length, input.substr(0, 2), checksum, input.substr(2)));
}

bool AcceptsFrame(std::string_view input) {
  (void)wire::FrameLength(input, size_t{1} << 20);
  (void)wire::DecodeFrame(input);
  if (input.size() < 2) return false;
  const std::string frame = FrameOf(input);
  const absl::StatusOr<server::PeerMessage> message = wire::DecodeFrame(frame);
  if (!message.ok()) return false;
  std::string reencoded;
  wire::AppendFrame(*message, /*version=*/static_cast<uint8_t>(input[1]), &reencoded);
  TM_ASSERT(reencoded == frame);  // each message has one form
  return true;
}

std::vector<std::string> ValidFrames() {
  Random random(1);
  std::set<std::pair<char, size_t>> seen_shapes;
  std::vector<std::string> inputs;
  for (int i = 0; i < 5'000; ++i) {
    std::string frame;
    wire::AppendFrame(wire::RandomPeerMessage(&random), wire::kNewestPeerVersion, &frame);
    if (frame.size() > 600 || !seen_shapes.emplace(frame[4], frame.size() / 32).second) continue;
    inputs.push_back(frame.substr(4, 2) + frame.substr(wire::kFrameHeaderBytes));
  }
  return inputs;
}

// --- Lines of clients ---

constexpr wire::GatewayOptions kGatewayOptions{.is_client_connection = true};

std::string EncodeRecorded(const server::Input& input) {
  std::string part;
  recorder::AppendInputs(Time{}, std::span(&input, 1), &part);
  return part.substr(1);
}

// A recorded request is the same when it is read, and so is the line that `harness merge` prints.
void CheckRecordingRoundTrip(protocol::ClientRequest request) {
  if (request.from.client.empty()) request.from.client = "c1";
  const std::string recorded = EncodeRecorded(request);
  const absl::StatusOr<recorder::StepInputs> decoded_step = recorder::ReadInputs(recorded);
  TM_ASSERT(decoded_step.ok() && EncodeRecorded(decoded_step->inputs.front()) == recorded);
  const std::string line = protocol::FormatRequestLine("n1", request);
  const wire::ClientLine decoded_line =
      wire::DecodeClientLine(line, /*is_truncated=*/false, kGatewayOptions);
  const auto* const decoded_request = std::get_if<protocol::ClientRequest>(&decoded_line.message);
  TM_ASSERT(decoded_request != nullptr && EncodeRecorded(*decoded_request) == recorded);
}

bool AcceptsLine(std::string_view input) {
  const bool is_truncated = input.starts_with('~');  // the beginning of a line that is too long
  if (is_truncated) input.remove_prefix(1);
  const wire::ClientLine line = wire::DecodeClientLine(input, is_truncated, kGatewayOptions);
  const auto* const request = std::get_if<protocol::ClientRequest>(&line.message);
  if (request != nullptr) CheckRecordingRoundTrip(*request);
  const auto* refusal = std::get_if<wire::LineRefusal>(&line.message);
  if (refusal == nullptr) return true;
  std::string reply;
  if (refusal->from) {
    protocol::AppendReply("n1", 0, {*refusal->from, refusal->error},
                          /*maelstrom_fields_only=*/false, &reply);
  } else {
    protocol::AppendConnectionError(0, refusal->error, &reply);
  }
  TM_ASSERT(!reply.contains('\n') && json::ParseJson(reply).ok());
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
  for (const server::Input& recorded_input : step->inputs) {
    TM_ASSERT(!recording::DescribeInput("n1", recorded_input).empty());
  }
  return true;
}

std::vector<std::string> ValidRecorded() {
  std::vector<std::string> steps = {
      EncodeRecorded(server::DeadlinePassed{}),
      EncodeRecorded(server::BatchPersisted{7}),
      EncodeRecorded(server::SnapshotTaken{}),
  };
  for (const std::string& line : ValidLines()) {
    wire::ClientLine decoded =
        wire::DecodeClientLine(line, /*is_truncated=*/false, kGatewayOptions);
    auto* const request = std::get_if<protocol::ClientRequest>(&decoded.message);
    if (request != nullptr) steps.push_back(EncodeRecorded(std::move(*request)));
  }
  Random random(1);
  for (int i = 0; i < 100; ++i) steps.push_back(EncodeRecorded(wire::RandomPeerMessage(&random)));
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
  const net::Hello& peer_hello = (**parsed).hello;
  TM_ASSERT((**parsed).bytes <= input.size());
  // As a node answers it.
  net::Hello own_hello = HelloOf("n1");
  own_hello.refusal = net::ReasonToRefuse(own_hello, peer_hello);
  if (own_hello.refusal.empty()) {
    const uint32_t version = net::CommonVersion(own_hello.versions, peer_hello.versions);
    TM_ASSERT(version >= own_hello.versions.oldest && version <= own_hello.versions.newest);
  }
  std::string reply;
  net::AppendHello(own_hello, &reply);
  const auto parsed_reply = net::ParseHello(reply);
  TM_ASSERT(parsed_reply.ok() && *parsed_reply && (**parsed_reply).bytes == reply.size());
  return own_hello.refusal.empty();
}

std::vector<std::string> ValidHellos() {
  std::vector<std::string> hellos(3);
  net::Hello hello = HelloOf("n2");
  net::AppendHello(hello, &hellos[0]);
  hello.to = "n1";
  hello.purpose = net::ConnectionPurpose::kSnapshots;
  net::AppendHello(hello, &hellos[1]);
  hello.versions = {1, 9};
  hello.cluster = {};
  net::AppendHello(hello, &hellos[2]);
  return hellos;
}

// --- Files with tokens ---

bool AcceptsTokens(std::string_view input) {
  const net::Tokens::ParsedFile tokens = net::Tokens::Parse(input, "tokens");
  for (const auto& [id, token] : tokens.table) {
    TM_ASSERT(!id.empty() && !id.contains('.') && token.secret_hash.size() == 64);
    TM_ASSERT(!tokens.IsSuspended(id));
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
