// The Describe functions (common/base/described.h) that serialize commands, sessions and results.
// They define the JSON names, the binary tags, and the order of fields. Client requests use the
// same functions for operations and ids (client_fields.h).
#ifndef TIDEMARK_PROTOCOL_COMMAND_FIELDS_H_
#define TIDEMARK_PROTOCOL_COMMAND_FIELDS_H_

#include <algorithm>

#include "common/base/concat.h"
#include "common/base/described.h"
#include "protocol/client_fields.h"
#include "protocol/command.h"
#include "protocol/limits_fields.h"
#include "protocol/membership_fields.h"
#include "protocol/session.h"

namespace tidemark::protocol {

// --- Sessions -----------------------------------------------------------------------------------

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Session> session) {
  auto& [cluster, index, term, stamp] = session;
  visit.Identity("cluster", cluster);
  visit.Count("index", index, 1);
  visit.Count("term", term, 1);
  visit.Bits("stamp", stamp);
}

// Returns the wire tag and name of the reason why a session token is refused. kValid is never sent.
constexpr CaseLabel LabelOf(Verdict verdict) {
  switch (verdict) {
    case Verdict::kValid:
      return {};
    case Verdict::kOtherCluster:
      return {2, "token_other_cluster"};
    case Verdict::kLostHistory:
      return {3, "token_lost_history"};
    case Verdict::kFromFuture:
      return {4, "token_from_future"};
  }
  return {};
}
inline constexpr Cases<Verdict> kVerdicts(LabelOf);

// --- Operations ---------------------------------------------------------------------------------

constexpr CaseLabel LabelOf(TxnOp::Kind kind) {
  switch (kind) {
    case TxnOp::Kind::kRead:
      return {1, "r"};
    case TxnOp::Kind::kWrite:
      return {2, "w"};
    case TxnOp::Kind::kAppend:
      return {3, "append"};
    case TxnOp::Kind::kIfIndex:
      return {4, "if_index"};
    case TxnOp::Kind::kAdd:
      return {5, "add"};
    case TxnOp::Kind::kDelete:
      return {6, "delete"};
    case TxnOp::Kind::kSetTtl:
      return {7, "set_ttl"};
    case TxnOp::Kind::kSetTtlIfNone:
      return {8, "set_ttl_if_none"};
    case TxnOp::Kind::kWriteKeepTtl:
      return {9, "w_keep_ttl"};
  }
  return {};
}
inline constexpr Cases<TxnOp::Kind> kTxnOpKinds(LabelOf);

constexpr CaseLabel LabelOf(const Write*) { return {1, "write"}; }
constexpr CaseLabel LabelOf(const Cas*) { return {2, "cas"}; }
constexpr CaseLabel LabelOf(const Delete*) { return {3, "delete"}; }
constexpr CaseLabel LabelOf(const Txn*) { return {4, "txn"}; }
constexpr CaseLabel LabelOf(const RegisterWriter*) { return {5, "open_writer"}; }
constexpr CaseLabel LabelOf(const RegisterClient*) { return {6, "open_client"}; }
constexpr CaseLabel LabelOf(const Fate*) { return {7, "fate"}; }
constexpr CaseLabel LabelOf(const ChangeMember*) { return {8, "change_member"}; }
constexpr CaseLabel LabelOf(const Tick*) { return {9, "tick"}; }
constexpr CaseLabel LabelOf(const SetLimit*) { return {10, "set_limit"}; }
constexpr CaseLabel LabelOf(const LimitKeptReads*) { return {11, "limit_kept_reads"}; }
inline constexpr Alternatives<Operation> kOperations([](const auto* operation) {
  return LabelOf(operation);
});

// Returns the feature level that a cluster must have reached before the operation may be in its log
// (docs/internals/consensus.md, levels).
inline uint32_t RequiredLevel(const Write* write) {
  return write->condition.empty() && !write->ttl_ms ? 1 : 2;
}
constexpr uint32_t RequiredLevel(const Cas*) { return 1; }
inline uint32_t RequiredLevel(const Delete* deletion) {
  return deletion->condition.empty() ? 1 : 2;
}
constexpr uint32_t RequiredLevel(TxnOp::Kind kind) {
  switch (kind) {
    case TxnOp::Kind::kRead:
    case TxnOp::Kind::kWrite:
    case TxnOp::Kind::kAppend:
      return 1;
    case TxnOp::Kind::kIfIndex:
      return 2;
    case TxnOp::Kind::kAdd:
    case TxnOp::Kind::kDelete:
    case TxnOp::Kind::kSetTtl:
    case TxnOp::Kind::kSetTtlIfNone:
      return 3;
    case TxnOp::Kind::kWriteKeepTtl:
      break;
  }
  return 5;
}
inline uint32_t RequiredLevel(const Txn* txn) {
  uint32_t level = 1;
  for (const TxnOp& op : txn->ops) level = std::max(level, RequiredLevel(op.kind));
  return level;
}
constexpr uint32_t RequiredLevel(const RegisterWriter*) { return 1; }
constexpr uint32_t RequiredLevel(const RegisterClient*) { return 1; }
constexpr uint32_t RequiredLevel(const Fate*) { return 1; }
constexpr uint32_t RequiredLevel(const ChangeMember*) { return 1; }
constexpr uint32_t RequiredLevel(const Tick*) { return 2; }
constexpr uint32_t RequiredLevel(const SetLimit*) { return 2; }
constexpr uint32_t RequiredLevel(const LimitKeptReads*) { return 4; }

