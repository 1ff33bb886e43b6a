#include "node/server/backup/parent_tokens.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "absl/container/inlined_vector.h"
#include "common/base/concat.h"
#include "node/server/refusals.h"
#include "node/server/sizes.h"

namespace tidemark::server {
namespace {

// Returns the tokens that may be a parent's.
absl::InlinedVector<kv::Session*, 2> TokensToInherit(ClientRequest* request) {
  absl::InlinedVector<kv::Session*, 2> tokens;
  if (!request->accept_restored) return tokens;
  if (request->session) tokens.push_back(&*request->session);
  auto* const changes = std::get_if<ChangesRequest>(&request->body);
  if (changes != nullptr && changes->watch.since) tokens.push_back(&*changes->watch.since);
  return tokens;
}

raft::Index LastWriteIndexIn(const RequestBody& body) {
  const auto of = [](const auto& read) {
    if constexpr (requires { read.last_write_index; }) return read.last_write_index;
    return raft::Index();
  };
  return std::visit(of, body);
}

bool FailsIfBehind(const RequestBody& body) {
  const auto of = [](const auto& read) {
    if constexpr (requires { read.bounds; }) return read.bounds.if_behind == IfBehind::kFail;
    return false;
  };
  return std::visit(of, body);
}

Error IndexWasSkipped(const NodeView& node, raft::Index index) {
  return {.code = ErrorCode::kPreconditionFailed,
          .text = Concat("the read needs index ", index.value(),
                         ", which was lost when this cluster was restored from a backup; begin a "
                         "new session to use the data that is here now"),
          .reason = Reason::kTokenLostHistory,
          .leader = node.leader(),
          .need = index};
}

Error ParentsUnknown(const NodeView& node) {
  return {.code = ErrorCode::kUnavailable,
          .text = Concat(node.self(),
                         " has no data yet, and cannot judge a session token of another cluster; "
                         "nothing was done: try again, or ask another node"),
          .reason = Reason::kBehind,
          .leader = node.leader()};
}

}  // namespace

bool ParentTokens::AdmitSlowly(ClientRequest* request) {
  const auto tokens = TokensToInherit(request);
  if (!node_.applied()) {
    const auto is_own = [this](const kv::Session* token) {
      return token->cluster == node_.cluster().value();
    };
    if (std::ranges::all_of(tokens, is_own)) return true;
    Wait(request);
    return false;
  }
  const kv::History& history = node_.state().history();
  for (kv::Session* token : tokens) *token = history.Inherit(*token);
  // A token that is refused anyway keeps its own verdict.
  const bool is_foreign = request->session && request->session->cluster != history.cluster();
  const raft::Index index = LastWriteIndexIn(request->body);
  if (is_foreign || !history.Skipped(index.value())) return true;
  Refuse(request, IndexWasSkipped(node_, index));
  return false;
}

void ParentTokens::Wait(ClientRequest* request) {
  if (FailsIfBehind(request->body)) return Refuse(request, ParentsUnknown(node_));
  if (waiting_.empty()) cluster_ = node_.cluster();
  bytes_ += sizeof(Waiting) + HeldBytes(*request);
  waiting_.push_back({std::move(*request), node_.NewExpiry()});
}

ClientRequest ParentTokens::TakeFirst() {
  ClientRequest request = std::move(waiting_.front().request);
  waiting_.pop_front();
  bytes_ -= sizeof(Waiting) + HeldBytes(request);
  return request;
}

std::vector<ClientRequest> ParentTokens::TakeAll() {
  std::vector<ClientRequest> all;
  while (!waiting_.empty()) all.push_back(TakeFirst());
  return all;
}

void ParentTokens::Refuse(ClientRequest* request, Error error) {
  const auto* const write = std::get_if<WriteRequest>(&request->body);
  clients_.Reply(std::move(request->from),
                 OfThisTry(std::move(error), write != nullptr && write->once.has_value()));
}

void ParentTokens::Expire(Time until) {
  while (!waiting_.empty() && waiting_.front().expires <= until) {
    ClientRequest request = TakeFirst();
    Refuse(&request, node_.leader().empty() ? NoLeader(node_, {}) : ParentsUnknown(node_));
  }
}

void ParentTokens::Suspend() {
  for (ClientRequest& request : TakeAll()) Refuse(&request, Untrusted(node_));
}

}  // namespace tidemark::server
