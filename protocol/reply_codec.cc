#include "protocol/reply_codec.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/json/object_writer.h"
#include "protocol/client_json.h"
#include "protocol/command.h"
#include "protocol/ids.h"
#include "protocol/reply_fields.h"
#include "protocol/request_fields.h"
#include "protocol/requests.h"

namespace tidemark::wire {
namespace {

// What the descriptions do not say about the fields.
void AssertValid(const auto& /*ok*/) {}
void AssertValid(const server::Error& error) {
  TM_ASSERT(!error.limit || error.reason == server::Reason::kTooLarge);
  TM_ASSERT(error.awaits.empty() || error.reason == server::Reason::kNotBootstrapped);
}
void AssertValid(const server::FateOk& ok) {
  using Fated = kv::Fated;
  TM_ASSERT((ok.fate.kind == Fated::Kind::kRefused) == (ok.fate.refusal != Fated::Refusal::kNone));
  TM_ASSERT((ok.fate.kind == Fated::Kind::kCommitted) == (ok.fate.commit_index != 0));
}
void AssertValid(const server::StatusOk& ok) {
  TM_ASSERT(ok.applied_index <= ok.commit_index && ok.commit_index <= ok.last_index);
  TM_ASSERT(ok.snapshot_index <= ok.applied_index);
}

// Writes what all replies have. More members of the body may follow. Then the body and the message
// must be closed.
void BeginReply(std::string_view src, const server::ClientRef& to, std::string_view type,
                ObjectWriter* message) {
  if (!to.client.empty()) {
    // On a client's own connection, sender and receiver are left out.
    message->String("src", src);
    message->String("dest", to.client);
  }
  message->Open("body");
  message->Word("type", type);
  message->Integer("in_reply_to", to.request);
}

}  // namespace

void AppendReply(const raft::NodeId& src, int64_t msg_id, const server::Reply& reply, bool stock,
                 std::string* out) {
  TM_ASSERT(!src.empty() || reply.to.client.empty());
  TM_ASSERT(!reply.session || reply.to.in_session);
  ObjectWriter body(out);
  if (const auto* change = std::get_if<server::ChangeMemberOk>(&reply.body)) {
    BeginReply(src, reply.to, Concat(server::TypeOf(change->change), "_ok"), &body);
  } else {
    BeginReply(src, reply.to, server::kReplies.words().names[reply.body.index()], &body);
  }
  body.Integer("msg_id", msg_id);
  // A client that sends a session knows all fields of the reply.
  ClientJsonWriter fields(&body, stock && !reply.to.in_session);
  const auto write = [&fields](const auto& part) {
    AssertValid(part);
    Describe(fields, part);
  };
  std::visit(write, reply.body);
  if (const std::optional<server::Explanation>& why = reply.explanation) {
    TM_ASSERT(why->entry_in_log == (why->last_index >= why->need));
    fields.Object("explain", *why);
  }
  if (reply.session) fields.Object("session", *reply.session);
  body.Close();
  body.Close();
}

void AppendInitOk(const raft::NodeId& src, int64_t msg_id, const server::ClientRef& to,
                  std::string* out) {
  TM_ASSERT(!src.empty());
  ObjectWriter body(out);
  BeginReply(src, to, "init_ok", &body);
  body.Integer("msg_id", msg_id);
  body.Close();
  body.Close();
}

void AppendAuthOk(const raft::NodeId& src, int64_t msg_id, const server::ClientRef& to,
                  std::string_view access, std::string* out) {
  TM_ASSERT(!access.empty());
  ObjectWriter body(out);
  BeginReply(src, to, "auth_ok", &body);
  body.Integer("msg_id", msg_id);
  body.String("access", access);
  body.Close();
  body.Close();
}

void AppendRefusal(int64_t msg_id, const server::Error& error, std::string* out) {
  TM_ASSERT(!error.text.empty());
  ObjectWriter body(out);
  body.Open("body");
  body.Word("type", WordOf(&error).name);
  body.Integer("msg_id", msg_id);
  ClientJsonWriter fields(&body);
  Describe(fields, error);
  body.Close();
  body.Close();
}

void AppendAdvanceOk(std::string_view src, const server::ClientRef& to, int64_t now_ms,
                     std::optional<int64_t> next_ms, std::string* out) {
  ObjectWriter body(out);
  BeginReply(src, to, "advance_ok", &body);
  body.Integer("now_ms", now_ms);
  if (next_ms) body.Integer("next_ms", *next_ms);
  body.Close();
  body.Close();
}

}  // namespace tidemark::wire
