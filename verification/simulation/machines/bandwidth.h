// One direction of a link that carries a limited number of bytes per second. A node has several
// connections over it. Each delivers in order, as TCP does, and those that are busy share the link.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_MACHINES_BANDWIDTH_H_
#define TIDEMARK_VERIFICATION_SIMULATION_MACHINES_BANDWIDTH_H_

#include <array>
#include <cstddef>
#include <cstdint>

#include "node/server/peer_messages.h"

namespace tidemark::simulation {

enum class Lane : uint8_t { kUrgent, kSnapshots, kRest };
constexpr size_t kLanes = 3;

// What a message means to a link.
struct Load {
  Lane lane = Lane::kRest;  // its connection
  int64_t bytes = 0;        // of its frame
};
Load LoadOf(const server::PeerMessage& message);

class Bandwidth {
 public:
  // Returns when a message arrives that is sent now, and whose last byte then travels for
  // `delay_us`. `bytes_per_second` is zero if there is no limit.
  int64_t Carry(Load load, int64_t now_us, int64_t delay_us, int64_t bytes_per_second);

 private:
  std::array<int64_t, kLanes> busy_until_us_{};
  std::array<int64_t, kLanes> last_arrival_us_{};
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_MACHINES_BANDWIDTH_H_
