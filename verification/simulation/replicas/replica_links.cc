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

constexpr int64_t kRetransmitUs = 50 * kMs;
constexpr int64_t kConnectionTimeoutUs = 10 * kSecondUs;
// One fault of a connection hits all its messages, so there are fewer than of single messages.
constexpr int kRarerThanOfMessages = 20;
constexpr int64_t kLargeValueBytes = 1'000'000;
constexpr int64_t kBetweenPacketsUs = 100 * kMs;

}  // namespace

void Replicas::Open(Host* host, const replica::Connect& connect) {
  const int to = host->plan->upstreams[connect.upstream];
  const uint32_t number = host->links[connect.connection] = next_link_++;
  links_[number] = {host->endpoint, connect.connection, to, BootOf(to)};
  if (BootOf(to) == 0) Break(number);
}

void Replicas::Close(Host* host, replica::ConnectionId connection) {
  const auto own = host->links.extract(connection);
  const auto link = own ? links_.find(own.mapped()) : links_.end();
  if (link == links_.end()) return;
  link->second.open = false;
  link->second.down.messages.clear();
  if (link->second.up.messages.empty()) links_.erase(link);
}

void Replicas::Break(uint32_t number) {
  if (std::exchange(links_.at(number).open, false))
    Put(number, Happening::kDown, {.what = Ended{}});
}

void Replicas::Hang(const Host& host, Random* random) {
  const bool all = ChancePercent(random, 50);
  Note(Concat(all ? "all" : "some", " connections of ", host.name, " hang for good"));
  for (const auto& [connection, number] : host.links) {
    const auto link = links_.find(number);
    if (link != links_.end() && (all || ChancePercent(random, 40))) link->second.hangs = true;
  }
}

// Values that are really large would make the runs slow.
int64_t Replicas::BytesOf(const Message& message, Host* host) {
  if (const auto* const request = std::get_if<protocol::ClientRequest>(&message.what))
    return static_cast<int64_t>(server::HeldBytes(*request));
  const auto* const reply = std::get_if<protocol::Reply>(&message.what);
  if (reply == nullptr) return 0;
  const auto is_large = [host](const protocol::FeedChange& change) {
    if (host->large_index == 0 && change.index >= host->plan->large_from)
      host->large_index = change.index;
    return change.index == host->large_index;
  };
  const auto* const page = std::get_if<protocol::FeedOk>(&reply->body);
  const bool has_large = page != nullptr && std::ranges::any_of(page->changes, is_large);
  return static_cast<int64_t>(server::AnswerBytes(reply->body)) +
         (has_large ? kLargeValueBytes : 0);
}

void Replicas::Stopped(int endpoint) {
  for (const auto& [number, link] : links_) {
    if (link.to == endpoint) Break(number);
  }
}

void Replicas::Send(Host* host, replica::UpstreamRequest&& request) {
  const auto own = host->links.find(request.connection);
  const auto link = own == host->links.end() ? links_.end() : links_.find(own->second);
  if (link == links_.end() || !link->second.open) return;
  counters_.forwarded += request.request.hops == 1 ? 1 : 0;
  Put(link->first, Happening::kUp, {.what = std::move(request.request)});
}

