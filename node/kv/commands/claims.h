// Which commands can make which claims. A log that says otherwise was written by no correct node.
#ifndef TIDEMARK_NODE_KV_COMMANDS_CLAIMS_H_
#define TIDEMARK_NODE_KV_COMMANDS_CLAIMS_H_

#include <variant>

#include "common/base/overloaded.h"
#include "protocol/command.h"

namespace tidemark::kv {

// No id: for what belongs to no writer.
inline bool HasNoWriter(const protocol::Operation& operation) {
  return std::holds_alternative<protocol::OpenWriter>(operation) ||
         std::holds_alternative<protocol::Tick>(operation);
}

// An id of the client's own: for plain writes.
inline bool MayHaveClientsId(const protocol::Operation& operation) {
  return std::visit(Overloaded{[](const protocol::Write&) { return true; },
                               [](const protocol::Cas&) { return true; },
                               [](const protocol::Delete&) { return true; },
                               [](const protocol::Txn&) { return true; },
                               [](const protocol::OpenWriter&) { return false; },
                               [](const protocol::OpenClient&) { return false; },
                               [](const protocol::Fate&) { return false; },
                               [](const protocol::ChangeMember&) { return true; },
                               [](const protocol::Tick&) { return false; },
                               [](const protocol::LimitKeptReads&) { return false; },
                               [](const protocol::SetLimit&) { return true; }},
                    operation);
}

// A session: for what a client asks for in one.
inline bool MayHaveSession(const protocol::Operation& operation) {
  return std::visit(Overloaded{[](const protocol::Write&) { return true; },
                               [](const protocol::Cas&) { return true; },
                               [](const protocol::Delete&) { return true; },
                               [](const protocol::Txn&) { return true; },
                               [](const protocol::OpenWriter&) { return false; },
                               [](const protocol::OpenClient&) { return false; },
                               [](const protocol::Fate&) { return true; },
                               [](const protocol::ChangeMember&) { return true; },
                               [](const protocol::Tick&) { return false; },
                               [](const protocol::LimitKeptReads&) { return false; },
                               [](const protocol::SetLimit&) { return true; }},
                    operation);
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_COMMANDS_CLAIMS_H_
