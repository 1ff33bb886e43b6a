// The Describe functions (common/base/described.h) for replies to clients. They define both the
// JSON on the wire and the binary form in recordings.
#ifndef TIDEMARK_PROTOCOL_REPLY_FIELDS_H_
#define TIDEMARK_PROTOCOL_REPLY_FIELDS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

#include "common/base/described.h"
#include "protocol/client_fields.h"
#include "protocol/command_fields.h"
#include "protocol/query_fields.h"
#include "protocol/reply_names.h"
#include "protocol/request_fields.h"
#include "protocol/requests.h"

namespace tidemark::protocol {

// --- Kinds of fields ----------------------------------------------------------------------------

// Serializes an enum of reply_names.h: as its name in JSON, and as its number in the binary form.
struct AsEnumName {
  template <typename Visitor, typename Enum>
  void operator()(Visitor& visit, std::string_view name, Enum& value) const {
    std::string_view (*const name_of)(std::remove_const_t<Enum>) = EnumName;
    if constexpr (IsClientJson<Visitor>) {
      visit.EnumName(name, value, name_of);
    } else {
      auto number = static_cast<uint64_t>(value);
      visit.Count(name, number, 0, INT32_MAX);
      if constexpr (Visitor::kFills) {
        value = static_cast<Enum>(number);
        if (name_of(value).empty()) visit.Refuse(name, "a known case", number);
      }
    }
  }
};

// Serializes an enum like AsEnumName, but keeps the default value if a later release sent an
// unknown name.
void DescribeIfKnown(auto& visit, std::string_view name, auto& value) {
  TryDescribe(visit, [&] { AsEnumName{}(visit, name, value); });
}

// Like DescribeOptional, but the client JSON has null instead of omitting the field.
template <typename Visitor>
void DescribeOrNull(Visitor& visit, std::string_view name, auto& optional,
                    const auto& describe_value) {
  if constexpr (IsClientJson<Visitor>) {
    if (visit.Null(name, optional.has_value())) return;
  }
  DescribeOptional(visit, name, optional, describe_value);
}

// Serializes a list of node names, which the client JSON omits if it is empty.
template <typename Visitor>
void DescribeNodeNames(Visitor& visit, std::string_view name,
                       FieldRef<Visitor, std::vector<NodeId>> node_names) {
  if constexpr (IsClientJson<Visitor>) {
    if (visit.Has(name, !node_names.empty())) visit.Names(name, node_names);
  } else {
    constexpr uint64_t kMaxNodeNames = 1'000;  // a cluster has fewer nodes
    size_t name_count = node_names.size();
    visit.Count(name, name_count, 0, kMaxNodeNames);
    if constexpr (Visitor::kFills) node_names.resize(name_count);
    for (auto& node_name : node_names) visit.OptionalText(name, node_name);
  }
}

template <typename Visitor>
void DescribeErrorCode(Visitor& visit, FieldRef<Visitor, ErrorCode> code) {
  auto number = Visitor::kFills ? uint64_t{0} : static_cast<uint64_t>(code);
  visit.Count("code", number, 0, INT32_MAX);
  if constexpr (Visitor::kFills) code = static_cast<ErrorCode>(number);
}

void DescribeCommitIndex(auto& visit, auto& index) {
  if constexpr (requires { visit.maelstrom_fields_only(); }) {
    if (visit.maelstrom_fields_only()) return;
  }
  visit.Count("commit_index", index);
}

// --- How a ryw_read was served ------------------------------------------------------------------

constexpr CaseLabel LabelOf(const ServedByFollower*) { return {1, "follower"}; }
constexpr CaseLabel LabelOf(const ServedByLeader*) { return {2, "leader"}; }
inline constexpr Alternatives<ServedByNode> kServedAlternatives([](const auto* served_by_node) {
  return LabelOf(served_by_node);
});

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ServedByFollower> served) {
  auto& [served_by, applied_index, waited_ms, proved_index] = served;
  visit.Name("served_by", served_by);
  visit.Count("follower_applied_index", applied_index);
  if (!IsClientJson<Visitor>) AsSigned{}(visit, "waited_ms", waited_ms);
  DescribeOptional(visit, "proved_index", proved_index, AsCount{});
  if constexpr (IsClientJson<Visitor>) {
    AsSigned{}(visit, "waited_ms", waited_ms);
    if constexpr (!Visitor::kFills) {
      const Reason proved_reason = Reason::kProvedByToken;
      if (proved_index) AsEnumName{}(visit, "reason", proved_reason);
    }
  }
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ServedByLeader> served) {
  auto& [served_by, reason] = served;
  visit.Name("served_by", served_by);
  DescribeIfKnown(visit, "reason", reason);
}

