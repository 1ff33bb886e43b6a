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

constexpr Duration kMaxInitialProbeWait = Duration::Millis(1'000);
constexpr char kStatusProbeFields[] = R"("type": "status")";

// Returns the JSON fields of the read that tests whether a node is ready, as /readyz does. The read
// requires only the index that the node has already applied, so that a lazily updated replica need
// not catch up.
std::string ReadProbeFields(uint64_t applied_index) {
  return Concat(R"("type": "ryw_read", "key": "", "last_write_index": )", applied_index,
                R"(, "max_staleness_ms": 1000, "if_behind": "wait")");
}

// Converts the reply to `status`, a probe's first step, to a preliminary result. The node counts as
// unready until it has also served the probe's read.
ProbeResult ToProbeResult(const protocol::StatusOk& status) {
  return {.health = ProbeResult::Health::kUnready,
          .cluster = status.cluster,
          .has_leader = !status.leader.empty(),
          .is_replica = status.role == protocol::Role::kReplica};
}

}  // namespace

Routing::Routing(size_t endpoint_count, Client::Route route, uint64_t seed)
    : prefers_nearest_(route == Client::Route::kNearest),
      random_(seed),
      router_(endpoint_count, prefers_nearest_,
              [this] { return static_cast<double>(random_.Next() >> 11) * 0x1p-53; }),
      probes_(endpoint_count),
      awaits_dns_lookup_(prefers_nearest_ && endpoint_count == 1) {}

Routing::~Routing() = default;

std::vector<std::string> Routing::TakeWarnings(const EndpointNames& endpoint_names) {
  std::vector<std::string> warnings;
  if (!router_.is_cluster_committed() || !std::exchange(may_have_warnings_, false)) return warnings;
  for (size_t endpoint = 0; endpoint < probes_.size(); ++endpoint) {
    const ClusterId other_cluster = router_.OtherClusterOf(endpoint);
    if (!other_cluster ||
        std::exchange(probes_[endpoint].warned_about_cluster, other_cluster) == other_cluster) {
      continue;
    }
    warnings.push_back(
        Concat(endpoint_names.names.at(endpoint),
               " is not used, because it belongs to the "
               "cluster ",
               absl::StrFormat("%08x, and this client uses the cluster %08x", other_cluster.value(),
                               router_.chosen_cluster().value())));
  }
  return warnings;
}

void Routing::OnEndpointFound(const EndpointFound& event, Time now, ClientCore::Output* out) {
  if (event.endpoint == probes_.size()) {
    probes_.emplace_back();
    awaits_dns_lookup_ = false;
  }
  Probe& probe = probes_[event.endpoint];
  probe.node_name.clear();
  probe.denial_backoff.Reset();
  router_.AddEndpoint(event.endpoint, event.rank, now);
  if (endpoint_choice_deadline_ != Time::Never() || cluster_choice_deadline_ != Time::Never()) {
    StartDueProbes(now, out);
  }
}

void Routing::OnCallStarted(Duration timeout, bool awaits_cluster, Time now,
                            ClientCore::Output* out) {
  StartDueProbes(now, out);
  if (!MustDelayCall(awaits_cluster)) return;
  const Time wait_deadline = now + std::min(kMaxInitialProbeWait, timeout / 5);
  if (!router_.has_initial_endpoint()) {
    endpoint_choice_deadline_ = std::min(endpoint_choice_deadline_, wait_deadline);
  }
  if (awaits_cluster) cluster_choice_deadline_ = std::min(cluster_choice_deadline_, wait_deadline);
  MakeInitialChoicesIfDue(now);
}

void Routing::OnDnsLookupDone(Time now) {
  if (std::exchange(awaits_dns_lookup_, false)) MakeInitialChoicesIfDue(now);
}

void Routing::OnStatus(size_t endpoint, const protocol::StatusOk& status, Time now) {
  router_.OnClusterReported(endpoint, status.cluster);
  if (!prefers_nearest_ || !status.cluster) return;
  router_.OnClusterChecked(endpoint, ToProbeResult(status), now);
  may_have_warnings_ = true;
  MakeInitialChoicesIfDue(now);
}

