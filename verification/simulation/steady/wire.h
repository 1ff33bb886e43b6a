// One direction of a link, and of the TCP connections that share it.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_STEADY_WIRE_H_
#define TIDEMARK_VERIFICATION_SIMULATION_STEADY_WIRE_H_

#include <cstdint>
#include <deque>
#include <map>
#include <string_view>
#include <utility>

#include "common/base/time.h"
#include "verification/simulation/steady/scheduler.h"

namespace tidemark::simulation::steady {

class Wire;

// Bytes by the kind of their messages.
using BytesByKind = std::map<std::string_view, int64_t>;

// One direction of a connection. It delivers in order, and loses nothing.
class Stream {
 public:
  explicit Stream(Wire* wire) : wire_(wire) {}

  // `on_arrival` runs when the last byte has reached the other end. `kind` is a literal.
  void Send(std::string_view kind, int64_t bytes, Action&& on_arrival);
  // The stream stands still, as while TCP sends a packet again.
  void Stall(Duration duration);
  // Drops what has not left yet.
  void Clear();
  int64_t unsent_bytes() const { return unsent_bytes_; }

  Action on_sent;             // some bytes have left
  Action on_partial_arrival;  // bytes of a message have arrived, and its end has not

 private:
  friend class Wire;
  struct Message {
    std::string_view kind;
    int64_t remaining_bytes = 0;
    Action on_arrival;
  };

  Wire* const wire_;
  std::deque<Message> messages_;
  int64_t unsent_bytes_ = 0;
  int64_t carried_bytes_ = 0;
  Time stalled_until_;
  bool is_queued_ = false;  // it is in the wire's queue, or will be at the end of its stall
};

// The streams that have something to send take turns, so they get equal shares. The wire buffers
// nothing, so a backlog stays with its sender.
class Wire {
 public:
  // `bytes_per_second` is zero if there is no limit. Such a wire cannot stall.
  Wire(Scheduler* scheduler, Duration delay, int64_t bytes_per_second)
      : scheduler_(*scheduler), delay_(delay), bytes_per_second_(bytes_per_second) {}
  Wire(const Wire&) = delete;
  Wire& operator=(const Wire&) = delete;

  // The stream lives as long as the wire.
  Stream* NewStream() { return &streams_.emplace_back(this); }
  // The stream that has carried the most. REQUIRES: there is one.
  Stream* BusiestStream();

  void Stall(Duration duration) { stalled_until_ = scheduler_.now() + duration; }
  void set_bytes_per_second(int64_t rate) { bytes_per_second_ = rate; }
  bool is_rate_limited() const { return bytes_per_second_ != 0; }
  Duration delay() const { return delay_; }
  int64_t carried_bytes() const { return carried_bytes_; }
  // What it has carried since the last call.
  BytesByKind TakeTraffic() { return std::exchange(bytes_by_kind_, {}); }

 private:
  friend class Stream;

  void Enqueue(Stream* stream);
  void SendNext();
  void SendPackets(Stream* stream);

  Scheduler& scheduler_;
  const Duration delay_;
  int64_t bytes_per_second_;
  std::deque<Stream> streams_;
  std::deque<Stream*> ready_streams_;
  bool is_busy_ = false;
  Time stalled_until_;
  int64_t carried_bytes_ = 0;
  BytesByKind bytes_by_kind_;
};

}  // namespace tidemark::simulation::steady

#endif  // TIDEMARK_VERIFICATION_SIMULATION_STEADY_WIRE_H_
