// The descriptions (common/base/described.h) of replies to clients, which define their binary form
// in recordings. On the way to a client, replies are JSON (protocol/reply_codec.h).
#ifndef TIDEMARK_NODE_RECORDING_REPLY_FIELDS_H_
#define TIDEMARK_NODE_RECORDING_REPLY_FIELDS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <type_traits>

#include "common/base/described.h"
#include "node/recording/request_fields.h"
#include "node/wire/peer/consensus_fields.h"
#include "protocol/command_fields.h"
#include "protocol/limits_fields.h"
#include "protocol/requests.h"

namespace tidemark::server {

// The highest one. A recording with a higher one is refused.
inline constexpr Reason kLastReason = Reason::kRemoved;

// An enumeration by its value, for those that have no words of their own in bytes. `last` is its
// highest value.
template <typename Visitor, typename Enum>
void DescribeEnum(Visitor& visit, std::string_view name, Enum& value,
                  std::remove_const_t<Enum> last) {
  auto number = static_cast<uint64_t>(value);
  visit.Count(name, number, 0, static_cast<uint64_t>(last));
  if constexpr (Visitor::kFills) value = static_cast<Enum>(number);
}

// Describes whether there is a value, and `describe` describes the value.
template <typename Visitor, typename Optional, typename DescribeValue>
void DescribeOptional(Visitor& visit, std::string_view name, Optional& value,
                      const DescribeValue& describe) {
  bool there = value.has_value();
  visit.Bool(name, there);
  if constexpr (Visitor::kFills) {
    if (there) value.emplace();
  }
  if (there) describe(*value);
}

template <typename Visitor, typename Optional>
void DescribeOptionalCount(Visitor& visit, std::string_view name, Optional& number) {
  DescribeOptional(visit, name, number, [&](auto& count) { visit.Count(name, count); });
}

template <typename Visitor, typename Optional>
void DescribeOptionalSigned(Visitor& visit, std::string_view name, Optional& number) {
  DescribeOptional(visit, name, number, [&](auto& count) { DescribeSigned(visit, name, count); });
}

constexpr Word WordOf(const ServedByFollower*) { return {1, "follower"}; }
constexpr Word WordOf(const ServedByLeader*) { return {2, "leader"}; }
inline constexpr Alternatives<Served> kServed([](const auto* by) { return WordOf(by); });

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, ServedByFollower> served) {
  auto& [served_by, applied_index, waited_ms, proved_index] = served;
  visit.Name("served_by", served_by);
  visit.Count("follower_applied_index", applied_index);
  DescribeSigned(visit, "waited_ms", waited_ms);
  DescribeOptionalCount(visit, "proved_index", proved_index);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, ServedByLeader> served) {
  auto& [served_by, reason] = served;
  visit.Name("served_by", served_by);
  DescribeEnum(visit, "reason", reason, kLastReason);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, EchoOk> ok) {
  auto& [echo] = ok;
  visit.Value("echo", echo);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, ReadOk> ok) {
  auto& [value] = ok;
  visit.Value("value", value);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, WriteOk> ok) {
  auto& [commit_index] = ok;
  visit.Count("commit_index", commit_index);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, CasOk> ok) {
  auto& [commit_index] = ok;
  visit.Count("commit_index", commit_index);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, DeleteOk> ok) {
  auto& [commit_index] = ok;
  visit.Count("commit_index", commit_index);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, ChangeMemberOk> ok) {
  auto& [change, commit_index, changing] = ok;
  DescribeCase(visit, "change", change, kv::kMemberChanges);
  visit.Count("commit_index", commit_index);
  visit.Bool("changing", changing);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, TransferOk> ok) {
  auto& [leader] = ok;
  visit.OptionalText("leader", leader);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, TxnOk> ok) {
  auto& [ops, commit_index] = ok;
  visit.Rows("txn", ops);
  visit.Count("commit_index", commit_index);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, OpenOk> ok) {
  auto& [client, key] = ok;
  visit.Count("client", client);
  visit.Bits("key", key);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, FateOk> ok) {
  auto& [fate] = ok;
  visit.Object("fate", fate);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, RywReadOk> ok) {
  auto& [value, served] = ok;
  visit.Value("value", value);
  DescribeAlternative(visit, "served", served, kServed);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, PeerProgress> progress) {
  auto& [peer, match_index, counts, rolled_back] = progress;
  visit.Name("node_id", peer.id);
  visit.IdentityIfKnown("incarnation", peer.incarnation);
  visit.Count("match_index", match_index);
  visit.Bool("counts", counts);
  visit.Bool("rolled_back", rolled_back);
}

