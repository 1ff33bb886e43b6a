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
  std::set<std::string> got_value;
  std::set<std::string> peers;
  size_t messages = 0;

  // Returns whether the node sent the probe's value to several peers, as a leader does. A follower
  // forwards a write to only one.
  bool Replicates() const { return got_value.size() > 1; }
  // Returns a sort key that is highest for the likely leader. If the probe's value is not visible
  // in messages, the number of peers decides: a leader contacts everyone, but followers only the
  // leader.
  auto Rank() const { return std::tuple(Replicates(), peers.size(), messages); }
};

}  // namespace

// A value matches only if no other digit comes before or after it. So a probe's value is not found
// by accident inside a longer number, such as a timestamp.
std::vector<std::string> MarksIn(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789";
  const std::string first = Concat(kFirstProbeValue);
  const std::string_view prefix = std::string_view(first).substr(0, 5);
  std::vector<std::string> marks;
  for (size_t at = text.find(prefix); at != text.npos; at = text.find(prefix, at + 1)) {
    const size_t end = std::min(text.find_first_not_of(kDigits, at), text.size());
    const bool begins = at == 0 || kDigits.find(text[at - 1]) == kDigits.npos;
    if (begins && end - at == first.size()) marks.emplace_back(text.substr(at, end - at));
  }
  return marks;
}

Probes::Probes(Trial* trial, Request model) : trial_(*trial), model_(std::move(model)) {}

std::string Probes::NextMark() const { return Concat(kFirstProbeValue + count_ + 1); }

std::vector<std::string> Probes::AcknowledgedMarks() const {
  std::vector<std::string> marks;
  for (const Call& call : trial_.clients().calls()) {
    if (!call.ok || call.IsRead() || !Owns(call.client)) continue;
    for (std::string& mark : MarksIn(call.request.Find("value")->Spaced()))
      marks.push_back(std::move(mark));
  }
  return marks;
}

const Call& Probes::Write(const std::string& node) {
  const int64_t value = kFirstProbeValue + ++count_;
  const Json key =
      model_.key.is_number()
          ? Json::Number(std::min(model_.key.AsInt64().value_or(0), json::kMaxSafeInteger) + count_)
          : Json::String(
                Concat(model_.key.is_string() ? model_.key.string_value() : "", "-probe-", count_));
  Client* const client = trial_.clients().Add();
  clients_.insert(client->name);
  if (needs_tokens_) client->token = Json::Object();
  return trial_.clients().Ask(
      client, node,
      {check::Function::kWrite, key,
       model_.value.is_number() ? Json::Number(value) : Json::String(Concat("v", value))},
      kNoTimeout);
}

std::string Probes::AwaitLeader(const std::vector<std::string>& group, Duration limit) {
  const Time end = trial_.Now() + limit;
  std::string leader;
  while (leader.empty()) {
    const Call* const write = AwaitAcknowledgement(group, end);
    if (write == nullptr) break;
    needs_tokens_ |= trial_.workload() == Workload::kRyw && !write->Integer("commit_index");
    leader = FindLeader(write->node, group, end);
  }
  trial_.clients().set_leader(leader);
  return leader;
}

// Sends writes to `group` until one is acknowledged. Backs off between rounds, because a node may
// queue all these writes for the next leader.
const Call* Probes::AwaitAcknowledgement(const std::vector<std::string>& group, Time end) {
  const cluster::World& world = trial_.transport().world();
  std::vector<const Call*> attempts;
  const auto acknowledged = [&]() -> const Call* {
    const auto found =
        std::find_if(attempts.begin(), attempts.end(), [](const Call* call) { return call->ok; });
    return found == attempts.end() ? nullptr : *found;
  };
  for (int64_t round = 1; trial_.Now() < end && !trial_.over(); ++round) {
    for (const std::string& node : group) {
      if (world.Running(node) && !world.Paused(node)) attempts.push_back(&Write(node));
    }
    const Duration pause = std::min(Duration::Millis(100 * round), end - trial_.Now());
    if (trial_.Until([&] { return acknowledged() != nullptr; }, pause)) break;
  }
  return acknowledged();
}

// Finds the leader by tracing a new write through the network. `writer` acknowledged the last
// write, but may only have forwarded it.
std::string Probes::FindLeader(const std::string& writer, const std::vector<std::string>& group,
                               Time end) {
  cluster::World& world = trial_.transport().world();
  std::map<std::string, ProbeTraffic> traffic;
  const std::string value = NextMark();
  last_search_ = trial_.Now();
  world.network().set_tap([&](const cluster::Link& link, std::string_view line) {
    if (!world.Owns(link.first) || !world.Owns(link.second) || link.first == link.second) return;
    ProbeTraffic& sent = traffic[link.first];
    ++sent.messages;
    sent.peers.insert(link.second);
    if (line.find(value) != line.npos) sent.got_value.insert(link.second);
  });
  const Call& write = Write(writer);
  // Limit the wait, because a write sent during an election may never be answered.
  trial_.Await(write, std::max(timeout_, Duration{(end - trial_.Now()).us / 3}));
  trial_.Pass(Duration::Millis(120));  // let slower followers receive the write
  const auto talks_to_all = [&](const std::string& node) {
    return traffic[node].peers.size() + 1 >= trial_.transport().names().size();
  };
  trial_.Until([&] { return !write.ok || std::any_of(group.begin(), group.end(), talks_to_all); },
               timeout_);
  world.network().set_tap(nullptr);
  if (!write.ok) return "";
  timeout_ = std::max(timeout_, (write.ended - write.invoked) * 3);

  std::string leader = writer;
  for (const std::string& node : group) {
    if (traffic[node].Rank() > traffic[leader].Rank()) leader = node;
  }
  const auto replicates = [](const auto& node) { return node.second.Replicates(); };
  if (!traffic[leader].Replicates() && std::any_of(traffic.begin(), traffic.end(), replicates)) {
    trial_.Pass(timeout_);  // the leader is outside the group
    return "";
  }
  return leader == writer || trial_.Await(Write(leader), timeout_) ? leader : writer;
}

}  // namespace tidemark::workload
