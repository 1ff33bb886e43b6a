// Describe() functions (common/base/described.h) for Raft's messages. They define the JSON names,
// the binary type numbers, and the field order of both encodings.
#ifndef TIDEMARK_NODE_WIRE_PEER_CONSENSUS_FIELDS_H_
#define TIDEMARK_NODE_WIRE_PEER_CONSENSUS_FIELDS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/described.h"
#include "common/base/shared_value.h"
#include "node/raft/messages.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"
#include "protocol/client_fields.h"
#include "protocol/limits_fields.h"
#include "protocol/membership_fields.h"

namespace tidemark::raft {

// --- Cases --------------------------------------------------------------------------------------

constexpr CaseLabel LabelOf(ElectionKind election_kind) {
  switch (election_kind) {
    case ElectionKind::kPreVote:
      return {1, "pre_vote"};
    case ElectionKind::kElection:
      return {2, "election"};
    case ElectionKind::kBootstrap:
      return {3, "bootstrap"};
    case ElectionKind::kTransfer:
      return {4, "transfer"};
  }
  return {};
}
inline constexpr Cases<ElectionKind> kElectionKinds(LabelOf);
inline constexpr Cases<ElectionKind> kRequestVoteKinds(LabelOf, ElectionKind::kBootstrap);

// --- Parts --------------------------------------------------------------------------------------

// Describes the position of an entry, or term and index 0 for the start of the log. `max_term` is
// the highest valid term.
template <typename Visitor>
void DescribePosition(Visitor& visit, std::string_view term_name, std::string_view index_name,
                      FieldRef<Visitor, LogPosition> position, Term max_term) {
  auto& [term, index] = position;
  visit.Count(term_name, term);
  visit.Count(index_name, index);
  if (static_cast<bool>(term) != static_cast<bool>(index)) {
    visit.Refuse(term_name, index ? "the term of an entry" : "0 for index 0", term.value());
  }
  if (term > max_term) {
    visit.Refuse(term_name, Concat("at most the message's term ", max_term.value()), term.value());
  }
}

// Like DescribePosition(), but the term and index must be at least 1.
template <typename Visitor>
void DescribeEntryPosition(Visitor& visit, std::string_view term_name, std::string_view index_name,
                           FieldRef<Visitor, LogPosition> position, Term max_term) {
  auto& [term, index] = position;
  visit.Count(term_name, term, 1);
  visit.Count(index_name, index, 1);
  if (term > max_term) {
    visit.Refuse(term_name, Concat("at most the message's term ", max_term.value()), term.value());
  }
}
inline constexpr Term kAnyTerm{kMaxCount};

template <typename Visitor>
void DescribeHash(Visitor& visit, std::string_view name, FieldRef<Visitor, HistoryHash> hash) {
  if (HasVersion(visit, 2)) visit.IdentityIfKnown(name, hash);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, TermHash> term) {
  auto& [first_index, hash] = term;
  visit.Count("first_index", first_index, 1);
  visit.Bits("hash", hash);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, RecentTerms> recent) {
  auto& [terms] = recent;
  visit.List("terms", terms, 0, kMaxRecentTerms);
  constexpr auto kIsOutOfOrder = [](const TermHash& a, const TermHash& b) {
    return a.first_index >= b.first_index;
  };
  if (std::ranges::adjacent_find(terms, kIsOutOfOrder) != terms.end()) {
    visit.Refuse("terms", "terms sorted by first_index, each once");
  }
}

// Describes a time or a duration.
template <typename Visitor>
void DescribeMicroseconds(Visitor& visit, std::string_view name, FieldRef<Visitor, int64_t> us) {
  auto count = static_cast<uint64_t>(us);
  visit.Count(name, count);
  if constexpr (Visitor::kFills) us = static_cast<int64_t>(count);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ConfiguredMember> member) {
  auto& [node, role, peer_address, client_address] = member;
  Describe(visit, node);
  DescribeCase(visit, "role", role, kMemberRoles);
  visit.OptionalText("peer_address", peer_address);
  visit.OptionalText("client_address", client_address);
}

template <typename Visitor>
void DescribeMembers(Visitor& visit, FieldRef<Visitor, std::vector<ConfiguredMember>> members) {
  TM_ASSERT(Visitor::kFills || !members.empty());
  visit.List("members", members, 1, kMaxMembers);
  constexpr auto kIsOutOfOrder = [](const ConfiguredMember& a, const ConfiguredMember& b) {
    return a.node.id >= b.node.id;
  };
  if (std::ranges::adjacent_find(members, kIsOutOfOrder) != members.end()) {
    visit.Refuse("members", "members sorted by node_id, each once");
  }
  const bool has_voter = std::ranges::any_of(members, &ConfiguredMember::is_voter);
  if (!has_voter) visit.Refuse("members", "at least one voter");
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, FormerMembers> former) {
  DescribeMembers(visit, former.members);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, RemovedMembers> removed) {
  visit.List("members", removed.members, 1, kMaxRemovedMembers);
}

// Describes all fields of a configuration except its cluster id.
template <typename Visitor>
void DescribeWithoutCluster(Visitor& visit, FieldRef<Visitor, Configuration> configuration) {
  constexpr uint64_t kMaxLevel = 1'000'000;
  auto& [cluster, members, limits, level, former, removed] = configuration;
  visit.Count("level", level, kFirstLevel.value(), kMaxLevel);
  DescribeMembers(visit, members);
  visit.Object("limits", limits);
  visit.OptionalObject("former", former);
  visit.OptionalObject("removed", removed);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Configuration> configuration) {
  visit.Identity("cluster", configuration.cluster);
  DescribeWithoutCluster(visit, configuration);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, RoundEcho> echo) {
  auto& [boot_id, term, round] = echo;
  visit.Bits("boot_id", boot_id);
  visit.Count("message_term", term);
  visit.Count("round", round);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ProbeEcho> echo) {
  auto& [boot_id, term, probe_number] = echo;
  visit.Bits("boot_id", boot_id);
  visit.Count("message_term", term);
  visit.Count("probe", probe_number);
}

// --- Entries ------------------------------------------------------------------------------------

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, NoOp> no_op) {
  auto& [stamp] = no_op;
  visit.Bits("stamp", stamp);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, PredecessorCluster> predecessor) {
  auto& [cluster, last_entry] = predecessor;
  visit.Identity("cluster", cluster);
  DescribeEntryPosition(visit, "term", "index", last_entry, kAnyTerm);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ConfigurationEntry> entry) {
  auto& [configuration, stamp, predecessor] = entry;
  visit.Identity("cluster", configuration.cluster);
  visit.Bits("stamp", stamp);
  DescribeWithoutCluster(visit, configuration);
  visit.OptionalObject("predecessor", predecessor);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, SharedValue<ConfigurationEntry>> entry) {
  if constexpr (Visitor::kFills) {
    ConfigurationEntry decoded_entry;
    Describe(visit, decoded_entry);
    entry = std::move(decoded_entry);
  } else {
    Describe(visit, *entry);
  }
}

