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
// callback for sent messages (set_tap), so only one Watch may exist at a time. Searching for the
// leader uses the same callback, so do not search while a Watch exists.
class Elections::Watch : public Heartbeats {
 public:
  explicit Watch(Elections* elections)
      : Heartbeats(elections->names_, elections->world_.Now()), world_(elections->world_) {
    elections->trial_.clients().set_leader("");  // the leader may be about to change
    world_.network().set_tap([this](const Link& link, std::string_view line) {
      Add(link, world_.Now());
      if (on_send) on_send(link, line);
    });
  }
  ~Watch() { world_.network().set_tap(nullptr); }
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;

  // Called with each message that is sent; may be null. If the callback injects a fault, the fault
  // already affects that message.
  std::function<void(const Link&, std::string_view line)> on_send;

 private:
  cluster::World& world_;
};

Elections::Elections(Playback* playback, workload::Trial* trial, workload::Probes* probes)
    : play_(*playback),
      world_(playback->world()),
      trial_(*trial),
      probes_(*probes),
      names_(playback->script().run.begin(), playback->script().run.end()),
      limit_(playback->options().election_wait) {
  play_.tracer().on_arrival = [this](const Tracer::Delivery& message) { Arrived(message); };
}

Elections::~Elections() { play_.tracer().on_arrival = nullptr; }

void Elections::Arrived(const Tracer::Delivery& message) {
  const Link link = {message.from, message.to};
  last_arrival_[link] = world_.Now();
  marks_.Arrived(link, message.line);
  if (!cuts_after_ || !cuts_after_(message)) return;
  cuts_after_ = nullptr;
  Cut(link);
}

bool Elections::IsOpen(const Link& link) const {
  return !IsCut(link) &&
         world_.faults().state().HoldStateOf(link) != cluster::FaultState::HoldState::kHeld;
}

// --- Who leads ---

absl::StatusOr<std::vector<std::string>> Elections::FindRoles(std::vector<std::string> group) {
  const bool is_first = group.empty() && leaders_.empty();
  if (group.empty()) group = names_;
  const Duration limit = is_first ? play_.options().start_wait : limit_;
  const std::string leader = probes_.AwaitLeader(group, limit);
  if (leader.empty()) {
    const std::string why = Concat("no leader among ", absl::StrJoin(group, ", "),
                                   " acknowledged a write within ", workload::Seconds(limit));
    return is_first ? absl::UnavailableError(why) : absl::DeadlineExceededError(why);
  }
  NoteLeader(leader);
  if (is_first) {
    first_roles_at_ = world_.Now();
    for (const std::string& from : names_) {
      for (const std::string& to : names_) {
        if (from == leader || to == leader || from == to) continue;
        // Collect only the links that were idle during the last search for the leader. In some
        // designs, followers talk to each other even without an election.
        const auto last = last_arrival_.find({from, to});
        if (last == last_arrival_.end() || last->second < probes_.last_search())
          unused_links_.emplace_back(from, to);
      }
    }
  }
  std::stable_partition(group.begin(), group.end(),
                        [&](const std::string& node) { return world_.Running(node); });
  std::stable_partition(group.begin(), group.end(),
                        [&](const std::string& node) { return node == leader; });
  return group;
}

absl::Status Elections::CheckFirstRoles() const {
  for (const Link& link : unused_links_) {
    const auto last = last_arrival_.find(link);
    if (last == last_arrival_.end() || last->second <= first_roles_at_) continue;
    return absl::DeadlineExceededError(
        Concat(link.first, " seems to have begun an election before the first fault"));
  }
  return absl::OkStatus();
}

absl::Status Elections::AwaitMessage(const Link& link, bool only_new) {
  cluster::Network& network = world_.network();
  Watch watch(this);
  network.Intercept(link);
  const bool sent = trial_.Until(
      [&] { return only_new ? watch.Count(link) > 0 : network.Intercepted(link); }, limit_);
  network.Intercept(std::nullopt);
  if (sent) return absl::OkStatus();
  return absl::DeadlineExceededError(
      Concat(link.first, " sent nothing to ", link.second, " within ", workload::Seconds(limit_)));
}

