#include "client_cli/local/cluster_clock.h"

#include <algorithm>

namespace tidemark::cli {
namespace {

// If the client stalls, virtual time catches up by at most this much.
constexpr Duration kMaxBehind = Duration::Millis(1000);

}  // namespace

void RealPace::GoOn() {
  // Ignore the error for an exited process: TakeSeen reports the exit.
  static_cast<void>(world_->Poll(Duration{0}));
}

VirtualPace::VirtualPace(cluster::VirtualWorld* world, SessionTranscript* transcript)
    : world_(world), transcript_(transcript), ahead_(cluster::SteadyNow() - world->Now()) {
  world_->KillStrayNodes();
}

Time VirtualPace::Now() const {
  return std::min(cluster::SteadyNow() - ahead_, world_->Now() + kMaxBehind);
}

void VirtualPace::GoOn() {
  const Time now = Now();
  ahead_ = cluster::SteadyNow() - now;
  const Duration span = std::max(Duration{0}, Time{now.us - now.us % 1000} - world_->Now());
  if (span == Duration{0} && world_->NextEvent() > world_->Now()) return;
  // Poll cannot fail here, because a node that stops following the virtual clock is killed instead.
  static_cast<void>(world_->Poll(span));
  if (world_->seen().empty()) transcript_->Pass();
}

}  // namespace tidemark::cli
