#include "client_cli/local/pace.h"

#include <algorithm>
#include <chrono>

namespace tidemark::cli {
namespace {

// If the client could not work for longer, the nodes do not make up for it.
constexpr Duration kMaxBehind = Duration::Millis(1000);

Time RealTime() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return Time{std::chrono::duration_cast<std::chrono::microseconds>(now).count()};
}

}  // namespace

void RealPace::GoOn() {
  // A process that ends is no error here: its end is reported by TakeSeen, as its output is.
  static_cast<void>(world_->Poll(Duration{0}));
}

VirtualPace::VirtualPace(cluster::VirtualWorld* world, SessionTranscript* transcript)
    : world_(world), transcript_(transcript), ahead_(RealTime() - world->Now()) {
  world_->KillStrayNodes();
}

Time VirtualPace::Now() const { return std::min(RealTime() - ahead_, world_->Now() + kMaxBehind); }

void VirtualPace::GoOn() {
  const Time now = Now();
  ahead_ = RealTime() - now;
  const Duration span = std::max(Duration{0}, Time{now.us - now.us % 1000} - world_->Now());
  if (span == Duration{0} && world_->NextEvent() > world_->Now()) return;
  // Nodes that stray are killed, so there are no errors.
  static_cast<void>(world_->Poll(span));
  if (world_->seen().empty()) transcript_->Pass();
}

}  // namespace tidemark::cli