// A Condition's fields are inlined into the enclosing operation or reply.
template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Condition> condition) {
  auto& [index, stamp, must_exist] = condition;
  DescribeAdded(visit, "if_index", index, AsCount{});
  DescribeAdded(visit, "if_stamp", stamp, AsBits{});
  if (stamp && index.value_or(0) == 0) visit.Refuse("if_stamp", "none without an if_index above 0");
  DescribeAddedFlag(visit, "if_exists", must_exist);
  if (must_exist && index) visit.Refuse("if_exists", "none beside an if_index");
}

void DescribeTtl(auto& visit, auto& ttl_ms) {
  DescribeAdded(visit, "ttl_ms", ttl_ms, AsCount{1, kMaxTtlMs});
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Write> write) {
  auto& [key, value, condition, ttl_ms] = write;
  visit.Value("key", key);
  visit.Value("value", value);
  Describe(visit, condition);
  DescribeTtl(visit, ttl_ms);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Cas> cas) {
  auto& [key, from, to, create_if_not_exists] = cas;
  visit.Value("key", key);
  visit.Value("from", from);
  visit.Value("to", to);
  DescribeFlag(visit, "create_if_not_exists", create_if_not_exists);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Delete> deletion) {
  auto& [key, condition] = deletion;
  visit.Value("key", key);
  Describe(visit, condition);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, TxnOp> op) {
  auto& [kind, key, value] = op;
  DescribeCase(visit, "kind", kind, kTxnOpKinds);
  visit.Value("key", key);
  visit.Value("value", value);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Txn> txn) {
  auto& [ops] = txn;
  visit.Rows("txn", ops);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, RegisterWriter> registration) {
  auto& [node, incarnation, number, secret] = registration;
  visit.Name("node", node);
  visit.Identity("incarnation", incarnation);
  visit.Count("number", number, 0, kAnyNumber);
  visit.Bits("bits", secret);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, RegisterClient> registration) {
  auto& [secret] = registration;
  // Clients do not send the secret; the node generates it.
  if (!IsClientJson<Visitor>) visit.Bits("bits", secret);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, TaggedWriteName> tagged_name) {
  auto& [writer, seq, tag] = tagged_name;
  visit.Count("writer", writer, 1);
  visit.Count("seq", seq, 0, kAnyNumber);
  visit.Bits("tag", tag);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Fate> fate) {
  auto& [write_id] = fate;
  visit.Object("write_id", write_id);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Tick> tick) {
  auto& [elapsed_ms] = tick;
  visit.Count("elapsed_ms", elapsed_ms, 0, kMaxTtlMs);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, SetLimit> limit) {
  auto& [max_data_bytes] = limit;
  visit.Count("max_data_bytes", max_data_bytes);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, LimitKeptReads> limit) {
  auto& [max_bytes] = limit;
  visit.Count("max_bytes", max_bytes);
}

