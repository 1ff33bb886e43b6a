// The descriptions (common/base/described.h) of commands, sessions and results. They define names
// in JSON, numbers in bytes, and the order of fields in both. Operations and ids are in the
// requests of clients too (client_fields.h).
#ifndef TIDEMARK_PROTOCOL_COMMAND_FIELDS_H_
#define TIDEMARK_PROTOCOL_COMMAND_FIELDS_H_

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
void Describe(Visitor& visit, Given<Visitor, Session> session) {
  auto& [cluster, index, term, stamp] = session;
  visit.Identity("cluster", cluster);
  visit.Count("index", index, 1);
  visit.Count("term", term, 1);
  visit.Bits("stamp", stamp);
}

// Why a session is refused. No message contains kHolds.
constexpr Word WordOf(Verdict verdict) {
  switch (verdict) {
    case Verdict::kHolds:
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
inline constexpr Cases<Verdict> kVerdicts(WordOf);

// --- Operations ---------------------------------------------------------------------------------

constexpr Word WordOf(TxnOp::Kind kind) {
  switch (kind) {
    case TxnOp::Kind::kRead:
      return {1, "r"};
    case TxnOp::Kind::kWrite:
      return {2, "w"};
    case TxnOp::Kind::kAppend:
      return {3, "append"};
    case TxnOp::Kind::kIfIndex:
      return {4, "if_index"};
  }
  return {};
}
inline constexpr Cases<TxnOp::Kind> kTxnOpKinds(WordOf);

constexpr Word WordOf(const Write*) { return {1, "write"}; }
constexpr Word WordOf(const Cas*) { return {2, "cas"}; }
constexpr Word WordOf(const Delete*) { return {3, "delete"}; }
constexpr Word WordOf(const Txn*) { return {4, "txn"}; }
constexpr Word WordOf(const OpenWriter*) { return {5, "open_writer"}; }
constexpr Word WordOf(const OpenClient*) { return {6, "open_client"}; }
constexpr Word WordOf(const Fate*) { return {7, "fate"}; }
constexpr Word WordOf(const ChangeMember*) { return {8, "change_member"}; }
constexpr Word WordOf(const Tick*) { return {9, "tick"}; }
constexpr Word WordOf(const SetLimit*) { return {10, "set_limit"}; }
inline constexpr Alternatives<Operation> kOperations([](const auto* operation) {
  return WordOf(operation);
});

// The level that a cluster must have reached before the operation may be in its log
// (docs/consensus.md, levels).
inline uint32_t LevelOf(const Write* write) {
  return write->condition.empty() && !write->ttl_ms ? 1 : 2;
}
constexpr uint32_t LevelOf(const Cas*) { return 1; }
inline uint32_t LevelOf(const Delete* deletion) { return deletion->condition.empty() ? 1 : 2; }
inline uint32_t LevelOf(const Txn* txn) {
  for (const TxnOp& op : txn->ops) {
    if (op.kind == TxnOp::Kind::kIfIndex) return 2;
  }
  return 1;
}
constexpr uint32_t LevelOf(const OpenWriter*) { return 1; }
constexpr uint32_t LevelOf(const OpenClient*) { return 1; }
constexpr uint32_t LevelOf(const Fate*) { return 1; }
constexpr uint32_t LevelOf(const ChangeMember*) { return 1; }
constexpr uint32_t LevelOf(const Tick*) { return 2; }
constexpr uint32_t LevelOf(const SetLimit*) { return 2; }

// Its fields are among those of the operation, and of its reply.
template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, Condition> condition) {
  auto& [index, stamp, exists] = condition;
  DescribeAdded(visit, "if_index", index, AsCount{});
  DescribeAdded(visit, "if_stamp", stamp, AsBits{});
  if (stamp && index.value_or(0) == 0) visit.Refuse("if_stamp", "none without an if_index above 0");
  DescribeAddedFlag(visit, "if_exists", exists);
  if (exists && index) visit.Refuse("if_exists", "none beside an if_index");
}

void DescribeTtl(auto& visit, auto& ttl_ms) {
  DescribeAdded(visit, "ttl_ms", ttl_ms, AsCount{1, kMostTtlMs});
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, Write> write) {
  auto& [key, value, condition, ttl_ms] = write;
  visit.Value("key", key);
  visit.Value("value", value);
  Describe(visit, condition);
  DescribeTtl(visit, ttl_ms);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, Cas> cas) {
  auto& [key, from, to, create_if_not_exists] = cas;
  visit.Value("key", key);
  visit.Value("from", from);
  visit.Value("to", to);
  DescribeFlag(visit, "create_if_not_exists", create_if_not_exists);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, Delete> deletion) {
  auto& [key, condition] = deletion;
  visit.Value("key", key);
  Describe(visit, condition);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, TxnOp> op) {
  auto& [kind, key, value] = op;
  DescribeCase(visit, "kind", kind, kTxnOpKinds);
  visit.Value("key", key);
  visit.Value("value", value);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, Txn> txn) {
  auto& [ops] = txn;
  visit.Rows("txn", ops);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, OpenWriter> opening) {
  auto& [node, incarnation, number, bits] = opening;
  visit.Name("node", node);
  visit.Identity("incarnation", incarnation);
  visit.Count("number", number, 0, kAnyNumber);
  visit.Bits("bits", bits);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, OpenClient> opening) {
  auto& [bits] = opening;
  if (!OfClients<Visitor>) visit.Bits("bits", bits);  // the node draws them
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, ToldName> told) {
  auto& [writer, seq, tag] = told;
  visit.Count("writer", writer, 1);
  visit.Count("seq", seq, 0, kAnyNumber);
  visit.Bits("tag", tag);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, Fate> fate) {
  auto& [of] = fate;
  visit.Object("write_id", of);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, Tick> tick) {
  auto& [elapsed_ms] = tick;
  visit.Count("elapsed_ms", elapsed_ms, 0, kMostTtlMs);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, SetLimit> limit) {
  auto& [max_data_bytes] = limit;
  visit.Count("max_data_bytes", max_data_bytes);
}

constexpr Word WordOf(ChangeMember::Kind kind) {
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
inline constexpr Cases<ChangeMember::Kind> kMemberChanges(WordOf);

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, ChangeMember> change) {
  auto& [kind, node, by, role, peer_address, client_address, of, force] = change;
  constexpr bool kOfClient = OfClients<Visitor>;  // whose `type` has said the kind
  if (!kOfClient) DescribeCase(visit, "change", kind, kMemberChanges);
  visit.Name("node", node);
  const bool replaces = kind == ChangeMember::Kind::kReplace;
  if (!kOfClient) {
    visit.OptionalText("by", by);
    if (replaces == by.empty()) {
      visit.Refuse("by", "the new member, if one is replaced, and nothing else");
    }
  } else if (replaces) {
    visit.Name("by", by);
    if (by == node) visit.Refuse("by", "another node than the one that it replaces");
  }
  const bool has_role = !kOfClient || kind == ChangeMember::Kind::kAdd;
  if (has_role && Says(visit, "role", role != MemberRole::kVoter)) {
    DescribeCase(visit, "role", role, kMemberRoles);
  }
  visit.OptionalText(kOfClient ? "peer" : "peer_address", peer_address);
  visit.OptionalText(kOfClient ? "client" : "client_address", client_address);
  if (!kOfClient) {
    visit.Count("of", of);
  } else if (Says(visit, "changed_at", of != 0)) {
    visit.Count("changed_at", of, 1);
  }
  DescribeFlag(visit, "force", force);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, WriteId> id) {
  auto& [writer, seq, first_unanswered, key] = id;
  if constexpr (OfClients<Visitor>) {  // a `once`
    visit.Count("client", writer, 1);
    visit.Count("seq", seq);
    visit.Bits("key", key);
    if (visit.Has("first_unanswered", true)) visit.Count("first_unanswered", first_unanswered);
    if (first_unanswered > seq) visit.Refuse("first_unanswered", Concat("at most the seq ", seq));
  } else {
    visit.Count("writer", writer);
    visit.Count("seq", seq, 0, kAnyNumber);
    visit.Count("first_unanswered", first_unanswered, 0, kAnyNumber);
    visit.BitsIf(writer != 0, "writer_bits", key);
  }
}

// --- Results ------------------------------------------------------------------------------------

// The outcome of a write.
constexpr Word WordOf(Fated::Kind fate) {
  switch (fate) {
    case Fated::Kind::kCommitted:
      return {1, "committed"};
    case Fated::Kind::kRefused:
      return {2, "refused"};
    case Fated::Kind::kCancelled:
      return {3, "cancelled"};
    case Fated::Kind::kUnknown:
      return {4, "unknown"};
  }
  return {};
}
inline constexpr Cases<Fated::Kind> kFates(WordOf);

// Why a write was refused. No message contains kNone.
constexpr Word WordOf(Fated::Refusal refusal) {
  using Refusal = Fated::Refusal;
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
      return {5, WordOf(Verdict::kOtherCluster).name};
    case Refusal::kLostHistory:
      return {6, WordOf(Verdict::kLostHistory).name};
    case Refusal::kFromFuture:
      return {7, WordOf(Verdict::kFromFuture).name};
    case Refusal::kTooLarge:
      return {8, "too_large"};
    case Refusal::kMembership:
      return {9, "membership_refused"};
    case Refusal::kIndexMismatch:
      return {10, "index_mismatch"};
    case Refusal::kDataFull:
      return {11, "data_full"};
  }
  return {};
}
inline constexpr Cases<Fated::Refusal> kRefusals(WordOf);

