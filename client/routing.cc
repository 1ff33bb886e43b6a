#include "client/routing.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "client/reply.h"
#include "common/base/concat.h"
#include "protocol/reply_codec.h"

namespace tidemark::client {
namespace {

constexpr Duration kProbeStepTimeout = Duration::Millis(1'500);
constexpr Duration kMaxFirstWait = Duration::Millis(1'000);
constexpr char kStatusProbe[] = R"("type": "status")";

// What /readyz reads. With the index, a lazy replica answers without catching up.
std::string ReadProbe(uint64_t applied_index) {
  return Concat(R"("type": "ryw_read", "key": "", "last_write_index": )", applied_index,
                R"(, "max_staleness_ms": 1000, "if_behind": "wait")");
}

// Until all members are upgraded, they refuse the bound, and serve other reads.
bool ShowsReadiness(const protocol::Reply& reply) {
  return !IsFailureOfNode(reply) || ErrorIn(reply)->reason == protocol::Reason::kLevelTooLow;
}

const protocol::Served* ServedIn(const protocol::Reply& reply) {
  if (const auto* const ok = std::get_if<protocol::RywReadOk>(&reply.body)) return &ok->served;
  if (const auto* const ok = std::get_if<protocol::ScanOk>(&reply.body)) return &ok->served;
  const protocol::Error* const error = ErrorIn(reply);
  return error != nullptr && error->served ? &*error->served : nullptr;
}

}  // namespace

Routing::Routing(size_t endpoints, Client::Route route, uint64_t seed)
    : wants_nearest_(route == Client::Route::kNearest),
      random_(seed),
      router_(endpoints, wants_nearest_,
              [this] { return static_cast<double>(random_.Next() >> 11) * 0x1p-53; }),
      probes_(endpoints),
      awaits_lookup_(wants_nearest_ && endpoints == 1) {}

Routing::~Routing() = default;

void Routing::AddEndpoint(Time now, ClientCore::Output* out) {
  probes_.emplace_back();
  router_.AddEndpoint();
  awaits_lookup_ = false;
  if (settle_at_ != Time::Never()) StartProbes(now, out);
}

void Routing::OnCall(Duration timeout, Time now, ClientCore::Output* out) {
  StartProbes(now, out);
  if (!holds_calls()) return;
  settle_at_ = std::min(settle_at_, now + std::min(kMaxFirstWait, Duration{timeout.us / 5}));
}

void Routing::OnLookedUp(Time now) {
  if (std::exchange(awaits_lookup_, false)) SettleIfDue(now);
}

void Routing::OnRead(const Reply& reply, Time sent_at, Time now) {
  const protocol::Served* const served = ServedIn(reply.typed);
  if (served == nullptr || !router_.WantsSample(now)) return;
  const auto* const follower = std::get_if<protocol::ServedByFollower>(served);
  const std::string& by = follower != nullptr
                              ? follower->served_by
                              : std::get<protocol::ServedByLeader>(*served).served_by;
  const Duration took = now - sent_at;
  const int64_t waited_ms = follower != nullptr ? follower->waited_ms : 0;
  const std::string& node = NodeAt(reply.endpoint);
  router_.Sampled(reply.endpoint, took,
                  Duration::Millis(std::clamp<int64_t>(waited_ms, 0, took.ToMillis())),
                  /*is_forwarded=*/!node.empty() && !by.empty() && by != node, now);
}

// --- Probes ---

void Routing::StartProbes(Time now, ClientCore::Output* out) {
  for (const size_t endpoint : router_.Due(now)) {
    Probe& probe = probes_[endpoint];
    if (probe.step != Probe::Step::kIdle || probe.link == LinkState::kDisconnecting) continue;
    probe.round_trip.reset();
    if (probe.link == LinkState::kConnected) {
      Send(endpoint, Probe::Step::kAsksStatus, kStatusProbe, now, out);
      continue;
    }
    probe.step = Probe::Step::kConnects;
    probe.since = now;
    if (std::exchange(probe.link, LinkState::kConnecting) == LinkState::kDisconnected) {
      out->to_connect.push_back(ProbeLinkOf(endpoint));
    }
  }
}

// A link has one request at a time, and is closed if that gets no answer. So any id will do.
void Routing::Send(size_t endpoint, Probe::Step step, const std::string& members, Time now,
                   ClientCore::Output* out) {
  probes_[endpoint].step = step;
  probes_[endpoint].since = now;
  out->messages.push_back({ProbeLinkOf(endpoint), Concat(R"({"msg_id": 1, )", members, "}")});
}

void Routing::On(const Connected& event, Time now, ClientCore::Output* out) {
  const size_t endpoint = EndpointOf(event.endpoint);
  Probe& probe = probes_.at(endpoint);
  probe.link = LinkState::kConnected;
  if (probe.step == Probe::Step::kIdle) return;  // too late, but the next probe can use it
  Send(endpoint, Probe::Step::kAsksStatus, kStatusProbe, now, out);
}

void Routing::On(const Disconnected& event, Time now, ClientCore::Output* out) {
  const size_t endpoint = EndpointOf(event.endpoint);
  Probe& probe = probes_.at(endpoint);
  probe.link = LinkState::kDisconnected;
  probe.round_trip.reset();
  if (probe.step != Probe::Step::kIdle) Conclude(endpoint, /*is_ready=*/false, now, out);
}

void Routing::On(const LineReceived& event, Time now, ClientCore::Output* out) {
  const size_t endpoint = EndpointOf(event.endpoint);
  const Probe::Step step = probes_.at(endpoint).step;
  if (step == Probe::Step::kIdle) return;
  const std::optional<json::Json> body = BodyOfMessage(event.line);
  const std::optional<protocol::Reply> reply =
      body && UintOf(*body, "in_reply_to") ? protocol::ReadReply(*body) : std::nullopt;
  if (reply && step == Probe::Step::kAsksStatus) return TakeStatus(endpoint, *reply, now, out);
  Conclude(endpoint, reply && ShowsReadiness(*reply), now, out);
}

void Routing::TakeStatus(size_t endpoint, const protocol::Reply& reply, Time now,
                         ClientCore::Output* out) {
  Probe& probe = probes_[endpoint];
  probe.round_trip = now - probe.since;
  const auto* const status = std::get_if<protocol::StatusOk>(&reply.body);
  if (status != nullptr) probe.node = status->node.id;
  // A replica that has no copy yet would forward the read.
  if (status == nullptr || status->applied_index.value() == 0) {
    return Conclude(endpoint, /*is_ready=*/false, now, out);
  }
  Send(endpoint, Probe::Step::kReads, ReadProbe(status->applied_index.value()), now, out);
}

void Routing::Conclude(size_t endpoint, bool is_ready, Time now, ClientCore::Output* out) {
  Probe& probe = probes_[endpoint];
  probe.step = Probe::Step::kIdle;
  router_.Probed(endpoint, is_ready, probe.round_trip, now);
  // Behind a load balancer, another node may be well. And a plain list seldom needs another probe.
  if ((!is_ready || !wants_nearest_) && probe.link == LinkState::kConnected) {
    probe.link = LinkState::kDisconnecting;
    out->to_disconnect.push_back(ProbeLinkOf(endpoint));
  }
  has_found_ready_ |= is_ready;
  if (settle_at_ == Time::Never()) return;
  if (is_ready) settle_at_ = std::min(settle_at_, now + Router::kMargin);
  SettleIfDue(now);
}

void Routing::SettleIfDue(Time now) {
  const auto is_idle = [](const Probe& probe) { return probe.step == Probe::Step::kIdle; };
  const bool knows_all = !awaits_lookup_ && std::ranges::all_of(probes_, is_idle);
  if (settle_at_ == Time::Never() || (now < settle_at_ && !knows_all)) return;
  settle_at_ = Time::Never();
  awaits_lookup_ = false;
  // In an outage, the reads of all probes wait. The nearest node that answers is the best then.
  for (size_t endpoint = 0; endpoint < probes_.size() && !has_found_ready_; ++endpoint) {
    const Probe& probe = probes_[endpoint];
    if (probe.step != Probe::Step::kReads) continue;
    router_.Probed(endpoint, /*is_ready=*/false, probe.round_trip, now);
  }
  router_.Settle(now);
}

void Routing::OnTime(Time now, ClientCore::Output* out) {
  for (size_t endpoint = 0; endpoint < probes_.size(); ++endpoint) {
    const Probe& probe = probes_[endpoint];
    if (probe.step != Probe::Step::kIdle && now >= probe.since + kProbeStepTimeout) {
      Conclude(endpoint, /*is_ready=*/false, now, out);
    }
  }
  SettleIfDue(now);
}

Time Routing::NextTime() const {
  Time next = settle_at_;
  for (const Probe& probe : probes_) {
    if (probe.step != Probe::Step::kIdle) next = std::min(next, probe.since + kProbeStepTimeout);
  }
  return next;
}

}  // namespace tidemark::client
