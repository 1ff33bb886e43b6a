// One direction of a link that carries a limited number of bytes per second. A node has several
// connections over it. Each delivers in order, as TCP does, and those that are busy share the link.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_MACHINES_BANDWIDTH_H_
#define TIDEMARK_VERIFICATION_SIMULATION_MACHINES_BANDWIDTH_H_

#include <array>
#include <cstddef>
#include <cstdint>

#include "node/server/peer_messages.h"

namespace tidemark::simulation {

enum class Channel : uint8_t { kUrgent, kSnapshots, kGeneral };
constexpr size_t kChannelCount = 3;

// A link needs to know only which connection a message uses and how large its frame is.
struct LinkLoad {
  Channel channel = Channel::kGeneral;
  int64_t bytes = 0;
};
LinkLoad LinkLoadOf(const server::PeerMessage& message);

class Bandwidth {
 public:
  // Returns the arrival time of a message that is sent at `now_us`. `delay_us` is the propagation
  // delay. `bytes_per_second` is zero if there is no limit.
  int64_t Transmit(LinkLoad load, int64_t now_us, int64_t delay_us, int64_t bytes_per_second);

 private:
  std::array<int64_t, kChannelCount> busy_until_us_{};
  std::array<int64_t, kChannelCount> last_arrival_us_{};
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_MACHINES_BANDWIDTH_H_