constexpr Word WordOf(const Done*) { return {1, "done"}; }
constexpr Word WordOf(const TxnDone*) { return {2, "txn_done"}; }
constexpr Word WordOf(const KeyMissing*) { return {3, "key_missing"}; }
constexpr Word WordOf(const CasMismatch*) { return {4, "cas_mismatch"}; }
constexpr Word WordOf(const NotAList*) { return {5, "not_a_list"}; }
constexpr Word WordOf(const Opened*) { return {6, "opened"}; }
constexpr Word WordOf(const OpeningVoid*) { return {7, "opening_void"}; }
constexpr Word WordOf(const WriterClosed*) { return {8, "writer_closed"}; }
constexpr Word WordOf(const OutcomeForgotten*) { return {9, "outcome_forgotten"}; }
constexpr Word WordOf(const SeqReused*) { return {10, "seq_reused"}; }
constexpr Word WordOf(const Cancelled*) { return {11, "cancelled"}; }
constexpr Word WordOf(const SessionRefused*) { return {12, "session_refused"}; }
constexpr Word WordOf(const Fated*) { return {13, "fated"}; }
constexpr Word WordOf(const TooLarge*) { return {14, "too_large"}; }
constexpr Word WordOf(const MemberRefused*) { return {15, "member_refused"}; }
constexpr Word WordOf(const ReadsForgotten*) { return {16, "reads_forgotten"}; }
constexpr Word WordOf(const IndexMismatch*) { return {17, "index_mismatch"}; }
constexpr Word WordOf(const DataFull*) { return {18, "data_full"}; }