constexpr CaseLabel LabelOf(const NoOp*) { return {1, "no_op"}; }
constexpr CaseLabel LabelOf(const SharedValue<ConfigurationEntry>*) { return {2, "configuration"}; }
constexpr CaseLabel LabelOf(const Payload*) { return {3, "command"}; }
inline constexpr Alternatives<decltype(Entry::body)> kEntryBodies([](const auto* body) {
  return LabelOf(body);
});

inline constexpr size_t kMaxEntriesPerMessage = 100000;

// The context for validating a received entry's position: the previous entry, and the sending
// leader's term.
struct EntryContext {
  LogPosition prev;
  Term max_term;
};

template <typename Visitor>
void CheckEntryPosition(Visitor& visit, LogPosition position, const EntryContext& context) {
  const Index expected_index = context.prev.index.Next();
  if (position.index != expected_index) {
    visit.Refuse("index", Concat(expected_index.value()), position.index.value());
  }
  const Term min_term = std::max(context.prev.term, Term(1));
  if (position.term >= min_term && position.term <= context.max_term) return;
  visit.Refuse("term", Concat("a term from ", min_term.value(), " to ", context.max_term.value()),
               position.term.value());
}

// Describes a log entry. If `context` is not null, validates the entry's position against it.
template <typename Visitor>
void DescribeEntry(Visitor& visit, FieldRef<Visitor, Entry> entry, const EntryContext* context) {
  auto& [position, body] = entry;
  auto& [term, index] = position;
  visit.Count("term", term);
  visit.Count("index", index);
  TM_ASSERT(Visitor::kFills || (term && index));
  if (context != nullptr) CheckEntryPosition(visit, position, *context);
  visit.EntryBody(body);
}

