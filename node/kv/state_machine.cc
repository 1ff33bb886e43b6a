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
using protocol::CommandResult;
using protocol::DataFull;
using protocol::Delete;
using protocol::Done;
using protocol::Fate;
using protocol::KeyMissing;
using protocol::LogIndex;
using protocol::Outcome;
using protocol::ReadsForgotten;
using protocol::RegisterClient;
using protocol::RegisterWriter;
using protocol::RegistrationOutdated;
using protocol::SessionRefused;
using protocol::SetLimit;
using protocol::Tick;
using protocol::Verdict;
using protocol::Write;
using protocol::WriteId;

StateMachine::StateMachine(const StateMachine* base)
    : Keyspace(base),
      base_(base),
      base_applied_at_fork_(base->last_applied_),
      writers_(&base->writers_),
      membership_(base->membership_),
      membership_hash_(base->membership_hash_),
      last_applied_(base->last_applied_) {
  TM_ASSERT(base->base_ == nullptr);
}

void StateMachine::BeginEntry(LogIndex index) {
  AssertBaseUnchanged();
  last_applied_ = index;
  if (changed_key_count_ > 1) changed_keys_.resize(1);
  changed_key_count_ = 0;
  extra_work_ = 0;
}

ApplyResult StateMachine::Apply(LogIndex index, const Command& command) {
  TM_ASSERT(index > last_applied_);
  BeginEntry(index);
  const Verdict verdict = command.session.has_value()
                              ? history_.ValidateToken(*command.session, index - 1)
                              : Verdict::kValid;
  ApplyResult apply_result{DeduplicateAndExecute(index, command, verdict), std::nullopt};
  if (verdict == Verdict::kValid && !history_.empty()) {
    apply_result.session = history_.TokenAt(index);
  }
  return apply_result;
}

const OutcomeTable::StoredOutcome* StateMachine::FindStoredOutcome(const WriteId& id,
                                                                   bool is_client) const {
  AssertBaseUnchanged();
  const Writer* writer = writers_.WriterSetFor(is_client).Find(id.writer);
  if (writer == nullptr || writer->registration.secret != id.secret) return nullptr;
  return writer->outcomes.IsDropped(id.seq) ? nullptr : writer->outcomes.Find(id.seq);
}

std::optional<ApplyResult> StateMachine::FindStoredResult(const Command& command) const {
  const OutcomeTable::StoredOutcome* stored =
      FindStoredOutcome(command.id, command.has_client_write_id);
  if (stored == nullptr) return std::nullopt;
  const uint64_t operation_hash = HashOperation(command.operation);
  if (stored->operation_hash.value_or(operation_hash) != operation_hash) return std::nullopt;
  Outcome outcome = writers_.WriterSetFor(command.has_client_write_id)
                        .OutcomeForRetry(*stored, command.operation);
  // If the values that the transaction read have been evicted, the stored result is incomplete, so
  // return none. The requesting node gets them when it applies the original log entry.
  if (std::holds_alternative<ReadsForgotten>(outcome.result)) return std::nullopt;
  const Verdict verdict = command.session.has_value()
                              ? history_.ValidateToken(*command.session, last_applied_)
                              : Verdict::kValid;
  // Return no result if the retry's session token is newer than this state, because the reply must
  // carry a token at least as new. A stored SessionRefused needs no token, so it is exempt.
  const bool is_session_refused = std::holds_alternative<SessionRefused>(outcome.result);
  if (verdict == Verdict::kFromFuture && !is_session_refused) return std::nullopt;
  ApplyResult apply_result{std::move(outcome), std::nullopt};
  if (verdict == Verdict::kValid && !history_.empty()) {
    apply_result.session = history_.TokenAt(last_applied_);
  }
  return apply_result;
}

void StateMachine::BeginTerm(LogIndex index, uint64_t term, uint32_t stamp) {
  TM_ASSERT(index >= last_applied_);
  BeginEntry(index);
  history_.BeginTerm(index, term, stamp);
}

