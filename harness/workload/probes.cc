#include "harness/workload/probes.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "common/base/concat.h"

namespace tidemark::workload {
namespace {

using json::Json;

// Probe values count up from here. They are long, so that they are easy to find in messages between
// nodes.
constexpr int64_t kFirstProbeValue = 734'000'000;

// What a node has sent to the others during a probe.
struct ProbeTraffic {
  std::set<std::string> value_receivers;
  std::set<std::string> peers;
  size_t message_count = 0;

  // Returns whether the node sent the probe's value to several peers, as a leader does. A follower
  // forwards a write to only one.
  bool Replicates() const { return value_receivers.size() > 1; }
  // Returns a sort key that is highest for the likely leader. If the probe's value is not visible
  // in messages, the number of peers decides: a leader contacts everyone, but followers only the
  // leader.
  auto Rank() const { return std::tuple(Replicates(), peers.size(), message_count); }
};

}  // namespace

// A value matches only if no other digit comes before or after it. So a probe's value is not found
// by accident inside a longer number, such as a timestamp.
std::vector<std::string> FindProbeValues(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789";
  const std::string first_value = Concat(kFirstProbeValue);
  const std::string_view prefix = std::string_view(first_value).substr(0, 5);
  std::vector<std::string> values;
  for (size_t offset = text.find(prefix); offset != text.npos;
       offset = text.find(prefix, offset + 1)) {
    const size_t end = std::min(text.find_first_not_of(kDigits, offset), text.size());
    const bool starts_number = offset == 0 || !kDigits.contains(text[offset - 1]);
    if (starts_number && end - offset == first_value.size()) {
      values.emplace_back(text.substr(offset, end - offset));
    }
  }
  return values;
}

Probes::Probes(Trial* trial, Request write_template)
    : trial_(*trial), write_template_(std::move(write_template)) {}

std::string Probes::NextProbeValue() const { return Concat(kFirstProbeValue + write_count_ + 1); }

std::vector<std::string> Probes::AcknowledgedValues() const {
  std::vector<std::string> values;
  for (const Call& call : trial_.clients().calls()) {
    if (!call.succeeded || call.IsRead() || !IsProbeClient(call.client)) continue;
    for (std::string& value : FindProbeValues(call.request.Find("value")->ToMessageText())) {
      values.push_back(std::move(value));
    }
  }
  return values;
}

const Call& Probes::SendWrite(const std::string& node) {
  const int64_t value = kFirstProbeValue + ++write_count_;
  const Json key =
      write_template_.key.is_number()
          ? Json::Number(
                std::min(write_template_.key.AsInt64().value_or(0), json::kMaxSafeInteger) +
                write_count_)
          : Json::String(
                Concat(write_template_.key.is_string() ? write_template_.key.string_value() : "",
                       "-probe-", write_count_));
  Client* const client = trial_.clients().AddClient();
  client_names_.insert(client->name);
  if (needs_tokens_) client->session_token = Json::Object();
  return trial_.clients().SendRequest(
      client, node,
      {check::Function::kWrite, key,
       write_template_.value.is_number() ? Json::Number(value) : Json::String(Concat("v", value))},
      kNoTimeout);
}

std::string Probes::AwaitLeader(const std::vector<std::string>& group, Duration limit) {
  const Time deadline = trial_.Now() + limit;
  std::string leader;
  while (leader.empty()) {
    const Call* const write = AwaitAcknowledgement(group, deadline);
    if (write == nullptr) break;
    needs_tokens_ |= trial_.workload() == Workload::kRyw && !write->ReplyInteger("commit_index");
    leader = FindLeader(write->node, group, deadline);
  }
  trial_.clients().set_leader(leader);
  return leader;
}

// Sends writes to `group` until one is acknowledged. Backs off between rounds, because a node may
// queue all these writes for the next leader.
const Call* Probes::AwaitAcknowledgement(const std::vector<std::string>& group, Time deadline) {
  const cluster::World& world = trial_.transport().world();
  std::vector<const Call*> attempts;
  const auto find_acknowledged = [&]() -> const Call* {
    const auto found = std::ranges::find_if(attempts, &Call::succeeded);
    return found == attempts.end() ? nullptr : *found;
  };
  for (int64_t round = 1; trial_.Now() < deadline && !trial_.is_over(); ++round) {
    for (const std::string& node : group) {
      if (world.IsRunning(node) && !world.IsPaused(node)) attempts.push_back(&SendWrite(node));
    }
    const Duration backoff = std::min(Duration::Millis(100 * round), deadline - trial_.Now());
    if (trial_.RunUntil([&] { return find_acknowledged() != nullptr; }, backoff)) break;
  }
  return find_acknowledged();
}

// Finds the leader by tracing a new write through the network. `acknowledging_node` acknowledged
// the last write, but may only have forwarded it.
std::string Probes::FindLeader(const std::string& acknowledging_node,
                               const std::vector<std::string>& group, Time deadline) {
  cluster::World& world = trial_.transport().world();
  std::map<std::string, ProbeTraffic> traffic_by_node;
  const std::string value = NextProbeValue();
  last_search_at_ = trial_.Now();
  world.network().set_tap([&](const cluster::Link& link, std::string_view line) {
    if (!world.HasStarted(link.first) || !world.HasStarted(link.second) ||
        link.first == link.second) {
      return;
    }
    ProbeTraffic& sender_traffic = traffic_by_node[link.first];
    ++sender_traffic.message_count;
    sender_traffic.peers.insert(link.second);
    if (line.contains(value)) sender_traffic.value_receivers.insert(link.second);
  });
  const Call& write = SendWrite(acknowledging_node);
  // Limit the wait, because a write sent during an election may never be answered.
  trial_.AwaitCall(write, std::max(reply_timeout_, Duration{(deadline - trial_.Now()).us / 3}));
  trial_.AdvanceTime(Duration::Millis(120));  // let slower followers receive the write
  const auto talks_to_all = [&](const std::string& node) {
    return traffic_by_node[node].peers.size() + 1 >= trial_.transport().node_names().size();
  };
  trial_.RunUntil([&] { return !write.succeeded || std::ranges::any_of(group, talks_to_all); },
                  reply_timeout_);
  world.network().set_tap(nullptr);
  if (!write.succeeded) return "";
  reply_timeout_ = std::max(reply_timeout_, (write.ended_at - write.invoked_at) * 3);

  std::string leader = acknowledging_node;
  for (const std::string& node : group) {
    if (traffic_by_node[node].Rank() > traffic_by_node[leader].Rank()) leader = node;
  }
  const auto replicates = [](const auto& node) { return node.second.Replicates(); };
  if (!traffic_by_node[leader].Replicates() && std::ranges::any_of(traffic_by_node, replicates)) {
    trial_.AdvanceTime(reply_timeout_);  // the leader is outside the group
    return "";
  }
  return leader == acknowledging_node || trial_.AwaitCall(SendWrite(leader), reply_timeout_)
             ? leader
             : acknowledging_node;
}

}  // namespace tidemark::workload