// --- The header of every message ----------------------------------------------------------------

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Header> header) {
  auto& [from, to, cluster] = header;
  auto& [from_id, from_incarnation] = from;
  auto& [to_id, to_incarnation] = to;
  visit.Envelope(from_id, to_id);
  visit.Identity("incarnation", from_incarnation);
  visit.IdentityIfKnown("to_incarnation", to_incarnation);
  visit.IdentityIfKnown("cluster", cluster);
}

// --- Messages -----------------------------------------------------------------------------------

constexpr CaseLabel LabelOf(const RequestVote*) { return {1, "request_vote"}; }
constexpr CaseLabel LabelOf(const RequestBootstrap*) { return {2, "request_bootstrap"}; }
constexpr CaseLabel LabelOf(const Vote*) { return {3, "vote"}; }
constexpr CaseLabel LabelOf(const AppendEntries*) { return {4, "append_entries"}; }
constexpr CaseLabel LabelOf(const AppendReply*) { return {5, "append_reply"}; }
constexpr CaseLabel LabelOf(const BootstrapWanted*) { return {6, "bootstrap_wanted"}; }
constexpr CaseLabel LabelOf(const WrongIncarnation*) { return {7, "wrong_incarnation"}; }
constexpr CaseLabel LabelOf(const WrongCluster*) { return {8, "wrong_cluster"}; }
constexpr CaseLabel LabelOf(const InstallSnapshot*) { return {9, "install_snapshot"}; }
constexpr CaseLabel LabelOf(const InstallReply*) { return {10, "install_snapshot_reply"}; }
constexpr CaseLabel LabelOf(const NewerTerm*) { return {11, "newer_term"}; }
constexpr CaseLabel LabelOf(const UnlistedNotice*) { return {12, "unlisted"}; }
constexpr CaseLabel LabelOf(const CommitNotice*) { return {13, "commit_notice"}; }
constexpr CaseLabel LabelOf(const RollbackNotice*) { return {14, "rollback"}; }
constexpr CaseLabel LabelOf(const TimeoutNow*) { return {15, "timeout_now"}; }
constexpr CaseLabel LabelOf(const RemovalNotice*) { return {16, "removed"}; }
constexpr CaseLabel LabelOf(const Ping*) { return {17, "leader_ping"}; }
constexpr CaseLabel LabelOf(const Pong*) { return {18, "leader_pong"}; }

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, RequestVote> request) {
  auto& [election_kind, term, last_entry, history] = request;
  DescribeCase(visit, "ballot", election_kind, kRequestVoteKinds);
  visit.Count("term", term);
  DescribePosition(visit, "last_term", "last_index", last_entry, term);
  if (HasVersion(visit, 2)) visit.OptionalObject("history", history);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, RequestBootstrap> request) {
  auto& [term, node_ids] = request;
  visit.Count("term", term);
  visit.Names("node_ids", node_ids);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Vote> vote) {
  auto& [term, election_kind, request_term, granted] = vote;
  DescribeCase(visit, "ballot", election_kind, kElectionKinds);
  visit.Count("term", term);
  visit.Count("asked_term", request_term);
  visit.Bool("granted", granted);
}

// Returns whether the indexes of `entries` are consecutive and begin after `prev`.
inline bool AreConsecutiveAfter(const EntryBatch& entries, Index prev) {
  for (const EntryRef& entry : entries) {
    if (entry->position.index != prev.Next()) return false;
    prev = entry->position.index;
  }
  return true;
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, AppendEntries> append) {
  auto& [term, prev, entries, commit_index, round, boot_id, prev_hash] = append;
  visit.Count("term", term);
  visit.Bits("boot_id", boot_id);
  DescribePosition(visit, "prev_term", "prev_index", prev, term);
  DescribeHash(visit, "prev_hash", prev_hash);
  visit.Count("commit_index", commit_index);
  visit.Count("round", round);
  TM_ASSERT(AreConsecutiveAfter(entries, prev.index));
  visit.Entries("entries", entries, {prev, term});
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, FollowerState> state) {
  auto& [term, leader_boot_id, last_entry, last_hash] = state;
  visit.Count("term", term);
  visit.Bits("leader_boot_id", leader_boot_id);
  DescribePosition(visit, "last_term", "last_index", last_entry, term);
  DescribeHash(visit, "last_hash", last_hash);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, AppendAccepted> appended) {
  auto& [match_index] = appended;
  visit.Count("match_index", match_index);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, AppendConflict> conflict) {
  auto& [prev_index, term, first_index] = conflict;
  visit.Count("prev_index", prev_index);
  visit.Count("term", term);
  visit.Count("first_index", first_index);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, AppendReply> reply) {
  auto& [term, echo, result] = reply;
  visit.Count("term", term);
  Describe(visit, echo);
  visit.Either("match_index", "conflict", result);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, BootstrapWanted> request) {
  auto& [node_ids] = request;
  visit.Names("node_ids", node_ids);
}

