#include "client/routing/succession.h"

#include <variant>

#include "client/reply.h"
#include "protocol/session_codec.h"

namespace tidemark::client {

std::string MakeSuccessorQuery(ClusterId parent) {
  // Any access token may read an empty range.
  std::string fields =
      R"("type": "scan", "start": 0, "end": 0, "accept_restored": true, "session": )";
  protocol::AppendSession({.cluster = parent.value(), .index = 1, .term = 1, .stamp = 0}, &fields);
  return fields;
}

// The query's token is made up, so a successor will usually say that it has lost that entry.
bool IndicatesSuccessor(const protocol::Reply& reply) {
  const protocol::Error* const error = FindError(reply);
  return error != nullptr ? error->reason == protocol::Reason::kTokenLostHistory
                          : std::holds_alternative<protocol::ScanOk>(reply.body);
}

}  // namespace tidemark::client