void Replicas::Replied(protocol::Reply&& reply, Origin origin) {
  uint32_t number = 0;
  TM_ASSERT(absl::SimpleAtoi(reply.to.client.substr(1), &number));
  const auto link = links_.find(number);
  if (link == links_.end() || !link->second.open) return;
  if (!healed_ &&
      Draw(world_.chance, 0, 1'000 * kRarerThanOfMessages) < world_.plan.network.loss_permille) {
    return Break(number);
  }
  Put(number, Happening::kDown, {.what = std::move(reply), .origin = origin});
}

void Replicas::Put(uint32_t number, Happening direction, Message&& message) {
  const NetworkPlan& plan = world_.plan.network;
  message.arrives_us = now_us() + world_.network.Delay(world_.chance).us;
  if (!healed_ && Draw(world_.chance, 0, 1'000 * kRarerThanOfMessages) < plan.late_permille) {
    message.arrives_us += Draw(world_.chance, 0, plan.late_max.us);
  }
  if (world_.plan.feeds_as_json) CheckCodec(message);
  Link& link = links_.at(number);
  Lane& lane = direction == Happening::kUp ? link.up : link.down;
  Host* const host = &HostAt(link.from);
  if (healed_ && host->StaysBad(link.to)) {
    const auto* const reply = std::get_if<protocol::Reply>(&message.what);
    const bool is_page = reply != nullptr && std::holds_alternative<protocol::FeedOk>(reply->body);
    if (is_page || host->plan->others == ReplicaPlan::Others::kAreSilent) link.hangs = true;
  }
  if (link.hangs) return;
  message.begins_us = message.arrives_us += host->plan->delay_us;
  if (const int64_t rate = host->plan->bytes_per_second; rate != 0) {
    message.begins_us = std::max(message.begins_us, lane.busy_until_us);
    lane.busy_until_us = message.arrives_us =
        message.begins_us + BytesOf(message, host) * kSecondUs / rate;
  }
  const int64_t first_us = std::min(message.arrives_us, message.begins_us + kBetweenPacketsUs);
  lane.messages.push_back(std::move(message));
  if (lane.messages.size() == 1) PlanDelivery(number, direction, first_us);
}

void Replicas::PlanDelivery(uint32_t number, Happening direction, int64_t at_us) {
  Link& link = links_.at(number);
  (direction == Happening::kUp ? link.up : link.down).planned_us = at_us;
  PlanEvent(at_us, direction, number);
}

void Replicas::Deliver(uint32_t number, Happening direction) {
  const auto found = links_.find(number);
  if (found == links_.end()) return;
  Link& link = found->second;
  const bool is_up = direction == Happening::kUp;
  Lane& lane = is_up ? link.up : link.down;
  if (lane.planned_us != now_us()) return;
  const bool is_held =
      !healed_ && (now_us() < lane.stalled_until_us ||
                   (is_up ? IsCut(link.from, link.to) : IsCut(link.to, link.from)));
  while (!lane.messages.empty() && lane.messages.front().arrives_us <= now_us()) {
    if (is_held && now_us() < lane.messages.front().arrives_us + kConnectionTimeoutUs) {
      return PlanDelivery(number, direction, now_us() + kRetransmitUs);
    }
    Message message = std::move(lane.messages.front());
    lane.messages.pop_front();
    if (!is_held || std::holds_alternative<Ended>(message.what)) {
      Arrive(number, std::move(message));
      continue;
    }
    std::erase_if(lane.messages,
                  [](const Message& one) { return !std::holds_alternative<Ended>(one.what); });
    Break(number);
  }
  if (!lane.messages.empty()) {
    const Message& next = lane.messages.front();
    if (!is_up && !is_held && next.begins_us < now_us())
      Give(&HostAt(link.from), replica::BytesArrived{link.connection});
    PlanDelivery(number, direction,
                 std::min(next.arrives_us, std::max(next.begins_us, now_us()) + kBetweenPacketsUs));
  } else if (!link.open && link.up.messages.empty() && link.down.messages.empty()) {
    links_.erase(found);
  }
}

void Replicas::Arrive(uint32_t number, Message&& message) {
  const Link& link = links_.at(number);
  Host* const host = &HostAt(link.from);
  Recorder* const recorder = world_.recorder;
  if (auto* const reply = std::get_if<protocol::Reply>(&message.what)) {
    reply->to.client = host->name;
    if (recorder != nullptr) recorder->Replied(now_us(), link.to, *reply);
    return Give(host, replica::UpstreamReply{link.connection, std::move(*reply)}, message.origin);
  }
  auto* const request = std::get_if<protocol::ClientRequest>(&message.what);
  if (request == nullptr) return Give(host, replica::ConnectionLost{link.connection, "it broke"});
  if (BootOf(link.to) != link.boot_id) return;
  request->from.client = host->name;
  if (recorder != nullptr) recorder->Requested(now_us(), link.to, *request);
  request->from.client = Concat(std::string(1, kConnectionLetter), number);
  if (IsReplica(link.to)) return Ask(link.to, std::move(*request));
  world_.ask_node(link.to, std::move(*request));
}

// A replica stands beside some node, and shares that one's side of a partition.
bool Replicas::IsCut(int from, int to) const {
  const auto is_cut_off = [this](int endpoint) {
    return IsReplica(endpoint) && now_us() < HostAt(endpoint).cut_off_until_us;
  };
  const auto side = [this](int endpoint) {
    return IsReplica(endpoint) ? HostAt(endpoint).plan->beside : endpoint;
  };
  return is_cut_off(from) || is_cut_off(to) || world_.network.IsCut(side(from), side(to));
}

// Only for the feed. The simulated clients' requests have forms that no line can have.
void Replicas::CheckCodec(const Message& message) const {
  std::string line;
  if (const auto* const request = std::get_if<protocol::ClientRequest>(&message.what)) {
    if (!std::holds_alternative<protocol::FeedRequest>(request->body)) return;
    line = protocol::RequestLine("", *request);
    const wire::ClientLine decoded =
        wire::DecodeClientLine(line, /*truncated=*/false, {.of_one_client = true});
    const auto* const read = std::get_if<protocol::ClientRequest>(&decoded.message);
    if (read != nullptr && read->body == request->body) return;
  } else {
    const auto* const reply = std::get_if<protocol::Reply>(&message.what);
    if (reply == nullptr || !(std::holds_alternative<protocol::FeedOk>(reply->body) ||
                              std::holds_alternative<protocol::FreshnessOk>(reply->body))) {
      return;
    }
    protocol::AppendReply("n1", /*msg_id=*/std::nullopt, *reply, /*stock=*/false, &line);
    const absl::StatusOr<json::Json> body = json::ParseJson(line);
    const std::optional<protocol::Reply> read =
        body.ok() ? protocol::ReadReply(*body) : std::nullopt;
    if (read && read->body == reply->body) return;
  }
  world_.safety_checker->Fail("what is sent can be read", Concat("a feed is changed by ", line));
}

}  // namespace tidemark::simulation
