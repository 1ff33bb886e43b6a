#include "node/replica/upstream.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "node/server/sizes.h"

namespace tidemark::replica {
namespace {

// A lock with a lifetime of three seconds can still be renewed after the longer of these.
constexpr raft::TimeoutRange kSilence{Duration::Millis(400), Duration::Millis(800)};
// On a congested link, one connection can stall for a while although the others do not.
constexpr int64_t kSilencesOfOneConnection = 4;
// No reply can come while a request is still on its way. This is about 500 kbit/s.
constexpr Duration kTimePerByte{16};
// Beside a round trip. Half of it passes before the ping is sent.
constexpr Duration kQuietAfter = Duration::Millis(200);
constexpr Duration kIdlePingAfter = Duration::Millis(2'000);
constexpr Duration kBetweenChecks = Duration::Millis(250);
constexpr Duration kLongestAllowance = Duration::Millis(2'000);

// A request may have to wait at a healthy upstream, and a ping does not.
Duration PingAfter(Lane lane) { return Duration::Millis(lane == Lane::kControl ? 100 : 1'000); }

}  // namespace

Upstream::Upstream(size_t entry, std::string address, OutputPort* port)
    : entry_(entry),
      address_(std::move(address)),
      port_(*port),
      timeouts_(kSilence, /*adapts=*/true) {}

int64_t Upstream::Send(Lane lane, protocol::ClientRequest request) {
  Connection& connection = At(lane);
  if (connection.id == 0) connection.id = port_.Open(entry_, address_);
  if (!connection.waits_since) {
    connection.waits_since = port_.now();
    port_.WakeAt(port_.now() + PingAfter(lane));
  }
  connection.largest_request = std::max(connection.largest_request, server::HeldBytes(request));
  return port_.Send(connection.id, std::move(request));
}

std::optional<Lane> Upstream::LaneOf(ConnectionId connection) const {
  for (const Lane lane : kLanes) {
    if (At(lane).id == connection) return lane;
  }
  return std::nullopt;
}

void Upstream::Close(Lane lane) {
  port_.Close(&At(lane).id);
  At(lane) = {};
  if (lane != Lane::kControl) return;
  shares_until_ = Time();
  status_request_ = 0;
  status_.reset();
  ForgetChecks();
}

void Upstream::Heard(Lane lane) {
  Connection& connection = At(lane);
  connection.heard_at = heard_at_ = port_.now();
  connection.waits_since = connection.ping != 0 ? connection.heard_at : std::nullopt;
}

bool Upstream::Take(Lane lane, const protocol::Reply& reply) {
  Connection& connection = At(lane);
  const bool is_ping = reply.to.request == connection.ping;
  if (is_ping) connection.ping = 0;
  Heard(lane);
  if (lane != Lane::kControl) return is_ping;
  if (is_ping) timeouts_.RoundTripTook(port_.now(), port_.now() - connection.pinged_at);
  if (const auto* const status = std::get_if<protocol::StatusOk>(&reply.body);
      status && IsStatus(reply)) {
    status_request_ = 0;
    status_ = *status;
  }
  if (reply.to.request != check_) return is_ping;
  TakeCheck(reply);
  return true;
}

void Upstream::Ping(Lane lane, protocol::RequestBody request) {
  At(lane).ping = Send(lane, {.body = std::move(request)});
  At(lane).pinged_at = port_.now();
}

void Upstream::AskStatus() {
  if (awaits_status()) return;
  Ping(Lane::kControl, protocol::StatusRequest{.meta = true});
  status_request_ = At(Lane::kControl).ping;
}

void Upstream::ForgiveSilence() {
  for (Connection& connection : connections_) {
    if (connection.waits_since) connection.waits_since = connection.pinged_at = port_.now();
  }
}

bool Upstream::IsDead(Lane lane, int64_t patience) {
  const Connection& connection = At(lane);
  if (connection.id == 0) return false;
  if (connection.ping == 0) {
    const Time ping_at = connection.waits_since ? *connection.waits_since + PingAfter(lane)
                                                : *connection.heard_at + kIdlePingAfter;
    if (!port_.IsDue(ping_at)) return false;
    Ping(lane, protocol::EchoRequest{"0"});
  }
  port_.WakeAt(QuietAt());
  return port_.IsDue(*connection.waits_since +
                     timeouts_.ForSilence(port_.now()).max * (kSilencesOfOneConnection * patience) +
                     kTimePerByte * static_cast<int64_t>(connection.largest_request));
}

Time Upstream::QuietAt() const {
  const Connection& control = At(Lane::kControl);
  if (control.ping == 0) return Time::Never();
  return std::max(*control.waits_since, heard_at_) + kQuietAfter + round_trip();
}

bool Upstream::Hangs() {
  const Connection& control = At(Lane::kControl);
  return control.ping != 0 && port_.IsDue(std::max(*control.waits_since, heard_at_) +
                                          timeouts_.ForSilence(port_.now()).max);
}

void Upstream::CheckLeader(Duration allowance) {
  if (check_ == 0 && port_.IsDue(next_check_)) {
    check_ = Send(Lane::kControl, {{.in_session = true}, protocol::ReadRequest{kProbedKey}});
    checked_at_ = port_.now();
    allowance_ = allowance;
  }
  if (check_ != 0)
    suspect_at_ = std::min(suspect_at_, std::max(checked_at_ + allowance_, reached_until_));
  port_.WakeAt(suspect_at_);
}

void Upstream::TakeCheck(const protocol::Reply& reply) {
  const Time now = port_.now();
  check_ = 0;
  next_check_ = now + kBetweenChecks;
  // A refusal has no session token.
  reached_ = ClusterId(reply.session ? reply.session->cluster : 0);
  reached_until_ = next_check_ + allowance_ + std::min((now - checked_at_) * 2, kLongestAllowance);
  suspect_at_ = reached_ ? Time::Never() : now;
}

bool Upstream::ReachesLeaderOf(ClusterId cluster) const {
  return cluster && reached_ == cluster && port_.now() < reached_until_ && !IsQuiet();
}

void Upstream::ForgetChecks() {
  check_ = 0;
  reached_ = ClusterId();
  reached_until_ = Time();
  suspect_at_ = Time::Never();
}

}  // namespace tidemark::replica
