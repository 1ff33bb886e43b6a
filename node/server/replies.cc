#include "node/server/replies.h"

#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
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

using kv::Abbreviate;

// Returns the key of a single-key operation, or an empty string for other operations.
const std::string& KeyOf(const protocol::Operation& operation) {
  static const std::string* const kEmptyKey = new std::string();
  using Key = const std::string&;
  return std::visit(Overloaded{[](const protocol::Write& write) -> Key { return write.key; },
                               [](const protocol::Cas& cas) -> Key { return cas.key; },
                               [](const protocol::Delete& deletion) -> Key { return deletion.key; },
                               [](const protocol::Txn&) -> Key { return *kEmptyKey; },
                               [](const protocol::RegisterWriter&) -> Key { return *kEmptyKey; },
                               [](const protocol::RegisterClient&) -> Key { return *kEmptyKey; },
                               [](const protocol::Fate&) -> Key { return *kEmptyKey; },
                               [](const protocol::ChangeMember&) -> Key { return *kEmptyKey; },
                               [](const protocol::SetLimit&) -> Key { return *kEmptyKey; },
                               [](const protocol::LimitKeptReads&) -> Key { return *kEmptyKey; },
                               [](const protocol::Tick&) -> Key { return *kEmptyKey; }},
                    operation);
}

Error MismatchError(const protocol::Operation& operation, const protocol::CasMismatch& mismatch) {
  const auto& cas = std::get<protocol::Cas>(operation);
  return {.code = ErrorCode::kPreconditionFailed,
          .text = Concat("key ", Abbreviate(cas.key), " holds ", mismatch.current_value, ", not ",
                         Abbreviate(cas.from))};
}

// Returns the error for a failed mod_index condition. REQUIRES: IsPossibleResult(operation,
// mismatch).
Error MismatchError(const protocol::Operation& operation, const protocol::IndexMismatch& mismatch) {
  const auto* txn = std::get_if<protocol::Txn>(&operation);
  const std::string& key = txn != nullptr ? txn->ops[mismatch.op_index].key : KeyOf(operation);
  const std::string current_state =
      mismatch.mod_index == 0 ? "does not exist" : Concat("has the mod_index ", mismatch.mod_index);
  return {.code = ErrorCode::kPreconditionFailed,
          .text = Concat("the condition does not hold: key ", Abbreviate(key), " ", current_state,
                         "; nothing was done"),
          .reason = Reason::kIndexMismatch,
          .mod_index = mismatch.mod_index,
          .key = key};
}

Error NotAListError(const protocol::NotAList& result) {
  return {.code = ErrorCode::kPreconditionFailed,
          .text = Concat("append: key ", result.key,
                         " has a value that is not a list; the transaction has changed nothing"),
          .reason = Reason::kNotAList};
}

Error AddRefusedError(const protocol::AddRefused& result) {
  const char* const problem = result.overflows ? " would overflow a signed integer of 64 bits"
                                               : " has a value that is not an integer of 64 bits";
  return {.code = ErrorCode::kPreconditionFailed,
          .text = Concat("add: key ", result.key, problem, "; the transaction has changed nothing"),
          .reason = result.overflows ? Reason::kOverflow : Reason::kNotAnInteger};
}

Error DataFullError(const protocol::DataFull& data_full) {
  return {.code = ErrorCode::kPreconditionFailed,
          .text = Concat("the data would grow beyond ", data_full.max_data_bytes,
                         " bytes, the limit of this cluster (max_data_bytes); ",
                         protocol::phrases::kNothingDone,
                         " delete keys, or have the limit raised with set_limit"),
          .reason = Reason::kDataFull};
}

// Aborts. Called for results that a client's command cannot have.
ReplyBody AbortOnImpossibleResult() {
  TM_ASSERT(false && "no client's command comes to this");
  return Error{};
}

