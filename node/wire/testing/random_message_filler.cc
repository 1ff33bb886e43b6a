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

void MessageMaker::Name(std::string_view /*name*/, std::string& node) {
  node = (Coin() ? "n" : "knoten-\"ö\"-") + std::to_string(Below(5));
}

void MessageMaker::Names(std::string_view /*name*/, std::vector<std::string>& nodes) {
  nodes = {"n1"};
  for (size_t i = Below(4); i > 0; --i) nodes.push_back(nodes.back() + "x");
}

void MessageMaker::Value(std::string_view /*name*/, std::string& canonical) {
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
  const size_t which = Below(kValues->size() * 2);
  canonical = which < kValues->size() ? (*kValues)[which] : std::to_string(Below(100));
}

void MessageMaker::Bytes(std::string_view /*name*/, std::string& bytes, uint64_t max) {
  for (size_t i = std::min<uint64_t>(max, Below(8)); i > 0; --i) {
    bytes.push_back(static_cast<char>(Below(256)));
  }
}

void MessageMaker::Entries(std::string_view /*name*/, raft::SentEntries& entries,
                           raft::EntryPlace place) {
  auto& [prev, latest] = place;
  Term term = std::max(prev.term, Term(1));
  if (term > latest) return;
  for (size_t i = Below(5); i > 0 && prev.index.value() < kMaxCount; --i) {
    term = std::min(latest, term.Plus(Below(3)));
    prev = {term, prev.index.Next()};
    auto entry = std::make_shared<raft::Entry>();
    entry->at = prev;
    EntryBody(entry->body);
    entries.push_back(std::move(entry));
  }
}

void MessageMaker::EntryBody(decltype(raft::Entry::body)& body) {
  const size_t kind = Below(raft::kEntryBodies.words().names.size());
  raft::kEntryBodies.Emplace(kind, &body);
  std::visit(Overloaded{[this](raft::Payload& command) { Command("command", command); },
                        [this](auto& part) { Object("", part); }},
             body);
}

void MessageMaker::Command(std::string_view /*name*/, raft::Payload& payload) {
  protocol::Command command;
  Object("id", command.id);
  Draw(command.operation, [this](protocol::Operation& operation) {
    DescribeAlternative(*this, "op", operation, protocol::kOperations);
  });
  if (std::holds_alternative<protocol::OpenWriter>(command.operation) ||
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
  command.has_clients_id = kv::MayHaveClientsId(command.operation) && Coin();
  if (kv::MayHaveSession(command.operation)) OptionalSession("session", command.session);
  payload = kv::Encode(command);
}

}  // namespace tidemark::wire