// Serializes which node served a read. In JSON, the fields are inlined into the reply.
struct AsServedBy {
  template <typename Visitor>
  void operator()(Visitor& visit, std::string_view name,
                  FieldRef<Visitor, ServedByNode> served) const {
    if constexpr (!IsClientJson<Visitor>) {
      return DescribeAlternative(visit, name, served, kServedAlternatives);
    }
    if constexpr (Visitor::kFills) {
      if (!IncludesField(visit, "follower_applied_index", true)) served = ServedByLeader();
    }
    std::visit([&visit](auto& served_by_node) { Describe(visit, served_by_node); }, served);
  }
};

// Returns whether the JSON of `served` has a reason.
inline bool HasReason(const ServedByNode& served) {
  const auto* follower = std::get_if<ServedByFollower>(&served);
  return follower == nullptr || follower->proved_index.has_value();
}

template <typename Visitor>
void DescribeEchoedBounds(Visitor& visit, FieldRef<Visitor, ReadBounds> bounds) {
  Describe(visit, bounds);
  DescribeAdded(visit, "stale", bounds.stale, [](auto& fields, std::string_view name, auto& stale) {
    bool is_stale = true;
    fields.Bool(name, is_stale);
    DescribeAdded(fields, "age_ms", stale.age, AsMillis{0, INT64_MAX / 1000});
  });
}

// --- Replies ------------------------------------------------------------------------------------

inline constexpr std::string_view kBatchReadOkType = "batch_read_ok";

