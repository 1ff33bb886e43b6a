#include "verification/explore/durable_state.h"

#include "common/base/assert.h"
#include "common/base/overloaded.h"

namespace tidemark::explore {
namespace {

bool Keeps(const DurableState& disk, Term term, const Member& vote) {
  const raft::HardState& kept = disk.hard_state;
  return kept.term > term || (kept.term == term && kept.voted_for == vote);
}

std::optional<std::string> BrokenVote(const DurableState& disk, Term term, const Member& vote) {
  if (Keeps(disk, term, vote)) return std::nullopt;
  return "a vote is sent before it is on disk";
}

std::optional<std::string> BrokenAppend(const DurableState& disk, const raft::AppendReply& reply) {
  const auto* appended = std::get_if<raft::Appended>(&reply.result);
  if (appended == nullptr || appended->match_index <= Index(disk.log.size())) {
    return std::nullopt;
  }
  return "entries are acknowledged before they are on disk";
}

}  // namespace

void DurableState::Write(const Record& record) {
  std::visit(Overloaded{[this](const raft::HardState& hard) { hard_state = hard; },
                        [this](const raft::NewIncarnation& begun) {
                          new_incarnation = begun;
                          hard_state = {};
                        },
                        [this](const raft::EntryRef& entry) {
                          TM_ASSERT(entry->at.index <= Index(log.size() + 1));
                          log.resize(entry->at.index.value() - 1);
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
    return BrokenVote(disk, vote->term, message.header.to);
  }
  if (const auto* request = std::get_if<raft::RequestVote>(&message.body)) {
    if (request->election_kind == raft::ElectionKind::kPreVote) return std::nullopt;
    return BrokenVote(disk, request->term, message.header.from);
  }
  if (const auto* reply = std::get_if<raft::AppendReply>(&message.body)) {
    return BrokenAppend(disk, *reply);
  }
  return std::nullopt;
}

}  // namespace tidemark::explore
