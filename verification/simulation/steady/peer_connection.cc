#include "verification/simulation/steady/peer_connection.h"

#include <optional>
#include <utility>
#include <variant>

#include "verification/simulation/message_kind.h"

namespace tidemark::simulation::steady {
namespace {

// What the node and the system together have accepted, so that nothing can overtake it.
constexpr int64_t kAcceptedBytes = (64 + 256) << 10;
constexpr int64_t kShortBytes = 4 << 10;

}  // namespace

PeerConnection::PeerConnection(Wire* wire, Deliver deliver)
    : deliver_(std::move(deliver)), is_limited_(wire->is_limited()) {
  for (Stream*& stream : streams_) stream = wire->NewStream();
  StreamOf(Lane::kRest)->on_sent = [this] { SendWaiting(); };
}

void PeerConnection::Send(server::PeerMessage&& message) {
  if (!is_limited_) return SendNow({}, std::move(message));
  const Load load = LoadOf(message);
  std::optional<Exchange> exchange;
  if (const auto* question = std::get_if<server::Question>(&message.body))
    exchange = {false, question->number};
  if (const auto* answer = std::get_if<server::Answer>(&message.body))
    exchange = {true, answer->number};
  if (!exchange) return SendNow(load, std::move(message));
  if (!waiting_.insert(*exchange).second) return;
  (load.bytes <= kShortBytes ? short_ : long_).push_back({*exchange, load, std::move(message)});
  SendWaiting();
}

void PeerConnection::SendNow(Load load, server::PeerMessage&& message) {
  const char* const kind = NameOf(KindOf(message));
  StreamOf(load.lane)->Send(
      kind, load.bytes, [this, sent = std::move(message)]() mutable { deliver_(std::move(sent)); });
}

void PeerConnection::SendWaiting() {
  while (!waiting_.empty() && StreamOf(Lane::kRest)->unsent() < kAcceptedBytes) {
    std::deque<Waiting>& lane = short_.empty() ? long_ : short_;
    waiting_.erase(lane.front().exchange);
    SendNow(lane.front().load, std::move(lane.front().message));
    lane.pop_front();
  }
}

}  // namespace tidemark::simulation::steady
