#include "node/server/replies.h"

#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/kv/quote.h"
#include "node/raft/types.h"
#include "node/server/refusals.h"

namespace tidemark::server {
namespace {

using kv::Quote;

// `operation` must concern a single key.
const std::string& KeyOf(const kv::Operation& operation) {
  static const std::string* const kNone = new std::string();
  using Key = const std::string&;
  return std::visit(Overloaded{[](const kv::Write& write) -> Key { return write.key; },
                               [](const kv::Cas& cas) -> Key { return cas.key; },
                               [](const kv::Delete& deletion) -> Key { return deletion.key; },
                               [](const kv::Txn&) -> Key { return *kNone; },
                               [](const kv::OpenWriter&) -> Key { return *kNone; },
                               [](const kv::OpenClient&) -> Key { return *kNone; },
                               [](const kv::Fate&) -> Key { return *kNone; },
                               [](const kv::ChangeMember&) -> Key { return *kNone; },
                               [](const kv::SetLimit&) -> Key { return *kNone; },
                               [](const kv::Tick&) -> Key { return *kNone; }},
                    operation);
}

Error Mismatch(const kv::Operation& operation, const kv::CasMismatch& mismatch) {
  const auto& cas = std::get<kv::Cas>(operation);
  return {.code = ErrorCode::kPreconditionFailed,
          .text = absl::StrCat("key ", Quote(cas.key), " holds ", mismatch.current, ", not ",
                               Quote(cas.from))};
}

// REQUIRES: CanComeOf(operation, mismatch).
Error Mismatch(const kv::Operation& operation, const kv::IndexMismatch& mismatch) {
  const auto* txn = std::get_if<kv::Txn>(&operation);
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

Error NotAList(const kv::NotAList& result) {
  return {
      .code = ErrorCode::kPreconditionFailed,
      .text = absl::StrCat("append: key ", result.key,
                           " has a value that is not a list; the transaction has changed nothing"),
      .reason = Reason::kNotAList};
}

Error DataFull(const kv::DataFull& full) {
  return {
      .code = ErrorCode::kPreconditionFailed,
      .text = absl::StrCat("the data would grow beyond ", full.max_data_bytes,
                           " bytes, the limit of this cluster (max_data_bytes); nothing was done: "
                           "delete keys, or have the limit raised with set_limit"),
      .reason = Reason::kDataFull};
}

// For results that no client's command can have.
ReplyBody Impossible() {
  TM_ASSERT(false && "no client's command comes to this");
  return Error{};
}

ReplyBody DoneReply(const kv::Operation& operation, raft::Index index) {
  return std::visit(Overloaded{[&](const kv::Write& write) -> ReplyBody {
                                 return WriteOk{index, write.condition, write.ttl_ms};
                               },
                               [&](const kv::Cas&) -> ReplyBody { return CasOk{index}; },
                               [&](const kv::Delete& deletion) -> ReplyBody {
                                 return DeleteOk{index, deletion.condition};
                               },
                               [](const kv::Txn&) { return Impossible(); },
                               [](const kv::OpenWriter&) { return Impossible(); },
                               [](const kv::OpenClient&) { return Impossible(); },
                               [](const kv::Fate&) { return Impossible(); },
                               [](const kv::Tick&) { return Impossible(); },
                               [&](const kv::SetLimit&) -> ReplyBody { return SetLimitOk{index}; },
                               [&](const kv::ChangeMember& change) -> ReplyBody {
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

ReplyBody WriteReply(const kv::Command& command, const kv::Outcome& outcome) {
  const kv::Operation& operation = command.operation;
  const raft::Index index(outcome.index);
  return std::visit(
      Overloaded{
          [&](const kv::Done&) { return DoneReply(operation, index); },
          [&](const kv::TxnDone& txn) -> ReplyBody {
            return TxnOk{txn.ops, index};
          },
          [&](const kv::Fated& fated) -> ReplyBody { return FateOk{fated}; },
          [&](const kv::Opened&) -> ReplyBody {
            return OpenOk{outcome.index, std::get<kv::OpenClient>(operation).bits};
          },
          [&](const kv::KeyMissing&) -> ReplyBody { return KeyMissing(KeyOf(operation)); },
          [&](const kv::CasMismatch& mismatch) -> ReplyBody {
            return Mismatch(operation, mismatch);
          },
          [&](const kv::IndexMismatch& mismatch) -> ReplyBody {
            return Mismatch(operation, mismatch);
          },
          [&](const kv::TooLarge& beyond) -> ReplyBody {
            return TooLarge(ErrorCode::kPreconditionFailed, beyond);
          },
          [&](const kv::DataFull& full) -> ReplyBody { return DataFull(full); },
          [&](const kv::NotAList& result) -> ReplyBody { return NotAList(result); },
          [&](const kv::MemberRefused& refused) -> ReplyBody {
            return RefusedChange(std::get<kv::ChangeMember>(operation), refused.why);
          },
          [&](const kv::SessionRefused& refused) -> ReplyBody {
            return RefusedWrite(refused.verdict);
          },
          [&](const kv::OutcomeForgotten&) -> ReplyBody { return Forgotten(command.id.Told()); },
          [&](const kv::ReadsForgotten&) -> ReplyBody {
            return ReadsForgotten(command.id.Told(), index);
          },
          [&](const kv::SeqReused&) -> ReplyBody { return SeqReused(command.id); },
          [&](const kv::Cancelled&) -> ReplyBody { return Cancelled(command.id.name()); },
          [](const kv::OpeningVoid&) { return Impossible(); },
          [](const kv::WriterClosed&) { return Impossible(); }},
      outcome.result);
}

namespace {

enum class Asks { kWrite, kCas, kDelete, kTxn, kWriter, kClient, kFate, kMember, kTick, kLimit };

Asks WhatIsAsked(const kv::Operation& operation) {
  return std::visit(Overloaded{[](const kv::Write&) { return Asks::kWrite; },
                               [](const kv::Cas&) { return Asks::kCas; },
                               [](const kv::Delete&) { return Asks::kDelete; },
                               [](const kv::Txn&) { return Asks::kTxn; },
                               [](const kv::OpenWriter&) { return Asks::kWriter; },
                               [](const kv::OpenClient&) { return Asks::kClient; },
                               [](const kv::Fate&) { return Asks::kFate; },
                               [](const kv::ChangeMember&) { return Asks::kMember; },
                               [](const kv::SetLimit&) { return Asks::kLimit; },
                               [](const kv::Tick&) { return Asks::kTick; }},
                    operation);
}

bool HasCondition(const kv::Operation& operation, uint32_t op) {
  if (const auto* write = std::get_if<kv::Write>(&operation)) return !write->condition.empty();
  if (const auto* deletion = std::get_if<kv::Delete>(&operation))
    return !deletion->condition.empty();
  const auto* txn = std::get_if<kv::Txn>(&operation);
  return txn != nullptr && op < txn->ops.size() && txn->ops[op].kind == kv::TxnOp::Kind::kIfIndex;
}

}  // namespace

bool CanComeOf(const kv::Operation& operation, const kv::Result& result) {
  const Asks asks = WhatIsAsked(operation);
  const bool cas = asks == Asks::kCas;
  const bool txn = asks == Asks::kTxn;
  const bool deletes = asks == Asks::kDelete;
  const bool puts = asks == Asks::kWrite || cas;
  return std::visit(
      Overloaded{
          [&](const kv::Done&) {
            return puts || deletes || asks == Asks::kMember || asks == Asks::kLimit;
          },
          [&](const kv::MemberRefused&) { return asks == Asks::kMember; },
          [&](const kv::TxnDone&) { return txn; }, [&](const kv::ReadsForgotten&) { return txn; },
          [&](const kv::KeyMissing&) { return cas || deletes; },
          [&](const kv::CasMismatch&) { return cas; }, [&](const kv::NotAList&) { return txn; },
          [&](const kv::IndexMismatch& mismatch) { return HasCondition(operation, mismatch.op); },
          [&](const kv::TooLarge&) { return puts || txn; },
          [&](const kv::DataFull&) { return puts || txn; },
          [&](const kv::Opened&) { return asks == Asks::kClient; },
          [&](const kv::Fated&) { return asks == Asks::kFate; },
          [](const kv::OpeningVoid&) { return false; },
          [](const kv::WriterClosed&) { return true; },
          [](const kv::OutcomeForgotten&) { return true; },
          [](const kv::SeqReused&) { return true; }, [](const kv::Cancelled&) { return true; },
          [](const kv::SessionRefused&) { return true; }},
      result);
}

bool SawTheState(const kv::Result& result) {
  return std::visit(
      Overloaded{
          [](const kv::Done&) { return true; }, [](const kv::TxnDone&) { return true; },
          [](const kv::KeyMissing&) { return true; }, [](const kv::CasMismatch&) { return true; },
          [](const kv::NotAList&) { return true; }, [](const kv::TooLarge&) { return true; },
          [](const kv::MemberRefused&) { return true; }, [](const kv::Opened&) { return true; },
          [](const kv::Fated&) { return true; }, [](const kv::OpeningVoid&) { return true; },
          [](const kv::WriterClosed&) { return true; },
          [](const kv::IndexMismatch&) { return true; }, [](const kv::DataFull&) { return true; },
          [](const kv::OutcomeForgotten&) { return false; },
          [](const kv::ReadsForgotten&) { return false; },
          [](const kv::SeqReused&) { return false; }, [](const kv::Cancelled&) { return false; },
          [](const kv::SessionRefused&) { return false; }},
      result);
}

}  // namespace tidemark::server
