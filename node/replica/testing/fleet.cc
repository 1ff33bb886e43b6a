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

ClientRequest ThroughJson(const ClientRequest& request) {
  wire::ClientLine line = wire::DecodeClientLine(protocol::RequestLine("", request),
                                                 /*truncated=*/false, {.of_one_client = true});
  TM_ASSERT(std::holds_alternative<ClientRequest>(line.message));
  return std::get<ClientRequest>(std::move(line.message));
}

Reply ThroughJson(const Reply& reply) {
  std::string line;
  protocol::AppendReply("n1", /*msg_id=*/std::nullopt, reply, /*stock=*/false, &line);
  const absl::StatusOr<json::Json> body = json::ParseJson(line);
  TM_ASSERT(body.ok());
  std::optional<Reply> read = protocol::ReadReply(*body);
  TM_ASSERT(read.has_value());
  read->to.request = reply.to.request;
  return *std::move(read);
}

}  // namespace

Fleet::Fleet() = default;
Fleet::~Fleet() = default;

Fleet::Cluster& Fleet::AddCluster(Cluster::Setup setup) {
  Cluster& cluster = clusters_.emplace_back(setup);
  for (const NodeId& node : setup.node_ids) nodes_[node] = &cluster;
  cluster.on_reply = [this, &cluster](int64_t number, const protocol::ReplyBody& /*body*/) {
    Take(*cluster.WholeAnswer(number));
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
  std::erase_if(links_, [&](const auto& numbered) {
    const Link& link = numbered.second;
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
  return cluster != nullptr ? cluster->alive(name) : replicas_.contains(name);
}

void Fleet::Advance(int64_t ms) {
  for (; ms > 0; --ms) Tick();
}

bool Fleet::AdvanceUntil(const std::function<bool()>& done, int64_t ms) {
  for (; ms > 0 && !done(); --ms) Tick();
  return done();
}

void Fleet::Tick() {
  now_ = now_ + Duration::Millis(1);
  for (Cluster& cluster : clusters_) cluster.Advance(1);
  for (auto& [number, link] : links_) {
    if (frozen.contains(link.ends.upstream)) continue;
    if (now_ < link.busy_until)
      replicas_.at(link.ends.replica).inbox.emplace_back(BytesArrived{link.connection});
    for (; !link.requests.empty() && link.requests[0].first <= now_; link.requests.pop_front()) {
      ClientRequest& request = link.requests[0].second;
      request.from.client = Concat("c", number + 1);
      senders_[next_number_] = {number, std::exchange(request.from.request, next_number_)};
      ++next_number_;
      Hand(link.ends.upstream, std::move(request));
    }
    for (; !link.replies.empty() && link.replies[0].first <= now_; link.replies.pop_front()) {
      Reply& reply = link.replies[0].second;
      if (holds && holds(link.ends, reply)) break;
      replicas_.at(link.ends.replica)
          .inbox.emplace_back(UpstreamReply{link.connection, std::move(reply)});
    }
  }
  for (const auto& [name, running] : replicas_) {
    if (frozen.contains(name)) continue;
    if (!running.inbox.empty() || running.deadline <= now_) Step(name);
  }
}

int64_t Fleet::Send(const NodeId& name, ClientRequest request) {
  const int64_t number = request.from.request = next_number_++;
  request.from.client = "c1";
  Hand(name, std::move(request));
  if (replicas_.contains(name)) Step(name);
  return number;
}

void Fleet::Give(const NodeId& name, Input input) {
  replicas_.at(name).inbox.push_back(std::move(input));
  Step(name);
}

void Fleet::Hand(const NodeId& name, ClientRequest request) {
  if (Cluster* const cluster = ClusterOf(name)) {
    return cluster->DeliverTogether(name, {std::move(request)});
  }
  replicas_.at(name).inbox.emplace_back(std::move(request));
}

const Reply* Fleet::Answer(int64_t number) const {
  const auto found = answers_.find(number);
  return found == answers_.end() ? nullptr : &found->second;
}

void Fleet::Take(Reply reply) {
  const auto sender = senders_.extract(reply.to.request);
  if (!sender) {
    answers_[reply.to.request] = reply;
    return;
  }
  const auto link = links_.find(sender.mapped().link);
  if (link == links_.end()) return;
  reply.to.request = sender.mapped().request;
  if (on_reply && !on_reply(link->second.ends, &reply)) return;
  Time& sent = link->second.busy_until = std::max(link->second.busy_until, now_);
  if (bytes_per_ms != 0) {
    sent = sent +
           Duration{static_cast<int64_t>(server::AnswerBytes(reply.body)) * 1'000 / bytes_per_ms};
  }
  link->second.replies.emplace_back(sent + Duration::Millis(delay_ms), ThroughJson(reply));
}

void Fleet::Step(const NodeId& name) {
  Running& running = replicas_.at(name);
  std::vector<Input> inputs = std::exchange(running.inbox, {});
  Output& out = running.core->Step(now_, inputs);
  running.core->CheckInvariants();
  running.deadline = out.deadline;
  for (const Connect& connect : out.connects) Open(name, connect);
  for (const auto& [connection, request] : out.requests) {
    const auto link = LinkOf(name, connection);
    if (link == links_.end()) continue;
    if (on_request) on_request(link->second.ends, request);
    link->second.requests.emplace_back(now_ + Duration::Millis(delay_ms), ThroughJson(request));
  }
  for (const ConnectionId connection : out.closes) {
    if (const auto link = LinkOf(name, connection); link != links_.end()) links_.erase(link);
  }
  for (Reply& reply : out.replies) Take(std::move(reply));
  for (const Event& event : out.events) ConcatTo(&running.log, event.text, "\n");
}

void Fleet::Open(const NodeId& name, const Connect& connect) {
  Running& running = replicas_.at(name);
  const NodeId& upstream =
      connect.address.empty() ? running.upstreams[connect.upstream] : connect.address;
  const bool denies = denying.contains(upstream);
  if (IsUp(upstream) && !denies && !full.contains(upstream)) {
    links_[next_link_++] = {{name, upstream}, connect.connection};
  } else {
    running.inbox.emplace_back(ConnectionLost{
        connect.connection, denies ? "the token is not valid" : "Connection refused", denies});
  }
}

std::map<uint64_t, Fleet::Link>::iterator Fleet::LinkOf(const NodeId& name,
                                                        ConnectionId connection) {
  return std::ranges::find_if(links_, [&](const auto& numbered) {
    return numbered.second.ends.replica == name && numbered.second.connection == connection;
  });
}

}  // namespace tidemark::replica::testing
