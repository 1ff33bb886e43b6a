#include "verification/simulation/machines/bandwidth.h"

#include <algorithm>
#include <string>
#include <variant>

#include "node/wire/peer/frame.h"
#include "verification/simulation/message_kind.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {

LinkLoad LinkLoadOf(const server::PeerMessage& message) {
  std::string frame;
  wire::AppendFrame(message, wire::kNewestPeerVersion, &frame);
  LinkLoad load{Channel::kGeneral, std::ssize(frame)};
  const auto* body = std::get_if<raft::Body>(&message.body);
  if (body != nullptr && raft::IsUrgent(*body)) load.channel = Channel::kUrgent;
  if (RaftBodyOrNull<raft::InstallSnapshot>(message) != nullptr) load.channel = Channel::kSnapshots;
  return load;
}

// While two connections send, each takes twice as long. The messages that are on their way keep
// their times, so the other connection pays with its next ones.
int64_t Bandwidth::Transmit(LinkLoad load, int64_t now_us, int64_t delay_us,
                            int64_t bytes_per_second) {
  const auto channel = static_cast<size_t>(load.channel);
  const int64_t begins_us = std::max(now_us, busy_until_us_[channel]);
  const int64_t unshared_send_us =
      bytes_per_second == 0 ? 0 : load.bytes * kSecondUs / bytes_per_second;
  busy_until_us_[channel] = begins_us + unshared_send_us;
  for (size_t other = 0; other < kChannelCount; ++other) {
    if (other == channel) continue;
    const int64_t overlap_us =
        std::clamp(busy_until_us_[other] - begins_us, int64_t{0}, unshared_send_us);
    busy_until_us_[channel] += overlap_us;
    busy_until_us_[other] += overlap_us;
  }
  last_arrival_us_[channel] =
      std::max(last_arrival_us_[channel], busy_until_us_[channel] + delay_us);
  return last_arrival_us_[channel];
}

}  // namespace tidemark::simulation