inline constexpr Alternatives<Result> kResults([](const auto* result) { return WordOf(result); });

template <typename Visitor>
void Describe(Visitor& /*visit*/, Given<Visitor, Done> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, Given<Visitor, KeyMissing> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, Given<Visitor, Opened> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, Given<Visitor, OpeningVoid> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, Given<Visitor, WriterClosed> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, Given<Visitor, OutcomeForgotten> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, Given<Visitor, SeqReused> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, Given<Visitor, Cancelled> /*no fields*/) {}
template <typename Visitor>
void Describe(Visitor& /*visit*/, Given<Visitor, ReadsForgotten> /*no fields*/) {}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, TxnDone> done) {
  auto& [ops] = done;
  visit.Rows("txn", ops);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, CasMismatch> mismatch) {
  auto& [current] = mismatch;
  visit.OptionalText("current", current);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, IndexMismatch> mismatch) {
  auto& [mod_index, op] = mismatch;
  visit.Count("mod_index", mod_index);
  visit.Count("op", op, 0, UINT32_MAX);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, NotAList> not_a_list) {
  auto& [key] = not_a_list;
  visit.OptionalText("key", key);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, SessionRefused> refused) {
  auto& [verdict] = refused;
  DescribeCase(visit, "verdict", verdict, kVerdicts);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, Fated> fated) {
  auto& [kind, commit_index, refusal] = fated;
  DescribeCase(visit, "outcome", kind, kFates);
  if (kind == Fated::Kind::kCommitted) visit.Count("commit_index", commit_index, 1);
  if (kind == Fated::Kind::kRefused) DescribeCase(visit, "refusal", refusal, kRefusals);
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, TooLarge> too_large) {
  auto& [limit, bytes] = too_large;
  DescribeCase(visit, "limit", limit, kLimits);
  visit.Count("limit_bytes", bytes, 0, kMostLimits.Of(limit));
}

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, DataFull> full) {
  auto& [max_data_bytes] = full;
  visit.Count("max_data_bytes", max_data_bytes);
}

constexpr Word WordOf(MemberRefused::Why why) {
  switch (why) {
    case MemberRefused::Why::kIsMember:
      return {1, "is_member"};
    case MemberRefused::Why::kNoMember:
      return {2, "no_member"};
    case MemberRefused::Why::kLastVoter:
      return {3, "last_voter"};
    case MemberRefused::Why::kChangedSince:
      return {4, "changed_since"};
    case MemberRefused::Why::kTooMany:
      return {5, "too_many"};
  }
  return {};
}
inline constexpr Cases<MemberRefused::Why> kMemberRefusals(WordOf);

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, MemberRefused> refused) {
  auto& [why] = refused;
  DescribeCase(visit, "why", why, kMemberRefusals);
}

// The answer to a forwarded write. node/wire/peer/question_fields.h has the other answers.
constexpr Word WordOf(const ApplyResult*) { return {64, "outcome"}; }

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, ApplyResult> applied) {
  auto& [outcome, session] = applied;
  auto& [index, result] = outcome;
  visit.Count("index", index);
  DescribeAlternative(visit, "result", result, kResults);
  visit.OptionalSession("session", session);
}

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_COMMAND_FIELDS_H_
