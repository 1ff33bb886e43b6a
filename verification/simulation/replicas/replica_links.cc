// The connections between read replicas and their upstreams. As with TCP, nothing overtakes and
// nothing is lost in the middle. Where nodes would lose a message, a connection stalls or breaks.
#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "node/server/sizes.h"
#include "node/wire/gateway.h"
#include "protocol/reply_codec.h"
#include "protocol/request_codec.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/replicas/replicas.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

constexpr int64_t kRetransmitUs = 50 * kMillisecondUs;
constexpr int64_t kConnectionTimeoutUs = 10 * kSecondUs;
// One fault of a connection hits all its messages, so there are fewer than of single messages.
constexpr int kConnectionFaultDivisor = 20;
constexpr int64_t kLargeValueBytes = 1'000'000;
constexpr int64_t kPacketIntervalUs = 100 * kMillisecondUs;

}  // namespace

void Replicas::OpenLink(Host* host, const replica::Connect& connect) {
  const int upstream = host->plan->upstreams[connect.upstream_index];
  const uint32_t link_id = host->link_ids[connect.connection] = next_link_id_++;
  links_[link_id] = {host->endpoint, connect.connection, upstream, BootIdOf(upstream)};
  if (BootIdOf(upstream) == 0) BreakLink(link_id);
}

void Replicas::CloseLink(Host* host, replica::ConnectionId connection) {
  const auto entry = host->link_ids.extract(connection);
  const auto link = entry ? links_.find(entry.mapped()) : links_.end();
  if (link == links_.end()) return;
  link->second.is_open = false;
  link->second.down.messages.clear();
  if (link->second.up.messages.empty()) links_.erase(link);
}

void Replicas::BreakLink(uint32_t link_id) {
  if (std::exchange(links_.at(link_id).is_open, false)) {
    QueueMessage(link_id, ReplicaEventKind::kDeliverDown, {.payload = EndOfStream{}});
  }
}

void Replicas::HangLinks(const Host& host, Random* random) {
  const bool hangs_all = ChancePercent(random, 50);
  RecordNote(Concat(hangs_all ? "all" : "some", " connections of ", host.name, " hang for good"));
  for (const auto& [connection, number] : host.link_ids) {
    const auto link = links_.find(number);
    if (link != links_.end() && (hangs_all || ChancePercent(random, 40))) {
      link->second.is_hung = true;
    }
  }
}

// Values that are really large would make the runs slow.
int64_t Replicas::BytesOf(const Message& message, Host* host) {
  if (const auto* const request = std::get_if<protocol::ClientRequest>(&message.payload)) {
    return static_cast<int64_t>(server::MemoryBytes(*request));
  }
  const auto* const reply = std::get_if<protocol::Reply>(&message.payload);
  if (reply == nullptr) return 0;
  const auto is_large = [host](const protocol::FeedChange& change) {
    if (host->large_change_index == 0 && change.index >= host->plan->large_change_from_index) {
      host->large_change_index = change.index;
    }
    return change.index == host->large_change_index;
  };
  const auto* const page = std::get_if<protocol::FeedOk>(&reply->body);
  const bool has_large_change = page != nullptr && std::ranges::any_of(page->changes, is_large);
  return static_cast<int64_t>(server::ReplyBytes(reply->body)) +
         (has_large_change ? kLargeValueBytes : 0);
}

void Replicas::OnEndpointStopped(int endpoint) {
  for (const auto& [number, link] : links_) {
    if (link.upstream_endpoint == endpoint) BreakLink(number);
  }
}

void Replicas::SendUpstream(Host* host, replica::UpstreamRequest&& request) {
  const auto entry = host->link_ids.find(request.connection);
  const auto link = entry == host->link_ids.end() ? links_.end() : links_.find(entry->second);
  if (link == links_.end() || !link->second.is_open) return;
  counters_.forwarded_requests += request.request.replica_hops == 1 ? 1 : 0;
  QueueMessage(link->first, ReplicaEventKind::kDeliverUp, {.payload = std::move(request.request)});
}

