// Which commands can make which claims. A log that says otherwise was written by no correct node.
#ifndef TIDEMARK_NODE_KV_CLAIMS_H_
#define TIDEMARK_NODE_KV_CLAIMS_H_

#include <variant>

#include "common/base/overloaded.h"
#include "protocol/command.h"

namespace tidemark::kv {

// No id: for what belongs to no writer.
inline bool HasNoWriter(const Operation& operation) {
  return std::holds_alternative<OpenWriter>(operation) || std::holds_alternative<Tick>(operation);
}

// An id of the client's own: for plain writes.
inline bool MayHaveClientsId(const Operation& operation) {
  return std::visit(
      Overloaded{[](const Write&) { return true; }, [](const Cas&) { return true; },
                 [](const Delete&) { return true; }, [](const Txn&) { return true; },
                 [](const OpenWriter&) { return false; }, [](const OpenClient&) { return false; },
                 [](const Fate&) { return false; }, [](const ChangeMember&) { return true; },
                 [](const Tick&) { return false; }, [](const SetLimit&) { return true; }},
      operation);
}

// A session: for what a client asks for in one.
inline bool MayHaveSession(const Operation& operation) {
  return std::visit(
      Overloaded{[](const Write&) { return true; }, [](const Cas&) { return true; },
                 [](const Delete&) { return true; }, [](const Txn&) { return true; },
                 [](const OpenWriter&) { return false; }, [](const OpenClient&) { return false; },
                 [](const Fate&) { return true; }, [](const ChangeMember&) { return true; },
                 [](const Tick&) { return false; }, [](const SetLimit&) { return true; }},
      operation);
}

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_CLAIMS_H_