void StateMachine::Configure(LogIndex index, uint32_t cluster, const Limits& limits) {
  TM_ASSERT(index >= last_applied_);
  BeginEntry(index);
  history_.SetCluster(cluster);
  limits_ = limits;
}

void StateMachine::ConfigureMembers(LogIndex index, std::vector<TargetMember> members,
                                    bool is_bootstrap) {
  AssertBaseUnchanged();
  TM_ASSERT(index == last_applied_);
  TM_ASSERT(!members.empty());
  Membership membership;
  if (is_bootstrap) {
    membership = {index, std::move(members)};
  } else {
    membership = *membership_;
    RemoveReplacedMembers(members, &membership);
  }
  SetMembership(std::move(membership));
}

void StateMachine::PrepareForNewCluster(LogIndex last_index) {
  TM_ASSERT(!is_snapshotting_ && last_index >= last_applied_);
  history_.AddParent({history_.cluster(), last_index});
  writers_ = WriterRegistry(WriterLimits());
}

void StateMachine::SetMembership(Membership membership) {
  membership_hash_ = membership == Membership() ? 0 : HashMembership(membership);
  membership_ = std::move(membership);
}

std::optional<std::string_view> StateMachine::Get(std::string_view key) const {
  AssertBaseUnchanged();
  return data_.Get(key);
}

size_t StateMachine::size() const {
  AssertBaseUnchanged();
  return data_.size();
}

const WriterRegistry& StateMachine::writers() const {
  AssertBaseUnchanged();
  return writers_;
}

const TermHistory& StateMachine::history() const {
  AssertBaseUnchanged();
  return history_;
}

uint64_t StateMachine::Hash() const {
  AssertBaseUnchanged();
  uint64_t state = history_.Hash(writers_.Hash(data_.hash()));
  for (const Limit limit : {Limit::kLine, Limit::kKey, Limit::kValue, Limit::kAnswer}) {
    state = HashStep(state, limits_.BytesFor(limit));
  }
  if (versioning_) {
    state = HashStep(HashStep(state, versioning_->enabled_at_index), versioning_->clock_ms);
  }
  if (max_data_bytes() != 0) state = HashStep(state, max_data_bytes());
  if (max_kept_read_bytes() != 0) state = HashStep(HashStep(state, 0), max_kept_read_bytes());
  return HashFinish(HashStep(state, membership_hash_));
}

void StateMachine::AssertBaseUnchanged() const {
  TM_ASSERT(base_ == nullptr || base_->last_applied_ == base_applied_at_fork_);
}

// Returns the command's stored result, or else executes or refuses the command. A retry gets its
// stored result even if `verdict` rejects its session token.
Outcome StateMachine::DeduplicateAndExecute(LogIndex index, const Command& command,
                                            Verdict verdict) {
  if (const auto* registration = std::get_if<RegisterWriter>(&command.operation)) {
    return Outcome{index, writers_.RegisterNodeWriter(index, *registration)};
  }
  if (const auto* tick = std::get_if<Tick>(&command.operation)) {
    return Outcome{index, Execute(*tick)};
  }
  const uint64_t operation_hash = HashOperation(command.operation);
  std::optional<Outcome> stored_outcome = writers_.Deduplicate(index, command, operation_hash);
  if (stored_outcome.has_value()) return *std::move(stored_outcome);
  Outcome outcome{index, verdict == Verdict::kValid ? Execute(index, command)
                                                    : CommandResult(SessionRefused{verdict})};
  writers_.StoreOutcome(command, operation_hash, outcome);
  if (max_kept_read_bytes() != 0) writers_.TrimClientTxnReads(max_kept_read_bytes());
  return outcome;
}

CommandResult StateMachine::Execute(LogIndex index, const Command& command) {
  const auto unreachable = [](const RegisterWriter& /*registration*/) -> CommandResult {
    TM_ASSERT(false && "it has no id, so DeduplicateAndExecute handles it");
    return RegistrationOutdated{};
  };
  const auto register_client = [&](const RegisterClient& request) {
    return writers_.RegisterClientWriter(index, request);
  };
  const auto resolve_fate = [&](const Fate& fate) -> CommandResult {
    return writers_.ResolveFate(index, command.id.name(), fate);
  };
  const auto change_member = [&](const ChangeMember& request) {
    Membership membership = *membership_;
    CommandResult result = kv::ApplyMemberChange(index, request, &membership);
    SetMembership(std::move(membership));
    return result;
  };
  const auto execute_other = [&](const auto& operation) { return Execute(operation); };
  return std::visit(
      Overloaded{unreachable, register_client, resolve_fate, change_member, execute_other},
      command.operation);
}

