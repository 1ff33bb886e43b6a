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
using protocol::OpenClient;
using protocol::OpenWriter;
using protocol::Operation;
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

bool Adds(const Command& command) {
  const auto* txn = std::get_if<Txn>(&command.operation);
  return txn != nullptr && std::ranges::count(txn->ops, TxnOp::Kind::kAdd, &TxnOp::kind) > 0;
}

}  // namespace

CommandGenerator::CommandGenerator(uint64_t seed) : random_(seed) {
  keys_ = Below(6) + 1;
  spread_ = Below(30) + 2;
}

WriterLimits CommandGenerator::SmallLimits() {
  WriterLimits limits;
  limits.max_writers = Below(8) + 1;
  limits.max_clients = Below(8) + 1;
  limits.max_outcomes = OneIn(2) ? Below(8) + 1 : 30;
  if (OneIn(3)) limits.max_outcome_bytes = Below(3000) + 100;
  return limits;
}

Step CommandGenerator::Draw(LogIndex index) {
  terms_.push_back(terms_.back());
  if (OneIn(25)) {
    terms_.back() = {terms_.back().term + 1 + Below(2), static_cast<uint32_t>(Below(4))};
    return terms_.back();
  }
  if (OneIn(80)) {
    cluster_ = static_cast<uint32_t>(Below(3));
    if (!OneIn(4)) level_ = 3;
    return Configured{cluster_, SomeLimits(), SomeMembers(), OneIn(3), level_};
  }
  if (level_ > 1 && OneIn(8)) return Command{{}, Tick{Below(12)}};
  if (!sent_.empty() && OneIn(5)) return Again(index);
  sent_.push_back(ACommand(index));
  return sent_.back();
}

std::vector<std::string> CommandGenerator::keys() const {
  std::vector<std::string> keys;
  for (uint64_t key = 0; key < keys_; ++key) keys.push_back(std::to_string(key));
  return keys;
}

Command CommandGenerator::ACommand(LogIndex index) {
  Command command;
  if (OneIn(15)) {
    // Numbers usually rise.
    const uint64_t number = OneIn(4) ? Below(spread_) : index;
    command.operation = OpenWriter{OneIn(2) ? "n1" : "n2", Below(2), number, Bits(index)};
    nodes_.push_back(index);
  } else {
    command.has_clients_id = OneIn(3);
    const bool swapped = OneIn(20);
    command.id = Id(index, command.has_clients_id != swapped ? clients_ : nodes_);
    command.operation = AnOperation(index, command.id);
    if (std::holds_alternative<OpenClient>(command.operation)) clients_.push_back(index);
  }
  if (OneIn(3)) command.session = ASession(index);
  return command;
}

Command CommandGenerator::Again(LogIndex index) {
  Command command = sent_[sent_.size() - 1 - Below(sent_.size()) % (OneIn(2) ? 8 : sent_.size())];
  if (OneIn(4)) command.session = ASession(index);
  if (OneIn(8)) command.operation = OnData();
  if (OneIn(8)) command.id.first_unanswered += Below(3);
  if (OneIn(8)) command.id.key ^= Below(3);
  return command;
}

Operation CommandGenerator::AnOperation(LogIndex index, const WriteId& own) {
  // Otherwise few fates would be those of a refused `add`.
  if (!sent_.empty() && Adds(sent_.back()) && OneIn(2)) return Fate{sent_.back().id.Tagged()};
  if (OneIn(10)) return OpenClient{Bits(index)};
  if (OneIn(4)) return Fate{AName(own)};
  if (OneIn(12)) return AMemberChange(index);
  if (level_ > 1 && OneIn(7))
    return SetLimit{OneIn(5) ? 0 : Below(keys_) / 2 * (kDataBytesPerKey + 4) + 1};
  if (level_ > 1 && OneIn(25)) return protocol::LimitKeptReads{OneIn(3) ? 0 : Below(600) + 1};
  return level_ > 1 && OneIn(2) ? OnVersions(index) : OnData();
}

Operation CommandGenerator::OnVersions(LogIndex index) {
  const std::string key = Key();
  if (OneIn(6)) return Delete{key, ACondition(key)};
  if (OneIn(3)) return ATxnOfLevel3();
  if (OneIn(5)) {
    Txn txn = OneIn(2) ? ATxn() : ATxnOfLevel3();
    const auto at = static_cast<std::ptrdiff_t>(Below(txn.ops.size() + 1));
    txn.ops.insert(txn.ops.begin() + at,
                   {TxnOp::Kind::kIfIndex, key, std::to_string(OneIn(3) ? 0 : written_[key])});
    return txn;
  }
  Write write{key, AValue(), OneIn(3) ? ACondition(key) : Condition(), std::nullopt};
  if (!OneIn(4)) write.ttl_ms = Below(10) + 1;
  written_[key] = index;
  return write;
}

Condition CommandGenerator::ACondition(const std::string& key) {
  if (OneIn(4)) return {.exists = true};
  Condition condition{.index = OneIn(3) ? 0 : written_[key]};
  if (condition.index != 0 && OneIn(2))
    condition.stamp = terms_[*condition.index].stamp ^ (OneIn(3) ? 1 : 0);
  return condition;
}

Operation CommandGenerator::OnData() {
  switch (Below(8)) {
    case 0:
      return Delete{Key()};
    case 1:
    case 2:
      return Cas{Key(), AValue(), AValue(), OneIn(2)};
    case 3:
    case 4:
      return Write{Key(), AValue()};
    default:
      return ATxn();
  }
}

