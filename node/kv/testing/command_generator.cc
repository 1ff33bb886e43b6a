#include "node/kv/testing/command_generator.h"

#include <algorithm>

namespace tidemark::kv {

using protocol::Cas;
using protocol::ChangeMember;
using protocol::Command;
using protocol::Condition;
using protocol::Delete;
using protocol::Fate;
using protocol::LogIndex;
using protocol::Operation;
using protocol::RegisterClient;
using protocol::RegisterWriter;
using protocol::Session;
using protocol::SetLimit;
using protocol::TaggedWriteName;
using protocol::Tick;
using protocol::Txn;
using protocol::TxnOp;
using protocol::Write;
using protocol::WriteId;
using protocol::WriteName;

namespace {

bool HasAddOp(const Command& command) {
  const auto* txn = std::get_if<Txn>(&command.operation);
  return txn != nullptr && std::ranges::count(txn->ops, TxnOp::Kind::kAdd, &TxnOp::kind) > 0;
}

}  // namespace

CommandGenerator::CommandGenerator(uint64_t seed) : random_(seed) {
  key_count_ = Uniform(6) + 1;
  seq_range_ = Uniform(30) + 2;
}

WriterLimits CommandGenerator::RandomWriterLimits() {
  WriterLimits limits;
  limits.max_node_writers = Uniform(8) + 1;
  limits.max_client_writers = Uniform(8) + 1;
  limits.max_outcomes_per_writer = OneIn(2) ? Uniform(8) + 1 : 30;
  if (OneIn(3)) limits.max_outcome_bytes = Uniform(3000) + 100;
  return limits;
}

Step CommandGenerator::RandomStep(LogIndex index) {
  terms_by_index_.push_back(terms_by_index_.back());
  if (OneIn(25)) {
    terms_by_index_.back() = {terms_by_index_.back().term + 1 + Uniform(2),
                              static_cast<uint32_t>(Uniform(4))};
    return terms_by_index_.back();
  }
  if (OneIn(80)) {
    cluster_ = static_cast<uint32_t>(Uniform(3));
    if (!OneIn(4)) level_ = 3;
    return ConfigurationStep{cluster_, RandomLimits(), RandomMembers(), OneIn(3), level_};
  }
  if (level_ > 1 && OneIn(8)) return Command{{}, Tick{Uniform(12)}};
  if (!drawn_commands_.empty() && OneIn(5)) return RandomRetry(index);
  drawn_commands_.push_back(RandomCommand(index));
  return drawn_commands_.back();
}

std::vector<std::string> CommandGenerator::keys() const {
  std::vector<std::string> keys;
  for (uint64_t key = 0; key < key_count_; ++key) keys.push_back(std::to_string(key));
  return keys;
}

Command CommandGenerator::RandomCommand(LogIndex index) {
  Command command;
  if (OneIn(15)) {
    // Numbers usually rise.
    const uint64_t number = OneIn(4) ? Uniform(seq_range_) : index;
    command.operation =
        RegisterWriter{OneIn(2) ? "n1" : "n2", Uniform(2), number, RandomWriterSecret(index)};
    node_writers_.push_back(index);
  } else {
    command.has_client_write_id = OneIn(3);
    const bool uses_wrong_writer_set = OneIn(20);
    command.id =
        RandomWriteId(index, command.has_client_write_id != uses_wrong_writer_set ? client_writers_
                                                                                  : node_writers_);
    command.operation = RandomOperation(index, command.id);
    if (std::holds_alternative<RegisterClient>(command.operation)) client_writers_.push_back(index);
  }
  if (OneIn(3)) command.session = RandomSession(index);
  return command;
}

Command CommandGenerator::RandomRetry(LogIndex index) {
  Command command =
      drawn_commands_[drawn_commands_.size() - 1 -
                      Uniform(drawn_commands_.size()) % (OneIn(2) ? 8 : drawn_commands_.size())];
  if (OneIn(4)) command.session = RandomSession(index);
  if (OneIn(8)) command.operation = RandomDataOperation();
  if (OneIn(8)) command.id.first_unanswered += Uniform(3);
  if (OneIn(8)) command.id.secret ^= Uniform(3);
  return command;
}

Operation CommandGenerator::RandomOperation(LogIndex index, const WriteId& own_id) {
  // Otherwise few fates would be those of a refused `add`.
  if (!drawn_commands_.empty() && HasAddOp(drawn_commands_.back()) && OneIn(2)) {
    return Fate{drawn_commands_.back().id.WithTag()};
  }
  if (OneIn(10)) return RegisterClient{RandomWriterSecret(index)};
  if (OneIn(4)) return Fate{RandomTaggedWriteName(own_id)};
  if (OneIn(12)) return RandomMemberChange(index);
  if (level_ > 1 && OneIn(7)) {
    return SetLimit{OneIn(5) ? 0 : Uniform(key_count_) / 2 * (kKeyOverheadBytes + 4) + 1};
  }
  if (level_ > 1 && OneIn(25)) return protocol::LimitKeptReads{OneIn(3) ? 0 : Uniform(600) + 1};
  return level_ > 1 && OneIn(2) ? RandomVersionedOperation(index) : RandomDataOperation();
}

Operation CommandGenerator::RandomVersionedOperation(LogIndex index) {
  const std::string key = RandomKey();
  if (OneIn(6)) return Delete{key, RandomCondition(key)};
  if (OneIn(3)) return RandomLevel3Txn();
  if (OneIn(5)) {
    Txn txn = OneIn(2) ? RandomTxn() : RandomLevel3Txn();
    const auto offset = static_cast<std::ptrdiff_t>(Uniform(txn.ops.size() + 1));
    txn.ops.insert(
        txn.ops.begin() + offset,
        {TxnOp::Kind::kIfIndex, key, std::to_string(OneIn(3) ? 0 : last_write_by_key_[key])});
    return txn;
  }
  Write write{key, RandomValue(), OneIn(3) ? RandomCondition(key) : Condition(), std::nullopt};
  if (!OneIn(4)) write.ttl_ms = Uniform(10) + 1;
  last_write_by_key_[key] = index;
  return write;
}

Condition CommandGenerator::RandomCondition(const std::string& key) {
  if (OneIn(4)) return {.must_exist = true};
  Condition condition{.index = OneIn(3) ? 0 : last_write_by_key_[key]};
  if (condition.index != 0 && OneIn(2)) {
    condition.stamp = terms_by_index_[*condition.index].stamp ^ (OneIn(3) ? 1 : 0);
  }
  return condition;
}

Operation CommandGenerator::RandomDataOperation() {
  switch (Uniform(8)) {
    case 0:
      return Delete{RandomKey()};
    case 1:
    case 2:
      return Cas{RandomKey(), RandomValue(), RandomValue(), OneIn(2)};
    case 3:
    case 4:
      return Write{RandomKey(), RandomValue()};
    default:
      return RandomTxn();
  }
}

WriteId CommandGenerator::RandomWriteId(LogIndex index, const std::vector<LogIndex>& writers) {
  const LogIndex writer = writers.empty() || OneIn(20)
                              ? Uniform(index + 3)
                              : writers[writers.size() - 1 - Uniform(writers.size()) % 3];
  const uint64_t base_seq = index / 8;
  const uint64_t seq = OneIn(100) ? UINT64_MAX : base_seq + Uniform(seq_range_);
  return WriteId{writer, seq, OneIn(10) ? base_seq + Uniform(seq_range_) / 2 : base_seq / 2,
                 RandomWriterSecret(writer)};
}

uint64_t CommandGenerator::RandomWriterSecret(LogIndex writer) {
  return OneIn(20) ? Uniform(9) : writer % 8;
}

TaggedWriteName CommandGenerator::RandomTaggedWriteName(const WriteId& own_id) {
  const WriteName name = RandomWriteName(own_id);
  return WriteId{name.writer, name.seq, 0, RandomWriterSecret(name.writer)}.WithTag();
}

WriteName CommandGenerator::RandomWriteName(const WriteId& own_id) {
  if (OneIn(8)) return own_id.name();
  if (!drawn_commands_.empty() && !OneIn(3)) {
    const WriteName earlier_write =
        drawn_commands_[drawn_commands_.size() - 1 - Uniform(drawn_commands_.size()) % 8].id.name();
    return {earlier_write.writer, earlier_write.seq + (OneIn(4) ? Uniform(3) : 0)};
  }
  const std::vector<LogIndex>& writers = OneIn(2) ? node_writers_ : client_writers_;
  if (writers.empty()) return {Uniform(10), Uniform(seq_range_)};
  return {writers[writers.size() - 1 - Uniform(writers.size()) % 4],
          own_id.seq + Uniform(seq_range_)};
}

Limits CommandGenerator::RandomLimits() {
  Limits limits;
  if (OneIn(8)) limits.key_bytes = Uniform(2);
  if (OneIn(2)) limits.value_bytes = 2 + Uniform(12);
  if (OneIn(2)) limits.answer_bytes = Uniform(100);
  return limits;
}

std::vector<TargetMember> CommandGenerator::RandomMembers() {
  std::vector<TargetMember> members;
  for (const char* const node : {"n0", "n1", "n2", "n3", "n4"}) {
    const MemberRole role = OneIn(4) ? MemberRole::kLearner : MemberRole::kVoter;
    if (members.empty() || OneIn(2)) members.push_back({node, role, "", "", ""});
  }
  return members;
}

ChangeMember CommandGenerator::RandomMemberChange(LogIndex index) {
  ChangeMember change;
  change.kind = static_cast<ChangeMember::Kind>(Uniform(5));
  change.node = RandomNodeName();
  if (change.kind == ChangeMember::Kind::kReplace) change.replacement = RandomNodeName();
  change.role = OneIn(2) ? MemberRole::kLearner : MemberRole::kVoter;
  if (OneIn(3)) change.peer_address = "host:" + std::to_string(Uniform(9));
  if (OneIn(4)) change.if_changed_at = Uniform(index) + 1;
  return change;
}

Session CommandGenerator::RandomSession(LogIndex index) {
  Session session{cluster_, Uniform(index), 0, 0};
  session.term = terms_by_index_[session.index].term;
  session.stamp = terms_by_index_[session.index].stamp;
  switch (Uniform(12)) {
    case 0:
      session.cluster ^= 1;
      break;
    case 1:
      session.stamp ^= 1;
      break;
    case 2:
      ++session.term;
      break;
    case 3:
      session.index = index + Uniform(3);
      break;
    default:
      break;
  }
  return session;
}

std::string CommandGenerator::RandomValue() {
  static const char* const kValues[] = {"null", "1", "\"1\"", "[]", "[1]", "[1,2]", "{}"};
  return kValues[Uniform(7)];
}

Txn CommandGenerator::RandomTxn() {
  Txn txn;
  for (uint64_t n = Uniform(6); n > 0; --n) {
    TxnOp op;
    op.kind = static_cast<TxnOp::Kind>(Uniform(3));
    if (op.kind == TxnOp::Kind::kWrite && OneIn(2)) op.kind = TxnOp::Kind::kAppend;
    op.key = RandomKey();
    if (op.kind != TxnOp::Kind::kRead) op.value = RandomValue();
    txn.ops.push_back(op);
  }
  return txn;
}

// Its operations often have the same key, because each must see what the earlier ones have done.
Txn CommandGenerator::RandomLevel3Txn() {
  static const char* const kAddends[] = {
      "1", "-1", "0", "99", "9223372036854775807", "-9223372036854775808"};
  Txn txn = OneIn(2) ? RandomTxn() : Txn();
  const std::string main_key = RandomKey();
  if (OneIn(3)) {
    txn.ops = {{TxnOp::Kind::kWrite, main_key, OneIn(5) ? RandomValue() : "1"},
               {TxnOp::Kind::kAdd, main_key, kAddends[4]}};
  }
  for (uint64_t n = Uniform(4) + 1; n > 0; --n) {
    const std::string key = OneIn(3) ? RandomKey() : main_key;
    const TxnOp ops[] = {
        {TxnOp::Kind::kAdd, key, kAddends[Uniform(6)]},
        {TxnOp::Kind::kAdd, key, kAddends[Uniform(6)]},
        {TxnOp::Kind::kDelete, key, ""},
        {TxnOp::Kind::kSetTtl, key, std::to_string(Uniform(10) + 1)},
        {TxnOp::Kind::kSetTtlIfNone, key, std::to_string(Uniform(10) + 1)},
        {TxnOp::Kind::kWrite, key, kAddends[Uniform(6)]},
        {TxnOp::Kind::kWriteKeepTtl, key, OneIn(3) ? RandomValue() : kAddends[Uniform(6)]},
    };
    const auto offset = static_cast<std::ptrdiff_t>(Uniform(txn.ops.size() + 1));
    txn.ops.insert(txn.ops.begin() + offset, ops[Uniform(std::size(ops))]);
  }
  return txn;
}

}  // namespace tidemark::kv
