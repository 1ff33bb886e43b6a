#include "protocol/reply_codec.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/json/object_writer.h"
#include "protocol/client_json.h"
#include "protocol/command.h"
#include "protocol/ids.h"
#include "protocol/reply_fields.h"
#include "protocol/request_fields.h"
#include "protocol/requests.h"

namespace tidemark::protocol {

using json::ObjectWriter;

namespace {

// Asserts the invariants between a reply's fields that Describe does not check.
void AssertValid(const auto& /*ok*/) {}
void AssertValid(const Error& error) {
  TM_ASSERT(!error.limit || error.reason == Reason::kTooLarge);
  TM_ASSERT(error.awaits.empty() || error.reason == Reason::kNotBootstrapped);
}
void AssertValid(const FateOk& ok) {
  using Fated = protocol::Fated;
  TM_ASSERT((ok.fate.kind == Fated::Kind::kRefused) == (ok.fate.refusal != Fated::Refusal::kNone));
  TM_ASSERT((ok.fate.kind == Fated::Kind::kCommitted) == (ok.fate.commit_index != 0));
}
void AssertValid(const StatusOk& ok) {
  TM_ASSERT(ok.applied_index <= ok.commit_index && ok.commit_index <= ok.last_index);
  TM_ASSERT(ok.snapshot_index <= ok.applied_index);
}

// All calls in this function are inlined (flatten), because copying a field name is much faster if
// it is a compile-time constant.
[[gnu::flatten, gnu::noinline]] void WriteFields(const auto& body, auto* fields) {
  AssertValid(body);
  Describe(*fields, body);
}

// Writes the fields that start every reply. The caller may add more, and then calls EndReply. `to`
// is null if the request is unknown.
void BeginReply(std::string_view src, const ClientRef* to, std::string_view type,
                ObjectWriter* message, bool bare = false) {
  if (!bare) {
    // On a client's own connection, sender and receiver are left out.
    if (to != nullptr && !to->client.empty()) {
      message->String("src", src);
      message->String("dest", to->client);
    }
    message->Open("body");
  }
  message->CaseLabel("type", type);
  if (to != nullptr) message->Integer("in_reply_to", to->request);
}

[[gnu::flatten]] void BeginReply(std::string_view src, const ClientRef* to, std::string_view type,
                                 ReplyNumber msg_id, ObjectWriter* message) {
  BeginReply(src, to, type, message, /*bare=*/!msg_id);
  if (msg_id) message->Integer("msg_id", *msg_id);
}

void EndReply(ReplyNumber msg_id, ObjectWriter* message) {
  if (msg_id) message->Close();
  message->Close();
}

}  // namespace

void AppendReply(const NodeId& src, ReplyNumber msg_id, const Reply& reply, bool stock,
                 std::string* out) {
  TM_ASSERT(!src.empty() || reply.to.client.empty());
  TM_ASSERT(!reply.session || reply.to.in_session);
  ObjectWriter body(out);
  if (const auto* change = std::get_if<ChangeMemberOk>(&reply.body)) {
    BeginReply(src, &reply.to, Concat(TypeOf(change->change), "_ok"), msg_id, &body);
  } else if (const auto* scan = std::get_if<ScanOk>(&reply.body); scan && scan->is_batch) {
    BeginReply(src, &reply.to, kBatchReadOk, msg_id, &body);
  } else {
    BeginReply(src, &reply.to, kReplies.words().names[reply.body.index()], msg_id, &body);
  }
  // A client that sends a session is not Maelstrom's, so it accepts all fields.
  ClientJsonWriter fields(&body, stock && !reply.to.in_session);
  std::visit(Overloaded{[&body](const FeedOk& page) {
                          VerbatimJsonWriter verbatim(&body);
                          WriteFields(page, &verbatim);
                        },
                        [&fields](const auto& part) { WriteFields(part, &fields); }},
             reply.body);
  if (const std::optional<Explanation>& why = reply.explanation) {
    TM_ASSERT(why->entry_in_log == (why->last_index >= why->need));
    fields.Object("explain", *why);
  }
  if (reply.session) fields.Object("session", *reply.session);
  EndReply(msg_id, &body);
}

void AppendInitOk(const NodeId& src, int64_t msg_id, const ClientRef& to, std::string* out) {
  TM_ASSERT(!src.empty());
  ObjectWriter body(out);
  BeginReply(src, &to, "init_ok", msg_id, &body);
  EndReply(msg_id, &body);
}

void AppendAuthOk(const NodeId& src, ReplyNumber msg_id, const ClientRef& to,
                  std::string_view access, std::string* out) {
  TM_ASSERT(!access.empty());
  ObjectWriter body(out);
  BeginReply(src, &to, "auth_ok", msg_id, &body);
  body.String("access", access);
  EndReply(msg_id, &body);
}

void AppendRefusal(ReplyNumber msg_id, const Error& error, std::string* out) {
  TM_ASSERT(!error.text.empty());
  ObjectWriter body(out);
  BeginReply("", nullptr, LabelOf(&error).name, msg_id, &body);
  ClientJsonWriter fields(&body);
  WriteFields(error, &fields);
  EndReply(msg_id, &body);
}

void AppendAdvanceOk(std::string_view src, const ClientRef& to, int64_t now_ms,
                     std::optional<int64_t> next_ms, std::string* out) {
  ObjectWriter body(out);
  BeginReply(src, &to, "advance_ok", &body);
  body.Integer("now_ms", now_ms);
  if (next_ms) body.Integer("next_ms", *next_ms);
  body.Close();
  body.Close();
}

}  // namespace tidemark::protocol