CommandResult StateMachine::Execute(const Write& write) {
  if (auto too_large = CheckPutLimits(write.key, write.value.size(), limits_)) return *too_large;
  if (!write.condition.empty()) {
    if (const auto mismatch = FindFailedCondition(write.key, write.condition)) return *mismatch;
  }
  if (ExceedsDataLimit(write.key, write.value)) return DataFull{max_data_bytes()};
  Put(write.key, write.value, write.ttl_ms.value_or(0));
  return Done{};
}

CommandResult StateMachine::Execute(const Cas& cas) {
  if (auto too_large = CheckPutLimits(cas.key, cas.to.size(), limits_)) return *too_large;
  const std::optional<std::string_view> current_value = data_.Get(cas.key);
  if (!current_value.has_value() && !cas.create_if_not_exists) return KeyMissing{};
  if (current_value.has_value() && *current_value != cas.from) {
    return CasMismatch{Abbreviate(*current_value)};
  }
  if (ExceedsDataLimit(cas.key, cas.to)) return DataFull{max_data_bytes()};
  Put(cas.key, cas.to);
  return Done{};
}

CommandResult StateMachine::Execute(const Delete& deletion) {
  if (!deletion.condition.empty()) {
    if (const auto mismatch = FindFailedCondition(deletion.key, deletion.condition)) {
      return *mismatch;
    }
  }
  if (!data_.Erase(deletion.key)) return KeyMissing{};
  RecordChange(deletion.key, Change::Kind::kDelete);
  return Done{};
}

// Sets the data size limit. Does nothing before key versions are enabled, because snapshots cannot
// store the limit until then. Only a faulty peer would send it that early.
CommandResult StateMachine::Execute(const SetLimit& limit) {
  if (versioning_) versioning_->max_data_bytes = limit.max_data_bytes;
  return Done{};
}

CommandResult StateMachine::Execute(const protocol::LimitKeptReads& limit) {
  if (versioning_) versioning_->max_kept_read_bytes = limit.max_bytes;
  return Done{};
}

// A write that does not grow the data is allowed even if the data already exceeds the limit.
bool StateMachine::ExceedsDataLimit(int64_t growth_bytes) const {
  if (max_data_bytes() == 0 || growth_bytes <= 0) return false;
  return data_bytes() + static_cast<uint64_t>(growth_bytes) > max_data_bytes();
}

bool StateMachine::ExceedsDataLimit(std::string_view key, std::string_view value) const {
  if (max_data_bytes() == 0) return false;  // no limit, so skip the key lookup
  const std::optional<std::string_view> old_value = data_.Get(key);
  return ExceedsDataLimit(DataGrowthBytes(
      key, old_value ? std::optional(old_value->size()) : std::nullopt, value.size()));
}

// Below feature level kKeyVersionsLevel, stores the key without a version, because snapshots of
// that level have none.
void StateMachine::Put(std::string_view key, std::string_view value, uint64_t ttl_ms) {
  const KeyVersion version = versioning_ ? KeyVersion{last_applied_, ttl_ms, 0} : KeyVersion();
  if (data_.Put(key, value, version) != last_applied_) RecordChange(key, Change::Kind::kWrite);
}

void StateMachine::RecordChange(std::string_view key, Change::Kind kind) {
  if (base_ != nullptr || !versioning_) return;
  if (changed_key_count_ == changed_keys_.size()) changed_keys_.emplace_back();
  ChangedKey& change = changed_keys_[changed_key_count_++];
  change.key.clear();
  change.key.append(key);
  change.kind = kind;
  change.base_mod_index = change.base_bytes = 0;
}

}  // namespace tidemark::kv