ReplyBody MakeSuccessReply(const protocol::Operation& operation, Index index) {
  return std::visit(
      Overloaded{[&](const protocol::Write& write) -> ReplyBody {
                   return WriteOk{index, write.condition, write.ttl_ms};
                 },
                 [&](const protocol::Cas&) -> ReplyBody { return CasOk{index}; },
                 [&](const protocol::Delete& deletion) -> ReplyBody {
                   return DeleteOk{index, deletion.condition};
                 },
                 [](const protocol::Txn&) { return AbortOnImpossibleResult(); },
                 [](const protocol::RegisterWriter&) { return AbortOnImpossibleResult(); },
                 [](const protocol::RegisterClient&) { return AbortOnImpossibleResult(); },
                 [](const protocol::Fate&) { return AbortOnImpossibleResult(); },
                 [](const protocol::Tick&) { return AbortOnImpossibleResult(); },
                 [&](const protocol::SetLimit&) -> ReplyBody { return SetLimitOk{index}; },
                 [&](const protocol::LimitKeptReads&) -> ReplyBody { return SetLimitOk{index}; },
                 [&](const protocol::ChangeMember& change) -> ReplyBody {
                   return ChangeMemberOk{change.kind, index};
                 }},
      operation);
}

}  // namespace

Error KeyMissingError(const std::string& key) {
  TM_ASSERT(!key.empty());
  return {.code = ErrorCode::kKeyMissing,
          .text = Concat("key ", Abbreviate(key), " does not exist")};
}

ReplyBody MakeWriteReply(const protocol::Command& command, const protocol::Outcome& outcome) {
  const protocol::Operation& operation = command.operation;
  const Index index(outcome.index);
  return std::visit(
      Overloaded{
          [&](const protocol::Done&) { return MakeSuccessReply(operation, index); },
          [&](const protocol::TxnDone& txn) -> ReplyBody { return TxnOk{txn.ops, index}; },
          [&](const protocol::WriteFate& fate) -> ReplyBody { return FateOk{fate}; },
          [&](const protocol::Registered&) -> ReplyBody {
            return OpenOk{outcome.index, std::get<protocol::RegisterClient>(operation).secret};
          },
          [&](const protocol::KeyMissing&) -> ReplyBody {
            return KeyMissingError(KeyOf(operation));
          },
          [&](const protocol::CasMismatch& mismatch) -> ReplyBody {
            return MismatchError(operation, mismatch);
          },
          [&](const protocol::IndexMismatch& mismatch) -> ReplyBody {
            return MismatchError(operation, mismatch);
          },
          [&](const protocol::TooLarge& exceeded) -> ReplyBody {
            return TooLargeError(ErrorCode::kPreconditionFailed, exceeded);
          },
          [&](const protocol::DataFull& full) -> ReplyBody { return DataFullError(full); },
          [&](const protocol::NotAList& result) -> ReplyBody { return NotAListError(result); },
          [&](const protocol::AddRefused& result) -> ReplyBody { return AddRefusedError(result); },
          [&](const protocol::MemberRefused& refused) -> ReplyBody {
            return RefusedMemberChangeError(std::get<protocol::ChangeMember>(operation),
                                            refused.cause);
          },
          [&](const protocol::SessionRefused& refused) -> ReplyBody {
            return RefusedWriteError(refused.verdict);
          },
          [&](const protocol::OutcomeForgotten&) -> ReplyBody {
            return OutcomeForgottenError(command.id.WithTag());
          },
          [&](const protocol::ReadsForgotten&) -> ReplyBody {
            return ReadsForgottenError(command.id.WithTag(), index);
          },
          [&](const protocol::SeqReused&) -> ReplyBody { return SeqReusedError(command.id); },
          [&](const protocol::Cancelled&) -> ReplyBody {
            return CancelledError(command.id.name());
          },
          [](const protocol::RegistrationOutdated&) { return AbortOnImpossibleResult(); },
          [](const protocol::WriterClosed&) { return AbortOnImpossibleResult(); }},
      outcome.result);
}

