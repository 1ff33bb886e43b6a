#include "node/server/reads/proof.h"

#include <variant>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/kv/commands/command_bytes.h"
#include "node/server/apply.h"
#include "node/server/sizes.h"

namespace tidemark::server {
namespace {

// The limit on entries that are executed ahead of the applied index. This many short ones take a
// few hundred microseconds.
constexpr uint64_t kMaxEntriesAhead = 1000;
// An entry that would copy more bytes than this is not executed ahead of the applied index.
constexpr uint64_t kMaxCopiedAhead = uint64_t{4} << 20;

// Returns the stamp (random id) of the term of the entry at `index`, or zero if the term has none.
raft::Stamp StampAt(const NodeView& node, Index index) {
  const raft::Log& log = node.log();
  const Index first = log.FirstOfTermAt(index);
  if (first <= node.applied()) {
    const kv::History& history = node.state().history();
    return history.empty() ? raft::Stamp() : raft::Stamp(history.At(first.value()).stamp);
  }
  return std::visit(Overloaded{[](const raft::NoOp& start) { return start.stamp; },
                               [](const raft::ConfigurationEntry& entry) { return entry.stamp; },
                               [](const raft::Payload&) { return raft::Stamp(); }},
                    log.At(first)->body);
}

// Returns how many bytes a fork of `state` must copy to execute `entry`: it copies a value before
// it appends to the value or sets its TTL.
uint64_t BytesToCopy(const raft::Entry& entry, const kv::StateMachine& state) {
  const auto* const payload = std::get_if<raft::Payload>(&entry.body);
  if (payload == nullptr || !kv::KeyOf(*payload).empty()) return 0;
  const protocol::Command command = kv::CommandIn(*payload);
  const auto* const txn = std::get_if<protocol::Txn>(&command.operation);
  if (txn == nullptr) return 0;
  uint64_t copied = 0;
  for (const protocol::TxnOp& op : txn->ops) {
    using Kind = protocol::TxnOp::Kind;
    if (op.kind == Kind::kAppend || op.kind == Kind::kSetTtl || op.kind == Kind::kSetTtlIfNone) {
      copied += state.Get(op.key).value_or("").size();
    }
  }
  return copied;
}

}  // namespace

bool Proves(const NodeView& node, const protocol::Session& session) {
  const raft::Log& log = node.log();
  const Index index(session.index);
  if (!node.has_keys() || index < node.applied() || index > log.last_index()) return false;
  if (index.value() - node.applied().value() > kMaxEntriesAhead) return false;
  if (!log.Matches({Term(session.term), index})) return false;
  if (StampAt(node, index).value() != session.stamp) return false;
  const raft::Configuration* configuration = log.ConfigurationAt(index);
  return configuration != nullptr && configuration->cluster.value() == session.cluster;
}

// Frees the forked state once the applied index has moved, because the fork is then useless and may
// be large.
void ProvedState::BeginStep() {
  executed_bytes_ = 0;
  if (from_ != node_.applied()) machine_.reset();
}

bool ProvedState::Reach(const protocol::Session& session) {
  const raft::Log& log = node_.log();
  const Index end(session.index);
  TM_ASSERT(node_.applied() <= end);
  TM_ASSERT(log.Matches({Term(session.term), end}));
  // Reuse the forked state only if its entries are still in the log, and it has not gone past this
  // session's index.
  const bool continues =
      machine_ != nullptr && from_ == node_.applied() && at_.index <= end && log.Holds(at_, hash_);
  if (!continues) {
    machine_ = std::make_unique<kv::StateMachine>(&node_.state());
    from_ = node_.applied();
    at_ = {log.TermAt(from_), from_};
    hash_ = log.HashAt(from_);
  }
  // Limit the work per step, because a short entry may read a lot, and many readers may bring
  // different tokens.
  const uint64_t limit = node_.options().applied_bytes_per_step;
  while (at_.index < end) {
    if (limit != 0 && executed_bytes_ >= limit) return false;
    const Index next = at_.index.Next();
    const uint64_t copied = BytesToCopy(*log.At(next), node_.state());
    executed_bytes_ += copied;
    if (copied > kMaxCopiedAhead) return false;
    const std::optional<AppliedCommand> done = ApplyAt(log, next, machine_.get());
    at_ = log.At(next)->at;
    hash_ = log.HashAt(next);
    executed_bytes_ += log.At(next)->SizeBytes() + machine_->extra_work();
    if (done) executed_bytes_ += AnswerBytes(done->applied);
  }
  TM_ASSERT(at_.index == end);
  return true;
}

StoreView ProvedState::state() const {
  StoreView view(machine_.get());
  view.set_applied(at_.index);
  return view;
}

}  // namespace tidemark::server
