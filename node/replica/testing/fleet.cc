#include "node/replica/testing/fleet.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "node/server/sizes.h"
#include "node/wire/gateway.h"
#include "protocol/reply_codec.h"
#include "protocol/request_codec.h"

namespace tidemark::replica::testing {

using protocol::ClientRequest;
using protocol::Reply;

namespace {

ClientRequest RoundTripJson(const ClientRequest& request) {
  wire::ClientLine line =
      wire::DecodeClientLine(protocol::FormatRequestLine("", request),
                             /*is_truncated=*/false, {.is_client_connection = true});
  TM_ASSERT(std::holds_alternative<ClientRequest>(line.message));
  return std::get<ClientRequest>(std::move(line.message));
}

Reply RoundTripJson(const Reply& reply) {
  std::string line;
  protocol::AppendReply("n1", /*msg_id=*/std::nullopt, reply, /*maelstrom_fields_only=*/false,
                        &line);
  const absl::StatusOr<json::Json> body = json::ParseJson(line);
  TM_ASSERT(body.ok());
  std::optional<Reply> parsed = protocol::ParseReply(*body);
  TM_ASSERT(parsed.has_value());
  parsed->to.msg_id = reply.to.msg_id;
  return *std::move(parsed);
}

}  // namespace

Fleet::Fleet() = default;
Fleet::~Fleet() = default;

Fleet::Cluster& Fleet::AddCluster(Cluster::Setup setup) {
  Cluster& cluster = clusters_.emplace_back(setup);
  for (const NodeId& node : setup.node_ids) nodes_[node] = &cluster;
  cluster.on_reply = [this, &cluster](int64_t request_id, const protocol::ReplyBody& /*body*/) {
    RouteReply(*cluster.FindReply(request_id));
  };
  return cluster;
}

void Fleet::Start(const Options& options) {
  replicas_[options.name] = {options.upstreams,
                             std::make_unique<Replica>(options, next_seed_++, now_)};
}

void Fleet::Kill(const NodeId& name) {
  Disconnect(name);
  if (Cluster* const cluster = ClusterOf(name)) return cluster->Kill(name);
  replicas_.erase(name);
}

void Fleet::Disconnect(const NodeId& name) {
  std::erase_if(links_, [&](const auto& entry) {
    const Link& link = entry.second;
    if (link.ends.replica != name && link.ends.upstream != name) return false;
    replicas_.at(link.ends.replica).inbox.emplace_back(ConnectionLost{link.connection, "reset"});
    return true;
  });
}

Fleet::Cluster* Fleet::ClusterOf(const NodeId& node) {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? nullptr : found->second;
}

bool Fleet::IsUp(const NodeId& name) {
  const Cluster* const cluster = ClusterOf(name);
  return cluster != nullptr ? cluster->is_alive(name) : replicas_.contains(name);
}

void Fleet::Advance(int64_t ms) {
  for (; ms > 0; --ms) Tick();
}

bool Fleet::AdvanceUntil(const std::function<bool()>& condition, int64_t ms) {
  for (; ms > 0 && !condition(); --ms) Tick();
  return condition();
}

void Fleet::Tick() {
  now_ = now_ + Duration::Millis(1);
  for (Cluster& cluster : clusters_) cluster.AdvanceTime(1);
  for (auto& [link_id, link] : links_) {
    if (frozen_servers.contains(link.ends.upstream)) continue;
    if (now_ < link.busy_until) {
      replicas_.at(link.ends.replica).inbox.emplace_back(BytesArrived{link.connection});
    }
    for (; !link.requests.empty() && link.requests[0].first <= now_; link.requests.pop_front()) {
      ClientRequest& request = link.requests[0].second;
      request.from.client = Concat("c", link_id + 1);
      senders_[next_request_id_] = {link_id, std::exchange(request.from.msg_id, next_request_id_)};
      ++next_request_id_;
      DeliverRequest(link.ends.upstream, std::move(request));
    }
    for (; !link.replies.empty() && link.replies[0].first <= now_; link.replies.pop_front()) {
      Reply& reply = link.replies[0].second;
      if (should_hold_reply && should_hold_reply(link.ends, reply)) break;
      replicas_.at(link.ends.replica)
          .inbox.emplace_back(UpstreamReply{link.connection, std::move(reply)});
    }
  }
  for (const auto& [name, running] : replicas_) {
    if (frozen_servers.contains(name)) continue;
    if (!running.inbox.empty() || running.deadline <= now_) Step(name);
  }
}

int64_t Fleet::Send(const NodeId& name, ClientRequest request) {
  const int64_t request_id = request.from.msg_id = next_request_id_++;
  request.from.client = "c1";
  DeliverRequest(name, std::move(request));
  if (replicas_.contains(name)) Step(name);
  return request_id;
}

void Fleet::Deliver(const NodeId& name, Input input) {
  replicas_.at(name).inbox.push_back(std::move(input));
  Step(name);
}

void Fleet::DeliverRequest(const NodeId& name, ClientRequest request) {
  if (Cluster* const cluster = ClusterOf(name)) {
    return cluster->DeliverTogether(name, {std::move(request)});
  }
  replicas_.at(name).inbox.emplace_back(std::move(request));
}

const Reply* Fleet::FindReply(int64_t request_id) const {
  const auto found = replies_.find(request_id);
  return found == replies_.end() ? nullptr : &found->second;
}

void Fleet::RouteReply(Reply reply) {
  const auto sender = senders_.extract(reply.to.msg_id);
  if (!sender) {
    replies_[reply.to.msg_id] = reply;
    return;
  }
  const auto link = links_.find(sender.mapped().link_id);
  if (link == links_.end()) return;
  reply.to.msg_id = sender.mapped().request_id;
  if (on_reply && !on_reply(link->second.ends, &reply)) return;
  Time& sent_at = link->second.busy_until = std::max(link->second.busy_until, now_);
  if (bytes_per_ms != 0) {
    sent_at = sent_at +
              Duration{static_cast<int64_t>(server::ReplyBytes(reply.body)) * 1'000 / bytes_per_ms};
  }
  link->second.replies.emplace_back(sent_at + Duration::Millis(delay_ms), RoundTripJson(reply));
}

void Fleet::Step(const NodeId& name) {
  RunningReplica& running = replicas_.at(name);
  std::vector<Input> inputs = std::exchange(running.inbox, {});
  Output& out = running.core->Step(now_, inputs);
  running.core->CheckInvariants();
  running.deadline = out.deadline;
  for (const Connect& connect : out.connects) OpenLink(name, connect);
  for (const auto& [connection, request] : out.requests) {
    const auto link = FindLink(name, connection);
    if (link == links_.end()) continue;
    if (on_request) on_request(link->second.ends, request);
    link->second.requests.emplace_back(now_ + Duration::Millis(delay_ms), RoundTripJson(request));
  }
  for (const ConnectionId connection : out.closes) {
    if (const auto link = FindLink(name, connection); link != links_.end()) links_.erase(link);
  }
  for (Reply& reply : out.replies) RouteReply(std::move(reply));
  for (const Event& event : out.events) ConcatTo(&running.log, event.text, "\n");
}

void Fleet::OpenLink(const NodeId& name, const Connect& connect) {
  RunningReplica& running = replicas_.at(name);
  const NodeId& upstream =
      connect.address.empty() ? running.upstreams[connect.upstream_index] : connect.address;
  const bool denies_access = denying_upstreams.contains(upstream);
  if (IsUp(upstream) && !denies_access && !full_upstreams.contains(upstream)) {
    links_[next_link_id_++] = {{name, upstream}, connect.connection};
  } else {
    running.inbox.emplace_back(ConnectionLost{
        connect.connection, denies_access ? "the token is not valid" : "Connection refused",
        denies_access});
  }
}

std::map<uint64_t, Fleet::Link>::iterator Fleet::FindLink(const NodeId& name,
                                                          ConnectionId connection) {
  return std::ranges::find_if(links_, [&](const auto& entry) {
    return entry.second.ends.replica == name && entry.second.connection == connection;
  });
}

}  // namespace tidemark::replica::testing
