#include "node/wire/testing/random_message_filler.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/base/overloaded.h"
#include "node/kv/commands/command_bytes.h"
#include "node/kv/commands/command_rules.h"
#include "protocol/command.h"

namespace tidemark::wire {

void RandomMessageFiller::Name(std::string_view /*name*/, std::string& node) {
  node = (FlipCoin() ? "n" : "knoten-\"ö\"-") + std::to_string(RandomBelow(5));
}

void RandomMessageFiller::Names(std::string_view /*name*/, std::vector<std::string>& nodes) {
  nodes = {"n1"};
  for (size_t i = RandomBelow(4); i > 0; --i) nodes.push_back(nodes.back() + "x");
}

void RandomMessageFiller::Value(std::string_view /*name*/, std::string& canonical) {
  static const auto* const kValues = new std::vector<std::string>{
      "null",
      "true",
      "-0",
      "1e999",
      "123456789012345678901234567890",
      R"("")",
      R"("1")",
      R"("a: \"b\", \\ \u0000\n")",
      R"("Größe 😀")",
      "[]",
      "{}",
      R"({"a":[1,{"b":null}],"c":"d,e:f"})",
      "\"" + std::string(300, 'x') + "\"",
  };
  const size_t choice = RandomBelow(kValues->size() * 2);
  canonical = choice < kValues->size() ? (*kValues)[choice] : std::to_string(RandomBelow(100));
}

void RandomMessageFiller::Bytes(std::string_view /*name*/, std::string& bytes, uint64_t max_bytes) {
  for (size_t i = std::min<uint64_t>(max_bytes, RandomBelow(8)); i > 0; --i) {
    bytes.push_back(static_cast<char>(RandomBelow(256)));
  }
}

void RandomMessageFiller::Entries(std::string_view /*name*/, raft::EntryBatch& entries,
                                  raft::EntryContext context) {
  auto& [prev, max_term] = context;
  Term term = std::max(prev.term, Term(1));
  if (term > max_term) return;
  for (size_t i = RandomBelow(5); i > 0 && prev.index.value() < kMaxCount; --i) {
    term = std::min(max_term, term.Plus(RandomBelow(3)));
    prev = {term, prev.index.Next()};
    auto entry = std::make_shared<raft::Entry>();
    entry->position = prev;
    EntryBody(entry->body);
    entries.push_back(std::move(entry));
  }
}

void RandomMessageFiller::EntryBody(decltype(raft::Entry::body)& body) {
  const size_t kind = RandomBelow(raft::kEntryBodies.words().names.size());
  raft::kEntryBodies.Emplace(kind, &body);
  std::visit(Overloaded{[this](raft::Payload& command) { Command("command", command); },
                        [this](auto& part) { Object("", part); }},
             body);
}

void RandomMessageFiller::Command(std::string_view /*name*/, raft::Payload& payload) {
  protocol::Command command;
  Object("id", command.id);
  FillUntilValid(command.operation, [this](protocol::Operation& operation) {
    DescribeAlternative(*this, "op", operation, protocol::kOperations);
  });
  if (std::holds_alternative<protocol::RegisterWriter>(command.operation) ||
      std::holds_alternative<protocol::Tick>(command.operation)) {
    command.id = {};
  } else if (command.id.writer == 0) {
    command.id.writer = 1;
  }
  if (auto* txn = std::get_if<protocol::Txn>(&command.operation)) {
    for (protocol::TxnOp& op : txn->ops) {
      using Kind = protocol::TxnOp::Kind;
      if (op.kind == Kind::kRead || op.kind == Kind::kDelete) op.value.clear();
    }
  }
  command.has_client_write_id = kv::MayHaveClientWriteId(command.operation) && FlipCoin();
  if (kv::MayHaveSession(command.operation)) OptionalSession("session", command.session);
  payload = kv::EncodeCommand(command);
}

}  // namespace tidemark::wire