// Each label's name is the reply's `type`. Exceptions: replies to membership changes and batch
// reads use the request's type plus "_ok".
constexpr CaseLabel LabelOf(const EchoOk*) { return {1, "echo_ok"}; }
constexpr CaseLabel LabelOf(const ReadOk*) { return {2, "read_ok"}; }
constexpr CaseLabel LabelOf(const WriteOk*) { return {3, "write_ok"}; }
constexpr CaseLabel LabelOf(const CasOk*) { return {4, "cas_ok"}; }
constexpr CaseLabel LabelOf(const DeleteOk*) { return {5, "delete_ok"}; }
constexpr CaseLabel LabelOf(const TxnOk*) { return {6, "txn_ok"}; }
constexpr CaseLabel LabelOf(const OpenOk*) { return {7, "open_ok"}; }
constexpr CaseLabel LabelOf(const FateOk*) { return {8, "fate_ok"}; }
constexpr CaseLabel LabelOf(const RywReadOk*) { return {9, "ryw_read_ok"}; }
constexpr CaseLabel LabelOf(const StatusOk*) { return {10, "status_ok"}; }
constexpr CaseLabel LabelOf(const ChangeMemberOk*) { return {11, "change_member_ok"}; }
constexpr CaseLabel LabelOf(const TransferOk*) { return {12, "transfer_leader_ok"}; }
constexpr CaseLabel LabelOf(const MembersOk*) { return {13, "members_ok"}; }
constexpr CaseLabel LabelOf(const Error*) { return {14, "error"}; }
constexpr CaseLabel LabelOf(const ScanOk*) { return {15, "scan_ok"}; }
constexpr CaseLabel LabelOf(const ChangesOk*) { return {16, "changes_ok"}; }
constexpr CaseLabel LabelOf(const BackupOk*) { return {17, "backup_ok"}; }
constexpr CaseLabel LabelOf(const SetLimitOk*) { return {18, "set_limit_ok"}; }
constexpr CaseLabel LabelOf(const FeedOk*) { return {19, "feed_ok"}; }
constexpr CaseLabel LabelOf(const FreshnessOk*) { return {20, "freshness_ok"}; }
inline constexpr Alternatives<ReplyBody> kReplies([](const auto* reply) { return LabelOf(reply); });

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, EchoOk> ok) {
  auto& [echo] = ok;
  visit.Value("echo", echo);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ReadOk> ok) {
  auto& [value, meta] = ok;
  visit.Value("value", value);
  DescribeMeta(visit, meta);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, RywReadOk> ok) {
  auto& [value, served, meta, bounds] = ok;
  visit.Value("value", value);
  DescribeMeta(visit, meta);
  AsServedBy{}(visit, "served", served);
  DescribeEchoedBounds(visit, bounds);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ScanOk> ok) {
  auto& [page, since, served, bounds, is_batch] = ok;
  if (IsClientJson<Visitor> && is_batch) {  // the reply's `type` already marks a batch
    visit.List("items", page.items, 1, kMaxBatchKeys);
    if constexpr (Visitor::kFills) page.count = page.items.size();
  } else {
    Describe(visit, page);
  }
  if constexpr (IsClientJson<Visitor> && !Visitor::kFills) visit.Count("index", since.index);
  visit.Object("since", since);
  AsServedBy{}(visit, "served", served);
  DescribeEchoedBounds(visit, bounds);
  if (!IsClientJson<Visitor>) DescribeAddedFlag(visit, "is_batch", is_batch);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ChangesOk> ok) {
  auto& [page, served, bounds] = ok;
  Describe(visit, page);
  AsServedBy{}(visit, "served", served);
  DescribeEchoedBounds(visit, bounds);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, BackupOk> ok) {
  auto& [last_position, file_bytes, checksum, offset, data] = ok;
  visit.Object("covers", last_position);
  visit.Count("bytes", file_bytes);
  visit.Bits("checksum", checksum);
  visit.Count("offset", offset);
  visit.OptionalText("data", data);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, WriteOk> ok) {
  auto& [commit_index, condition, ttl_ms] = ok;
  DescribeCommitIndex(visit, commit_index);
  Describe(visit, condition);
  DescribeTtl(visit, ttl_ms);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, CasOk> ok) {
  auto& [commit_index] = ok;
  DescribeCommitIndex(visit, commit_index);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, DeleteOk> ok) {
  auto& [commit_index, condition] = ok;
  DescribeCommitIndex(visit, commit_index);
  Describe(visit, condition);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, TxnOk> ok) {
  auto& [ops, commit_index] = ok;
  visit.Rows("txn", ops);
  DescribeCommitIndex(visit, commit_index);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ChangeMemberOk> ok) {
  auto& [change, commit_index, is_changing] = ok;
  if (!IsClientJson<Visitor>) DescribeCase(visit, "change", change, kMemberChangeKinds);
  DescribeCommitIndex(visit, commit_index);
  DescribeFlag(visit, "changing", is_changing);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, SetLimitOk> ok) {
  auto& [commit_index] = ok;
  DescribeCommitIndex(visit, commit_index);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, TransferOk> ok) {
  auto& [leader] = ok;
  visit.Name("leader", leader);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, OpenOk> ok) {
  auto& [client, secret] = ok;
  visit.Count("client", client);
  visit.Bits("key", secret);
}