WriteId CommandGenerator::Id(LogIndex index, const std::vector<LogIndex>& writers) {
  const LogIndex writer = writers.empty() || OneIn(20)
                              ? Below(index + 3)
                              : writers[writers.size() - 1 - Below(writers.size()) % 3];
  const uint64_t base = index / 8;
  const uint64_t seq = OneIn(100) ? UINT64_MAX : base + Below(spread_);
  return WriteId{writer, seq, OneIn(10) ? base + Below(spread_) / 2 : base / 2, Bits(writer)};
}

uint64_t CommandGenerator::Bits(LogIndex writer) { return OneIn(20) ? Below(9) : writer % 8; }

TaggedWriteName CommandGenerator::AName(const WriteId& own) {
  const WriteName name = APlainName(own);
  return WriteId{name.writer, name.seq, 0, Bits(name.writer)}.Tagged();
}

WriteName CommandGenerator::APlainName(const WriteId& own) {
  if (OneIn(8)) return own.name();
  if (!sent_.empty() && !OneIn(3)) {
    const WriteName sent = sent_[sent_.size() - 1 - Below(sent_.size()) % 8].id.name();
    return {sent.writer, sent.seq + (OneIn(4) ? Below(3) : 0)};
  }
  const std::vector<LogIndex>& writers = OneIn(2) ? nodes_ : clients_;
  if (writers.empty()) return {Below(10), Below(spread_)};
  return {writers[writers.size() - 1 - Below(writers.size()) % 4], own.seq + Below(spread_)};
}

Limits CommandGenerator::SomeLimits() {
  Limits limits;
  if (OneIn(8)) limits.key = Below(2);
  if (OneIn(2)) limits.value = 2 + Below(12);
  if (OneIn(2)) limits.answer = Below(100);
  return limits;
}

std::vector<WantedMember> CommandGenerator::SomeMembers() {
  std::vector<WantedMember> members;
  for (const char* const node : {"n0", "n1", "n2", "n3", "n4"}) {
    const MemberRole role = OneIn(4) ? MemberRole::kLearner : MemberRole::kVoter;
    if (members.empty() || OneIn(2)) members.push_back({node, role, "", "", ""});
  }
  return members;
}

ChangeMember CommandGenerator::AMemberChange(LogIndex index) {
  ChangeMember change;
  change.kind = static_cast<ChangeMember::Kind>(Below(5));
  change.node = ANode();
  if (change.kind == ChangeMember::Kind::kReplace) change.by = ANode();
  change.role = OneIn(2) ? MemberRole::kLearner : MemberRole::kVoter;
  if (OneIn(3)) change.peer_address = "host:" + std::to_string(Below(9));
  if (OneIn(4)) change.of = Below(index) + 1;
  return change;
}

Session CommandGenerator::ASession(LogIndex index) {
  Session session{cluster_, Below(index), 0, 0};
  session.term = terms_[session.index].term;
  session.stamp = terms_[session.index].stamp;
  switch (Below(12)) {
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
      session.index = index + Below(3);
      break;
    default:
      break;
  }
  return session;
}

std::string CommandGenerator::AValue() {
  static const char* const kValues[] = {"null", "1", "\"1\"", "[]", "[1]", "[1,2]", "{}"};
  return kValues[Below(7)];
}

Txn CommandGenerator::ATxn() {
  Txn txn;
  for (uint64_t n = Below(6); n > 0; --n) {
    TxnOp op;
    op.kind = static_cast<TxnOp::Kind>(Below(3));
    if (op.kind == TxnOp::Kind::kWrite && OneIn(2)) op.kind = TxnOp::Kind::kAppend;
    op.key = Key();
    if (op.kind != TxnOp::Kind::kRead) op.value = AValue();
    txn.ops.push_back(op);
  }
  return txn;
}

// Its operations often have the same key, because each must see what the earlier ones have done.
Txn CommandGenerator::ATxnOfLevel3() {
  static const char* const kAdded[] = {
      "1", "-1", "0", "99", "9223372036854775807", "-9223372036854775808"};
  Txn txn = OneIn(2) ? ATxn() : Txn();
  const std::string usual = Key();
  if (OneIn(3)) {
    txn.ops = {{TxnOp::Kind::kWrite, usual, OneIn(5) ? AValue() : "1"},
               {TxnOp::Kind::kAdd, usual, kAdded[4]}};
  }
  for (uint64_t n = Below(4) + 1; n > 0; --n) {
    const std::string key = OneIn(3) ? Key() : usual;
    const TxnOp ops[] = {
        {TxnOp::Kind::kAdd, key, kAdded[Below(6)]},
        {TxnOp::Kind::kAdd, key, kAdded[Below(6)]},
        {TxnOp::Kind::kDelete, key, ""},
        {TxnOp::Kind::kSetTtl, key, std::to_string(Below(10) + 1)},
        {TxnOp::Kind::kSetTtlIfNone, key, std::to_string(Below(10) + 1)},
        {TxnOp::Kind::kWrite, key, kAdded[Below(6)]},
        {TxnOp::Kind::kWriteKeepTtl, key, OneIn(3) ? AValue() : kAdded[Below(6)]},
    };
    const auto at = static_cast<std::ptrdiff_t>(Below(txn.ops.size() + 1));
    txn.ops.insert(txn.ops.begin() + at, ops[Below(std::size(ops))]);
  }
  return txn;
}

}  // namespace tidemark::kv