absl::Status Elections::AwaitLeader(const std::string& node) {
  Watch watch(this);
  if (interval_ == Duration()) {
    trial_.Until([&] { return watch.Interval(node, world_.Now()).has_value(); }, limit_);
    interval_ = watch.Interval(node, world_.Now()).value_or(Duration());
  }
  if (interval_ == Duration()) {
    return absl::DeadlineExceededError(
        Concat(node, " sent no heartbeats within ", workload::Seconds(limit_)));
  }
  const absl::Status status = AwaitWin(
      watch, node, [&] { return watch.Leads(node, interval_); }, "did not lead");
  if (status.ok()) trial_.clients().set_leader(node);
  return status;
}

std::string Elections::Rival(const Heartbeats& heartbeats, const std::string& node) const {
  for (const std::string& other : names_) {
    if (other != node && IsOpen({other, node}) && IsOpen({node, other}) &&
        heartbeats.Leads(other, interval_))
      return other;
  }
  return "";
}

absl::Status Elections::AwaitWin(const Heartbeats& heartbeats, const std::string& node,
                                 const std::function<bool()>& done, const std::string& what) {
  trial_.Until([&] { return done() || !Rival(heartbeats, node).empty(); }, limit_);
  if (done()) {
    NoteLeader(node);
    return absl::OkStatus();
  }
  const std::string rival = Rival(heartbeats, node);
  if (rival.empty()) {
    return absl::DeadlineExceededError(
        Concat(node, " ", what, " within ", workload::Seconds(limit_)));
  }
  NoteLeader(rival);
  return absl::DeadlineExceededError(Concat(rival, " was elected instead of ", node));
}

// --- Changes of the leader ---

// Waits until all messages in flight on these links are held back. A `hold` fault catches a message
// only when the message is due to arrive. So the wait lasts for the longest delay of the links,
// plus a margin of 1 ms.
void Elections::AwaitHeld(const std::vector<Link>& links) {
  Duration delay;
  for (const Link& link : links) delay = std::max(delay, world_.faults().state().DelayOf(link));
  trial_.Pass(delay);
  trial_.Pass(Duration::Millis(1));
}

void Elections::LetThrough(const std::vector<Link>& links) {
  AwaitHeld(links);
  for (const auto& [from, to] : links) {
    play_.Inject(cluster::Release{{from, to}});
    play_.Inject(cluster::Hold{{from, to}});
  }
}

// A node that steps down stops sending heartbeats, so this function waits for the node to fall
// silent. But some nodes campaign right after stepping down, and could win again without a pause.
// To prevent that, messages to the node are held back and delivered in batches. The node learns
// from one batch that its heartbeats were refused, but must wait for the next batch to get votes.
absl::Status Elections::AwaitStepDown(const std::string& node) {
  constexpr int kRounds = 3;
  std::vector<Link> links;
  for (const std::string& peer : names_) {
    if (peer != node && IsOpen({peer, node})) links.emplace_back(peer, node);
  }
  for (const auto& [from, to] : links) play_.Inject(cluster::Hold{{from, to}});
  Watch watch(this);
  const auto silent = [&] { return watch.Silence(node, world_.Now()) * 2 >= interval_ * 5; };
  // Wait for two messages each way, because a peer's first message may be a pre-vote request, which
  // does not make a leader step down.
  const auto refused = [&] {
    return std::ranges::any_of(links, [&](const Link& link) {
      return watch.Count({node, link.first}) >= 2 && watch.Count(link) >= 2;
    });
  };
  const Duration round = std::max(probes_.timeout(), interval_ * 10);
  trial_.Until([&] { return silent() || refused() || links.empty(); }, round);
  bool stepped_down = silent();
  for (int i = 0; i < kRounds && !stepped_down; ++i) {
    LetThrough(links);
    stepped_down = trial_.Until(silent, round);
  }
  for (const auto& [from, to] : links) play_.Inject(cluster::Release{{from, to}});
  if (stepped_down) return absl::OkStatus();
  return absl::DeadlineExceededError(Concat(node, " did not step down"));
}

