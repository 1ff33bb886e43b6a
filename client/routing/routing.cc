#include "client/routing/routing.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "absl/strings/str_format.h"
#include "client/reply.h"
#include "client/routing/succession.h"
#include "common/base/concat.h"
#include "protocol/reply_codec.h"

namespace tidemark::client {
namespace {

constexpr Duration kMaxFirstWait = Duration::Millis(1'000);
constexpr char kStatusProbe[] = R"("type": "status")";

// Returns the JSON fields of the read that tests whether a node is ready, as /readyz does. The read
// requires only the index that the node has already applied, so that a lazily updated replica need
// not catch up.
std::string ReadProbe(uint64_t applied_index) {
  return Concat(R"("type": "ryw_read", "key": "", "last_write_index": )", applied_index,
                R"(, "max_staleness_ms": 1000, "if_behind": "wait")");
}

const protocol::Served* ServedIn(const protocol::Reply& reply) {
  if (const auto* const ok = std::get_if<protocol::RywReadOk>(&reply.body)) return &ok->served;
  if (const auto* const ok = std::get_if<protocol::ScanOk>(&reply.body)) return &ok->served;
  const protocol::Error* const error = ErrorIn(reply);
  return error != nullptr && error->served ? &*error->served : nullptr;
}

// Converts the reply to `status`, a probe's first step, to a preliminary result. The node counts as
// unready until it has also served the probe's read.
ProbeAnswer AnswerOf(const protocol::StatusOk& status) {
  return {.health = ProbeAnswer::Health::kUnready,
          .cluster = status.cluster,
          .has_leader = !status.leader.empty(),
          .is_replica = status.role == protocol::Role::kReplica};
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

std::vector<std::string> Routing::TakeWarnings(const EndpointWords& words) {
  std::vector<std::string> warnings;
  if (!router_.is_agreed() || !std::exchange(may_warn_, false)) return warnings;
  for (size_t endpoint = 0; endpoint < probes_.size(); ++endpoint) {
    const ClusterId other = router_.Foreign(endpoint);
    if (!other || std::exchange(probes_[endpoint].warned_of, other) == other) continue;
    warnings.push_back(Concat(words.names.at(endpoint),
                              " is not used, because it belongs to the "
                              "cluster ",
                              absl::StrFormat("%08x, and this client uses the cluster %08x",
                                              other.value(), router_.cluster().value())));
  }
  return warnings;
}

void Routing::OnFound(const Found& found, Time now, ClientCore::Output* out) {
  if (found.endpoint == probes_.size()) {
    probes_.emplace_back();
    awaits_lookup_ = false;
  }
  Probe& probe = probes_[found.endpoint];
  probe.node.clear();
  probe.denied.Forget();
  router_.Add(found.endpoint, found.rank, now);
  if (settle_at_ != Time::Never() || agree_at_ != Time::Never()) StartProbes(now, out);
}

void Routing::OnCall(Duration timeout, bool awaits_cluster, Time now, ClientCore::Output* out) {
  StartProbes(now, out);
  if (!Holds(awaits_cluster)) return;
  const Time end_of_wait = now + std::min(kMaxFirstWait, timeout / 5);
  if (!router_.is_settled()) settle_at_ = std::min(settle_at_, end_of_wait);
  if (awaits_cluster) agree_at_ = std::min(agree_at_, end_of_wait);
  SettleIfDue(now);
}

void Routing::OnLookedUp(Time now) {
  if (std::exchange(awaits_lookup_, false)) SettleIfDue(now);
}

void Routing::OnStatus(size_t endpoint, const protocol::StatusOk& status, Time now) {
  router_.Answered(endpoint, status.cluster);
  if (!wants_nearest_ || !status.cluster) return;
  router_.Checked(endpoint, AnswerOf(status), now);
  may_warn_ = true;
  SettleIfDue(now);
}

void Routing::OnReply(const Reply& reply, bool is_token_read, const std::string& node, Time sent_at,
                      Time now) {
  if (!wants_nearest_) return;
  if (StalenessIn(reply.typed)) return router_.FoundStale(reply.endpoint, now);
  if (!is_token_read || !router_.WantsSample(now)) return;
  const protocol::Served* const served = ServedIn(reply.typed);
  if (served == nullptr) return;
  const auto* const follower = std::get_if<protocol::ServedByFollower>(served);
  const std::string& by = follower != nullptr
                              ? follower->served_by
                              : std::get<protocol::ServedByLeader>(*served).served_by;
  const Duration took = now - sent_at;
  const int64_t waited_ms = follower != nullptr ? follower->waited_ms : 0;
  const std::string& asked = node.empty() ? NodeAt(reply.endpoint) : node;
  router_.Sampled(reply.endpoint, took,
                  Duration::Millis(std::clamp<int64_t>(waited_ms, 0, took.ToMillis())),
                  /*is_forwarded=*/!asked.empty() && !by.empty() && by != asked, now);
}

// --- Probes ---

void Routing::StartProbes(Time now, ClientCore::Output* out) {
  for (const size_t endpoint : router_.Due(now)) {
    Probe& probe = probes_[endpoint];
    if (probe.step != Probe::Step::kIdle || probe.link == LinkState::kDisconnecting) continue;
    if (now < probe.denied.until()) continue;
    probe.answer = {};
    if (probe.link == LinkState::kConnected) {
      Send(endpoint, Probe::Step::kAsksStatus, kStatusProbe, now, out);
      continue;
    }
    probe.step = Probe::Step::kConnects;
    probe.since = now;
    probe.deadline = now + router_.SilentAfter(now);
    if (std::exchange(probe.link, LinkState::kConnecting) == LinkState::kDisconnected) {
      out->to_connect.push_back(ProbeLinkOf(endpoint));
    }
  }
}

void Routing::Send(size_t endpoint, Probe::Step step, const std::string& members, Time now,
                   ClientCore::Output* out) {
  Probe& probe = probes_[endpoint];
  probe.step = step;
  probe.since = now;
  probe.deadline = now + router_.SilentAfter(now);
  out->messages.push_back(
      {ProbeLinkOf(endpoint), Concat(R"({"msg_id": )", ++probe.request, ", ", members, "}")});
}

// Sends the probe once its connection is open, even if the probe has timed out. The router closes a
// probe connection only after a result, so this one would otherwise stay open forever.
void Routing::On(const Connected& event, Time now, ClientCore::Output* out) {
  const size_t endpoint = EndpointOf(event.endpoint);
  probes_.at(endpoint).link = LinkState::kConnected;
  Send(endpoint, Probe::Step::kAsksStatus, kStatusProbe, now, out);
}

void Routing::On(const Disconnected& event, Time now, ClientCore::Output* out) {
  const size_t endpoint = EndpointOf(event.endpoint);
  Probe& probe = probes_.at(endpoint);
  probe.link = LinkState::kDisconnected;
  probe.answer = {};
  if (event.denied) probe.denied.Begin(now);
  if (probe.step != Probe::Step::kIdle) Conclude(endpoint, /*is_ready=*/false, now, out);
}

void Routing::On(const LineReceived& event, Time now, ClientCore::Output* out) {
  const size_t endpoint = EndpointOf(event.endpoint);
  Probe& probe = probes_.at(endpoint);
  if (probe.step == Probe::Step::kIdle) return;
  const std::optional<json::Json> body = BodyOfMessage(event.line);
  const std::optional<uint64_t> request = body ? UintOf(*body, "in_reply_to") : std::nullopt;
  if (request && *request != probe.request) return;  // a late reply to an earlier probe
  const std::optional<protocol::Reply> reply = request ? protocol::ReadReply(*body) : std::nullopt;
  if (reply && probe.step == Probe::Step::kAsksStatus) {
    return TakeStatus(endpoint, *reply, now, out);
  }
  if (reply && probe.step == Probe::Step::kAsksSuccession) {
    probe.answer.is_successor = ShowsSuccessor(*reply);
    return Send(endpoint, Probe::Step::kReads, ReadProbe(probe.applied_index), now, out);
  }
  Conclude(endpoint, reply && !IsFailureOfNode(*reply), now, out);
}

void Routing::TakeStatus(size_t endpoint, const protocol::Reply& reply, Time now,
                         ClientCore::Output* out) {
  Probe& probe = probes_[endpoint];
  const auto* const status = std::get_if<protocol::StatusOk>(&reply.body);
  probe.answer = AnswerOf(status != nullptr ? *status : protocol::StatusOk());
  probe.answer.round_trip = now - probe.since;
  if (status != nullptr) probe.node = status->node.id;
  // A node that has applied nothing is not ready. A replica in that state would just forward the
  // read.
  if (status == nullptr || status->applied_index.value() == 0) {
    return Conclude(endpoint, /*is_ready=*/false, now, out);
  }
  probe.applied_index = status->applied_index.value();
  const ClusterId own = router_.cluster();
  if (wants_nearest_ && router_.is_agreed() && own && status->cluster && status->cluster != own) {
    Send(endpoint, Probe::Step::kAsksSuccession, SuccessionQuestion(own), now, out);
  } else {
    Send(endpoint, Probe::Step::kReads, ReadProbe(probe.applied_index), now, out);
  }
  if (wants_nearest_) OnStatus(endpoint, *status, now);
}

void Routing::Conclude(size_t endpoint, bool is_ready, Time now, ClientCore::Output* out) {
  Probe& probe = probes_[endpoint];
  probe.step = Probe::Step::kIdle;
  // Route::kOrdered does not return to an earlier endpoint that belongs to another cluster.
  const ClusterId cluster = probe.answer.cluster;
  const bool is_other = cluster && cluster != router_.cluster();
  if (!wants_nearest_ && is_other && router_.NeedsCheck(endpoint, now)) is_ready = false;
  if (is_ready) probe.answer.health = ProbeAnswer::Health::kReady;
  for (const size_t other : router_.Probed(endpoint, probe.answer, now)) Close(other, out);
  if (probe.answer.health == ProbeAnswer::Health::kSilent) Close(endpoint, out);
  if (is_ready && !router_.Foreign(endpoint)) {
    has_found_ready_ = true;
    if (settle_at_ != Time::Never()) settle_at_ = std::min(settle_at_, now + kMargin);
  }
  may_warn_ = true;
  SettleIfDue(now);
}

// If the endpoint's probe connection is open, closes it. A probe in progress on it ends without a
// result.
void Routing::Close(size_t endpoint, ClientCore::Output* out) {
  Probe& probe = probes_[endpoint];
  if (probe.link != LinkState::kConnected) return;
  probe.link = LinkState::kDisconnecting;
  probe.step = Probe::Step::kIdle;
  out->to_disconnect.push_back(ProbeLinkOf(endpoint));
}

void Routing::SettleIfDue(Time now) {
  if (now >= agree_at_) router_.Agree();
  if (router_.is_settled() && router_.is_agreed()) agree_at_ = Time::Never();
  if (settle_at_ == Time::Never()) return;
  const auto is_idle = [](const Probe& probe) { return probe.step == Probe::Step::kIdle; };
  if (now < settle_at_ && (awaits_lookup_ || !std::ranges::all_of(probes_, is_idle))) return;
  settle_at_ = Time::Never();
  awaits_lookup_ = false;
  // If no node is ready, as in an outage, the probes' reads all hang. In that case, pick the
  // nearest node by the round-trip times of the probes' `status` requests.
  for (size_t endpoint = 0; endpoint < probes_.size() && !has_found_ready_; ++endpoint) {
    const Probe& probe = probes_[endpoint];
    if (probe.step == Probe::Step::kReads) router_.Measured(endpoint, probe.answer.round_trip);
  }
  router_.Settle(now);
  if (router_.is_agreed()) agree_at_ = Time::Never();
}

void Routing::OnTime(Time now, ClientCore::Output* out) {
  for (size_t endpoint = 0; endpoint < probes_.size(); ++endpoint) {
    const Probe& probe = probes_[endpoint];
    if (probe.step != Probe::Step::kIdle && now >= probe.deadline) {
      Conclude(endpoint, /*is_ready=*/false, now, out);
    }
  }
  SettleIfDue(now);
}

Time Routing::NextTime() const {
  Time next = std::min(settle_at_, agree_at_);
  for (const Probe& probe : probes_) {
    if (probe.step != Probe::Step::kIdle) next = std::min(next, probe.deadline);
  }
  return next;
}

}  // namespace tidemark::client
