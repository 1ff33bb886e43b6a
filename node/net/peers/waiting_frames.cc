#include "node/net/peers/waiting_frames.h"

#include <utility>

#include "common/base/assert.h"

namespace tidemark::net {
namespace {

constexpr size_t kShort = size_t{4} << 10;
// So many bytes of short frames may overtake a long one.
constexpr size_t kMaxOvertaking = size_t{64} << 10;

}  // namespace

bool WaitingFrames::Add(const ExchangeId& id, std::string frame) {
  Lane& lane = frame.size() <= kShort ? short_ : long_;
  if (lane.bytes + frame.size() > max_bytes_) return false;
  const bool is_new = ids_.insert(id).second;
  TM_ASSERT(is_new);
  lane.bytes += frame.size();
  lane.frames.emplace_back(id, std::move(frame));
  return true;
}

void WaitingFrames::MoveNext(std::string* out) {
  TM_ASSERT(!empty());
  Lane* const lane = NextLane();
  const auto& [id, frame] = lane->frames.front();
  overtaken_by_ = lane == &short_ ? overtaken_by_ + frame.size() : 0;
  out->append(frame);
  lane->bytes -= frame.size();
  ids_.erase(id);
  lane->frames.pop_front();
}

WaitingFrames::Lane* WaitingFrames::NextLane() {
  if (short_.frames.empty()) return &long_;
  const bool long_is_due = !long_.frames.empty() && overtaken_by_ >= kMaxOvertaking;
  return long_is_due ? &long_ : &short_;
}

}  // namespace tidemark::net