// Makes `one` and `other` candidates of the same term. Holds back all messages until both nodes
// campaign. Then delivers only the requests and replies between these two nodes. Without pre-vote,
// each node refuses to vote for the other. With pre-vote, each node grants the other's pre-vote, so
// both start a real election. The vote requests of that election stay held back.
absl::Status Elections::SplitVote(const std::string& one, const std::string& other) {
  const Link there = {one, other}, back = {other, one};
  play_.Inject(cluster::Hold{});
  Watch watch(this);
  const auto both_sent = [&](size_t sent_there, size_t sent_back) {
    return [&, sent_there, sent_back] {
      return watch.Count(there) > sent_there && watch.Count(back) > sent_back;
    };
  };
  const Time began = world_.Now();
  if (!trial_.Until(both_sent(0, 0), limit_)) {
    return absl::DeadlineExceededError(
        Concat(one, " and ", other, " did not both campaign within ", workload::Seconds(limit_)));
  }
  const Duration election_timeout = world_.Now() - began;
  // Wait until both nodes have sent equally many vote requests. Otherwise one node would have a
  // higher term, and would get the other node's vote.
  trial_.Until([&] { return watch.Count(there) == watch.Count(back); }, election_timeout * 2);
  const auto replied = both_sent(watch.Count(there), watch.Count(back));
  // Returns true if neither candidate has moved ahead of the other. So far, each should have sent
  // its rival only vote requests and replies. If just one has sent more, it has either won or
  // started another election.
  const auto in_step = [&, requests = watch.Count(there) + watch.Count(back)] {
    return (watch.Count(there) > requests) == (watch.Count(back) > requests);
  };
  LetThrough({there, back});
  const Time asked = world_.Now();
  // This wait may time out, because a node may refuse a vote without replying.
  const bool replies = trial_.Until(replied, election_timeout / 3);
  // Estimate the nodes' reaction time from how long the replies took, to allow for a busy machine.
  constexpr Duration kMinReaction = Duration::Millis(30);
  const Duration reaction = {
      std::min((world_.Now() - asked).us * 2 + kMinReaction.us, election_timeout.us / 5)};
  trial_.Pass(reaction / 3);  // there may be several requests to reply to
  const auto campaigned = both_sent(watch.Count(there), watch.Count(back));
  LetThrough({there, back});
  const bool replied_in_step = in_step();
  trial_.Until(campaigned, reaction);
  AwaitHeld({there, back});
  split_ = {one, other, world_.Now(), replies ? reaction : std::min(reaction, kMinReaction),
            replied_in_step && in_step()};
  return absl::OkStatus();
}

absl::Status Elections::CheckSplitVote() const {
  return split_ ? split_->Check(play_.tracer().trace(), names_) : absl::OkStatus();
}

// Makes `node` the leader. Cuts off the current leader, and leaves a connected majority in which
// only `node` has an up-to-date log. Then only `node` can win, regardless of election timeouts and
// pre-vote. In a cluster of even size, another node may still win; see Favour.
absl::Status Elections::Elect(const std::string& node) {
  constexpr int kAttempts = 3;
  std::string leader;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    play_.Inject(cluster::Heal{});
    leader = probes_.AwaitLeader(names_, limit_);
    if (leader.empty()) break;
    NoteLeader(leader);
    if (leader == node) return absl::OkStatus();
    const std::vector<std::string> voters = Favour(node, leader);
    if (voters.empty()) continue;
    const std::string former = std::exchange(leader, probes_.AwaitLeader(voters, limit_));
    if (leader.empty()) break;
    NoteLeader(leader);
    if (leader != node) continue;
    play_.Inject(cluster::Partition{{{former}}});
    return absl::OkStatus();
  }
  return absl::DeadlineExceededError(
      leader.empty() ? Concat("no leader was elected within ", workload::Seconds(limit_))
                     : Concat(leader, " was elected instead of ", node));
}