constexpr CaseLabel LabelOf(ChangeMember::Kind kind) {
  switch (kind) {
    case ChangeMember::Kind::kAdd:
      return {1, "add"};
    case ChangeMember::Kind::kRemove:
      return {2, "remove"};
    case ChangeMember::Kind::kReplace:
      return {3, "replace"};
    case ChangeMember::Kind::kPromote:
      return {4, "promote"};
    case ChangeMember::Kind::kDemote:
      return {5, "demote"};
  }
  return {};
}
inline constexpr Cases<ChangeMember::Kind> kMemberChangeKinds(LabelOf);

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ChangeMember> change) {
  auto& [kind, node, replacement, role, peer_address, client_address, if_changed_at, force] =
      change;
  // In a client's request, the `type` field already gives the kind of change.
  constexpr bool kIsJson = IsClientJson<Visitor>;
  if (!kIsJson) DescribeCase(visit, "change", kind, kMemberChangeKinds);
  visit.Name("node", node);
  const bool is_replacement = kind == ChangeMember::Kind::kReplace;
  if (!kIsJson) {
    visit.OptionalText("by", replacement);
    if (is_replacement == replacement.empty()) {
      visit.Refuse("by", "the new member, if one is replaced, and nothing else");
    }
  } else if (is_replacement) {
    visit.Name("by", replacement);
    if (replacement == node) visit.Refuse("by", "another node than the one that it replaces");
  }
  const bool has_role = !kIsJson || kind == ChangeMember::Kind::kAdd;
  if (has_role && IncludesField(visit, "role", role != MemberRole::kVoter)) {
    DescribeCase(visit, "role", role, kMemberRoles);
  }
  visit.OptionalText(kIsJson ? "peer" : "peer_address", peer_address);
  visit.OptionalText(kIsJson ? "client" : "client_address", client_address);
  if (!kIsJson) {
    visit.Count("of", if_changed_at);
  } else if (IncludesField(visit, "changed_at", if_changed_at != 0)) {
    visit.Count("changed_at", if_changed_at, 1);
  }
  DescribeFlag(visit, "force", force);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, WriteId> id) {
  auto& [writer, seq, first_unanswered, secret] = id;
  if constexpr (IsClientJson<Visitor>) {  // a client's `once` field
    visit.Count("client", writer, 1);
    visit.Count("seq", seq);
    visit.Bits("key", secret);
    if (visit.Has("first_unanswered", true)) visit.Count("first_unanswered", first_unanswered);
    if (first_unanswered > seq) visit.Refuse("first_unanswered", Concat("at most the seq ", seq));
  } else {
    visit.Count("writer", writer);
    visit.Count("seq", seq, 0, kAnyNumber);
    visit.Count("first_unanswered", first_unanswered, 0, kAnyNumber);
    visit.BitsIf(writer != 0, "writer_bits", secret);
  }
}

// --- Results ------------------------------------------------------------------------------------

constexpr CaseLabel LabelOf(WriteFate::Kind fate) {
  switch (fate) {
    case WriteFate::Kind::kCommitted:
      return {1, "committed"};
    case WriteFate::Kind::kRefused:
      return {2, "refused"};
    case WriteFate::Kind::kCancelled:
      return {3, "cancelled"};
    case WriteFate::Kind::kUnknown:
      return {4, "unknown"};
  }
  return {};
}
inline constexpr Cases<WriteFate::Kind> kFateKinds(LabelOf);

// Returns the wire tag and name of the reason why a write was refused. kNone is never sent.
constexpr CaseLabel LabelOf(WriteFate::Refusal refusal) {
  using Refusal = WriteFate::Refusal;
  switch (refusal) {
    case Refusal::kNone:
      return {};
    case Refusal::kKeyMissing:
      return {2, "key_missing"};
    case Refusal::kCasMismatch:
      return {3, "cas_mismatch"};
    case Refusal::kNotAList:
      return {4, "not_a_list"};
    case Refusal::kOtherCluster:
      return {5, LabelOf(Verdict::kOtherCluster).name};
    case Refusal::kLostHistory:
      return {6, LabelOf(Verdict::kLostHistory).name};
    case Refusal::kFromFuture:
      return {7, LabelOf(Verdict::kFromFuture).name};
    case Refusal::kTooLarge:
      return {8, "too_large"};
    case Refusal::kMembership:
      return {9, "membership_refused"};
    case Refusal::kIndexMismatch:
      return {10, "index_mismatch"};
    case Refusal::kDataFull:
      return {11, "data_full"};
    case Refusal::kNotAnInteger:
      return {12, "not_an_integer"};
    case Refusal::kOverflow:
      return {13, "overflow"};
  }
  return {};
}
inline constexpr Cases<WriteFate::Refusal> kWriteRefusals(LabelOf);

