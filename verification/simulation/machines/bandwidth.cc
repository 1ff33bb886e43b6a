#include "verification/simulation/machines/bandwidth.h"

#include <algorithm>
#include <string>
#include <variant>

#include "node/wire/peer/frame.h"
#include "verification/simulation/message_kind.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {

Load LoadOf(const server::PeerMessage& message) {
  std::string frame;
  wire::AppendFrame(message, wire::kNewestPeerVersion, &frame);
  Load load{Lane::kRest, std::ssize(frame)};
  const auto* body = std::get_if<raft::Body>(&message.body);
  if (body != nullptr && raft::IsUrgent(*body)) load.lane = Lane::kUrgent;
  if (RaftBody<raft::InstallSnapshot>(message) != nullptr) load.lane = Lane::kSnapshots;
  return load;
}

// While two connections send, each takes twice as long. The messages that are on their way keep
// their times, so the other connection pays with its next ones.
int64_t Bandwidth::Carry(Load load, int64_t now_us, int64_t delay_us, int64_t bytes_per_second) {
  const auto own = static_cast<size_t>(load.lane);
  const int64_t begins_us = std::max(now_us, busy_until_us_[own]);
  const int64_t alone_us = bytes_per_second == 0 ? 0 : load.bytes * kSecondUs / bytes_per_second;
  busy_until_us_[own] = begins_us + alone_us;
  for (size_t other = 0; other < kLanes; ++other) {
    if (other == own) continue;
    const int64_t shared_us = std::clamp(busy_until_us_[other] - begins_us, int64_t{0}, alone_us);
    busy_until_us_[own] += shared_us;
    busy_until_us_[other] += shared_us;
  }
  last_arrival_us_[own] = std::max(last_arrival_us_[own], busy_until_us_[own] + delay_us);
  return last_arrival_us_[own];
}

}  // namespace tidemark::simulation
