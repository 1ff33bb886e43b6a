#include "node/kv/state_machine.h"

#include <optional>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/kv/commands/abbreviate.h"
#include "node/kv/commands/limit_check.h"
#include "node/kv/hash.h"
#include "node/kv/membership.h"
#include "node/kv/writers/operation_hash.h"

namespace tidemark::kv {

using protocol::ApplyResult;
using protocol::Cas;
using protocol::CasMismatch;
using protocol::Change;
using protocol::ChangeMember;
using protocol::Command;
using protocol::DataFull;
using protocol::Delete;
using protocol::Done;
using protocol::Fate;
using protocol::KeyMissing;
using protocol::LogIndex;
using protocol::OpenClient;
using protocol::OpeningVoid;
using protocol::OpenWriter;
using protocol::Outcome;
using protocol::ReadsForgotten;
using protocol::Result;
using protocol::SessionRefused;
using protocol::SetLimit;
using protocol::Tick;
using protocol::Verdict;
using protocol::Write;
using protocol::WriteId;

StateMachine::StateMachine(const StateMachine* base)
    : Keyspace(base),
      base_(base),
      base_applied_(base->last_applied_),
      writers_(&base->writers_),
      membership_(base->membership_),
      membership_hash_(base->membership_hash_),
      last_applied_(base->last_applied_) {
  TM_ASSERT(base->base_ == nullptr);
}

void StateMachine::Enter(LogIndex index) {
  CheckBase();
  last_applied_ = index;
  if (changes_ > 1) changed_.resize(1);
  changes_ = 0;
  extra_work_ = 0;
}

ApplyResult StateMachine::Apply(LogIndex index, const Command& command) {
  TM_ASSERT(index > last_applied_);
  Enter(index);
  const Verdict verdict =
      command.session.has_value() ? history_.Judge(*command.session, index - 1) : Verdict::kHolds;
  ApplyResult applied{Settle(index, command, verdict), std::nullopt};
  if (verdict == Verdict::kHolds && !history_.empty()) applied.session = history_.At(index);
  return applied;
}

const Outcomes::Kept* StateMachine::FindKept(const WriteId& id, bool of_client) const {
  CheckBase();
  const Writer* writer = writers_.Of(of_client).Find(id.writer);
  if (writer == nullptr || writer->opened_as.bits != id.key) return nullptr;
  return writer->outcomes.Dropped(id.seq) ? nullptr : writer->outcomes.Find(id.seq);
}

std::optional<ApplyResult> StateMachine::Known(const Command& command) const {
  const Outcomes::Kept* kept = FindKept(command.id, command.has_clients_id);
  if (kept == nullptr) return std::nullopt;
  const uint64_t hash = HashOperation(command.operation);
  if (kept->operation_hash.value_or(hash) != hash) return std::nullopt;
  Outcome outcome = writers_.Of(command.has_clients_id).OutcomeFor(*kept, command.operation);
  // If the values that the transaction read have been evicted, the stored result is incomplete, so
  // return none. The requesting node gets them when it applies the original log entry.
  if (std::holds_alternative<ReadsForgotten>(outcome.result)) return std::nullopt;
  const Verdict verdict = command.session.has_value()
                              ? history_.Judge(*command.session, last_applied_)
                              : Verdict::kHolds;
  // Return no result if the retry's session token is newer than this state, because the reply must
  // carry a token at least as new. A stored SessionRefused needs no token, so it is exempt.
  const bool refused = std::holds_alternative<SessionRefused>(outcome.result);
  if (verdict == Verdict::kFromFuture && !refused) return std::nullopt;
  ApplyResult applied{std::move(outcome), std::nullopt};
  if (verdict == Verdict::kHolds && !history_.empty()) applied.session = history_.At(last_applied_);
  return applied;
}

void StateMachine::BeginTerm(LogIndex index, uint64_t term, uint32_t stamp) {
  TM_ASSERT(index >= last_applied_);
  Enter(index);
  history_.BeginTerm(index, term, stamp);
}

void StateMachine::Configure(LogIndex index, uint32_t cluster, const Limits& limits) {
  TM_ASSERT(index >= last_applied_);
  Enter(index);
  history_.SetCluster(cluster);
  limits_ = limits;
}

void StateMachine::ConfigureMembers(LogIndex index, std::vector<WantedMember> members,
                                    bool founds) {
  CheckBase();
  TM_ASSERT(index == last_applied_);
  TM_ASSERT(!members.empty());
  Membership membership;
  if (founds) {
    membership = {index, std::move(members)};
  } else {
    membership = *membership_;
    ForgetReplaced(members, &membership);
  }
  SetMembership(std::move(membership));
}

void StateMachine::BecomeParent(LogIndex last) {
  TM_ASSERT(!copying_ && last >= last_applied_);
  history_.AddParent({history_.cluster(), last});
  writers_ = Writers(WriterLimits());
}

void StateMachine::SetMembership(Membership membership) {
  membership_hash_ = membership == Membership() ? 0 : HashMembership(membership);
  membership_ = std::move(membership);
}

std::optional<std::string_view> StateMachine::Get(std::string_view key) const {
  CheckBase();
  return data_.Get(key);
}

size_t StateMachine::size() const {
  CheckBase();
  return data_.size();
}

const Writers& StateMachine::writers() const {
  CheckBase();
  return writers_;
}

const History& StateMachine::history() const {
  CheckBase();
  return history_;
}

uint64_t StateMachine::Hash() const {
  CheckBase();
  uint64_t state = history_.Hash(writers_.Hash(data_.hash()));
  for (const Limit one : {Limit::kLine, Limit::kKey, Limit::kValue, Limit::kAnswer}) {
    state = HashStep(state, limits_.Of(one));
  }
  if (versions_) state = HashStep(HashStep(state, versions_->from), versions_->clock_ms);
  if (max_data_bytes() != 0) state = HashStep(state, max_data_bytes());
  if (max_kept_read_bytes() != 0) state = HashStep(HashStep(state, 0), max_kept_read_bytes());
  return HashFinish(HashStep(state, membership_hash_));
}

void StateMachine::CheckBase() const {
  TM_ASSERT(base_ == nullptr || base_->last_applied_ == base_applied_);
}

// Returns the command's stored result, or else executes or refuses the command. A retry gets its
// stored result even if `verdict` rejects its session token.
Outcome StateMachine::Settle(LogIndex index, const Command& command, Verdict verdict) {
  if (const auto* opening = std::get_if<OpenWriter>(&command.operation)) {
    return Outcome{index, writers_.Open(index, *opening)};
  }
  if (const auto* tick = std::get_if<Tick>(&command.operation))
    return Outcome{index, Execute(*tick)};
  const uint64_t operation_hash = HashOperation(command.operation);
  std::optional<Outcome> known = writers_.Lookup(index, command, operation_hash);
  if (known.has_value()) return *std::move(known);
  Outcome outcome{index, verdict == Verdict::kHolds ? Execute(index, command)
                                                    : Result(SessionRefused{verdict})};
  writers_.Remember(command, operation_hash, outcome);
  if (max_kept_read_bytes() != 0) writers_.DropClientsReadsBeyond(max_kept_read_bytes());
  return outcome;
}

Result StateMachine::Execute(LogIndex index, const Command& command) {
  const auto never = [](const OpenWriter& /*opening*/) -> Result {
    TM_ASSERT(false && "it has no id, so Settle sees to it");
    return OpeningVoid{};
  };
  const auto open = [&](const OpenClient& one) { return writers_.OpenClient(index, one); };
  const auto decide = [&](const Fate& fate) -> Result {
    return writers_.Decide(index, command.id.name(), fate);
  };
  const auto change = [&](const ChangeMember& one) {
    Membership membership = *membership_;
    Result result = kv::Execute(index, one, &membership);
    SetMembership(std::move(membership));
    return result;
  };
  const auto others = [&](const auto& operation) { return Execute(operation); };
  return std::visit(Overloaded{never, open, decide, change, others}, command.operation);
}

Result StateMachine::Execute(const Write& write) {
  if (auto beyond = BeyondToPut(write.key, write.value.size(), limits_)) return *beyond;
  if (!write.condition.empty()) {
    if (const auto mismatch = Violated(write.key, write.condition)) return *mismatch;
  }
  if (ExceedsDataLimit(write.key, write.value)) return DataFull{max_data_bytes()};
  Put(write.key, write.value, write.ttl_ms.value_or(0));
  return Done{};
}

Result StateMachine::Execute(const Cas& cas) {
  if (auto beyond = BeyondToPut(cas.key, cas.to.size(), limits_)) return *beyond;
  const std::optional<std::string_view> current = data_.Get(cas.key);
  if (!current.has_value() && !cas.create_if_not_exists) return KeyMissing{};
  if (current.has_value() && *current != cas.from) return CasMismatch{Quote(*current)};
  if (ExceedsDataLimit(cas.key, cas.to)) return DataFull{max_data_bytes()};
  Put(cas.key, cas.to);
  return Done{};
}

Result StateMachine::Execute(const Delete& deletion) {
  if (!deletion.condition.empty()) {
    if (const auto mismatch = Violated(deletion.key, deletion.condition)) return *mismatch;
  }
  if (!data_.Erase(deletion.key)) return KeyMissing{};
  NoteChange(deletion.key, Change::Kind::kDelete);
  return Done{};
}

// Sets the data size limit. Does nothing before key versions are enabled, because snapshots cannot
// store the limit until then. Only a faulty peer would send it that early.
Result StateMachine::Execute(const SetLimit& limit) {
  if (versions_) versions_->max_data_bytes = limit.max_data_bytes;
  return Done{};
}

Result StateMachine::Execute(const protocol::LimitKeptReads& limit) {
  if (versions_) versions_->max_kept_read_bytes = limit.max_bytes;
  return Done{};
}

// A write that does not grow the data is allowed even if the data already exceeds the limit.
bool StateMachine::ExceedsDataLimit(int64_t growth) const {
  if (max_data_bytes() == 0 || growth <= 0) return false;
  return data_bytes() + static_cast<uint64_t>(growth) > max_data_bytes();
}

bool StateMachine::ExceedsDataLimit(std::string_view key, std::string_view value) const {
  if (max_data_bytes() == 0) return false;  // no limit, so skip the key lookup
  const std::optional<std::string_view> before = data_.Get(key);
  return ExceedsDataLimit(
      GrowthOf(key, before ? std::optional(before->size()) : std::nullopt, value.size()));
}

// Below feature level kLevelOfVersions, stores the key without a version, because snapshots of that
// level have none.
void StateMachine::Put(std::string_view key, std::string_view text, uint64_t ttl_ms) {
  const KeyVersion version = versions_ ? KeyVersion{last_applied_, ttl_ms, 0} : KeyVersion();
  if (data_.Put(key, text, version) != last_applied_) NoteChange(key, Change::Kind::kWrite);
}

void StateMachine::NoteChange(std::string_view key, Change::Kind kind) {
  if (base_ != nullptr || !versions_) return;
  if (changes_ == changed_.size()) changed_.emplace_back();
  ChangedKey& change = changed_[changes_++];
  change.key.clear();
  change.key.append(key);
  change.kind = kind;
  change.base = change.base_bytes = 0;
}

}  // namespace tidemark::kv
