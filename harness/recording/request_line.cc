#include "harness/recording/request_line.h"

#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>

#include "absl/strings/str_cat.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/json/json.h"
#include "common/json/object_writer.h"

namespace tidemark {
namespace {

std::string Hex16(uint64_t bits) {
  return absl::StrCat("\"", absl::Hex(bits, absl::kZeroPad16), "\"");
}

// Keys and values are canonical texts, so they need no quoting.
std::string TxnText(const kv::Txn& txn) {
  constexpr const char* kOps[] = {"r", "w", "append"};
  std::string text;
  for (const kv::TxnOp& op : txn.ops) {
    ConcatTo(&text, text.empty() ? "" : ", ", "[\"", kOps[static_cast<int>(op.kind)], "\", ",
             op.key, ", ", op.value.empty() ? "null" : op.value, "]");
  }
  return Concat("[", text, "]");
}

// Returns a further field; nothing if `text` is empty.
std::string TextField(std::string_view name, std::string_view text) {
  if (text.empty()) return "";
  std::string field = Concat(", \"", name, "\": ");
  wire::AppendQuoted(text, &field);
  return field;
}

std::string ChangeText(const kv::ChangeMember& change) {
  constexpr const char* kTypes[] = {"add_member", "remove_member", "replace_member", "promote",
                                    "demote"};
  const bool learns = change.role == MemberRole::kLearner;
  return Concat(R"("type": ")", kTypes[static_cast<int>(change.kind)], "\"",
                TextField("node", change.node), TextField("by", change.by),
                learns ? R"(, "role": "learner")" : "", TextField("peer", change.peer_address),
                TextField("client", change.client_address),
                change.of == 0 ? "" : Concat(R"(, "changed_at": )", change.of),
                change.force ? R"(, "force": true)" : "");
}

std::string Fields(const kv::Operation& operation) {
  return std::visit(
      Overloaded{
          [](const kv::Write& write) {
            return Concat(R"("type": "write", "key": )", write.key, R"(, "value": )", write.value);
          },
          [](const kv::Cas& cas) {
            return Concat(R"("type": "cas", "key": )", cas.key, R"(, "from": )", cas.from,
                          R"(, "to": )", cas.to,
                          cas.create_if_not_exists ? R"(, "create_if_not_exists": true)" : "");
          },
          [](const kv::Delete& deletion) {
            return Concat(R"("type": "delete", "key": )", deletion.key);
          },
          [](const kv::Fate& fate) {
            return Concat(R"("type": "fate", "write_id": {"writer": )", fate.of.writer,
                          R"(, "seq": )", fate.of.seq, R"(, "tag": )", Hex16(fate.of.tag), "}");
          },
          [](const kv::OpenClient&) { return std::string(R"("type": "open")"); },
          [](const kv::Txn& txn) { return Concat(R"("type": "txn", "txn": )", TxnText(txn)); },
          [](const kv::ChangeMember& change) { return ChangeText(change); },
          [](const kv::OpenWriter&) {
            TM_ASSERT(false && "no client asks for a node's writer");
            return std::string();
          }},
      operation);
}

std::string OnceText(const std::optional<kv::WriteId>& once) {
  if (!once) return "";
  return Concat(R"(, "once": {"client": )", once->writer, R"(, "seq": )", once->seq, R"(, "key": )",
                Hex16(once->key), R"(, "first_unanswered": )", once->first_unanswered, "}");
}

std::string SessionText(const server::ClientRequest& request) {
  if (!request.from.in_session) return "";
  if (!request.session) return R"(, "session": {})";
  const kv::Session& session = *request.session;
  return absl::StrCat(R"(, "session": {"cluster": ")", absl::Hex(session.cluster, absl::kZeroPad8),
                      R"(", "index": )", session.index, R"(, "term": )", session.term,
                      R"(, "stamp": ")", absl::Hex(session.stamp, absl::kZeroPad8), "\"}");
}

std::string Fields(const server::RequestBody& body) {
  return std::visit(
      Overloaded{[](const server::WriteRequest& write) {
                   return Concat(Fields(write.operation), OnceText(write.once),
                                 write.wait ? R"(, "wait": true)" : "");
                 },
                 [](const server::ReadRequest& read) {
                   return Concat(R"("type": "read", "key": )", read.key);
                 },
                 [](const server::RywReadRequest& ryw) {
                   return Concat(
                       R"("type": "ryw_read", "key": )", ryw.key, R"(, "last_write_index": )",
                       ryw.last_write_index.value(), R"(, "prefer_follower": )",
                       ryw.prefer_follower ? "true" : "false",
                       ryw.max_wait ? Concat(R"(, "max_wait_ms": )", ryw.max_wait->ToMillis()) : "",
                       ryw.explain ? R"(, "explain": true)" : "");
                 },
                 [](const server::StatusRequest&) { return std::string(R"("type": "status")"); },
                 [](const server::MembersRequest&) { return std::string(R"("type": "members")"); },
                 [](const server::TransferRequest& transfer) {
                   return Concat(R"("type": "transfer_leader")", TextField("to", transfer.to));
                 },
                 [](const server::EchoRequest& echo) {
                   return Concat(R"("type": "echo", "echo": )", echo.echo);
                 }},
      body);
}

}  // namespace

std::string RequestLine(const raft::NodeId& node, const server::ClientRequest& request) {
  std::string line;
  wire::AppendEnvelope(request.from.client, node, &line);
  ConcatTo(&line, R"({"msg_id": )", request.from.request, ", ", Fields(request.body),
           SessionText(request), "}}");
  return line;
}

}  // namespace tidemark
