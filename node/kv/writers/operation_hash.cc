#include "node/kv/writers/operation_hash.h"

#include <variant>

#include "node/kv/hash.h"

namespace tidemark::kv {

using protocol::Cas;
using protocol::ChangeMember;
using protocol::Condition;
using protocol::Delete;
using protocol::Fate;
using protocol::Operation;
using protocol::RegisterClient;
using protocol::RegisterWriter;
using protocol::SetLimit;
using protocol::Tick;
using protocol::Txn;
using protocol::TxnOp;
using protocol::Write;

namespace {

// Absent fields do not change the hash, so operations without them hash as in older releases.
uint64_t HashFields(uint64_t state, const Condition& condition) {
  if (condition.index) state = HashStep(HashStep(state, 1), *condition.index);
  if (condition.stamp) state = HashStep(HashStep(state, 2), *condition.stamp);
  return condition.must_exist ? HashStep(state, 3) : state;
}

uint64_t HashFields(uint64_t state, const Write& write) {
  state = HashFields(HashText(HashText(state, write.key), write.value), write.condition);
  return write.ttl_ms ? HashStep(HashStep(state, 4), *write.ttl_ms) : state;
}

uint64_t HashFields(uint64_t state, const Cas& cas) {
  state = HashText(HashText(HashText(state, cas.key), cas.from), cas.to);
  return HashStep(state, cas.create_if_not_exists ? 1 : 0);
}

uint64_t HashFields(uint64_t state, const Delete& deletion) {
  return HashFields(HashText(state, deletion.key), deletion.condition);
}

uint64_t HashFields(uint64_t state, const Txn& txn) {
  state = HashStep(state, txn.ops.size());
  for (const TxnOp& op : txn.ops) {
    state = HashStep(state, static_cast<uint64_t>(op.kind));
    state = HashText(HashText(state, op.key), op.value);
  }
  return state;
}

uint64_t HashFields(uint64_t state, const RegisterWriter& registration) {
  state = HashText(state, registration.node);
  state = HashStep(HashStep(state, registration.incarnation), registration.number);
  return HashStep(state, registration.secret);
}

uint64_t HashFields(uint64_t state, const RegisterClient& registration) {
  return HashStep(state, registration.secret);
}

uint64_t HashFields(uint64_t state, const Fate& fate) {
  return HashStep(HashStep(HashStep(state, fate.write_id.writer), fate.write_id.seq),
                  fate.write_id.tag);
}

uint64_t HashFields(uint64_t state, const ChangeMember& change) {
  state = HashStep(state, static_cast<uint64_t>(change.kind));
  state = HashText(HashText(state, change.node), change.replacement);
  state = HashStep(state, static_cast<uint64_t>(change.role));
  state = HashText(HashText(state, change.peer_address), change.client_address);
  return HashStep(HashStep(state, change.if_changed_at), change.force ? 1 : 0);
}

uint64_t HashFields(uint64_t state, const Tick& tick) { return HashStep(state, tick.elapsed_ms); }

uint64_t HashFields(uint64_t state, const SetLimit& limit) {
  return HashStep(state, limit.max_data_bytes);
}

uint64_t HashFields(uint64_t state, const protocol::LimitKeptReads& limit) {
  return HashStep(state, limit.max_bytes);
}

}  // namespace

uint64_t HashOperation(const Operation& operation) {
  const uint64_t state = HashStep(0, operation.index());
  return HashFinish(
      std::visit([state](const auto& op) { return HashFields(state, op); }, operation));
}

}  // namespace tidemark::kv