// Serializes why a write was refused, as the `code` and `reason` of the matching error.
template <typename Visitor>
void DescribeAsError(Visitor& visit, FieldRef<Visitor, WriteFate::Refusal> refusal) {
  Error error = Visitor::kFills ? Error() : ErrorForRefusal(refusal);
  DescribeErrorCode(visit, error.code);
  DescribeOptional(visit, "reason", error.reason, AsEnumName{});
  if constexpr (Visitor::kFills) {
    // If the reply has a reason that this release does not know, leave `refusal` unchanged.
    if (!error.reason && visit.Has("reason", false)) return;
    for (size_t i = 0; i < kWriteRefusals.words().names.size(); ++i) {
      if (ErrorForRefusal(kWriteRefusals[i]) == error) refusal = kWriteRefusals[i];
    }
  }
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, FateOk> ok) {
  auto& [fate] = ok;
  if constexpr (IsClientJson<Visitor>) {
    auto& [kind, commit_index, refusal] = fate;
    DescribeCase(visit, "outcome", kind, kFateKinds);
    if (kind == WriteFate::Kind::kCommitted) visit.Count("commit_index", commit_index);
    if (kind == WriteFate::Kind::kRefused) DescribeAsError(visit, refusal);
  } else {
    visit.Object("fate", fate);
  }
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, PeerProgress> progress) {
  auto& [peer, match_index, counts_for_commit, rolled_back] = progress;
  visit.Name("node_id", peer.id);
  visit.IdentityOrNull("incarnation", peer.incarnation);
  visit.Count("match_index", match_index);
  visit.Bool("counts", counts_for_commit);
  DescribeFlag(visit, "rolled_back", rolled_back);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, CertificateStatus> certificate) {
  auto& [port, remaining_seconds, lifetime_seconds, blocks_start] = certificate;
  visit.Name("port", port);
  AsSigned{}(visit, "remaining_seconds", remaining_seconds);
  AsSigned{}(visit, "lifetime_seconds", lifetime_seconds);
  DescribeFlag(visit, "blocks_start", blocks_start);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, StatusOk> status) {
  auto& [node, cluster, role, is_unlisted, term, leader, last_index, commit_index, applied_index,
         peers, uptime_ms, rejected_messages, snapshot_index, is_diverged, bootstrap_awaited_nodes,
         is_learner, version, level, max_supported_level, data_bytes, max_data_bytes, certificates,
         disk_full] = status;
  visit.Name("node_id", node.id);
  visit.Identity("incarnation", node.incarnation);
  visit.IdentityOrNull("cluster", cluster);
  DescribeIfKnown(visit, "role", role);
  visit.Bool("unlisted", is_unlisted);
  if (IsClientJson<Visitor>) visit.Bool("learner", is_learner);
  visit.Count("term", term);
  visit.NameOrNull("leader", leader);
  visit.Count("last_index", last_index);
  visit.Count("commit_index", commit_index);
  visit.Count("applied_index", applied_index);
  visit.Rows("peers", peers);
  // The format of recordings has no version.
  if (IsClientJson<Visitor>) visit.Name("version", version);
  AsSigned{}(visit, "uptime_ms", uptime_ms);
  visit.Count("rejected_messages", rejected_messages);
  if (IncludesField(visit, "snapshot_index", snapshot_index.value() != 0)) {
    visit.Count("snapshot_index", snapshot_index);
  }
  DescribeFlag(visit, "diverged", is_diverged);
  DescribeNodeNames(visit, "bootstrap_awaits", bootstrap_awaited_nodes);
  // Recordings of format 3 lack this field.
  if (!IsClientJson<Visitor> && HasVersion(visit, 2)) visit.Bool("learner", is_learner);
  if constexpr (IsClientJson<Visitor>) {  // only clients get these fields; recordings omit them
    if (visit.Has("level", level != 0)) visit.Count("level", level);
    if (visit.Has("knows_level", max_supported_level != 0)) {
      visit.Count("knows_level", max_supported_level);
    }
    DescribeAdded(visit, "data_bytes", data_bytes, AsCount{});
    if (visit.Has("max_data_bytes", max_data_bytes != 0)) {
      visit.Count("max_data_bytes", max_data_bytes);
    }
    if (visit.Has("certificates", !certificates.empty())) visit.Rows("certificates", certificates);
    DescribeFlag(visit, "disk_full", disk_full);
  }
}