void Replicas::OnUpstreamReply(protocol::Reply&& reply, ReplyOrigin origin) {
  uint32_t link_id = 0;
  TM_ASSERT(absl::SimpleAtoi(reply.to.client.substr(1), &link_id));
  const auto link = links_.find(link_id);
  if (link == links_.end() || !link->second.is_open) return;
  if (!is_healed_ && DrawBetween(context_.random_stream, 0, 1'000 * kConnectionFaultDivisor) <
                         context_.plan.network.loss_permille) {
    return BreakLink(link_id);
  }
  QueueMessage(link_id, ReplicaEventKind::kDeliverDown,
               {.payload = std::move(reply), .origin = origin});
}

void Replicas::QueueMessage(uint32_t link_id, ReplicaEventKind direction, Message&& message) {
  const NetworkPlan& plan = context_.plan.network;
  message.arrives_us = now_us() + context_.network.DrawPeerDelay(context_.random_stream).us;
  if (!is_healed_ && DrawBetween(context_.random_stream, 0, 1'000 * kConnectionFaultDivisor) <
                         plan.late_permille) {
    message.arrives_us += DrawBetween(context_.random_stream, 0, plan.max_late_delay.us);
  }
  if (context_.plan.feeds_as_json) CheckCodec(message);
  Link& link = links_.at(link_id);
  HalfLink& half_link = direction == ReplicaEventKind::kDeliverUp ? link.up : link.down;
  Host* const host = &HostAt(link.replica_endpoint);
  if (is_healed_ && host->IsBrokenUpstream(link.upstream_endpoint)) {
    const auto* const reply = std::get_if<protocol::Reply>(&message.payload);
    const bool is_page = reply != nullptr && std::holds_alternative<protocol::FeedOk>(reply->body);
    if (is_page || host->plan->other_upstreams == ReplicaPlan::OtherUpstreams::kSilent) {
      link.is_hung = true;
    }
  }
  if (link.is_hung) return;
  message.first_byte_us = message.arrives_us += host->plan->extra_delay_us;
  if (const int64_t bytes_per_second = host->plan->bytes_per_second; bytes_per_second != 0) {
    message.first_byte_us = std::max(message.first_byte_us, half_link.busy_until_us);
    half_link.busy_until_us = message.arrives_us =
        message.first_byte_us + BytesOf(message, host) * kSecondUs / bytes_per_second;
  }
  const int64_t first_packet_us =
      std::min(message.arrives_us, message.first_byte_us + kPacketIntervalUs);
  half_link.messages.push_back(std::move(message));
  if (half_link.messages.size() == 1) ScheduleDelivery(link_id, direction, first_packet_us);
}

void Replicas::ScheduleDelivery(uint32_t link_id, ReplicaEventKind direction, int64_t at_us) {
  Link& link = links_.at(link_id);
  (direction == ReplicaEventKind::kDeliverUp ? link.up : link.down).next_delivery_us = at_us;
  ScheduleEvent(at_us, direction, link_id);
}

void Replicas::DeliverDueMessages(uint32_t link_id, ReplicaEventKind direction) {
  const auto link_it = links_.find(link_id);
  if (link_it == links_.end()) return;
  Link& link = link_it->second;
  const bool is_up = direction == ReplicaEventKind::kDeliverUp;
  HalfLink& half_link = is_up ? link.up : link.down;
  if (half_link.next_delivery_us != now_us()) return;
  const bool is_held =
      !is_healed_ && (now_us() < half_link.stalled_until_us ||
                      (is_up ? IsCut(link.replica_endpoint, link.upstream_endpoint)
                             : IsCut(link.upstream_endpoint, link.replica_endpoint)));
  while (!half_link.messages.empty() && half_link.messages.front().arrives_us <= now_us()) {
    if (is_held && now_us() < half_link.messages.front().arrives_us + kConnectionTimeoutUs) {
      return ScheduleDelivery(link_id, direction, now_us() + kRetransmitUs);
    }
    Message message = std::move(half_link.messages.front());
    half_link.messages.pop_front();
    if (!is_held || std::holds_alternative<EndOfStream>(message.payload)) {
      OnMessageArrived(link_id, std::move(message));
      continue;
    }
    std::erase_if(half_link.messages, [](const Message& queued) {
      return !std::holds_alternative<EndOfStream>(queued.payload);
    });
    BreakLink(link_id);
  }
  if (!half_link.messages.empty()) {
    const Message& next_message = half_link.messages.front();
    if (!is_up && !is_held && next_message.first_byte_us < now_us()) {
      QueueInput(&HostAt(link.replica_endpoint), replica::BytesArrived{link.connection});
    }
    ScheduleDelivery(link_id, direction,
                     std::min(next_message.arrives_us,
                              std::max(next_message.first_byte_us, now_us()) + kPacketIntervalUs));
  } else if (!link.is_open && link.up.messages.empty() && link.down.messages.empty()) {
    links_.erase(link_it);
  }
}

void Replicas::OnMessageArrived(uint32_t link_id, Message&& message) {
  const Link& link = links_.at(link_id);
  Host* const host = &HostAt(link.replica_endpoint);
  Recorder* const recorder = context_.recorder;
  if (auto* const reply = std::get_if<protocol::Reply>(&message.payload)) {
    reply->to.client = host->name;
    if (recorder != nullptr) recorder->OnReply(now_us(), link.upstream_endpoint, *reply);
    return QueueInput(host, replica::UpstreamReply{link.connection, std::move(*reply)},
                      message.origin);
  }
  auto* const request = std::get_if<protocol::ClientRequest>(&message.payload);
  if (request == nullptr) {
    return QueueInput(host, replica::ConnectionLost{link.connection, "it broke"});
  }
  if (BootIdOf(link.upstream_endpoint) != link.upstream_boot_id) return;
  request->from.client = host->name;
  if (recorder != nullptr) recorder->OnRequest(now_us(), link.upstream_endpoint, *request);
  request->from.client = Concat(std::string(1, kReplicaClientPrefix), link_id);
  if (IsReplica(link.upstream_endpoint)) {
    return DeliverRequest(link.upstream_endpoint, std::move(*request));
  }
  context_.deliver_to_node(link.upstream_endpoint, std::move(*request));
}

// A replica stands beside some node, and shares that one's side of a partition.
bool Replicas::IsCut(int from, int to) const {
  const auto is_cut_off = [this](int endpoint) {
    return IsReplica(endpoint) && now_us() < HostAt(endpoint).cut_off_until_us;
  };
  const auto partition_node_of = [this](int endpoint) {
    return IsReplica(endpoint) ? HostAt(endpoint).plan->colocated_node : endpoint;
  };
  return is_cut_off(from) || is_cut_off(to) ||
         context_.network.IsCut(partition_node_of(from), partition_node_of(to));
}

// Only for the feed. The simulated clients' requests have forms that no line can have.
void Replicas::CheckCodec(const Message& message) const {
  std::string line;
  if (const auto* const request = std::get_if<protocol::ClientRequest>(&message.payload)) {
    if (!std::holds_alternative<protocol::FeedRequest>(request->body)) return;
    line = protocol::FormatRequestLine("", *request);
    const wire::ClientLine decoded =
        wire::DecodeClientLine(line, /*is_truncated=*/false, {.is_client_connection = true});
    const auto* const parsed = std::get_if<protocol::ClientRequest>(&decoded.message);
    if (parsed != nullptr && parsed->body == request->body) return;
  } else {
    const auto* const reply = std::get_if<protocol::Reply>(&message.payload);
    if (reply == nullptr || !(std::holds_alternative<protocol::FeedOk>(reply->body) ||
                              std::holds_alternative<protocol::FreshnessOk>(reply->body))) {
      return;
    }
    protocol::AppendReply("n1", /*msg_id=*/std::nullopt, *reply, /*maelstrom_fields_only=*/false,
                          &line);
    const absl::StatusOr<json::Json> body = json::ParseJson(line);
    const std::optional<protocol::Reply> parsed =
        body.ok() ? protocol::ParseReply(*body) : std::nullopt;
    if (parsed && parsed->body == reply->body) return;
  }
  context_.safety_checker->RecordViolation("what is sent can be read",
                                           Concat("a feed is changed by ", line));
}

}  // namespace tidemark::simulation