constexpr CaseLabel LabelOf(const Done*) { return {1, "done"}; }
constexpr CaseLabel LabelOf(const TxnDone*) { return {2, "txn_done"}; }
constexpr CaseLabel LabelOf(const KeyMissing*) { return {3, "key_missing"}; }
constexpr CaseLabel LabelOf(const CasMismatch*) { return {4, "cas_mismatch"}; }
constexpr CaseLabel LabelOf(const NotAList*) { return {5, "not_a_list"}; }
constexpr CaseLabel LabelOf(const Registered*) { return {6, "opened"}; }
constexpr CaseLabel LabelOf(const RegistrationOutdated*) { return {7, "opening_void"}; }
constexpr CaseLabel LabelOf(const WriterClosed*) { return {8, "writer_closed"}; }
constexpr CaseLabel LabelOf(const OutcomeForgotten*) { return {9, "outcome_forgotten"}; }
constexpr CaseLabel LabelOf(const SeqReused*) { return {10, "seq_reused"}; }
constexpr CaseLabel LabelOf(const Cancelled*) { return {11, "cancelled"}; }
constexpr CaseLabel LabelOf(const SessionRefused*) { return {12, "session_refused"}; }
constexpr CaseLabel LabelOf(const WriteFate*) { return {13, "fated"}; }
constexpr CaseLabel LabelOf(const TooLarge*) { return {14, "too_large"}; }
constexpr CaseLabel LabelOf(const MemberRefused*) { return {15, "member_refused"}; }
constexpr CaseLabel LabelOf(const ReadsForgotten*) { return {16, "reads_forgotten"}; }
constexpr CaseLabel LabelOf(const IndexMismatch*) { return {17, "index_mismatch"}; }
constexpr CaseLabel LabelOf(const DataFull*) { return {18, "data_full"}; }
constexpr CaseLabel LabelOf(const AddRefused*) { return {19, "add_refused"}; }

inline constexpr Alternatives<CommandResult> kResults([](const auto* result) {
  return LabelOf(result);
});

template <typename Visitor>
void Describe(Visitor& /*visit*/, FieldRef<Visitor, Done> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, FieldRef<Visitor, KeyMissing> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, FieldRef<Visitor, Registered> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, FieldRef<Visitor, RegistrationOutdated> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, FieldRef<Visitor, WriterClosed> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, FieldRef<Visitor, OutcomeForgotten> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, FieldRef<Visitor, SeqReused> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, FieldRef<Visitor, Cancelled> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, FieldRef<Visitor, ReadsForgotten> /*no fields*/) {}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, TxnDone> done) {
  auto& [ops] = done;
  visit.Rows("txn", ops);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, CasMismatch> mismatch) {
  auto& [current_value] = mismatch;
  visit.OptionalText("current", current_value);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, IndexMismatch> mismatch) {
  auto& [mod_index, op_index] = mismatch;
  visit.Count("mod_index", mod_index);
  visit.Count("op", op_index, 0, UINT32_MAX);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, NotAList> not_a_list) {
  auto& [key] = not_a_list;
  visit.OptionalText("key", key);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, AddRefused> refused) {
  auto& [key, overflows] = refused;
  visit.OptionalText("key", key);
  visit.Bool("overflows", overflows);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, SessionRefused> refused) {
  auto& [verdict] = refused;
  DescribeCase(visit, "verdict", verdict, kVerdicts);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, WriteFate> write_fate) {
  auto& [kind, commit_index, refusal] = write_fate;
  DescribeCase(visit, "outcome", kind, kFateKinds);
  if (kind == WriteFate::Kind::kCommitted) visit.Count("commit_index", commit_index, 1);
  if (kind == WriteFate::Kind::kRefused) DescribeCase(visit, "refusal", refusal, kWriteRefusals);
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, TooLarge> too_large) {
  auto& [limit, limit_bytes] = too_large;
  DescribeCase(visit, "limit", limit, kLimits);
  visit.Count("limit_bytes", limit_bytes, 0, kMaxLimits.BytesFor(limit));
}

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, DataFull> full) {
  auto& [max_data_bytes] = full;
  visit.Count("max_data_bytes", max_data_bytes);
}

constexpr CaseLabel LabelOf(MemberRefused::Cause cause) {
  switch (cause) {
    case MemberRefused::Cause::kAlreadyMember:
      return {1, "is_member"};
    case MemberRefused::Cause::kNotMember:
      return {2, "no_member"};
    case MemberRefused::Cause::kLastVoter:
      return {3, "last_voter"};
    case MemberRefused::Cause::kChangedSince:
      return {4, "changed_since"};
    case MemberRefused::Cause::kTooManyMembers:
      return {5, "too_many"};
  }
  return {};
}
inline constexpr Cases<MemberRefused::Cause> kMemberRefusals(LabelOf);

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, MemberRefused> refused) {
  auto& [cause] = refused;
  DescribeCase(visit, "why", cause, kMemberRefusals);
}

// The wire tag and name of the leader's answer to a forwarded write.
// node/wire/peer/peer_request_fields.h has the other answers.
constexpr CaseLabel LabelOf(const ApplyResult*) { return {64, "outcome"}; }

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, ApplyResult> apply_result) {
  auto& [outcome, session] = apply_result;
  auto& [index, result] = outcome;
  visit.Count("index", index);
  DescribeAlternative(visit, "result", result, kResults);
  visit.OptionalSession("session", session);
}

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_COMMAND_FIELDS_H_