template <typename Visitor>
void DescribeRole(Visitor& visit, std::string_view name,
                  FieldRef<Visitor, std::optional<MemberRole>> role) {
  const auto as_role = [](auto& fields, std::string_view key, auto& present_role) {
    DescribeCase(fields, key, present_role, kMemberRoles);
  };
  if constexpr (IsClientJson<Visitor> && !Visitor::kFills) {
    if (!role) return visit.Name(name, "none");
  }
  DescribeOptional(visit, name, role, as_role);  // "none" is parsed as nullopt
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, MemberState> member) {
  auto& [node, role, target_role, peer_address, client_address] = member;
  visit.Name("node", node);
  DescribeRole(visit, "role", role);
  if (IncludesField(visit, "wanted", target_role != role)) {
    DescribeRole(visit, "wanted", target_role);
  } else if constexpr (Visitor::kFills) {
    target_role = role;
  }
  visit.OptionalText("peer", peer_address);
  visit.OptionalText("client", client_address);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, MembersOk> ok) {
  auto& [changed_at, is_changing, leader, members] = ok;
  visit.Count("changed_at", changed_at);
  visit.Bool("changing", is_changing);
  visit.OptionalText("leader", leader);
  visit.Rows("members", members);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Error> error) {
  auto& [code, text, served, reason, limit, leader, applied_index, min_index, write_id,
         retry_after_ms, awaited_nodes, mod_index, key, bounds] = error;
  DescribeErrorCode(visit, code);
  IsClientJson<Visitor> ? visit.Name("text", text) : visit.OptionalText("text", text);
  DescribeOptional(visit, "served_by", served, AsServedBy{});
  if (!IsClientJson<Visitor> || !served || !HasReason(*served)) {
    DescribeOptional(visit, "reason", reason, AsEnumName{});
  }
  DescribeOptional(visit, "limit", limit, [](auto& fields, std::string_view, auto& too_large) {
    Describe(fields, too_large);
  });
  visit.OptionalText("leader", leader);
  DescribeOptional(visit, "applied_index", applied_index, AsCount{});
  DescribeOptional(visit, "need", min_index, AsCount{});
  DescribeOptional(visit, "write_id", write_id, AsObject{});
  DescribeOptional(visit, "retry_after_ms", retry_after_ms, AsSigned{});
  DescribeNodeNames(visit, "awaits", awaited_nodes);
  DescribeAdded(visit, "mod_index", mod_index, AsCount{});
  DescribeAddedValue(visit, "key", key);
  DescribeEchoedBounds(visit, bounds);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Explanation> explanation) {
  auto& [decision, applied_index, min_index, last_index, entry_in_log, round_trip,
         entries_per_second, expected_wait, expected_redirect] = explanation;
  AsEnumName{}(visit, "decision", decision);
  visit.Count("applied_index", applied_index);
  visit.Count("need", min_index);
  visit.Count("last_index", last_index);
  visit.Bool("entry_in_log", entry_in_log);
  DescribeOrNull(visit, "round_trip_us", round_trip, AsMicros{});
  DescribeOrNull(visit, "entries_per_second", entries_per_second, AsSigned{});
  DescribeOrNull(visit, "expected_wait_us", expected_wait, AsMicros{});
  DescribeOrNull(visit, "expected_redirect_us", expected_redirect, AsMicros{});
}

// Serializes a whole reply, for recordings of a node's inputs and outputs.
template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Reply> reply) {
  auto& [to, body, session, explanation] = reply;
  visit.Object("to", to);
  DescribeAlternative(visit, "type", body, kReplies);
  visit.OptionalObject("session", session);
  visit.OptionalObject("explanation", explanation);
}

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_REPLY_FIELDS_H_