void Routing::OnReply(const Reply& reply, bool is_token_read, const std::string& node_name,
                      Time sent_at, Time now) {
  if (!prefers_nearest_) return;
  if (StalenessOf(reply.decoded)) return router_.OnStaleReply(reply.endpoint, now);
  if (!is_token_read || !router_.IsReadSampleDue(now)) return;
  const protocol::ServedByNode* const serving_node = FindServingNode(reply.decoded);
  if (serving_node == nullptr) return;
  const auto* const follower = std::get_if<protocol::ServedByFollower>(serving_node);
  const std::string& served_by = follower != nullptr
                                     ? follower->served_by
                                     : std::get<protocol::ServedByLeader>(*serving_node).served_by;
  const Duration latency = now - sent_at;
  const int64_t waited_ms = follower != nullptr ? follower->waited_ms : 0;
  const std::string& receiving_node = node_name.empty() ? NodeNameAt(reply.endpoint) : node_name;
  router_.OnReadSampled(
      reply.endpoint, latency,
      Duration::Millis(std::clamp<int64_t>(waited_ms, 0, latency.ToMillis())),
      /*is_forwarded=*/!receiving_node.empty() && !served_by.empty() && served_by != receiving_node,
      now);
}

// --- Probes ---

void Routing::StartDueProbes(Time now, ClientCore::Output* out) {
  for (const size_t endpoint : router_.TakeDueProbes(now)) {
    Probe& probe = probes_[endpoint];
    if (probe.step != Probe::Step::kIdle || probe.link_state == LinkState::kDisconnecting) continue;
    if (now < probe.denial_backoff.ends_at()) continue;
    probe.result = {};
    if (probe.link_state == LinkState::kConnected) {
      SendProbeRequest(endpoint, Probe::Step::kAwaitingStatus, kStatusProbeFields, now, out);
      continue;
    }
    probe.step = Probe::Step::kConnecting;
    probe.step_started_at = now;
    probe.deadline = now + router_.ProbeTimeout(now);
    if (std::exchange(probe.link_state, LinkState::kConnecting) == LinkState::kDisconnected) {
      out->to_connect.push_back(ProbeLinkOf(endpoint));
    }
  }
}

void Routing::SendProbeRequest(size_t endpoint, Probe::Step step, const std::string& json_fields,
                               Time now, ClientCore::Output* out) {
  Probe& probe = probes_[endpoint];
  probe.step = step;
  probe.step_started_at = now;
  probe.deadline = now + router_.ProbeTimeout(now);
  out->messages.push_back({ProbeLinkOf(endpoint),
                           Concat(R"({"msg_id": )", ++probe.last_msg_id, ", ", json_fields, "}")});
}

// Sends the probe once its connection is open, even if the probe has timed out. The router closes a
// probe connection only after a result, so this one would otherwise stay open forever.
void Routing::OnEvent(const Connected& event, Time now, ClientCore::Output* out) {
  const size_t endpoint = EndpointOf(event.endpoint);
  probes_.at(endpoint).link_state = LinkState::kConnected;
  SendProbeRequest(endpoint, Probe::Step::kAwaitingStatus, kStatusProbeFields, now, out);
}

void Routing::OnEvent(const Disconnected& event, Time now, ClientCore::Output* out) {
  const size_t endpoint = EndpointOf(event.endpoint);
  Probe& probe = probes_.at(endpoint);
  probe.link_state = LinkState::kDisconnected;
  probe.result = {};
  if (event.is_access_denied) probe.denial_backoff.StartWait(now);
  if (probe.step != Probe::Step::kIdle) FinishProbe(endpoint, /*is_ready=*/false, now, out);
}

void Routing::OnLine(size_t link, std::string_view line, Time now, ClientCore::Output* out) {
  const size_t endpoint = EndpointOf(link);
  Probe& probe = probes_.at(endpoint);
  if (probe.step == Probe::Step::kIdle) return;
  const std::optional<json::Json> body = ParseMessageBody(line);
  const std::optional<uint64_t> msg_id = body ? UintField(*body, "in_reply_to") : std::nullopt;
  if (msg_id && *msg_id != probe.last_msg_id) return;  // a late reply to an earlier probe
  const std::optional<protocol::Reply> reply = msg_id ? protocol::ParseReply(*body) : std::nullopt;
  if (reply && probe.step == Probe::Step::kAwaitingStatus) {
    return OnProbeStatusReply(endpoint, *reply, now, out);
  }
  if (reply && probe.step == Probe::Step::kAwaitingSuccessorCheck) {
    probe.result.is_successor = IndicatesSuccessor(*reply);
    return SendProbeRequest(endpoint, Probe::Step::kAwaitingRead,
                            ReadProbeFields(probe.applied_index), now, out);
  }
  FinishProbe(endpoint, reply && !IsNodeFailure(*reply), now, out);
}

