#include "node/replica/open_request.h"

#include <string_view>
#include <variant>

#include "node/replica/upstream.h"

namespace tidemark::replica {

bool IsProbe(const protocol::RequestBody& request) {
  if (const auto* const read = std::get_if<protocol::RywReadRequest>(&request))
    return std::string_view(read->key) == kProbedKey;
  const auto* const read = std::get_if<protocol::ReadRequest>(&request);
  return read != nullptr && read->key == kProbedKey;
}

protocol::ChangesRequest* OpenRequest::PollWithoutPosition() {
  auto* const poll = std::get_if<protocol::ChangesRequest>(&request.body);
  if (poll == nullptr || poll->max_wait == Duration()) return nullptr;
  return poll->watch.since || poll->watch.from_start ? nullptr : poll;
}

// A change from just before the poll does less harm than to miss one from after it.
bool OpenRequest::TakePositionIfOverdue(Time now) {
  if (!position_at_arrival || (now < position_due && repeats == 0)) return false;
  protocol::ChangesRequest* const poll = PollWithoutPosition();
  if (poll != nullptr) poll->watch.since = position_at_arrival;
  return poll != nullptr;
}

}  // namespace tidemark::replica
