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
  TM_ASSERT(error.awaited_nodes.empty() || error.reason == Reason::kNotBootstrapped);
}
void AssertValid(const FateOk& ok) {
  TM_ASSERT((ok.fate.kind == WriteFate::Kind::kRefused) ==
            (ok.fate.refusal != WriteFate::Refusal::kNone));
  TM_ASSERT((ok.fate.kind == WriteFate::Kind::kCommitted) == (ok.fate.commit_index != 0));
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
                ObjectWriter* writer, bool omit_envelope = false) {
  if (!omit_envelope) {
    // On a client's own connection, sender and receiver are left out.
    if (to != nullptr && !to->client.empty()) {
      writer->String("src", src);
      writer->String("dest", to->client);
    }
    writer->Open("body");
  }
  writer->CaseLabel("type", type);
  if (to != nullptr) writer->Integer("in_reply_to", to->msg_id);
}

[[gnu::flatten]] void BeginReply(std::string_view src, const ClientRef* to, std::string_view type,
                                 ReplyMsgId msg_id, ObjectWriter* writer) {
  BeginReply(src, to, type, writer, /*omit_envelope=*/!msg_id);
  if (msg_id) writer->Integer("msg_id", *msg_id);
}

void EndReply(ReplyMsgId msg_id, ObjectWriter* writer) {
  if (msg_id) writer->Close();
  writer->Close();
}

}  // namespace

void AppendReply(const NodeId& src, ReplyMsgId msg_id, const Reply& reply,
                 bool maelstrom_fields_only, std::string* out) {
  TM_ASSERT(!src.empty() || reply.to.client.empty());
  TM_ASSERT(!reply.session || reply.to.has_session);
  ObjectWriter writer(out);
  if (const auto* change = std::get_if<ChangeMemberOk>(&reply.body)) {
    BeginReply(src, &reply.to, Concat(TypeOf(change->change), "_ok"), msg_id, &writer);
  } else if (const auto* scan = std::get_if<ScanOk>(&reply.body); scan && scan->is_batch) {
    BeginReply(src, &reply.to, kBatchReadOkType, msg_id, &writer);
  } else {
    BeginReply(src, &reply.to, kReplies.words().names[reply.body.index()], msg_id, &writer);
  }
  // A client that sends a session is not Maelstrom's, so it accepts all fields.
  ClientJsonWriter fields(&writer, maelstrom_fields_only && !reply.to.has_session);
  std::visit(Overloaded{[&writer](const FeedOk& page) {
                          VerbatimJsonWriter verbatim_fields(&writer);
                          WriteFields(page, &verbatim_fields);
                        },
                        [&fields](const auto& part) { WriteFields(part, &fields); }},
             reply.body);
  if (const std::optional<Explanation>& explanation = reply.explanation) {
    TM_ASSERT(explanation->entry_in_log == (explanation->last_index >= explanation->min_index));
    fields.Object("explain", *explanation);
  }
  if (reply.session) fields.Object("session", *reply.session);
  EndReply(msg_id, &writer);
}

void AppendInitOk(const NodeId& src, int64_t msg_id, const ClientRef& to, std::string* out) {
  TM_ASSERT(!src.empty());
  ObjectWriter writer(out);
  BeginReply(src, &to, "init_ok", msg_id, &writer);
  EndReply(msg_id, &writer);
}

void AppendAuthOk(const NodeId& src, ReplyMsgId msg_id, const ClientRef& to,
                  std::string_view access, std::string* out) {
  TM_ASSERT(!access.empty());
  ObjectWriter writer(out);
  BeginReply(src, &to, "auth_ok", msg_id, &writer);
  writer.String("access", access);
  EndReply(msg_id, &writer);
}

void AppendConnectionError(ReplyMsgId msg_id, const Error& error, std::string* out) {
  TM_ASSERT(!error.text.empty());
  ObjectWriter writer(out);
  BeginReply("", nullptr, LabelOf(&error).name, msg_id, &writer);
  ClientJsonWriter fields(&writer);
  WriteFields(error, &fields);
  EndReply(msg_id, &writer);
}

void AppendAdvanceOk(std::string_view src, const ClientRef& to, int64_t now_ms,
                     std::optional<int64_t> next_ms, std::string* out) {
  ObjectWriter writer(out);
  BeginReply(src, &to, "advance_ok", &writer);
  writer.Integer("now_ms", now_ms);
  if (next_ms) writer.Integer("next_ms", *next_ms);
  writer.Close();
  writer.Close();
}

}  // namespace tidemark::protocol
