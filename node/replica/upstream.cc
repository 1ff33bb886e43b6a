#include "node/replica/upstream.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "node/server/sizes.h"

namespace tidemark::replica {
namespace {

// The range of timeouts for a silent upstream. The maximum is short enough that a client can still
// renew a three-second lock after the replica switches upstreams.
constexpr raft::TimeoutRange kSilence{Duration::Millis(400), Duration::Millis(800)};
// The timeout for one silent connection, as a multiple of the timeout for a completely silent
// upstream. It is longer, because on a congested link one connection can stall while the others
// work.
constexpr int64_t kSilencesOfOneConnection = 4;
// Extra timeout per request byte, in microseconds, since no reply can come during the upload. This
// assumes about 500 kbit/s.
constexpr Duration kTimePerByte{16};
// IsQuiet() becomes true when a ping on the control connection is unanswered and the upstream has
// been silent for this long plus a round trip. If a reply is awaited there, the ping is sent after
// half of this time.
constexpr Duration kQuietAfter = Duration::Millis(200);
constexpr Duration kIdlePingAfter = Duration::Millis(2'000);
constexpr Duration kBetweenChecks = Duration::Millis(250);
constexpr Duration kLongestAllowance = Duration::Millis(2'000);

// Returns how long to await a reply before pinging. A healthy upstream may delay a request, but
// answers a ping at once.
Duration PingAfter(Lane lane) { return Duration::Millis(lane == Lane::kControl ? 100 : 1'000); }

}  // namespace

Upstream::Upstream(size_t entry, std::string address, OutputPort* port)
    : entry_(entry), address_(std::move(address)), port_(*port), timeouts_(kSilence) {}

int64_t Upstream::Send(Lane lane, protocol::ClientRequest request) {
  Connection& connection = At(lane);
  if (connection.id == 0) connection.id = port_.Open(entry_, address_);
  if (!connection.waits_since) {
    connection.waits_since = port_.now();
    port_.WakeAt(port_.now() + PingAfter(lane));
  }
  connection.largest_request = std::max(connection.largest_request, server::HeldBytes(request));
  const bool is_timed =
      request.hops > 0 && !std::holds_alternative<protocol::ChangesRequest>(request.body);
  const bool is_write = std::holds_alternative<protocol::WriteRequest>(request.body);
  const bool asks_status = std::holds_alternative<protocol::StatusRequest>(request.body);
  std::string client = std::move(request.from.client);
  const int64_t number = port_.Send(connection.id, std::move(request));
  if (asks_status && lane == Lane::kControl) {
    timed_request_ = number;
    timed_since_ = port_.now();
  }
  if (is_timed) connection.check.Forwarded(number, port_.now());
  if (is_write) connection.writes.emplace_hint(connection.writes.end(), number, std::move(client));
  return number;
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

Lane Upstream::Usable(Lane lane) const {
  if (At(lane).id != 0 || port_.now() >= shares_until_) return lane;
  for (const Lane of_reads : {Lane::kReads, Lane::kLargeReads}) {
    if (lane != Lane::kLargeWrites && At(of_reads).id != 0) return of_reads;
  }
  return Lane::kControl;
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
  connection.writes.erase(reply.to.request);
  if (connection.check.Take(reply, port_.now())) return true;
  if (lane != Lane::kControl) return is_ping;
  if (is_ping) timeouts_.RoundTripTook(port_.now(), port_.now() - connection.pinged_at);
  if (reply.to.request == timed_request_)
    idle_round_trip.Measure(port_.now(), port_.now() - timed_since_);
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

bool Upstream::IsDead(Lane lane, int64_t timeout_multiplier) {
  const Connection& connection = At(lane);
  if (connection.id == 0) return false;
  if (connection.ping == 0) {
    const Time ping_at = connection.waits_since ? *connection.waits_since + PingAfter(lane)
                                                : *connection.heard_at + kIdlePingAfter;
    if (!port_.IsDue(ping_at)) return false;
    // Use a status request as the ping on a forwarding connection. While the connection is idle,
    // nothing else would reveal that its server has lost the leader.
    IsOptional(lane) ? Ping(lane, protocol::StatusRequest{.meta = true})
                     : Ping(lane, protocol::EchoRequest{"0"});
  }
  port_.WakeAt(QuietAt());
  return port_.IsDue(*connection.waits_since +
                     timeouts_.ForSilence(port_.now()).max *
                         (kSilencesOfOneConnection * timeout_multiplier) +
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
  check_took_ = now - checked_at_;
  next_check_ = now + kBetweenChecks;
  // The check succeeded if the reply has a session token, which refusals lack.
  reached_ = ClusterId(reply.session ? reply.session->cluster : 0);
  reached_until_ = next_check_ + allowance_ + std::min(check_took_ * 2, kLongestAllowance);
  suspect_at_ = reached_ ? Time::Never() : std::min(suspect_at_, now);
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

bool Upstream::FailsCheck(Lane lane, ClusterId cluster) {
  Connection& connection = At(lane);
  if (connection.ping != 0 || !connection.check.IsRoundDue(&port_)) return false;
  if (connection.check.HasFailed()) return true;
  BeginRound(lane, cluster);
  return false;
}

// Sends a test read on the lane's connection, and schedules the next test. To allow for a slow
// cluster, the interval is at least the duration of the last leader check, if that succeeded.
void Upstream::BeginRound(Lane lane, ClusterId cluster) {
  const int64_t read = Send(lane, {{.in_session = true}, protocol::ReadRequest{kProbedKey}});
  const Duration usual = ReachesLeaderOf(cluster) ? check_took_ : Duration();
  At(lane).check.BeginRound(read, cluster, port_.now() + std::max(kBetweenChecks, usual));
  if (At(lane).ping == 0) Ping(lane, protocol::EchoRequest{"0"});
}

void Upstream::Retire(Lane lane, Time until) {
  Retired retired{std::exchange(At(lane).id, 0), until, std::move(At(lane).writes)};
  for (const auto& [request, client] : retired.writes) retired.clients.insert(client);
  retired_.push_back(std::move(retired));
  Close(lane);
}

void Upstream::Replace(Lane lane, Time until, ClusterId cluster) {
  // Keep the upstream's old status until the new one arrives, because the current upstream must
  // always have a status.
  std::optional<protocol::StatusOk> status = status_;
  Retire(lane, until);
  status_ = std::move(status);
  if (lane == Lane::kControl) AskStatus();
  At(lane).check.MarkAsReplacement();
  BeginRound(lane, cluster);
}

bool Upstream::TakeAtRetired(const UpstreamReply& input) {
  const auto retired = std::ranges::find(retired_, input.connection, &Retired::id);
  if (retired == retired_.end()) return false;
  if (const auto write = retired->writes.extract(input.reply.to.request))
    retired->clients.erase(retired->clients.find(write.mapped()));
  return true;
}

std::vector<ConnectionId> Upstream::CloseRetired(ConnectionId lost) {
  std::vector<ConnectionId> closed;
  for (Retired& one : retired_) {
    if (one.id != lost && forwarded > 0 && !one.writes.empty() && !port_.IsDue(one.until)) continue;
    closed.push_back(one.id);
    port_.Close(&one.id);
  }
  std::erase_if(retired_, [](const Retired& one) { return one.id == 0; });
  return closed;
}

bool Upstream::HasRetiredWriteOf(const std::string& client) const {
  return std::ranges::any_of(retired_,
                             [&](const Retired& one) { return one.clients.contains(client); });
}

}  // namespace tidemark::replica
