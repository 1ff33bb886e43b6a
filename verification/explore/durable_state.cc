#include "verification/explore/durable_state.h"

#include "common/base/assert.h"
#include "common/base/overloaded.h"

namespace tidemark::explore {
namespace {

bool HasVoteOnDisk(const DurableState& disk, Term term, const Member& vote) {
  const raft::HardState& stored = disk.hard_state;
  return stored.term > term || (stored.term == term && stored.voted_for == vote);
}

std::optional<std::string> CheckVoteDurable(const DurableState& disk, Term term,
                                            const Member& vote) {
  if (HasVoteOnDisk(disk, term, vote)) return std::nullopt;
  return "a vote is sent before it is on disk";
}

std::optional<std::string> CheckAppendDurable(const DurableState& disk,
                                              const raft::AppendReply& reply) {
  const auto* appended = std::get_if<raft::AppendAccepted>(&reply.result);
  if (appended == nullptr || appended->match_index <= Index(disk.log.size())) {
    return std::nullopt;
  }
  return "entries are acknowledged before they are on disk";
}

}  // namespace

void DurableState::Write(const Record& record) {
  std::visit(
      Overloaded{[this](const raft::HardState& new_hard_state) { hard_state = new_hard_state; },
                 [this](const raft::NewIncarnation& incarnation_record) {
                   new_incarnation = incarnation_record;
                   hard_state = {};
                 },
                 [this](const raft::EntryRef& entry) {
                   TM_ASSERT(entry->position.index <= Index(log.size() + 1));
                   log.resize(entry->position.index.value() - 1);
                   log.push_back(entry);
                 },
                 [](const raft::LogBase&) { TM_ASSERT(false && "no snapshots here"); }},
      record);
}

void DurableState::Crash(DiskKind kind) {
  if (kind == DiskKind::kForgetsEntry && log.size() > 1) log.pop_back();
  if (kind == DiskKind::kForgetsVote) hard_state.voted_for = {};
}

std::optional<std::string> DurabilityViolation(const raft::Message& message,
                                               const DurableState& disk) {
  if (const auto* vote = std::get_if<raft::Vote>(&message.body)) {
    if (!vote->granted || vote->election_kind == raft::ElectionKind::kPreVote) return std::nullopt;
    return CheckVoteDurable(disk, vote->term, message.header.to);
  }
  if (const auto* request = std::get_if<raft::RequestVote>(&message.body)) {
    if (request->election_kind == raft::ElectionKind::kPreVote) return std::nullopt;
    return CheckVoteDurable(disk, request->term, message.header.from);
  }
  if (const auto* reply = std::get_if<raft::AppendReply>(&message.body)) {
    return CheckAppendDurable(disk, *reply);
  }
  return std::nullopt;
}

}  // namespace tidemark::explore