void Routing::OnProbeStatusReply(size_t endpoint, const protocol::Reply& reply, Time now,
                                 ClientCore::Output* out) {
  Probe& probe = probes_[endpoint];
  const auto* const status = std::get_if<protocol::StatusOk>(&reply.body);
  probe.result = ToProbeResult(status != nullptr ? *status : protocol::StatusOk());
  probe.result.round_trip = now - probe.step_started_at;
  if (status != nullptr) probe.node_name = status->node.id;
  // A node that has applied nothing is not ready. A replica in that state would just forward the
  // read.
  if (status == nullptr || status->applied_index.value() == 0) {
    return FinishProbe(endpoint, /*is_ready=*/false, now, out);
  }
  probe.applied_index = status->applied_index.value();
  const ClusterId chosen_cluster = router_.chosen_cluster();
  if (prefers_nearest_ && router_.is_cluster_committed() && chosen_cluster && status->cluster &&
      status->cluster != chosen_cluster) {
    SendProbeRequest(endpoint, Probe::Step::kAwaitingSuccessorCheck,
                     MakeSuccessorQuery(chosen_cluster), now, out);
  } else {
    SendProbeRequest(endpoint, Probe::Step::kAwaitingRead, ReadProbeFields(probe.applied_index),
                     now, out);
  }
  if (prefers_nearest_) OnStatus(endpoint, *status, now);
}

void Routing::FinishProbe(size_t endpoint, bool is_ready, Time now, ClientCore::Output* out) {
  Probe& probe = probes_[endpoint];
  probe.step = Probe::Step::kIdle;
  // Route::kOrdered does not return to an earlier endpoint that belongs to another cluster.
  const ClusterId cluster = probe.result.cluster;
  const bool is_other_cluster = cluster && cluster != router_.chosen_cluster();
  if (!prefers_nearest_ && is_other_cluster && router_.must_stay_in_cluster()) is_ready = false;
  if (is_ready) probe.result.health = ProbeResult::Health::kReady;
  for (const size_t to_close : router_.OnProbeResult(endpoint, probe.result, now)) {
    CloseProbeConnection(to_close, out);
  }
  if (probe.result.health == ProbeResult::Health::kSilent) CloseProbeConnection(endpoint, out);
  if (is_ready && !router_.OtherClusterOf(endpoint)) {
    has_found_ready_endpoint_ = true;
    if (endpoint_choice_deadline_ != Time::Never()) {
      endpoint_choice_deadline_ = std::min(endpoint_choice_deadline_, now + kRttTolerance);
    }
  }
  may_have_warnings_ = true;
  MakeInitialChoicesIfDue(now);
}

// If the endpoint's probe connection is open, closes it. A probe in progress on it ends without a
// result.
void Routing::CloseProbeConnection(size_t endpoint, ClientCore::Output* out) {
  Probe& probe = probes_[endpoint];
  if (probe.link_state != LinkState::kConnected) return;
  probe.link_state = LinkState::kDisconnecting;
  probe.step = Probe::Step::kIdle;
  out->to_disconnect.push_back(ProbeLinkOf(endpoint));
}

void Routing::MakeInitialChoicesIfDue(Time now) {
  if (now >= cluster_choice_deadline_) router_.CommitToCluster();
  if (router_.has_initial_endpoint() && router_.is_cluster_committed()) {
    cluster_choice_deadline_ = Time::Never();
  }
  if (endpoint_choice_deadline_ == Time::Never()) return;
  const auto is_idle = [](const Probe& probe) { return probe.step == Probe::Step::kIdle; };
  if (now < endpoint_choice_deadline_ &&
      (awaits_dns_lookup_ || !std::ranges::all_of(probes_, is_idle))) {
    return;
  }
  endpoint_choice_deadline_ = Time::Never();
  awaits_dns_lookup_ = false;
  // If no node is ready, as in an outage, the probes' reads all hang. In that case, pick the
  // nearest node by the round-trip times of the probes' `status` requests.
  for (size_t endpoint = 0; endpoint < probes_.size() && !has_found_ready_endpoint_; ++endpoint) {
    const Probe& probe = probes_[endpoint];
    if (probe.step == Probe::Step::kAwaitingRead) {
      router_.RecordRoundTrip(endpoint, probe.result.round_trip);
    }
  }
  router_.ChooseInitialEndpoint(now);
  if (router_.is_cluster_committed()) cluster_choice_deadline_ = Time::Never();
}

void Routing::ProcessTimeouts(Time now, ClientCore::Output* out) {
  for (size_t endpoint = 0; endpoint < probes_.size(); ++endpoint) {
    const Probe& probe = probes_[endpoint];
    if (probe.step != Probe::Step::kIdle && now >= probe.deadline) {
      FinishProbe(endpoint, /*is_ready=*/false, now, out);
    }
  }
  MakeInitialChoicesIfDue(now);
}

Time Routing::NextDeadline() const {
  Time deadline = std::min(endpoint_choice_deadline_, cluster_choice_deadline_);
  for (const Probe& probe : probes_) {
    if (probe.step != Probe::Step::kIdle) deadline = std::min(deadline, probe.deadline);
  }
  return deadline;
}

}  // namespace tidemark::client
