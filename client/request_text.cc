#include "client/request_text.h"

#include <string_view>
#include <variant>

#include "common/base/overloaded.h"
#include "common/json/object_writer.h"

namespace tidemark::client {
namespace {

std::string_view TypeOf(ChangeMember::Kind kind) {
  using Kind = ChangeMember::Kind;
  switch (kind) {
    case Kind::kAdd:
      return "add_member";
    case Kind::kRemove:
      return "remove_member";
    case Kind::kReplace:
      return "replace_member";
    case Kind::kPromote:
      return "promote";
    case Kind::kDemote:
      return "demote";
  }
  return "";
}

// Appends a request's own members to its body.
class Members {
 public:
  Members(const SessionState& session, wire::ObjectWriter* body) : session_(session), body_(body) {}

  void operator()(const Write& write) const {
    body_->String("type", "write");
    body_->Value("key", write.key.text());
    body_->Value("value", write.value.text());
  }
  void operator()(const Cas& cas) const {
    body_->String("type", "cas");
    body_->Value("key", cas.key.text());
    body_->Value("from", cas.from.text());
    body_->Value("to", cas.to.text());
    if (cas.create_if_not_exists) body_->Bool("create_if_not_exists", true);
  }
  void operator()(const Delete& request) const {
    body_->String("type", "delete");
    body_->Value("key", request.key.text());
  }
  void operator()(const Txn& txn) const {
    body_->String("type", "txn");
    std::string operations = "[";
    for (const Operation& operation : txn.operations) {
      if (operations.size() > 1) operations.push_back(',');
      operations.push_back('[');
      wire::AppendQuoted(operation.f, &operations);
      operations.push_back(',');
      operations.append(operation.key.text());
      operations.push_back(',');
      operations.append(operation.f == "r" ? "null" : operation.value.text());
      operations.push_back(']');
    }
    body_->Value("txn", operations.append("]"));
  }
  void operator()(const ChangeMember& change) const {
    const bool replaces = change.kind == ChangeMember::Kind::kReplace;
    body_->String("type", TypeOf(change.kind));
    body_->String("node", change.node);
    if (replaces) body_->String("by", change.by);
    const bool learns = change.role == Role::kLearner;
    if (change.kind == ChangeMember::Kind::kAdd && learns) body_->String("role", "learner");
    if (!change.peer_address.empty()) body_->String("peer", change.peer_address);
    if (!change.client_address.empty()) body_->String("client", change.client_address);
    if (change.changed_at) body_->Integer("changed_at", *change.changed_at);
    if (change.force) body_->Bool("force", true);
  }
  void operator()(const Read& read) const {
    body_->String("type", "read");
    body_->Value("key", read.key.text());
  }
  void operator()(const RywRead& read) const {
    body_->String("type", "ryw_read");
    body_->Value("key", read.key.text());
    body_->Integer("last_write_index", read.index.value_or(session_.last_write_index()));
    body_->Bool("prefer_follower", read.prefer_follower);
    if (read.max_wait) body_->Integer("max_wait_ms", read.max_wait->count());
    if (read.explain) body_->Bool("explain", true);
  }
  void operator()(const Fate& fate) const {
    body_->String("type", "fate");
    wire::ObjectWriter id(body_->Begin("write_id"));
    id.Integer("writer", fate.write.writer);
    id.Integer("seq", fate.write.seq);
    id.Hex("tag", fate.write.tag, 16);
    id.Close();
  }

 private:
  const SessionState& session_;
  wire::ObjectWriter* const body_;
};

template <typename Request>
Call CallOfOne(const Request& request, SessionState* session) {
  Call call;
  wire::ObjectWriter body(&call.body);
  Members(*session, &body)(request);
  body.Close();
  call.session = session;
  return call;
}

// A read at an explicit index sends no session; the session still takes in what its reply shows.
bool IsByIndexAlone(const ReadRequest& request) {
  return std::visit(Overloaded{[](const Read&) { return false; },
                               [](const RywRead& read) { return read.index.has_value(); }},
                    request);
}

}  // namespace

Call CallOf(const WriteRequest& request, SessionState* session) {
  Call call = std::visit([session](const auto& one) { return CallOfOne(one, session); }, request);
  call.is_write = true;
  return call;
}

Call CallOf(const ReadRequest& request, SessionState* session) {
  Call call = std::visit([session](const auto& one) { return CallOfOne(one, session); }, request);
  call.shows_token = !IsByIndexAlone(request);
  return call;
}

Call CallOf(const Fate& request, SessionState* session) {
  Call call = CallOfOne(request, session);
  call.settles = request.write;
  return call;
}

std::string TextOf(const ListMembers& /*request*/) { return R"({"type": "members"})"; }

std::string TextOf(const TransferLeader& request) {
  std::string text;
  wire::ObjectWriter body(&text);
  body.String("type", "transfer_leader");
  if (!request.to.empty()) body.String("to", request.to);
  body.Close();
  return text;
}

uint64_t NeedOf(const ReadRequest& request, const SessionState& session) {
  return std::visit(
      Overloaded{[](const Read&) { return uint64_t{0}; },
                 [&](const RywRead& read) { return read.index.value_or(session.index()); }},
      request);
}

}  // namespace tidemark::client