// Sets up an election that `node` should win. First commits a write on the smallest majority that
// includes `node` and `leader`. Then cuts off every node that has the write, except `node`. Returns
// the nodes that stay connected and will vote, or an empty list if the write failed.
std::vector<std::string> Elections::Favour(const std::string& node, const std::string& leader) {
  const size_t majority = names_.size() / 2 + 1;
  std::vector<std::string> have_it = {leader}, voters = {node};
  for (const std::string& name : names_) {
    if (name == node || name == leader) continue;
    (have_it.size() + 1 < majority ? have_it : voters).push_back(name);
  }
  play_.Inject(cluster::Partition{{{voters.begin() + 1, voters.end()}}});
  if (!trial_.Await(probes_.Write(leader), limit_ / 3)) return {};
  // If the cluster size is even, `voters` is one node short of a majority, so add a node. The added
  // node also has the new write, so it may win the election instead of `node`.
  if (voters.size() < majority && have_it.size() > 1) {
    voters.push_back(have_it.back());
    have_it.pop_back();
  }
  play_.Inject(cluster::Partition{{have_it}});
  return voters;
}

// --- Cuts at a chosen message ---

void Elections::NoteBurst(const std::string& node, std::vector<std::string> marks) {
  marks_.NoteBurst(node, std::move(marks), probes_.AcknowledgedMarks(), names_);
}

void Elections::Cut(const Link& link) { play_.Inject(cluster::Drop{link.first, link.second}); }

// A write counts as delivered only after all writes before it in `marks` have been delivered. The
// reason is that a leader searches backwards for the end of a follower's log. During that search
// the leader sends later writes first, and the follower refuses them.
void Elections::CutAfter(const Link& link, std::vector<std::string> marks, bool in_new_term) {
  cuts_after_ = [this, link, marks = std::move(marks),
                 in_new_term](const Tracer::Delivery& message) mutable {
    if (Link(message.from, message.to) != link) return false;
    if (in_new_term && !marks_.HadMessageWithoutWrites(link)) return false;
    marks.erase(marks.begin(), std::ranges::find_if(marks, [&](const std::string& mark) {
                  return message.line.find(mark) == std::string::npos;
                }));
    return marks.empty();
  };
}

void Elections::DropAfterWrites(const Link& link, int64_t count) {
  Watch watch(this);
  // True if the link has carried a write of the last `burst` since the previous check. The loop
  // below waits while that holds.
  bool shown = true;
  watch.on_send = [&](const Link& sent, std::string_view line) {
    shown = shown || (sent == link && IsOpen(link) && marks_.ShowsBurst(line, link.first));
  };
  const auto wait = [&] { trial_.Until([&] { return !cuts_after_; }, probes_.timeout()); };
  CutAfter(link, marks_.Needed(link, count), /*in_new_term=*/false);
  const Time end = world_.Now() + limit_;
  while (cuts_after_ && std::exchange(shown, false) && world_.Now() < end) wait();
  if (cuts_after_) CutAfter(link, {}, /*in_new_term=*/false);
  wait();
  if (std::exchange(cuts_after_, nullptr)) Cut(link);
}

absl::Status Elections::DropOnceElected(const Link& link, int64_t count) {
  const std::string& node = link.first;
  Watch watch(this);
  const auto leads = [&] { return watch.Leads(node, interval_); };
  if (count == 0) {
    bool cut = false;
    watch.on_send = [&](const Link& sent, std::string_view line) {
      if (cut || sent != link || !marks_.ShowsNewWrite(line, link.second)) return;
      cut = true;
      Cut(link);
    };
    const absl::Status won = AwaitWin(
        watch, node, [&] { return cut || leads(); }, "did not lead");
    if (won.ok() && !cut) Cut(link);
    return won;
  }
  if (marks_.visible()) {
    CutAfter(link, marks_.Needed(link, count), /*in_new_term=*/true);
  } else {
    if (absl::Status won = AwaitWin(watch, node, leads, "did not lead"); !won.ok()) return won;
    CutAfter(link, {}, /*in_new_term=*/false);
  }
  const absl::Status sent = AwaitWin(
      watch, node, [&] { return !cuts_after_; },
      Concat("did not copy its writes to ", link.second));
  cuts_after_ = nullptr;
  return sent;
}

}  // namespace tidemark::transcript