namespace {

enum class OperationKind {
  kWrite,
  kCas,
  kDelete,
  kTxn,
  kRegisterWriter,
  kRegisterClient,
  kFate,
  kChangeMember,
  kTick,
  kSetLimit
};

OperationKind KindOfOperation(const protocol::Operation& operation) {
  return std::visit(
      Overloaded{[](const protocol::Write&) { return OperationKind::kWrite; },
                 [](const protocol::Cas&) { return OperationKind::kCas; },
                 [](const protocol::Delete&) { return OperationKind::kDelete; },
                 [](const protocol::Txn&) { return OperationKind::kTxn; },
                 [](const protocol::RegisterWriter&) { return OperationKind::kRegisterWriter; },
                 [](const protocol::RegisterClient&) { return OperationKind::kRegisterClient; },
                 [](const protocol::Fate&) { return OperationKind::kFate; },
                 [](const protocol::ChangeMember&) { return OperationKind::kChangeMember; },
                 [](const protocol::SetLimit&) { return OperationKind::kSetLimit; },
                 [](const protocol::LimitKeptReads&) { return OperationKind::kSetLimit; },
                 [](const protocol::Tick&) { return OperationKind::kTick; }},
      operation);
}

bool HasCondition(const protocol::Operation& operation, uint32_t op_index) {
  if (const auto* write = std::get_if<protocol::Write>(&operation)) {
    return !write->condition.empty();
  }
  if (const auto* deletion = std::get_if<protocol::Delete>(&operation)) {
    return !deletion->condition.empty();
  }
  const auto* txn = std::get_if<protocol::Txn>(&operation);
  return txn != nullptr && op_index < txn->ops.size() &&
         txn->ops[op_index].kind == protocol::TxnOp::Kind::kIfIndex;
}

}  // namespace

bool IsPossibleResult(const protocol::Operation& operation, const protocol::CommandResult& result) {
  const OperationKind kind = KindOfOperation(operation);
  const bool is_cas = kind == OperationKind::kCas;
  const bool is_txn = kind == OperationKind::kTxn;
  const bool is_delete = kind == OperationKind::kDelete;
  const bool is_put = kind == OperationKind::kWrite || is_cas;
  return std::visit(
      Overloaded{
          [&](const protocol::Done&) {
            return is_put || is_delete || kind == OperationKind::kChangeMember ||
                   kind == OperationKind::kSetLimit;
          },
          [&](const protocol::MemberRefused&) { return kind == OperationKind::kChangeMember; },
          [&](const protocol::TxnDone&) { return is_txn; },
          [&](const protocol::ReadsForgotten&) { return is_txn; },
          [&](const protocol::KeyMissing&) { return is_cas || is_delete; },
          [&](const protocol::CasMismatch&) { return is_cas; },
          [&](const protocol::NotAList&) { return is_txn; },
          [&](const protocol::AddRefused&) { return is_txn; },
          [&](const protocol::IndexMismatch& mismatch) {
            return HasCondition(operation, mismatch.op_index);
          },
          [&](const protocol::TooLarge&) { return is_put || is_txn; },
          [&](const protocol::DataFull&) { return is_put || is_txn; },
          [&](const protocol::Registered&) { return kind == OperationKind::kRegisterClient; },
          [&](const protocol::WriteFate&) { return kind == OperationKind::kFate; },
          [](const protocol::RegistrationOutdated&) { return false; },
          [](const protocol::WriterClosed&) { return true; },
          [](const protocol::OutcomeForgotten&) { return true; },
          [](const protocol::SeqReused&) { return true; },
          [](const protocol::Cancelled&) { return true; },
          [](const protocol::SessionRefused&) { return true; }},
      result);
}

bool MayCarrySessionToken(const protocol::CommandResult& result) {
  return std::visit(Overloaded{[](const protocol::Done&) { return true; },
                               [](const protocol::TxnDone&) { return true; },
                               [](const protocol::KeyMissing&) { return true; },
                               [](const protocol::CasMismatch&) { return true; },
                               [](const protocol::NotAList&) { return true; },
                               [](const protocol::AddRefused&) { return true; },
                               [](const protocol::TooLarge&) { return true; },
                               [](const protocol::MemberRefused&) { return true; },
                               [](const protocol::Registered&) { return true; },
                               [](const protocol::WriteFate&) { return true; },
                               [](const protocol::RegistrationOutdated&) { return true; },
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
