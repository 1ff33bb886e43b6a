#include "client/request_text.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/json/excerpt.h"
#include "protocol/command_fields.h"
#include "protocol/request_codec.h"
#include "protocol/requests.h"

namespace tidemark::client {
namespace {

kv::ChangeMember::Kind ChangeOf(ChangeMember::Kind kind) {
  using Kind = kv::ChangeMember::Kind;
  switch (kind) {
    case ChangeMember::Kind::kAdd:
      break;
    case ChangeMember::Kind::kRemove:
      return Kind::kRemove;
    case ChangeMember::Kind::kReplace:
      return Kind::kReplace;
    case ChangeMember::Kind::kPromote:
      return Kind::kPromote;
    case ChangeMember::Kind::kDemote:
      return Kind::kDemote;
  }
  return Kind::kAdd;
}

// Turns the library's writes into the protocol's. `problem` is set if that cannot say one.
struct ToOperation {
  std::string* problem;

  kv::Operation operator()(const Write& write) const {
    return kv::Write{write.key.text(), write.value.text()};
  }
  kv::Operation operator()(const Cas& cas) const {
    return kv::Cas{cas.key.text(), cas.from.text(), cas.to.text(), cas.create_if_not_exists};
  }
  kv::Operation operator()(const Delete& deletion) const { return kv::Delete{deletion.key.text()}; }
  kv::Operation operator()(const Txn& txn) const {
    const auto names = kv::kTxnOpKinds.words().names;
    kv::Txn converted;
    for (const auto& [f, key, value] : txn.operations) {
      const auto found = std::find(names.begin(), names.end(), f);
      if (found == names.end()) {
        *problem = Concat(R"(an operation must be "r", "w" or "append", not )",
                          wire::Shortened(Json(f).text()));
        break;
      }
      converted.ops.push_back({kv::kTxnOpKinds[static_cast<size_t>(found - names.begin())],
                               key.text(), f == "r" ? "" : value.text()});
    }
    return converted;
  }
  kv::Operation operator()(const ChangeMember& change) const {
    // To the protocol, 0 means that there is no condition.
    if (change.changed_at == 0U) *problem = "changed_at must be at least 1";
    const MemberRole role = change.role == Role::kVoter ? MemberRole::kVoter : MemberRole::kLearner;
    return kv::ChangeMember{ChangeOf(change.kind),
                            change.node,
                            change.by,
                            role,
                            change.peer_address,
                            change.client_address,
                            change.changed_at.value_or(0),
                            change.force};
  }
};

server::RequestBody ToRequest(const Read& read, const SessionState& /*session*/) {
  return server::ReadRequest{read.key.text()};
}

server::RequestBody ToRequest(const RywRead& read, const SessionState& session) {
  const raft::Index index(read.index.value_or(session.last_write_index()));
  server::RywReadRequest request{read.key.text(), index, read.prefer_follower, {}, read.explain};
  constexpr int64_t kMostMs = INT64_MAX / 1000;  // the node refuses far less
  if (read.max_wait) {
    request.max_wait = Duration::Millis(std::clamp(read.max_wait->count(), -kMostMs, kMostMs));
  }
  return request;
}

// A read at an explicit index sends no session; the session still takes in what its reply shows.
bool IsByIndexAlone(const ReadRequest& request) {
  return std::visit(Overloaded{[](const Read&) { return false; },
                               [](const RywRead& read) { return read.index.has_value(); }},
                    request);
}

}  // namespace

Call CallOf(const WriteRequest& request, SessionState* session, bool wait) {
  Call call{.is_write = true, .session = session};
  call.body = wire::RequestText(
      server::WriteRequest{std::visit(ToOperation{&call.problem}, request), {}, wait});
  return call;
}

Call CallOf(const ReadRequest& request, SessionState* session) {
  const auto convert = [session](const auto& read) { return ToRequest(read, *session); };
  return {.body = wire::RequestText(std::visit(convert, request)),
          .session = session,
          .shows_token = !IsByIndexAlone(request)};
}

Call CallOf(const Fate& request, SessionState* session) {
  const auto [writer, seq, tag] = request.write;
  return {.body = wire::RequestText(server::WriteRequest{kv::Fate{{writer, seq, tag}}}),
          .settles = request.write,
          .session = session};
}

std::string TextOf(const ListMembers& /*request*/) {
  return wire::RequestText(server::MembersRequest{});
}

std::string TextOf(const TransferLeader& request) {
  return wire::RequestText(server::TransferRequest{request.to});
}

uint64_t NeedOf(const ReadRequest& request, const SessionState& session) {
  return std::visit(
      Overloaded{[](const Read&) { return uint64_t{0}; },
                 [&](const RywRead& read) { return read.index.value_or(session.index()); }},
      request);
}

}  // namespace tidemark::client
