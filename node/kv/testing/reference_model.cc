#include "node/kv/testing/reference_model.h"

#include <algorithm>
#include <optional>
#include <string>
#include <variant>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/kv/writers/outcome_table.h"

namespace tidemark::kv {

using protocol::AddRefused;
using protocol::ApplyResult;
using protocol::Cancelled;
using protocol::CasMismatch;
using protocol::ChangeMember;
using protocol::Command;
using protocol::CommandResult;
using protocol::ComputeWriteTag;
using protocol::DataFull;
using protocol::Done;
using protocol::Fate;
using protocol::IndexMismatch;
using protocol::KeyMissing;
using protocol::LogIndex;
using protocol::MemberRefused;
using protocol::NotAList;
using protocol::Outcome;
using protocol::OutcomeForgotten;
using protocol::ReadsForgotten;
using protocol::RegisterClient;
using protocol::Registered;
using protocol::RegisterWriter;
using protocol::RegistrationOutdated;
using protocol::SeqReused;
using protocol::Session;
using protocol::SessionRefused;
using protocol::SetLimit;
using protocol::TaggedWriteName;
using protocol::Tick;
using protocol::TooLarge;
using protocol::TxnDone;
using protocol::TxnOp;
using protocol::Verdict;
using protocol::WriteFate;
using protocol::WriteId;
using protocol::WriteName;
using protocol::WriterClosed;

namespace {

WriteFate::Refusal RefusalFor(Verdict verdict) {
  switch (verdict) {
    case Verdict::kOtherCluster:
      return WriteFate::Refusal::kOtherCluster;
    case Verdict::kFromFuture:
      return WriteFate::Refusal::kFromFuture;
    case Verdict::kLostHistory:
      return WriteFate::Refusal::kLostHistory;
    case Verdict::kValid:
      break;
  }
  TM_ASSERT(false && "a session that holds is not refused");
  return WriteFate::Refusal::kNone;
}

WriteFate ExpectedFate(const Outcome& outcome) {
  const WriteFate committed_fate{WriteFate::Kind::kCommitted, outcome.index};
  const auto refused_fate = [](WriteFate::Refusal reason) {
    return WriteFate{WriteFate::Kind::kRefused, 0, reason};
  };
  const auto unreachable = [&] {
    TM_ASSERT(false && "that is not kept");
    return committed_fate;
  };
  return std::visit(
      Overloaded{
          [&](const Done&) { return committed_fate; },
          [&](const TxnDone&) { return committed_fate; },
          [&](const Registered&) { return committed_fate; },
          [&](const WriteFate&) { return committed_fate; },
          [&](const ReadsForgotten&) { return committed_fate; },
          [](const Cancelled&) { return WriteFate{WriteFate::Kind::kCancelled}; },
          [&](const KeyMissing&) { return refused_fate(WriteFate::Refusal::kKeyMissing); },
          [&](const CasMismatch&) { return refused_fate(WriteFate::Refusal::kCasMismatch); },
          [&](const IndexMismatch&) { return refused_fate(WriteFate::Refusal::kIndexMismatch); },
          [&](const NotAList&) { return refused_fate(WriteFate::Refusal::kNotAList); },
          [&](const AddRefused& result) {
            return refused_fate(result.overflows ? WriteFate::Refusal::kOverflow
                                                 : WriteFate::Refusal::kNotAnInteger);
          },
          [&](const TooLarge&) { return refused_fate(WriteFate::Refusal::kTooLarge); },
          [&](const DataFull&) { return refused_fate(WriteFate::Refusal::kDataFull); },
          [&](const MemberRefused&) { return refused_fate(WriteFate::Refusal::kMembership); },
          [&](const SessionRefused& result) { return refused_fate(RefusalFor(result.verdict)); },
          [&](const RegistrationOutdated&) { return unreachable(); },
          [&](const WriterClosed&) { return unreachable(); },
          [&](const OutcomeForgotten&) { return unreachable(); },
          [&](const SeqReused&) { return unreachable(); }},
      outcome.result);
}

}  // namespace

ApplyResult ReferenceModel::Apply(LogIndex index, const Command& command) {
  BeginEntry(index);
  const Verdict verdict =
      command.session.has_value() ? ValidateToken(*command.session, index - 1) : Verdict::kValid;
  ApplyResult apply_result{DeduplicateAndExecute(index, command, verdict), std::nullopt};
  const TermAndStamp& entry_term = terms_by_index_[index];
  if (verdict == Verdict::kValid && entry_term.term != 0) {
    apply_result.session = Session{cluster_, index, entry_term.term, entry_term.stamp};
  }
  return apply_result;
}

void ReferenceModel::BeginTerm(LogIndex index, uint64_t term, uint32_t stamp) {
  BeginEntry(index);
  terms_by_index_[index] = TermAndStamp{term, stamp};
}

void ReferenceModel::Configure(LogIndex index, uint32_t cluster, const Limits& limits) {
  BeginEntry(index);
  cluster_ = cluster;
  cluster_limits_ = limits;
}

void ReferenceModel::ConfigureMembers(LogIndex index, const std::vector<TargetMember>& members,
                                      bool is_bootstrap) {
  std::map<std::string, TargetMember> raft_members;
  for (const TargetMember& member : members) raft_members[member.node] = member;
  if (is_bootstrap) {
    members_ = raft_members;
    membership_changed_at_ = index;
    return;
  }
  const std::map<std::string, TargetMember> old_members = members_;
  for (const auto& [node, member] : old_members) {
    if (!raft_members.contains(node) && raft_members.contains(member.replaced_by)) {
      members_.erase(node);
    }
  }
}

Membership ReferenceModel::membership() const {
  Membership membership{membership_changed_at_, {}};
  for (const auto& [node, member] : members_) membership.members.push_back(member);
  return membership;
}

// Makes the change, and takes it back if that has led to something impossible.
CommandResult ReferenceModel::ChangeMembers(LogIndex index, const ChangeMember& change) {
  using Kind = ChangeMember::Kind;
  using Cause = MemberRefused::Cause;
  if (change.if_changed_at != 0 && change.if_changed_at != membership_changed_at_) {
    return MemberRefused{Cause::kChangedSince};
  }
  const bool is_member = members_.contains(change.node);
  if (change.kind != Kind::kAdd && !is_member) return MemberRefused{Cause::kNotMember};
  std::map<std::string, TargetMember> members = members_;
  if (change.kind == Kind::kAdd || change.kind == Kind::kReplace) {
    const bool is_replacement = change.kind == Kind::kReplace;
    const std::string& new_node = is_replacement ? change.replacement : change.node;
    if (members.contains(new_node)) return MemberRefused{Cause::kAlreadyMember};
    if (members.size() == kMaxMembers) return MemberRefused{Cause::kTooManyMembers};
    const MemberRole role = is_replacement ? members[change.node].role : change.role;
    members[new_node] =
        TargetMember{new_node, role, change.peer_address, change.client_address, ""};
    for (auto& [node, member] : members) {
      if (is_replacement && member.replaced_by == change.node) {
        member.replaced_by = change.replacement;
      }
    }
    if (is_replacement) members[change.node].replaced_by = change.replacement;
  }
  if (change.kind == Kind::kPromote) members[change.node].role = MemberRole::kVoter;
  if (change.kind == Kind::kDemote) members[change.node].role = MemberRole::kLearner;
  if (change.kind == Kind::kRemove) {
    members.erase(change.node);
    for (auto& [node, member] : members) {
      if (member.replaced_by == change.node) member.replaced_by = "";
    }
  }
  const bool removes_voter = change.kind == Kind::kRemove || change.kind == Kind::kDemote;
  size_t voter_count = 0;
  for (const auto& [node, member] : members) {
    voter_count += member.role == MemberRole::kVoter && member.replaced_by.empty() ? 1 : 0;
  }
  if (removes_voter && voter_count == 0) return MemberRefused{Cause::kLastVoter};
  members_ = members;
  membership_changed_at_ = index;
  return Done{};
}

void ReferenceModel::BeginEntry(LogIndex index) {
  changed_keys_.clear();
  if (terms_by_index_.empty()) terms_by_index_.emplace_back();
  while (terms_by_index_.size() <= index) terms_by_index_.push_back(terms_by_index_.back());
}

Verdict ReferenceModel::ValidateToken(const Session& session, LogIndex last_applied) const {
  if (session.cluster != cluster_) return Verdict::kOtherCluster;
  if (session.index > last_applied) return Verdict::kFromFuture;
  const TermAndStamp& token_term = terms_by_index_[session.index];
  if (session.index == 0 || token_term.term == 0) return Verdict::kLostHistory;
  if (token_term.term != session.term || token_term.stamp != session.stamp) {
    return Verdict::kLostHistory;
  }
  return Verdict::kValid;
}

Outcome ReferenceModel::DeduplicateAndExecute(LogIndex index, const Command& command,
                                              Verdict verdict) {
  if (const auto* registration = std::get_if<RegisterWriter>(&command.operation)) {
    return Outcome{index, RegisterNodeWriter(index, *registration)};
  }
  if (const auto* tick = std::get_if<Tick>(&command.operation)) {
    AdvanceTime(tick->elapsed_ms);
    return Outcome{index, Done{}};
  }
  const std::optional<Outcome> stored_outcome = Deduplicate(index, command);
  if (stored_outcome.has_value()) return *stored_outcome;
  Outcome outcome{index, SessionRefused{verdict}};
  if (verdict == Verdict::kValid) outcome.result = Execute(index, command);
  StoreOutcome(command.id.name(), StoredOutcome{command.operation, outcome});
  while (max_kept_read_bytes_ != 0 && ClientTxnReadBytes() > max_kept_read_bytes_) {
    OldestOutcomeWithReads(/*is_client=*/true)->outcome.result = ReadsForgotten{};
  }
  return outcome;
}

CommandResult ReferenceModel::RegisterNodeWriter(LogIndex index,
                                                 const RegisterWriter& registration) {
  for (ModelWriter& writer : writers_) {
    const bool is_same_incarnation = !writer.is_client &&
                                     writer.registration.node == registration.node &&
                                     writer.registration.incarnation == registration.incarnation;
    if (is_same_incarnation && writer.registration.number >= registration.number) {
      return RegistrationOutdated{};
    }
    if (!is_same_incarnation) continue;
    writer.is_closed = true;
    for (auto& [seq, stored] : writer.outcomes) {
      if (HasReadResults(stored)) stored.outcome.result = ReadsForgotten{};
    }
  }
  AddWriter(index, false, registration);
  return Registered{};
}

void ReferenceModel::AddWriter(LogIndex index, bool is_client, const RegisterWriter& registration) {
  ModelWriter writer;
  writer.index = index;
  writer.is_client = is_client;
  writer.registration = registration;
  writers_.push_back(writer);
  const size_t max_writers = is_client ? limits_.max_client_writers : limits_.max_node_writers;
  if (WriterCount(is_client) > max_writers) EvictWriter(OldestWriter(is_client)->index);
}

std::optional<Outcome> ReferenceModel::Deduplicate(LogIndex index, const Command& command) {
  const WriteId& id = command.id;
  ModelWriter* writer = FindWriter(id.writer);
  if (writer == nullptr || writer->is_client != command.has_client_write_id ||
      writer->registration.secret != id.secret) {
    return Outcome{index, OutcomeForgotten{}};
  }
  const auto stored = writer->outcomes.find(id.seq);
  if (stored != writer->outcomes.end() && stored->second.operation.has_value() &&
      *stored->second.operation != command.operation) {
    return Outcome{index, SeqReused{}};
  }
  writer->first_unanswered_seqs.push_back(id.first_unanswered);
  std::erase_if(writer->outcomes,
                [&](const auto& entry) { return writer->IsDropped(entry.first); });
  if (writer->IsDropped(id.seq)) return Outcome{index, OutcomeForgotten{}};
  if (writer->outcomes.contains(id.seq)) return writer->outcomes.at(id.seq).outcome;
  if (writer->is_closed) return Outcome{index, WriterClosed{}};
  return std::nullopt;
}

CommandResult ReferenceModel::Execute(LogIndex index, const Command& command) {
  if (const auto* registration = std::get_if<RegisterClient>(&command.operation)) {
    AddWriter(index, true, RegisterWriter{.secret = registration->secret});
    return Registered{};
  }
  if (const auto* fate = std::get_if<Fate>(&command.operation)) {
    return ResolveFate(index, command.id.name(), fate->write_id);
  }
  if (const auto* change = std::get_if<ChangeMember>(&command.operation)) {
    return ChangeMembers(index, *change);
  }
  if (const auto* limit = std::get_if<SetLimit>(&command.operation)) {
    if (has_versions_) max_data_bytes_ = limit->max_data_bytes;
    return Done{};
  }
  if (const auto* limit = std::get_if<protocol::LimitKeptReads>(&command.operation)) {
    if (has_versions_) max_kept_read_bytes_ = limit->max_bytes;
    return Done{};
  }
  return ChangeKeys(command.operation);
}

WriteFate ReferenceModel::ResolveFate(LogIndex index, const WriteName& asking_id,
                                      const TaggedWriteName& tagged_id) {
  const WriteName target = tagged_id.name();
  ModelWriter* writer = FindWriter(target.writer);
  if (writer == nullptr) return {WriteFate::Kind::kUnknown};
  if (tagged_id.tag != ComputeWriteTag(writer->registration.secret, target.writer, target.seq)) {
    return {WriteFate::Kind::kUnknown};
  }
  if (writer->IsDropped(target.seq) || asking_id == target) return {WriteFate::Kind::kUnknown};
  if (writer->outcomes.contains(target.seq)) {
    return ExpectedFate(writer->outcomes.at(target.seq).outcome);
  }
  if (!writer->is_closed) {
    StoreOutcome(target, StoredOutcome{std::nullopt, Outcome{index, Cancelled{}}});
  }
  return {WriteFate::Kind::kCancelled};
}

void ReferenceModel::StoreOutcome(const WriteName& name, const StoredOutcome& stored) {
  ModelWriter* writer = FindWriter(name.writer);
  if (writer == nullptr || writer->IsDropped(name.seq)) return;
  writer->outcomes[name.seq] = stored;
  if (writer->outcomes.size() > limits_.max_outcomes_per_writer) writer->DropLowest();
  EvictToByteLimit(name);
}

void ReferenceModel::EvictToByteLimit(const WriteName& name) {
  const bool is_client = FindWriter(name.writer)->is_client;
  while (TotalOutcomeBytes(is_client) > limits_.max_outcome_bytes) {
    if (StoredOutcome* with_reads = OldestOutcomeWithReads(is_client)) {
      with_reads->outcome.result = ReadsForgotten{};
      continue;
    }
    ModelWriter* oldest = OldestWriter(is_client);
    if (oldest->index == name.writer) {
      oldest->DropLowest();
    } else {
      EvictWriter(oldest->index);
    }
  }
}

ReferenceModel::ModelWriter* ReferenceModel::FindWriter(LogIndex index) {
  for (ModelWriter& writer : writers_) {
    if (writer.index == index) return &writer;
  }
  return nullptr;
}

ReferenceModel::ModelWriter* ReferenceModel::OldestWriter(bool is_client) {
  for (ModelWriter& writer : writers_) {
    if (writer.is_client == is_client) return &writer;
  }
  TM_ASSERT(false && "there is none");
  return nullptr;
}

ReferenceModel::StoredOutcome* ReferenceModel::OldestOutcomeWithReads(bool is_client) {
  StoredOutcome* oldest = nullptr;
  for (ModelWriter& writer : writers_) {
    if (writer.is_client != is_client) continue;
    for (auto& [seq, stored] : writer.outcomes) {
      if (!HasReadResults(stored)) continue;
      if (oldest == nullptr || stored.outcome.index < oldest->outcome.index) oldest = &stored;
    }
  }
  return oldest;
}

size_t ReferenceModel::ClientTxnReadBytes() const {
  size_t bytes = 0;
  for (const ModelWriter& writer : writers_) {
    for (const auto& [seq, stored] : writer.outcomes) {
      if (!writer.is_client || !HasReadResults(stored)) continue;
      bytes +=
          OutcomeBytes(stored.outcome) - OutcomeBytes({stored.outcome.index, ReadsForgotten{}});
    }
  }
  return bytes;
}

size_t ReferenceModel::WriterCount(bool is_client) const {
  size_t count = 0;
  for (const ModelWriter& writer : writers_) count += writer.is_client == is_client ? 1 : 0;
  return count;
}

size_t ReferenceModel::TotalOutcomeBytes(bool is_client) const {
  size_t sum = 0;
  for (const ModelWriter& writer : writers_) {
    if (writer.is_client != is_client) continue;
    for (const auto& [seq, stored] : writer.outcomes) {
      // What a transaction has done is in the command. Only what it has read needs room.
      const bool is_txn = std::holds_alternative<TxnDone>(stored.outcome.result);
      sum += OutcomeBytes(is_txn && !HasReadResults(stored) ? Outcome{} : stored.outcome);
    }
  }
  return sum;
}

void ReferenceModel::EvictWriter(LogIndex index) {
  std::erase_if(writers_, [index](const ModelWriter& writer) { return writer.index == index; });
}

bool ReferenceModel::HasReadResults(const StoredOutcome& stored) {
  const auto* txn = std::get_if<TxnDone>(&stored.outcome.result);
  if (txn == nullptr) return false;
  return std::ranges::any_of(txn->ops, [](const TxnOp& op) {
    using Kind = TxnOp::Kind;
    return op.kind != Kind::kWrite && op.kind != Kind::kWriteKeepTtl && op.kind != Kind::kAppend &&
           op.kind != Kind::kIfIndex;
  });
}

bool ReferenceModel::ModelWriter::IsDropped(uint64_t seq) const {
  return std::ranges::any_of(first_unanswered_seqs,
                             [seq](uint64_t first_unanswered) { return seq < first_unanswered; }) ||
         std::ranges::any_of(dropped_seqs,
                             [seq](uint64_t dropped_seq) { return seq <= dropped_seq; });
}

void ReferenceModel::ModelWriter::DropLowest() {
  dropped_seqs.push_back(outcomes.begin()->first);
  outcomes.erase(outcomes.begin());
}

}  // namespace tidemark::kv
