#include "node/kv/writers/result_hash.h"

#include <variant>

#include "node/kv/hash.h"

namespace tidemark::kv {

using protocol::Cancelled;
using protocol::CasMismatch;
using protocol::DataFull;
using protocol::Done;
using protocol::IndexMismatch;
using protocol::KeyMissing;
using protocol::MemberRefused;
using protocol::NotAList;
using protocol::Outcome;
using protocol::OutcomeForgotten;
using protocol::ReadsForgotten;
using protocol::Registered;
using protocol::RegistrationOutdated;
using protocol::SeqReused;
using protocol::SessionRefused;
using protocol::TooLarge;
using protocol::TxnDone;
using protocol::TxnOp;
using protocol::WriteFate;
using protocol::WriterClosed;

namespace {

// These results have no fields to hash. Their index in the variant distinguishes them.
uint64_t HashFields(uint64_t state, const Done&) { return state; }
uint64_t HashFields(uint64_t state, const KeyMissing&) { return state; }
uint64_t HashFields(uint64_t state, const Registered&) { return state; }
uint64_t HashFields(uint64_t state, const RegistrationOutdated&) { return state; }
uint64_t HashFields(uint64_t state, const WriterClosed&) { return state; }
uint64_t HashFields(uint64_t state, const OutcomeForgotten&) { return state; }
uint64_t HashFields(uint64_t state, const SeqReused&) { return state; }
uint64_t HashFields(uint64_t state, const Cancelled&) { return state; }
uint64_t HashFields(uint64_t state, const ReadsForgotten&) { return state; }

uint64_t HashFields(uint64_t state, const CasMismatch& result) {
  return HashText(state, result.current_value);
}

uint64_t HashFields(uint64_t state, const NotAList& result) { return HashText(state, result.key); }

uint64_t HashFields(uint64_t state, const protocol::AddRefused& result) {
  return HashStep(HashText(state, result.key), result.overflows ? 1 : 0);
}

uint64_t HashFields(uint64_t state, const IndexMismatch& result) {
  return HashStep(HashStep(state, result.mod_index), result.op_index);
}

uint64_t HashFields(uint64_t state, const TooLarge& result) {
  return HashStep(HashStep(state, static_cast<uint64_t>(result.limit)), result.limit_bytes);
}

uint64_t HashFields(uint64_t state, const DataFull& result) {
  return HashStep(state, result.max_data_bytes);
}

uint64_t HashFields(uint64_t state, const MemberRefused& result) {
  return HashStep(state, static_cast<uint64_t>(result.cause));
}

uint64_t HashFields(uint64_t state, const TxnDone& result) {
  state = HashStep(state, result.ops.size());
  for (const TxnOp& op : result.ops) {
    state = HashStep(state, static_cast<uint64_t>(op.kind));
    state = HashText(HashText(state, op.key), op.value);
  }
  return state;
}

uint64_t HashFields(uint64_t state, const SessionRefused& result) {
  return HashStep(state, static_cast<uint64_t>(result.verdict));
}

uint64_t HashFields(uint64_t state, const WriteFate& result) {
  state = HashStep(state, static_cast<uint64_t>(result.kind));
  return HashStep(HashStep(state, result.commit_index), static_cast<uint64_t>(result.refusal));
}

}  // namespace

uint64_t HashOutcome(uint64_t seq, std::optional<uint64_t> operation_hash, const Outcome& outcome) {
  uint64_t state = HashStep(seq, operation_hash.value_or(0));
  state = HashStep(HashStep(state, outcome.index), outcome.result.index());
  state =
      std::visit([state](const auto& result) { return HashFields(state, result); }, outcome.result);
  return HashFinish(state);
}

}  // namespace tidemark::kv
