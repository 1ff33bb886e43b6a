// Describe() functions (common/base/described.h) for forwarded requests and their replies. They
// define the JSON names, the binary type numbers, and the field order of both encodings.
#ifndef TIDEMARK_NODE_WIRE_PEER_PEER_REQUEST_FIELDS_H_
#define TIDEMARK_NODE_WIRE_PEER_PEER_REQUEST_FIELDS_H_

#include <cstdint>
#include <string_view>
#include <variant>

#include "common/base/described.h"
#include "node/server/peer_messages.h"
#include "node/wire/peer/consensus_fields.h"
#include "protocol/command_fields.h"
#include "protocol/query_fields.h"

namespace tidemark::server {

// --- Requests -----------------------------------------------------------------------------------

constexpr CaseLabel LabelOf(const ForwardWrite*) { return {32, "forward_write"}; }
constexpr CaseLabel LabelOf(const ForwardRead*) { return {33, "forward_read"}; }
constexpr CaseLabel LabelOf(const ReadIndexRequest*) { return {34, "read_index_request"}; }
constexpr CaseLabel LabelOf(const CatchUpRequest*) { return {35, "catch_up"}; }
constexpr CaseLabel LabelOf(const ForwardTransfer*) { return {36, "forward_transfer"}; }

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ForwardWrite> write) {
  auto& [command] = write;
  visit.Command("command", command);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ForwardRead> read) {
  auto& [key, min_index, session, meta, max_staleness, scan, watch, follower_state] = read;
  if (HasVersion(visit, 3)) {
    DescribeAdded(visit, "scan", scan, AsObject{});
    if (!scan) DescribeAdded(visit, "changes", watch, AsObject{});
  }
  if (!scan && !watch) visit.Value("key", key);
  visit.Count("need", min_index);
  if (watch && watch->since && watch->since->index > min_index.value()) {
    visit.Refuse("need", "at least the index of since", min_index.value());
  }
  visit.OptionalSession("session", session);
  if (!HasVersion(visit, 3)) return;
  DescribeAddedFlag(visit, "meta", meta);
  DescribeAdded(visit, "max_staleness_us", max_staleness,
                [](auto& fields, std::string_view name, auto& bound) {
                  auto us = static_cast<uint64_t>(bound.us);
                  fields.Count(name, us, 0, uint64_t{AsMillis().high} * 1000);
                  if constexpr (Visitor::kFills) bound.us = static_cast<int64_t>(us);
                });
  DescribeAdded(visit, "follower", follower_state, AsObject{});
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ReadIndexRequest> request) {
  auto& [follower_state] = request;
  DescribeAdded(visit, "follower", follower_state, AsObject{});
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, CatchUpRequest> request) {
  auto& [min_index] = request;
  visit.Count("need", min_index);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ForwardTransfer> transfer) {
  auto& [to] = transfer;
  visit.OptionalText("to", to);
}

template <typename Visitor>
void DescribeRequestId(Visitor& visit, FieldRef<Visitor, uint64_t> boot_id,
                       FieldRef<Visitor, uint64_t> number) {
  visit.Bits("boot_id", boot_id);
  visit.Count("number", number, 0, kAnyNumber);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, PeerRequest> peer_request) {
  auto& [boot_id, number, body] = peer_request;
  DescribeRequestId(visit, boot_id, number);
  std::visit([&visit](auto& alternative) { Describe(visit, alternative); }, body);
}

// --- Replies ------------------------------------------------------------------------------------

// Returns the number and name that peer messages use for a reason why the leader cannot accept a
// write.
constexpr CaseLabel LabelOf(RefusalReason refusal_reason) {
  switch (refusal_reason) {
    case RefusalReason::kDiskFull:
      return {1, "no_room"};
    case RefusalReason::kTooManyUncommitted:
      return {2, "overloaded"};
    case RefusalReason::kLevelTooLow:
      return {3, "older_member"};
    case RefusalReason::kWouldLoseQuorum:
      return {4, "no_quorum"};
  }
  return {};
}
inline constexpr Cases<RefusalReason> kRefusalReasons(LabelOf);

constexpr CaseLabel LabelOf(const ReadAnswer*) { return {65, "read_served"}; }
constexpr CaseLabel LabelOf(const ReadRefusal*) { return {66, "read_refused"}; }
constexpr CaseLabel LabelOf(const ReadIndexReply*) { return {67, "read_index_reply"}; }
constexpr CaseLabel LabelOf(const CatchUpReply*) { return {68, "catch_up_reply"}; }
constexpr CaseLabel LabelOf(const NotLeader*) { return {69, "not_leader"}; }
constexpr CaseLabel LabelOf(const CannotAppend*) { return {70, "no_room"}; }
constexpr CaseLabel LabelOf(const TransferRefused*) { return {71, "transfer_refused"}; }

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ReadAnswer> served) {
  auto& [value, session, meta, page, changes, compacted_index] = served;
  visit.OptionalValue("value", value);
  visit.OptionalSession("session", session);
  if (!HasVersion(visit, 3)) return;
  protocol::DescribeMeta(visit, meta);
  DescribeAdded(visit, "page", page, AsObject{});
  DescribeAdded(visit, "changes", changes, AsObject{});
  DescribeAdded(visit, "compacted", compacted_index, AsCount{});
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ReadRefusal> refused) {
  auto& [verdict, commit_index] = refused;
  DescribeCase(visit, "verdict", verdict, protocol::kVerdicts);
  visit.Count("committed", commit_index);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ReadIndexReply> reply) {
  auto& [read_index, read_hash] = reply;
  visit.Count("read_index", read_index);
  raft::DescribeHash(visit, "read_hash", read_hash);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, CatchUpReply> reply) {
  auto& [commit_index, cluster, is_confirmed] = reply;
  visit.Count("committed", commit_index);
  visit.IdentityOrNull("of_cluster", cluster);
  visit.Bool("confirmed", is_confirmed);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, NotLeader> not_leader) {
  auto& [leader] = not_leader;
  visit.NameOrNull("leader", leader);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, CannotAppend> refused) {
  auto& [refusal_reason] = refused;
  DescribeCase(visit, "reason", refusal_reason, kRefusalReasons);
}

template <typename Visitor>
void Describe(Visitor& /*visit*/, FieldRef<Visitor, TransferRefused> /*no fields*/) {}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, PeerReply> peer_reply) {
  auto& [boot_id, number, result] = peer_reply;
  DescribeRequestId(visit, boot_id, number);
  std::visit([&visit](auto& alternative) { Describe(visit, alternative); }, result);
}

// --- State checks -------------------------------------------------------------------------------

constexpr CaseLabel LabelOf(const StateHash*) { return {96, "state_hash"}; }

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, StateHash> state_hash) {
  auto& [index, hash] = state_hash;
  visit.Count("index", index);
  visit.Bits("state_hash", hash);
}

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_WIRE_PEER_PEER_REQUEST_FIELDS_H_
