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
using protocol::DataFull;
using protocol::Done;
using protocol::Fate;
using protocol::Fated;
using protocol::IndexMismatch;
using protocol::KeyMissing;
using protocol::LogIndex;
using protocol::MemberRefused;
using protocol::NotAList;
using protocol::OpenClient;
using protocol::Opened;
using protocol::OpeningVoid;
using protocol::OpenWriter;
using protocol::Outcome;
using protocol::OutcomeForgotten;
using protocol::ReadsForgotten;
using protocol::Result;
using protocol::SeqReused;
using protocol::Session;
using protocol::SessionRefused;
using protocol::SetLimit;
using protocol::TaggedWriteName;
using protocol::TagOf;
using protocol::Tick;
using protocol::TooLarge;
using protocol::TxnDone;
using protocol::TxnOp;
using protocol::Verdict;
using protocol::WriteId;
using protocol::WriteName;
using protocol::WriterClosed;

namespace {

Fated::Refusal WhyRefused(Verdict verdict) {
  switch (verdict) {
    case Verdict::kOtherCluster:
      return Fated::Refusal::kOtherCluster;
    case Verdict::kFromFuture:
      return Fated::Refusal::kFromFuture;
    case Verdict::kLostHistory:
      return Fated::Refusal::kLostHistory;
    case Verdict::kHolds:
      break;
  }
  TM_ASSERT(false && "a session that holds is not refused");
  return Fated::Refusal::kNone;
}

Fated Emit(const Outcome& outcome) {
  const Fated committed{Fated::Kind::kCommitted, outcome.index};
  const auto refused = [](Fated::Refusal why) { return Fated{Fated::Kind::kRefused, 0, why}; };
  const auto never = [&] {
    TM_ASSERT(false && "that is not kept");
    return committed;
  };
  return std::visit(
      Overloaded{[&](const Done&) { return committed; }, [&](const TxnDone&) { return committed; },
                 [&](const Opened&) { return committed; }, [&](const Fated&) { return committed; },
                 [&](const ReadsForgotten&) { return committed; },
                 [](const Cancelled&) { return Fated{Fated::Kind::kCancelled}; },
                 [&](const KeyMissing&) { return refused(Fated::Refusal::kKeyMissing); },
                 [&](const CasMismatch&) { return refused(Fated::Refusal::kCasMismatch); },
                 [&](const IndexMismatch&) { return refused(Fated::Refusal::kIndexMismatch); },
                 [&](const NotAList&) { return refused(Fated::Refusal::kNotAList); },
                 [&](const AddRefused& one) {
                   return refused(one.overflows ? Fated::Refusal::kOverflow
                                                : Fated::Refusal::kNotAnInteger);
                 },
                 [&](const TooLarge&) { return refused(Fated::Refusal::kTooLarge); },
                 [&](const DataFull&) { return refused(Fated::Refusal::kDataFull); },
                 [&](const MemberRefused&) { return refused(Fated::Refusal::kMembership); },
                 [&](const SessionRefused& one) { return refused(WhyRefused(one.verdict)); },
                 [&](const OpeningVoid&) { return never(); },
                 [&](const WriterClosed&) { return never(); },
                 [&](const OutcomeForgotten&) { return never(); },
                 [&](const SeqReused&) { return never(); }},
      outcome.result);
}

}  // namespace

ApplyResult ReferenceModel::Apply(LogIndex index, const Command& command) {
  Reach(index);
  const Verdict verdict =
      command.session.has_value() ? Judge(*command.session, index - 1) : Verdict::kHolds;
  ApplyResult applied{Answer(index, command, verdict), std::nullopt};
  const Place& here = places_[index];
  if (verdict == Verdict::kHolds && here.term != 0) {
    applied.session = Session{cluster_, index, here.term, here.stamp};
  }
  return applied;
}

void ReferenceModel::BeginTerm(LogIndex index, uint64_t term, uint32_t stamp) {
  Reach(index);
  places_[index] = Place{term, stamp};
}