template <typename Visitor>
void DescribeTexts(Visitor& visit, std::string_view name,
                   Given<Visitor, std::vector<raft::NodeId>> texts) {
  constexpr uint64_t kMost = 1'000;  // a cluster has fewer nodes
  size_t size = texts.size();
  visit.Count(name, size, 0, kMost);
  if constexpr (Visitor::kFills) texts.resize(size);
  for (auto& text : texts) visit.OptionalText(name, text);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, StatusOk> status) {
  auto& [node, cluster, role, unlisted, term, leader, last_index, commit_index, applied_index,
         peers, uptime_ms, rejected_messages, snapshot_index, diverged, awaits, learner] = status;
  visit.Object("node", node);
  visit.IdentityOrNull("cluster", cluster);
  DescribeEnum(visit, "role", role, Role::kLeader);
  const bool is_format_3 = !raft::HasVersion(visit, 2);
  if constexpr (Visitor::kFills) {
    visit.Bool("unlisted", unlisted);
  } else {
    // In format 3 only a node with a log is unlisted.
    visit.Bool("unlisted", unlisted && (!is_format_3 || last_index));
  }
  visit.Count("term", term);
  visit.OptionalText("leader", leader);
  visit.Count("last_index", last_index);
  visit.Count("commit_index", commit_index);
  visit.Count("applied_index", applied_index);
  visit.Rows("peers", peers);
  DescribeSigned(visit, "uptime_ms", uptime_ms);
  visit.Count("rejected_messages", rejected_messages);
  visit.Count("snapshot_index", snapshot_index);
  visit.Bool("diverged", diverged);
  DescribeTexts(visit, "bootstrap_awaits", awaits);
  if (!is_format_3) visit.Bool("learner", learner);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, MemberState> member) {
  auto& [node, role, wanted, peer_address, client_address] = member;
  const auto describe = [&visit](auto& one) { DescribeCase(visit, "role", one, kMemberRoles); };
  visit.Name("node", node);
  DescribeOptional(visit, "role", role, describe);
  DescribeOptional(visit, "wanted", wanted, describe);
  visit.OptionalText("peer_address", peer_address);
  visit.OptionalText("client_address", client_address);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, MembersOk> ok) {
  auto& [changed_at, changing, leader, members] = ok;
  visit.Count("changed_at", changed_at);
  visit.Bool("changing", changing);
  visit.OptionalText("leader", leader);
  visit.Rows("members", members);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, Error> error) {
  auto& [code, text, served, reason, limit, leader, applied_index, need, write_id, retry_after_ms,
         awaits] = error;
  DescribeEnum(visit, "code", code, ErrorCode::kPreconditionFailed);
  visit.OptionalText("text", text);
  DescribeOptional(visit, "served", served,
                   [&](auto& by) { DescribeAlternative(visit, "served", by, kServed); });
  DescribeOptional(visit, "reason", reason,
                   [&](auto& one) { DescribeEnum(visit, "reason", one, kLastReason); });
  visit.OptionalObject("limit", limit);
  visit.OptionalText("leader", leader);
  DescribeOptionalCount(visit, "applied_index", applied_index);
  DescribeOptionalCount(visit, "need", need);
  visit.OptionalObject("write_id", write_id);
  DescribeOptionalSigned(visit, "retry_after_ms", retry_after_ms);
  DescribeTexts(visit, "awaits", awaits);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, Explanation> explanation) {
  auto& [decision, applied_index, need, last_index, entry_in_log, round_trip, entries_per_second,
         expected_wait, expected_redirect] = explanation;
  DescribeEnum(visit, "decision", decision, Explanation::Decision::kNoLeader);
  visit.Count("applied_index", applied_index);
  visit.Count("need", need);
  visit.Count("last_index", last_index);
  visit.Bool("entry_in_log", entry_in_log);
  visit.OptionalObject("round_trip", round_trip);
  DescribeOptionalSigned(visit, "entries_per_second", entries_per_second);
  visit.OptionalObject("expected_wait", expected_wait);
  visit.OptionalObject("expected_redirect", expected_redirect);
}

constexpr Word WordOf(const EchoOk*) { return {1, "echo_ok"}; }
constexpr Word WordOf(const ReadOk*) { return {2, "read_ok"}; }
constexpr Word WordOf(const WriteOk*) { return {3, "write_ok"}; }
constexpr Word WordOf(const CasOk*) { return {4, "cas_ok"}; }
constexpr Word WordOf(const DeleteOk*) { return {5, "delete_ok"}; }
constexpr Word WordOf(const TxnOk*) { return {6, "txn_ok"}; }
constexpr Word WordOf(const OpenOk*) { return {7, "open_ok"}; }
constexpr Word WordOf(const FateOk*) { return {8, "fate_ok"}; }
constexpr Word WordOf(const RywReadOk*) { return {9, "ryw_read_ok"}; }
constexpr Word WordOf(const StatusOk*) { return {10, "status_ok"}; }
constexpr Word WordOf(const ChangeMemberOk*) { return {11, "change_member_ok"}; }
constexpr Word WordOf(const TransferOk*) { return {12, "transfer_leader_ok"}; }
constexpr Word WordOf(const MembersOk*) { return {13, "members_ok"}; }
constexpr Word WordOf(const Error*) { return {14, "error"}; }
inline constexpr Alternatives<ReplyBody> kReplies([](const auto* reply) { return WordOf(reply); });

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, Reply> reply) {
  auto& [to, body, session, explanation] = reply;
  visit.Object("to", to);
  DescribeAlternative(visit, "type", body, kReplies);
  visit.OptionalObject("session", session);
  visit.OptionalObject("explanation", explanation);
}

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_RECORDING_REPLY_FIELDS_H_
