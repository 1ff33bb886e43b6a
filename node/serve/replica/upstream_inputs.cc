#include "node/serve/replica/upstream_inputs.h"

#include <cstddef>
#include <set>
#include <variant>

#include "node/server/sizes.h"

namespace tidemark::net {
namespace {

// A step takes no more pages of the change feed once it has taken this many bytes. A full page of
// keys is larger, so a replica that is loading its data handles one page per step.
constexpr size_t kPageBytesPerStep = size_t{128} << 10;

// Returns the connection that `input` belongs to, or zero if there is none.
replica::ConnectionId ConnectionOf(const replica::Input& input) {
  const auto connection_of = [](const auto& event) -> replica::ConnectionId {
    if constexpr (requires { event.connection; }) return event.connection;
    return 0;
  };
  return std::visit(connection_of, input);
}

// Returns the size of `input` if it is a page of the change feed, and otherwise zero.
size_t FeedBytesOf(const replica::Input& input) {
  const auto* const upstream_reply = std::get_if<replica::UpstreamReply>(&input);
  const bool is_page = upstream_reply != nullptr &&
                       std::holds_alternative<protocol::FeedOk>(upstream_reply->reply.body);
  return is_page ? server::ReplyBytes(upstream_reply->reply.body) : 0;
}

}  // namespace

void UpstreamInputs::TakeBatch(std::vector<replica::Input>* inputs) {
  std::set<replica::ConnectionId> deferred_connections;
  size_t taken_bytes = 0;
  for (replica::Input& input : std::exchange(queue_, {})) {
    const replica::ConnectionId connection = ConnectionOf(input);
    const size_t bytes = deferred_connections.contains(connection) ? 0 : FeedBytesOf(input);
    if (bytes > 0 && taken_bytes >= kPageBytesPerStep) deferred_connections.insert(connection);
    taken_bytes += bytes;
    (deferred_connections.contains(connection) ? queue_ : *inputs).push_back(std::move(input));
  }
}

}  // namespace tidemark::net
