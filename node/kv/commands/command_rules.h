// Rules for which operations may carry a write id or a session token. Only a faulty node writes log
// entries that break them.
#ifndef TIDEMARK_NODE_KV_COMMANDS_COMMAND_RULES_H_
#define TIDEMARK_NODE_KV_COMMANDS_COMMAND_RULES_H_

#include <variant>

#include "common/base/overloaded.h"
#include "protocol/command.h"

namespace tidemark::kv {

// Whether `operation` is of a kind that carries no write id.
inline bool LacksWriteId(const protocol::Operation& operation) {
  return std::holds_alternative<protocol::RegisterWriter>(operation) ||
         std::holds_alternative<protocol::Tick>(operation);
}

// Whether `operation` may carry a write id that the client chose itself.
inline bool MayHaveClientWriteId(const protocol::Operation& operation) {
  return std::visit(Overloaded{[](const protocol::Write&) { return true; },
                               [](const protocol::Cas&) { return true; },
                               [](const protocol::Delete&) { return true; },
                               [](const protocol::Txn&) { return true; },
                               [](const protocol::RegisterWriter&) { return false; },
                               [](const protocol::RegisterClient&) { return false; },
                               [](const protocol::Fate&) { return false; },
                               [](const protocol::ChangeMember&) { return true; },
                               [](const protocol::Tick&) { return false; },
                               [](const protocol::LimitKeptReads&) { return false; },
                               [](const protocol::SetLimit&) { return true; }},
                    operation);
}

// Whether `operation` may carry a client's session token.
inline bool MayHaveSession(const protocol::Operation& operation) {
  return std::visit(Overloaded{[](const protocol::Write&) { return true; },
                               [](const protocol::Cas&) { return true; },
                               [](const protocol::Delete&) { return true; },
                               [](const protocol::Txn&) { return true; },
                               [](const protocol::RegisterWriter&) { return false; },
                               [](const protocol::RegisterClient&) { return false; },
                               [](const protocol::Fate&) { return true; },
                               [](const protocol::ChangeMember&) { return true; },
                               [](const protocol::Tick&) { return false; },
                               [](const protocol::LimitKeptReads&) { return false; },
                               [](const protocol::SetLimit&) { return true; }},
                    operation);
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_COMMANDS_COMMAND_RULES_H_
