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

// --- Questions ----------------------------------------------------------------------------------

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
  auto& [key, need, session, meta, max_staleness, scan, watch, follower] = read;
  if (HasVersion(visit, 3)) {
    DescribeAdded(visit, "scan", scan, AsObject{});
    if (!scan) DescribeAdded(visit, "changes", watch, AsObject{});
  }
  if (!scan && !watch) visit.Value("key", key);
  visit.Count("need", need);
  if (watch && watch->since && watch->since->index > need.value()) {
    visit.Refuse("need", "at least the index of since", need.value());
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
  DescribeAdded(visit, "follower", follower, AsObject{});
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ReadIndexRequest> request) {
  auto& [follower] = request;
  DescribeAdded(visit, "follower", follower, AsObject{});
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, CatchUpRequest> request) {
  auto& [need] = request;
  visit.Count("need", need);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ForwardTransfer> transfer) {
  auto& [to] = transfer;
  visit.OptionalText("to", to);
}

template <typename Visitor>
void DescribeNumber(Visitor& visit, FieldRef<Visitor, uint64_t> boot_id,
                    FieldRef<Visitor, uint64_t> number) {
  visit.Bits("boot_id", boot_id);
  visit.Count("number", number, 0, kAnyNumber);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, PeerRequest> peer_request) {
  auto& [boot_id, number, ask] = peer_request;
  DescribeNumber(visit, boot_id, number);
  std::visit([&visit](auto& one) { Describe(visit, one); }, ask);
}

// --- Answers ------------------------------------------------------------------------------------

// Returns the number and name that peer messages use for a reason why the leader cannot accept a
// write.
constexpr CaseLabel LabelOf(RefusalReason refusal_reason) {
  switch (refusal_reason) {
    case RefusalReason::kDisk:
      return {1, "no_room"};
    case RefusalReason::kTail:
      return {2, "overloaded"};
    case RefusalReason::kLevel:
      return {3, "older_member"};
    case RefusalReason::kQuorum:
      return {4, "no_quorum"};
  }
  return {};
}
inline constexpr Cases<RefusalReason> kRefusalReasons(LabelOf);

constexpr CaseLabel LabelOf(const ReadServed*) { return {65, "read_served"}; }
constexpr CaseLabel LabelOf(const ReadRefused*) { return {66, "read_refused"}; }
constexpr CaseLabel LabelOf(const ReadIndexReply*) { return {67, "read_index_reply"}; }
constexpr CaseLabel LabelOf(const CatchUpReply*) { return {68, "catch_up_reply"}; }
constexpr CaseLabel LabelOf(const NotLeader*) { return {69, "not_leader"}; }
constexpr CaseLabel LabelOf(const CannotAppend*) { return {70, "no_room"}; }
constexpr CaseLabel LabelOf(const TransferRefused*) { return {71, "transfer_refused"}; }

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ReadServed> served) {
  auto& [value, session, meta, page, changes, compacted] = served;
  visit.OptionalValue("value", value);
  visit.OptionalSession("session", session);
  if (!HasVersion(visit, 3)) return;
  protocol::DescribeMeta(visit, meta);
  DescribeAdded(visit, "page", page, AsObject{});
  DescribeAdded(visit, "changes", changes, AsObject{});
  DescribeAdded(visit, "compacted", compacted, AsCount{});
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ReadRefused> refused) {
  auto& [verdict, committed] = refused;
  DescribeCase(visit, "verdict", verdict, protocol::kVerdicts);
  visit.Count("committed", committed);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ReadIndexReply> reply) {
  auto& [read_index, read_hash] = reply;
  visit.Count("read_index", read_index);
  raft::DescribeHash(visit, "read_hash", read_hash);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, CatchUpReply> reply) {
  auto& [committed, cluster, confirmed] = reply;
  visit.Count("committed", committed);
  visit.IdentityOrNull("of_cluster", cluster);
  visit.Bool("confirmed", confirmed);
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
void Describe(Visitor& visit, FieldRef<Visitor, PeerReply> answer) {
  auto& [boot_id, number, result] = answer;
  DescribeNumber(visit, boot_id, number);
  std::visit([&visit](auto& one) { Describe(visit, one); }, result);
}

// --- State checks -------------------------------------------------------------------------------

constexpr CaseLabel LabelOf(const StateHash*) { return {96, "state_hash"}; }

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, StateHash> state) {
  auto& [index, hash] = state;
  visit.Count("index", index);
  visit.Bits("state_hash", hash);
}

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_WIRE_PEER_PEER_REQUEST_FIELDS_H_