void ReferenceModel::Configure(LogIndex index, uint32_t cluster, const Limits& limits) {
  Reach(index);
  cluster_ = cluster;
  cluster_limits_ = limits;
}

void ReferenceModel::ConfigureMembers(LogIndex index, const std::vector<WantedMember>& members,
                                      bool founds) {
  std::map<std::string, WantedMember> configured;
  for (const WantedMember& member : members) configured[member.node] = member;
  if (founds) {
    members_ = configured;
    membership_changed_at_ = index;
    return;
  }
  const std::map<std::string, WantedMember> before = members_;
  for (const auto& [node, member] : before) {
    if (configured.count(node) == 0 && configured.count(member.replaced_by) > 0) {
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
Result ReferenceModel::ChangeMembers(LogIndex index, const ChangeMember& change) {
  using Kind = ChangeMember::Kind;
  using Why = MemberRefused::Why;
  if (change.of != 0 && change.of != membership_changed_at_) {
    return MemberRefused{Why::kChangedSince};
  }
  const bool known = members_.count(change.node) > 0;
  if (change.kind != Kind::kAdd && !known) return MemberRefused{Why::kNoMember};
  std::map<std::string, WantedMember> members = members_;
  if (change.kind == Kind::kAdd || change.kind == Kind::kReplace) {
    const bool replaces = change.kind == Kind::kReplace;
    const std::string& added = replaces ? change.by : change.node;
    if (members.count(added) > 0) return MemberRefused{Why::kIsMember};
    if (members.size() == kMaxMembers) return MemberRefused{Why::kTooMany};
    const MemberRole role = replaces ? members[change.node].role : change.role;
    members[added] = WantedMember{added, role, change.peer_address, change.client_address, ""};
    for (auto& [node, member] : members) {
      if (replaces && member.replaced_by == change.node) member.replaced_by = change.by;
    }
    if (replaces) members[change.node].replaced_by = change.by;
  }
  if (change.kind == Kind::kPromote) members[change.node].role = MemberRole::kVoter;
  if (change.kind == Kind::kDemote) members[change.node].role = MemberRole::kLearner;
  if (change.kind == Kind::kRemove) {
    members.erase(change.node);
    for (auto& [node, member] : members) {
      if (member.replaced_by == change.node) member.replaced_by = "";
    }
  }
  const bool takes = change.kind == Kind::kRemove || change.kind == Kind::kDemote;
  size_t voters = 0;
  for (const auto& [node, member] : members) {
    voters += member.role == MemberRole::kVoter && member.replaced_by.empty() ? 1 : 0;
  }
  if (takes && voters == 0) return MemberRefused{Why::kLastVoter};
  members_ = members;
  membership_changed_at_ = index;
  return Done{};
}

void ReferenceModel::Reach(LogIndex index) {
  changed_.clear();
  if (places_.empty()) places_.emplace_back();
  while (places_.size() <= index) places_.push_back(places_.back());
}

Verdict ReferenceModel::Judge(const Session& session, LogIndex end) const {
  if (session.cluster != cluster_) return Verdict::kOtherCluster;
  if (session.index > end) return Verdict::kFromFuture;
  const Place& place = places_[session.index];
  if (session.index == 0 || place.term == 0) return Verdict::kLostHistory;
  if (place.term != session.term || place.stamp != session.stamp) return Verdict::kLostHistory;
  return Verdict::kHolds;
}

Outcome ReferenceModel::Answer(LogIndex index, const Command& command, Verdict verdict) {
  if (const auto* opening = std::get_if<OpenWriter>(&command.operation)) {
    return Outcome{index, Open(index, *opening)};
  }
  if (const auto* tick = std::get_if<Tick>(&command.operation)) {
    Pass(tick->elapsed_ms);
    return Outcome{index, Done{}};
  }
  const std::optional<Outcome> known = Known(index, command);
  if (known.has_value()) return *known;
  Outcome outcome{index, SessionRefused{verdict}};
  if (verdict == Verdict::kHolds) outcome.result = Execute(index, command);
  Keep(command.id.name(), Kept{command.operation, outcome});
  while (max_kept_read_bytes_ != 0 && BytesOfClientsReads() > max_kept_read_bytes_) {
    OldestReader(/*is_client=*/true)->outcome.result = ReadsForgotten{};
  }
  return outcome;
}

Result ReferenceModel::Open(LogIndex index, const OpenWriter& opening) {
  for (ModelWriter& writer : writers_) {
    const bool same = !writer.is_client && writer.opened_as.node == opening.node &&
                      writer.opened_as.incarnation == opening.incarnation;
    if (same && writer.opened_as.number >= opening.number) return OpeningVoid{};
    if (!same) continue;
    writer.closed = true;
    for (auto& [seq, kept] : writer.kept) {
      if (HasRead(kept)) kept.outcome.result = ReadsForgotten{};
    }
  }
  Add(index, false, opening);
  return Opened{};
}

void ReferenceModel::Add(LogIndex index, bool is_client, const OpenWriter& opened_as) {
  ModelWriter writer;
  writer.index = index;
  writer.is_client = is_client;
  writer.opened_as = opened_as;
  writers_.push_back(writer);
  const size_t max = is_client ? limits_.max_clients : limits_.max_writers;
  if (Count(is_client) > max) Forget(Oldest(is_client)->index);
}

std::optional<Outcome> ReferenceModel::Known(LogIndex index, const Command& command) {
  const WriteId& id = command.id;
  ModelWriter* writer = Find(id.writer);
  if (writer == nullptr || writer->is_client != command.has_clients_id ||
      writer->opened_as.bits != id.key) {
    return Outcome{index, OutcomeForgotten{}};
  }
  const auto kept = writer->kept.find(id.seq);
  if (kept != writer->kept.end() && kept->second.operation.has_value() &&
      *kept->second.operation != command.operation) {
    return Outcome{index, SeqReused{}};
  }
  writer->claims.push_back(id.first_unanswered);
  std::erase_if(writer->kept, [&](const auto& one) { return writer->Gone(one.first); });
  if (writer->Gone(id.seq)) return Outcome{index, OutcomeForgotten{}};
  if (writer->kept.count(id.seq) > 0) return writer->kept.at(id.seq).outcome;
  if (writer->closed) return Outcome{index, WriterClosed{}};
  return std::nullopt;
}

Result ReferenceModel::Execute(LogIndex index, const Command& command) {
  if (const auto* opening = std::get_if<OpenClient>(&command.operation)) {
    Add(index, true, OpenWriter{.bits = opening->bits});
    return Opened{};
  }
  if (const auto* fate = std::get_if<Fate>(&command.operation)) {
    return Decide(index, command.id.name(), fate->of);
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

Fated ReferenceModel::Decide(LogIndex index, const WriteName& own, const TaggedWriteName& told) {
  const WriteName of = told.name();
  ModelWriter* writer = Find(of.writer);
  if (writer == nullptr) return {Fated::Kind::kUnknown};
  if (told.tag != TagOf(writer->opened_as.bits, of.writer, of.seq)) return {Fated::Kind::kUnknown};
  if (writer->Gone(of.seq) || own == of) return {Fated::Kind::kUnknown};
  if (writer->kept.count(of.seq) > 0) return Emit(writer->kept.at(of.seq).outcome);
  if (!writer->closed) Keep(of, Kept{std::nullopt, Outcome{index, Cancelled{}}});
  return {Fated::Kind::kCancelled};
}

void ReferenceModel::Keep(const WriteName& name, const Kept& kept) {
  ModelWriter* writer = Find(name.writer);
  if (writer == nullptr || writer->Gone(name.seq)) return;
  writer->kept[name.seq] = kept;
  if (writer->kept.size() > limits_.max_outcomes) writer->DropLowest();
  MakeRoom(name);
}

void ReferenceModel::MakeRoom(const WriteName& name) {
  const bool is_client = Find(name.writer)->is_client;
  while (Bytes(is_client) > limits_.max_outcome_bytes) {
    if (Kept* reader = OldestReader(is_client)) {
      reader->outcome.result = ReadsForgotten{};
      continue;
    }
    ModelWriter* oldest = Oldest(is_client);
    if (oldest->index == name.writer) {
      oldest->DropLowest();
    } else {
      Forget(oldest->index);
    }
  }
}

ReferenceModel::ModelWriter* ReferenceModel::Find(LogIndex index) {
  for (ModelWriter& writer : writers_) {
    if (writer.index == index) return &writer;
  }
  return nullptr;
}

ReferenceModel::ModelWriter* ReferenceModel::Oldest(bool is_client) {
  for (ModelWriter& writer : writers_) {
    if (writer.is_client == is_client) return &writer;
  }
  TM_ASSERT(false && "there is none");
  return nullptr;
}

ReferenceModel::Kept* ReferenceModel::OldestReader(bool is_client) {
  Kept* oldest = nullptr;
  for (ModelWriter& writer : writers_) {
    if (writer.is_client != is_client) continue;
    for (auto& [seq, kept] : writer.kept) {
      if (!HasRead(kept)) continue;
      if (oldest == nullptr || kept.outcome.index < oldest->outcome.index) oldest = &kept;
    }
  }
  return oldest;
}

size_t ReferenceModel::BytesOfClientsReads() const {
  size_t bytes = 0;
  for (const ModelWriter& writer : writers_) {
    for (const auto& [seq, kept] : writer.kept) {
      if (!writer.is_client || !HasRead(kept)) continue;
      bytes += OutcomeBytes(kept.outcome) - OutcomeBytes({kept.outcome.index, ReadsForgotten{}});
    }
  }
  return bytes;
}

size_t ReferenceModel::Count(bool is_client) const {
  size_t count = 0;
  for (const ModelWriter& writer : writers_) count += writer.is_client == is_client ? 1 : 0;
  return count;
}

size_t ReferenceModel::Bytes(bool is_client) const {
  size_t sum = 0;
  for (const ModelWriter& writer : writers_) {
    if (writer.is_client != is_client) continue;
    for (const auto& [seq, kept] : writer.kept) {
      // What a transaction has done is in the command. Only what it has read needs room.
      const bool is_txn = std::holds_alternative<TxnDone>(kept.outcome.result);
      sum += OutcomeBytes(is_txn && !HasRead(kept) ? Outcome{} : kept.outcome);
    }
  }
  return sum;
}

void ReferenceModel::Forget(LogIndex index) {
  std::erase_if(writers_, [index](const ModelWriter& writer) { return writer.index == index; });
}

bool ReferenceModel::HasRead(const Kept& kept) {
  const auto* txn = std::get_if<TxnDone>(&kept.outcome.result);
  if (txn == nullptr) return false;
  return std::any_of(txn->ops.begin(), txn->ops.end(), [](const TxnOp& op) {
    using Kind = TxnOp::Kind;
    return op.kind != Kind::kWrite && op.kind != Kind::kWriteKeepTtl && op.kind != Kind::kAppend &&
           op.kind != Kind::kIfIndex;
  });
}

bool ReferenceModel::ModelWriter::Gone(uint64_t seq) const {
  return std::any_of(claims.begin(), claims.end(), [seq](uint64_t c) { return seq < c; }) ||
         std::any_of(dropped.begin(), dropped.end(), [seq](uint64_t d) { return seq <= d; });
}

void ReferenceModel::ModelWriter::DropLowest() {
  dropped.push_back(kept.begin()->first);
  kept.erase(kept.begin());
}

}  // namespace tidemark::kv
