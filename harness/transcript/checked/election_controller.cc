#include "harness/transcript/checked/election_controller.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/concat.h"

namespace tidemark::transcript {

using cluster::Link;

// Records the messages that the nodes send while this object exists. The network has only one
// callback for sent messages (set_tap), so only one SendObserver may exist at a time. Searching for
// the leader uses the same callback, so do not search while a SendObserver exists.
class ElectionController::SendObserver : public HeartbeatObserver {
 public:
  explicit SendObserver(ElectionController* elections)
      : HeartbeatObserver(elections->node_names_, elections->world_.Now()),
        world_(elections->world_) {
    elections->trial_.clients().set_leader("");  // the leader may be about to change
    world_.network().set_tap([this](const Link& link, std::string_view line) {
      OnMessageSent(link, world_.Now());
      if (on_send) on_send(link, line);
    });
  }
  ~SendObserver() { world_.network().set_tap(nullptr); }
  SendObserver(const SendObserver&) = delete;
  SendObserver& operator=(const SendObserver&) = delete;

  // Called with each message that is sent; may be null. If the callback injects a fault, the fault
  // already affects that message.
  std::function<void(const Link&, std::string_view line)> on_send;

 private:
  cluster::World& world_;
};

ElectionController::ElectionController(Playback* playback, workload::Trial* trial,
                                       workload::Probes* probes)
    : playback_(*playback),
      world_(playback->world()),
      trial_(*trial),
      probes_(*probes),
      node_names_(playback->script().started_nodes.begin(), playback->script().started_nodes.end()),
      election_timeout_(playback->options().election_timeout) {
  playback_.tracer().on_arrival = [this](const NetworkTracer::Delivery& message) {
    OnMessageArrived(message);
  };
}

ElectionController::~ElectionController() { playback_.tracer().on_arrival = nullptr; }

void ElectionController::OnMessageArrived(const NetworkTracer::Delivery& message) {
  const Link link = {message.from, message.to};
  last_arrival_by_link_[link] = world_.Now();
  probe_tracker_.OnMessageArrived(link, message.line);
  if (!should_cut_after_ || !should_cut_after_(message)) return;
  should_cut_after_ = nullptr;
  CutLink(link);
}

bool ElectionController::IsDelivering(const Link& link) const {
  return !IsCut(link) &&
         world_.faults().state().HoldStateOf(link) != cluster::FaultState::HoldState::kHeld;
}

// --- Who leads ---

absl::StatusOr<std::vector<std::string>> ElectionController::FindRoles(
    std::vector<std::string> candidates) {
  const bool is_first_election = candidates.empty() && seen_leaders_.empty();
  if (candidates.empty()) candidates = node_names_;
  const Duration timeout =
      is_first_election ? playback_.options().startup_timeout : election_timeout_;
  const std::string leader = probes_.AwaitLeader(candidates, timeout);
  if (leader.empty()) {
    const std::string reason =
        Concat("no leader among ", absl::StrJoin(candidates, ", "), " acknowledged a write within ",
               workload::FormatSeconds(timeout));
    return is_first_election ? absl::UnavailableError(reason) : absl::DeadlineExceededError(reason);
  }
  RecordLeader(leader);
  if (is_first_election) {
    first_roles_at_ = world_.Now();
    for (const std::string& from : node_names_) {
      for (const std::string& to : node_names_) {
        if (from == leader || to == leader || from == to) continue;
        // Collect only the links that were idle during the last search for the leader. In some
        // designs, followers talk to each other even without an election.
        const auto last_arrival = last_arrival_by_link_.find({from, to});
        if (last_arrival == last_arrival_by_link_.end() ||
            last_arrival->second < probes_.last_search_at()) {
          idle_follower_links_.emplace_back(from, to);
        }
      }
    }
  }
  std::ranges::stable_partition(candidates,
                                [&](const std::string& node) { return world_.IsRunning(node); });
  std::ranges::stable_partition(candidates,
                                [&](const std::string& node) { return node == leader; });
  return candidates;
}

absl::Status ElectionController::CheckFirstRoles() const {
  for (const Link& link : idle_follower_links_) {
    const auto last_arrival = last_arrival_by_link_.find(link);
    if (last_arrival == last_arrival_by_link_.end() || last_arrival->second <= first_roles_at_) {
      continue;
    }
    return absl::DeadlineExceededError(
        Concat(link.first, " seems to have begun an election before the first fault"));
  }
  return absl::OkStatus();
}

absl::Status ElectionController::AwaitMessage(const Link& link, bool only_new) {
  cluster::Network& network = world_.network();
  SendObserver observer(this);
  network.InterceptNext(link);
  const bool was_sent = trial_.RunUntil(
      [&] { return only_new ? observer.SentCount(link) > 0 : network.HasIntercepted(link); },
      election_timeout_);
  network.InterceptNext(std::nullopt);
  if (was_sent) return absl::OkStatus();
  return absl::DeadlineExceededError(Concat(link.first, " sent nothing to ", link.second,
                                            " within ",
                                            workload::FormatSeconds(election_timeout_)));
}

absl::Status ElectionController::AwaitLeader(const std::string& node) {
  SendObserver observer(this);
  if (heartbeat_interval_ == Duration()) {
    trial_.RunUntil([&] { return observer.EstimateInterval(node, world_.Now()).has_value(); },
                    election_timeout_);
    heartbeat_interval_ = observer.EstimateInterval(node, world_.Now()).value_or(Duration());
  }
  if (heartbeat_interval_ == Duration()) {
    return absl::DeadlineExceededError(
        Concat(node, " sent no heartbeats within ", workload::FormatSeconds(election_timeout_)));
  }
  const absl::Status status = AwaitWin(
      observer, node, [&] { return observer.LooksLikeLeader(node, heartbeat_interval_); },
      "did not lead");
  if (status.ok()) trial_.clients().set_leader(node);
  return status;
}

std::string ElectionController::FindRivalLeader(const HeartbeatObserver& heartbeats,
                                                const std::string& node) const {
  for (const std::string& peer : node_names_) {
    if (peer != node && IsDelivering({peer, node}) && IsDelivering({node, peer}) &&
        heartbeats.LooksLikeLeader(peer, heartbeat_interval_)) {
      return peer;
    }
  }
  return "";
}

absl::Status ElectionController::AwaitWin(const HeartbeatObserver& heartbeats,
                                          const std::string& node,
                                          const std::function<bool()>& has_won,
                                          const std::string& failure_text) {
  trial_.RunUntil([&] { return has_won() || !FindRivalLeader(heartbeats, node).empty(); },
                  election_timeout_);
  if (has_won()) {
    RecordLeader(node);
    return absl::OkStatus();
  }
  const std::string rival = FindRivalLeader(heartbeats, node);
  if (rival.empty()) {
    return absl::DeadlineExceededError(
        Concat(node, " ", failure_text, " within ", workload::FormatSeconds(election_timeout_)));
  }
  RecordLeader(rival);
  return absl::DeadlineExceededError(Concat(rival, " was elected instead of ", node));
}

// --- Changes of the leader ---

// Waits until all messages in flight on these links are held back. A `hold` fault catches a message
// only when the message is due to arrive. So the wait lasts for the longest delay of the links,
// plus a margin of 1 ms.
void ElectionController::AwaitInFlightHeld(const std::vector<Link>& links) {
  Duration delay;
  for (const Link& link : links) delay = std::max(delay, world_.faults().state().DelayOf(link));
  trial_.AdvanceTime(delay);
  trial_.AdvanceTime(Duration::Millis(1));
}

void ElectionController::DeliverHeldMessages(const std::vector<Link>& links) {
  AwaitInFlightHeld(links);
  for (const auto& [from, to] : links) {
    playback_.InjectFault(cluster::Release{{from, to}});
    playback_.InjectFault(cluster::Hold{{from, to}});
  }
}

// A node that steps down stops sending heartbeats, so this function waits for the node to fall
// silent. But some nodes campaign right after stepping down, and could win again without a pause.
// To prevent that, messages to the node are held back and delivered in batches. The node learns
// from one batch that its heartbeats were refused, but must wait for the next batch to get votes.
absl::Status ElectionController::AwaitStepDown(const std::string& node) {
  constexpr int kMaxRounds = 3;
  std::vector<Link> links;
  for (const std::string& peer : node_names_) {
    if (peer != node && IsDelivering({peer, node})) links.emplace_back(peer, node);
  }
  for (const auto& [from, to] : links) playback_.InjectFault(cluster::Hold{{from, to}});
  SendObserver observer(this);
  const auto is_silent = [&] {
    return observer.TimeSinceLastSend(node, world_.Now()) * 2 >= heartbeat_interval_ * 5;
  };
  // Wait for two messages each way, because a peer's first message may be a pre-vote request, which
  // does not make a leader step down.
  const auto was_refused = [&] {
    return std::ranges::any_of(links, [&](const Link& link) {
      return observer.SentCount({node, link.first}) >= 2 && observer.SentCount(link) >= 2;
    });
  };
  const Duration round_timeout = std::max(probes_.reply_timeout(), heartbeat_interval_ * 10);
  trial_.RunUntil([&] { return is_silent() || was_refused() || links.empty(); }, round_timeout);
  bool stepped_down = is_silent();
  for (int i = 0; i < kMaxRounds && !stepped_down; ++i) {
    DeliverHeldMessages(links);
    stepped_down = trial_.RunUntil(is_silent, round_timeout);
  }
  for (const auto& [from, to] : links) playback_.InjectFault(cluster::Release{{from, to}});
  if (stepped_down) return absl::OkStatus();
  return absl::DeadlineExceededError(Concat(node, " did not step down"));
}

// Makes `first` and `second` candidates of the same term. Holds back all messages until both nodes
// campaign. Then delivers only the requests and replies between these two nodes. Without pre-vote,
// each node refuses to vote for the other. With pre-vote, each node grants the other's pre-vote, so
// both start a real election. The vote requests of that election stay held back.
absl::Status ElectionController::StageSplitVote(const std::string& first,
                                                const std::string& second) {
  const Link forward = {first, second}, backward = {second, first};
  playback_.InjectFault(cluster::Hold{});
  SendObserver observer(this);
  const auto both_sent = [&](size_t forward_count, size_t backward_count) {
    return [&, forward_count, backward_count] {
      return observer.SentCount(forward) > forward_count &&
             observer.SentCount(backward) > backward_count;
    };
  };
  const Time started_at = world_.Now();
  if (!trial_.RunUntil(both_sent(0, 0), election_timeout_)) {
    return absl::DeadlineExceededError(Concat(first, " and ", second,
                                              " did not both campaign within ",
                                              workload::FormatSeconds(election_timeout_)));
  }
  const Duration time_to_campaign = world_.Now() - started_at;
  // Wait until both nodes have sent equally many vote requests. Otherwise one node would have a
  // higher term, and would get the other node's vote.
  trial_.RunUntil([&] { return observer.SentCount(forward) == observer.SentCount(backward); },
                  time_to_campaign * 2);
  const auto both_replied = both_sent(observer.SentCount(forward), observer.SentCount(backward));
  // Returns true if neither candidate has moved ahead of the other. So far, each should have sent
  // its rival only vote requests and replies. If just one has sent more, it has either won or
  // started another election.
  const auto are_in_step = [&, request_count =
                                   observer.SentCount(forward) + observer.SentCount(backward)] {
    return (observer.SentCount(forward) > request_count) ==
           (observer.SentCount(backward) > request_count);
  };
  DeliverHeldMessages({forward, backward});
  const Time requests_delivered_at = world_.Now();
  // This wait may time out, because a node may refuse a vote without replying.
  const bool got_replies = trial_.RunUntil(both_replied, time_to_campaign / 3);
  // Estimate the nodes' reaction time from how long the replies took, to allow for a busy machine.
  constexpr Duration kMinReaction = Duration::Millis(30);
  const Duration reaction_time = {std::min(
      (world_.Now() - requests_delivered_at).us * 2 + kMinReaction.us, time_to_campaign.us / 5)};
  trial_.AdvanceTime(reaction_time / 3);  // there may be several requests to reply to
  const auto both_campaigned = both_sent(observer.SentCount(forward), observer.SentCount(backward));
  DeliverHeldMessages({forward, backward});
  const bool replied_in_step = are_in_step();
  trial_.RunUntil(both_campaigned, reaction_time);
  AwaitInFlightHeld({forward, backward});
  split_vote_ = {first, second, world_.Now(),
                 got_replies ? reaction_time : std::min(reaction_time, kMinReaction),
                 replied_in_step && are_in_step()};
  return absl::OkStatus();
}

absl::Status ElectionController::CheckSplitVote() const {
  return split_vote_ ? split_vote_->CheckHappened(playback_.tracer().trace(), node_names_)
                     : absl::OkStatus();
}

// Makes `node` the leader. Cuts off the current leader, and leaves a connected majority in which
// only `node` has an up-to-date log. Then only `node` can win, regardless of election timeouts and
// pre-vote. In a cluster of even size, another node may still win; see PrepareElectionFor.
absl::Status ElectionController::Elect(const std::string& node) {
  constexpr int kMaxAttempts = 3;
  std::string leader;
  for (int attempt = 0; attempt < kMaxAttempts; ++attempt) {
    playback_.InjectFault(cluster::Heal{});
    leader = probes_.AwaitLeader(node_names_, election_timeout_);
    if (leader.empty()) break;
    RecordLeader(leader);
    if (leader == node) return absl::OkStatus();
    const std::vector<std::string> voters = PrepareElectionFor(node, leader);
    if (voters.empty()) continue;
    const std::string former_leader =
        std::exchange(leader, probes_.AwaitLeader(voters, election_timeout_));
    if (leader.empty()) break;
    RecordLeader(leader);
    if (leader != node) continue;
    playback_.InjectFault(cluster::Partition{{{former_leader}}});
    return absl::OkStatus();
  }
  return absl::DeadlineExceededError(
      leader.empty()
          ? Concat("no leader was elected within ", workload::FormatSeconds(election_timeout_))
          : Concat(leader, " was elected instead of ", node));
}

// Sets up an election that `node` should win. First commits a write on the smallest majority that
// includes `node` and `leader`. Then cuts off every node that has the write, except `node`. Returns
// the nodes that stay connected and will vote, or an empty list if the write failed.
std::vector<std::string> ElectionController::PrepareElectionFor(const std::string& node,
                                                                const std::string& leader) {
  const size_t majority = node_names_.size() / 2 + 1;
  std::vector<std::string> up_to_date_nodes = {leader}, voters = {node};
  for (const std::string& name : node_names_) {
    if (name == node || name == leader) continue;
    (up_to_date_nodes.size() + 1 < majority ? up_to_date_nodes : voters).push_back(name);
  }
  playback_.InjectFault(cluster::Partition{{{voters.begin() + 1, voters.end()}}});
  if (!trial_.AwaitCall(probes_.SendWrite(leader), election_timeout_ / 3)) return {};
  // If the cluster size is even, `voters` is one node short of a majority, so add a node. The added
  // node also has the new write, so it may win the election instead of `node`.
  if (voters.size() < majority && up_to_date_nodes.size() > 1) {
    voters.push_back(up_to_date_nodes.back());
    up_to_date_nodes.pop_back();
  }
  playback_.InjectFault(cluster::Partition{{up_to_date_nodes}});
  return voters;
}

// --- Cuts at a chosen message ---

void ElectionController::RecordBurst(const std::string& node,
                                     std::vector<std::string> probe_values) {
  probe_tracker_.RecordBurst(node, std::move(probe_values), probes_.AcknowledgedValues(),
                             node_names_);
}

void ElectionController::CutLink(const Link& link) {
  playback_.InjectFault(cluster::Drop{link.first, link.second});
}

// A write counts as delivered only after all writes before it in `probe_values` have been
// delivered. The reason is that a leader searches backwards for the end of a follower's log. During
// that search the leader sends later writes first, and the follower refuses them.
void ElectionController::ScheduleCut(const Link& link, std::vector<std::string> probe_values,
                                     bool in_new_term) {
  should_cut_after_ = [this, link, probe_values = std::move(probe_values),
                       in_new_term](const NetworkTracer::Delivery& message) mutable {
    if (Link(message.from, message.to) != link) return false;
    if (in_new_term && !probe_tracker_.HadMessageWithoutWrites(link)) return false;
    probe_values.erase(probe_values.begin(),
                       std::ranges::find_if(probe_values, [&](const std::string& probe_value) {
                         return !message.line.contains(probe_value);
                       }));
    return probe_values.empty();
  };
}

void ElectionController::DropAfterWrites(const Link& link, int64_t count) {
  SendObserver observer(this);
  // True if the link has carried a write of the last `burst` since the previous check. The loop
  // below waits while that holds.
  bool carried_burst = true;
  observer.on_send = [&](const Link& sent_link, std::string_view line) {
    carried_burst = carried_burst || (sent_link == link && IsDelivering(link) &&
                                      probe_tracker_.ContainsBurstWrite(line, link.first));
  };
  const auto await_cut = [&] {
    trial_.RunUntil([&] { return !should_cut_after_; }, probes_.reply_timeout());
  };
  ScheduleCut(link, probe_tracker_.ValuesToDeliver(link, count), /*in_new_term=*/false);
  const Time deadline = world_.Now() + election_timeout_;
  while (should_cut_after_ && std::exchange(carried_burst, false) && world_.Now() < deadline) {
    await_cut();
  }
  if (should_cut_after_) ScheduleCut(link, {}, /*in_new_term=*/false);
  await_cut();
  if (std::exchange(should_cut_after_, nullptr)) CutLink(link);
}

absl::Status ElectionController::DropOnceElected(const Link& link, int64_t count) {
  const std::string& node = link.first;
  SendObserver observer(this);
  const auto is_leader = [&] { return observer.LooksLikeLeader(node, heartbeat_interval_); };
  if (count == 0) {
    bool was_cut = false;
    observer.on_send = [&](const Link& sent, std::string_view line) {
      if (was_cut || sent != link || !probe_tracker_.ContainsNewWrite(line, link.second)) return;
      was_cut = true;
      CutLink(link);
    };
    const absl::Status win_status =
        AwaitWin(observer, node, [&] { return was_cut || is_leader(); }, "did not lead");
    if (win_status.ok() && !was_cut) CutLink(link);
    return win_status;
  }
  if (probe_tracker_.are_values_visible()) {
    ScheduleCut(link, probe_tracker_.ValuesToDeliver(link, count), /*in_new_term=*/true);
  } else {
    if (absl::Status win_status = AwaitWin(observer, node, is_leader, "did not lead");
        !win_status.ok()) {
      return win_status;
    }
    ScheduleCut(link, {}, /*in_new_term=*/false);
  }
  const absl::Status sent = AwaitWin(
      observer, node, [&] { return !should_cut_after_; },
      Concat("did not copy its writes to ", link.second));
  should_cut_after_ = nullptr;
  return sent;
}

}  // namespace tidemark::transcript
