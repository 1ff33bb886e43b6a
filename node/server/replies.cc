#include "node/server/replies.h"

#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/kv/commands/abbreviate.h"
#include "node/raft/types.h"
#include "node/server/refusals.h"
#include "protocol/error_phrases.h"

namespace tidemark::server {

using protocol::CasOk;
using protocol::ChangeMemberOk;
using protocol::DeleteOk;
using protocol::Error;
using protocol::ErrorCode;
using protocol::FateOk;
using protocol::OpenOk;
using protocol::Reason;
using protocol::ReplyBody;
using protocol::SetLimitOk;
using protocol::TxnOk;
using protocol::WriteOk;

namespace {

using kv::Quote;

// Returns the key of a single-key operation, or an empty string for other operations.
const std::string& KeyOf(const protocol::Operation& operation) {
  static const std::string* const kNone = new std::string();
  using Key = const std::string&;
  return std::visit(Overloaded{[](const protocol::Write& write) -> Key { return write.key; },
                               [](const protocol::Cas& cas) -> Key { return cas.key; },
                               [](const protocol::Delete& deletion) -> Key { return deletion.key; },
                               [](const protocol::Txn&) -> Key { return *kNone; },
                               [](const protocol::OpenWriter&) -> Key { return *kNone; },
                               [](const protocol::OpenClient&) -> Key { return *kNone; },
                               [](const protocol::Fate&) -> Key { return *kNone; },
                               [](const protocol::ChangeMember&) -> Key { return *kNone; },
                               [](const protocol::SetLimit&) -> Key { return *kNone; },
                               [](const protocol::LimitKeptReads&) -> Key { return *kNone; },
                               [](const protocol::Tick&) -> Key { return *kNone; }},
                    operation);
}

Error Mismatch(const protocol::Operation& operation, const protocol::CasMismatch& mismatch) {
  const auto& cas = std::get<protocol::Cas>(operation);
  return {.code = ErrorCode::kPreconditionFailed,
          .text = absl::StrCat("key ", Quote(cas.key), " holds ", mismatch.current, ", not ",
                               Quote(cas.from))};
}

// Returns the error for a failed mod_index condition. REQUIRES: CanComeOf(operation, mismatch).
Error Mismatch(const protocol::Operation& operation, const protocol::IndexMismatch& mismatch) {
  const auto* txn = std::get_if<protocol::Txn>(&operation);
  const std::string& key = txn != nullptr ? txn->ops[mismatch.op].key : KeyOf(operation);
  const std::string present = mismatch.mod_index == 0
                                  ? "does not exist"
                                  : absl::StrCat("has the mod_index ", mismatch.mod_index);
  return {.code = ErrorCode::kPreconditionFailed,
          .text = absl::StrCat("the condition does not hold: key ", Quote(key), " ", present,
                               "; nothing was done"),
          .reason = Reason::kIndexMismatch,
          .mod_index = mismatch.mod_index,
          .key = key};
}

Error NotAList(const protocol::NotAList& result) {
  return {
      .code = ErrorCode::kPreconditionFailed,
      .text = absl::StrCat("append: key ", result.key,
                           " has a value that is not a list; the transaction has changed nothing"),
      .reason = Reason::kNotAList};
}

Error AddRefused(const protocol::AddRefused& result) {
  const char* const why = result.overflows ? " would overflow a signed integer of 64 bits"
                                           : " has a value that is not an integer of 64 bits";
  return {
      .code = ErrorCode::kPreconditionFailed,
      .text = absl::StrCat("add: key ", result.key, why, "; the transaction has changed nothing"),
      .reason = result.overflows ? Reason::kOverflow : Reason::kNotAnInteger};
}

Error DataFull(const protocol::DataFull& full) {
  return {.code = ErrorCode::kPreconditionFailed,
          .text = absl::StrCat("the data would grow beyond ", full.max_data_bytes,
                               " bytes, the limit of this cluster (max_data_bytes); ",
                               protocol::phrases::kNothingDone,
                               " delete keys, or have the limit raised with set_limit"),
          .reason = Reason::kDataFull};
}

// Aborts. Called for results that a client's command cannot have.
ReplyBody Impossible() {
  TM_ASSERT(false && "no client's command comes to this");
  return Error{};
}

ReplyBody DoneReply(const protocol::Operation& operation, Index index) {
  return std::visit(
      Overloaded{[&](const protocol::Write& write) -> ReplyBody {
                   return WriteOk{index, write.condition, write.ttl_ms};
                 },
                 [&](const protocol::Cas&) -> ReplyBody { return CasOk{index}; },
                 [&](const protocol::Delete& deletion) -> ReplyBody {
                   return DeleteOk{index, deletion.condition};
                 },
                 [](const protocol::Txn&) { return Impossible(); },
                 [](const protocol::OpenWriter&) { return Impossible(); },
                 [](const protocol::OpenClient&) { return Impossible(); },
                 [](const protocol::Fate&) { return Impossible(); },
                 [](const protocol::Tick&) { return Impossible(); },
                 [&](const protocol::SetLimit&) -> ReplyBody { return SetLimitOk{index}; },
                 [&](const protocol::LimitKeptReads&) -> ReplyBody { return SetLimitOk{index}; },
                 [&](const protocol::ChangeMember& change) -> ReplyBody {
                   return ChangeMemberOk{change.kind, index};
                 }},
      operation);
}

}  // namespace

Error KeyMissing(const std::string& key) {
  TM_ASSERT(!key.empty());
  return {.code = ErrorCode::kKeyMissing,
          .text = absl::StrCat("key ", Quote(key), " does not exist")};
}

ReplyBody WriteReply(const protocol::Command& command, const protocol::Outcome& outcome) {
  const protocol::Operation& operation = command.operation;
  const Index index(outcome.index);
  return std::visit(
      Overloaded{
          [&](const protocol::Done&) { return DoneReply(operation, index); },
          [&](const protocol::TxnDone& txn) -> ReplyBody {
            return TxnOk{txn.ops, index};
          },
          [&](const protocol::Fated& fated) -> ReplyBody { return FateOk{fated}; },
          [&](const protocol::Opened&) -> ReplyBody {
            return OpenOk{outcome.index, std::get<protocol::OpenClient>(operation).bits};
          },
          [&](const protocol::KeyMissing&) -> ReplyBody { return KeyMissing(KeyOf(operation)); },
          [&](const protocol::CasMismatch& mismatch) -> ReplyBody {
            return Mismatch(operation, mismatch);
          },
          [&](const protocol::IndexMismatch& mismatch) -> ReplyBody {
            return Mismatch(operation, mismatch);
          },
          [&](const protocol::TooLarge& beyond) -> ReplyBody {
            return TooLarge(ErrorCode::kPreconditionFailed, beyond);
          },
          [&](const protocol::DataFull& full) -> ReplyBody { return DataFull(full); },
          [&](const protocol::NotAList& result) -> ReplyBody { return NotAList(result); },
          [&](const protocol::AddRefused& result) -> ReplyBody { return AddRefused(result); },
          [&](const protocol::MemberRefused& refused) -> ReplyBody {
            return RefusedChange(std::get<protocol::ChangeMember>(operation), refused.why);
          },
          [&](const protocol::SessionRefused& refused) -> ReplyBody {
            return RefusedWrite(refused.verdict);
          },
          [&](const protocol::OutcomeForgotten&) -> ReplyBody {
            return Forgotten(command.id.Tagged());
          },
          [&](const protocol::ReadsForgotten&) -> ReplyBody {
            return ReadsForgotten(command.id.Tagged(), index);
          },
          [&](const protocol::SeqReused&) -> ReplyBody { return SeqReused(command.id); },
          [&](const protocol::Cancelled&) -> ReplyBody { return Cancelled(command.id.name()); },
          [](const protocol::OpeningVoid&) { return Impossible(); },
          [](const protocol::WriterClosed&) { return Impossible(); }},
      outcome.result);
}

namespace {

enum class OperationKind {
  kWrite,
  kCas,
  kDelete,
  kTxn,
  kWriter,
  kClient,
  kFate,
  kMember,
  kTick,
  kLimit
};

OperationKind KindOfOperation(const protocol::Operation& operation) {
  return std::visit(
      Overloaded{[](const protocol::Write&) { return OperationKind::kWrite; },
                 [](const protocol::Cas&) { return OperationKind::kCas; },
                 [](const protocol::Delete&) { return OperationKind::kDelete; },
                 [](const protocol::Txn&) { return OperationKind::kTxn; },
                 [](const protocol::OpenWriter&) { return OperationKind::kWriter; },
                 [](const protocol::OpenClient&) { return OperationKind::kClient; },
                 [](const protocol::Fate&) { return OperationKind::kFate; },
                 [](const protocol::ChangeMember&) { return OperationKind::kMember; },
                 [](const protocol::SetLimit&) { return OperationKind::kLimit; },
                 [](const protocol::LimitKeptReads&) { return OperationKind::kLimit; },
                 [](const protocol::Tick&) { return OperationKind::kTick; }},
      operation);
}

bool HasCondition(const protocol::Operation& operation, uint32_t op) {
  if (const auto* write = std::get_if<protocol::Write>(&operation))
    return !write->condition.empty();
  if (const auto* deletion = std::get_if<protocol::Delete>(&operation))
    return !deletion->condition.empty();
  const auto* txn = std::get_if<protocol::Txn>(&operation);
  return txn != nullptr && op < txn->ops.size() &&
         txn->ops[op].kind == protocol::TxnOp::Kind::kIfIndex;
}

}  // namespace

bool CanComeOf(const protocol::Operation& operation, const protocol::Result& result) {
  const OperationKind asks = KindOfOperation(operation);
  const bool cas = asks == OperationKind::kCas;
  const bool txn = asks == OperationKind::kTxn;
  const bool deletes = asks == OperationKind::kDelete;
  const bool puts = asks == OperationKind::kWrite || cas;
  return std::visit(
      Overloaded{[&](const protocol::Done&) {
                   return puts || deletes || asks == OperationKind::kMember ||
                          asks == OperationKind::kLimit;
                 },
                 [&](const protocol::MemberRefused&) { return asks == OperationKind::kMember; },
                 [&](const protocol::TxnDone&) { return txn; },
                 [&](const protocol::ReadsForgotten&) { return txn; },
                 [&](const protocol::KeyMissing&) { return cas || deletes; },
                 [&](const protocol::CasMismatch&) { return cas; },
                 [&](const protocol::NotAList&) { return txn; },
                 [&](const protocol::AddRefused&) { return txn; },
                 [&](const protocol::IndexMismatch& mismatch) {
                   return HasCondition(operation, mismatch.op);
                 },
                 [&](const protocol::TooLarge&) { return puts || txn; },
                 [&](const protocol::DataFull&) { return puts || txn; },
                 [&](const protocol::Opened&) { return asks == OperationKind::kClient; },
                 [&](const protocol::Fated&) { return asks == OperationKind::kFate; },
                 [](const protocol::OpeningVoid&) { return false; },
                 [](const protocol::WriterClosed&) { return true; },
                 [](const protocol::OutcomeForgotten&) { return true; },
                 [](const protocol::SeqReused&) { return true; },
                 [](const protocol::Cancelled&) { return true; },
                 [](const protocol::SessionRefused&) { return true; }},
      result);
}

bool SawTheState(const protocol::Result& result) {
  return std::visit(Overloaded{[](const protocol::Done&) { return true; },
                               [](const protocol::TxnDone&) { return true; },
                               [](const protocol::KeyMissing&) { return true; },
                               [](const protocol::CasMismatch&) { return true; },
                               [](const protocol::NotAList&) { return true; },
                               [](const protocol::AddRefused&) { return true; },
                               [](const protocol::TooLarge&) { return true; },
                               [](const protocol::MemberRefused&) { return true; },
                               [](const protocol::Opened&) { return true; },
                               [](const protocol::Fated&) { return true; },
                               [](const protocol::OpeningVoid&) { return true; },
                               [](const protocol::WriterClosed&) { return true; },
                               [](const protocol::IndexMismatch&) { return true; },
                               [](const protocol::DataFull&) { return true; },
                               [](const protocol::OutcomeForgotten&) { return false; },
                               [](const protocol::ReadsForgotten&) { return false; },
                               [](const protocol::SeqReused&) { return false; },
                               [](const protocol::Cancelled&) { return false; },
                               [](const protocol::SessionRefused&) { return false; }},
                    result);
}

}  // namespace tidemark::server