template <typename Visitor>
void Describe(Visitor& /*visit*/, FieldRef<Visitor, WrongIncarnation> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, FieldRef<Visitor, WrongCluster> /*no fields*/) {}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, InstallSnapshot> install) {
  auto& [term, probe_number, chunk, boot_id, history] = install;
  auto& [snapshot, offset, bytes] = chunk;
  auto& [last_included, configuration, file_bytes, checksum] = snapshot;
  visit.Count("term", term);
  visit.Bits("boot_id", boot_id);
  visit.Count("probe", probe_number);
  DescribeEntryPosition(visit, "last_term", "last_index", last_included, term);
  if (HasVersion(visit, 2)) visit.OptionalObject("history", history);
  visit.Object("configuration", configuration);
  visit.Count("bytes", file_bytes, 1);
  visit.Bits("checksum", checksum);
  visit.Count("offset", offset, 0, file_bytes);
  TM_ASSERT(offset <= file_bytes);
  visit.Bytes("piece", bytes, file_bytes - offset);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, InstallReply> reply) {
  auto& [term, echo, last_included, bytes, checksum, offset, written_bytes] = reply;
  visit.Count("term", term);
  Describe(visit, echo);
  DescribeEntryPosition(visit, "last_term", "last_index", last_included, kAnyTerm);
  visit.Count("bytes", bytes, 1);
  visit.Bits("checksum", checksum);
  visit.Count("offset", offset, 0, bytes);
  visit.Count("written", written_bytes, 0, offset);
  TM_ASSERT(written_bytes <= offset && offset <= bytes);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, CommitNotice> notice) {
  auto& [term, committed, committed_hash] = notice;
  visit.Count("term", term);
  DescribePosition(visit, "committed_term", "committed_index", committed, term);
  DescribeHash(visit, "committed_hash", committed_hash);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, NewerTerm> newer) {
  auto& [term] = newer;
  visit.Count("term", term);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, UnlistedNotice> unlisted) {
  auto& [term] = unlisted;
  visit.Count("term", term);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, RollbackNotice> rollback) {
  auto& [term, round, lost_entry, boot_id, lost_hash] = rollback;
  visit.Count("term", term);
  visit.Bits("boot_id", boot_id);
  visit.Count("round", round);
  DescribeEntryPosition(visit, "lost_term", "lost_index", lost_entry, term);
  DescribeHash(visit, "lost_hash", lost_hash);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, TimeoutNow> timeout) {
  auto& [term, last_entry] = timeout;
  visit.Count("term", term);
  DescribeEntryPosition(visit, "last_term", "last_index", last_entry, term);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, RemovalNotice> removed) {
  auto& [index, history] = removed;
  visit.Count("index", index, 1);
  if (HasVersion(visit, 2)) visit.OptionalObject("history", history);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Ping> ping) {
  auto& [term, boot_id, sent_at, round_trip] = ping;
  visit.Count("term", term);
  visit.Bits("boot_id", boot_id);
  DescribeMicroseconds(visit, "sent_at_us", sent_at.us);
  DescribeMicroseconds(visit, "round_trip_us", round_trip.us);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Pong> pong) {
  auto& [term, boot_id, sent_at, sync_latency] = pong;
  visit.Count("term", term);
  visit.Bits("boot_id", boot_id);
  DescribeMicroseconds(visit, "sent_at_us", sent_at.us);
  DescribeMicroseconds(visit, "sync_us", sync_latency.us);
}

inline constexpr Alternatives<Body> kConsensusMessages([](const auto* message) {
  return LabelOf(message);
});

// Describes a whole message. The state-space explorer uses this to hash messages.
template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Message> message) {
  auto& [header, body] = message;
  Describe(visit, header);
  DescribeAlternative(visit, "type", body, kConsensusMessages);
}

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_WIRE_PEER_CONSENSUS_FIELDS_H_
