#include "harness/run/dropped_requests.h"

#include <algorithm>
#include <functional>
#include <set>
#include <string_view>
#include <utility>

#include "common/base/concat.h"
#include "harness/check/describe.h"
#include "harness/workload/explanation.h"

namespace tidemark::run {
namespace {

using check::Function;
using workload::FormatSeconds;

constexpr int kDropsToReport = 2;
constexpr int kMaxAttempts = 6;

// Observes the followers' outgoing messages during its lifetime. It occupies the network's only
// message hook, so Probes cannot search for the leader meanwhile.
class FollowerObserver {
 public:
  FollowerObserver(Trial* trial, const std::string& leader)
      : trial_(*trial), network_(trial->transport().world().network()) {
    network_.set_tap([this, leader](const cluster::Link& link, std::string_view line) {
      if (link.first == leader || link.first == link.second) return;
      saw_election_ = saw_election_ ||
                      (link.second != leader && trial_.transport().world().HasStarted(link.first));
      if (on_send) on_send(link.first, line);
    });
  }
  ~FollowerObserver() { network_.set_tap(nullptr); }
  FollowerObserver(const FollowerObserver&) = delete;
  FollowerObserver& operator=(const FollowerObserver&) = delete;

  // Returns whether a follower has sent to another follower or a service, which suggests an
  // election.
  bool saw_election() const { return saw_election_; }
  // Runs the cluster until `is_done()`, an election, or the end of `limit`.
  void RunUntil(const std::function<bool()>& is_done, Duration limit) {
    trial_.RunUntil([&] { return saw_election_ || is_done(); }, limit);
  }

  std::function<void(const std::string& node, std::string_view line)> on_send;

 private:
  Trial& trial_;
  cluster::Network& network_;
  bool saw_election_ = false;
};

enum class RequestKind : uint8_t { kWrite, kRead, kReadFromLeader, kReadOfMissingKey, kCas };

std::string DescribeRequestKind(RequestKind kind, const Call& call) {
  const std::string_view name = check::FunctionName(call.function);
  switch (kind) {
    case RequestKind::kReadFromLeader:
      return Concat(name, R"( with "prefer_follower": false)");
    case RequestKind::kReadOfMissingKey:
      return Concat(name, " of a missing key");
    case RequestKind::kWrite:
    case RequestKind::kRead:
    case RequestKind::kCas:
      break;
  }
  return std::string(name);
}

struct RequestCase {
  RequestKind kind = RequestKind::kWrite;
  std::string node;
  const Call* call = nullptr;  // the latest attempt
};

// Returns one warning per kind of ignored request. A node that ignores plain reads gets no extra
// warnings for other reads.
std::vector<std::string> FormatIgnoredRequests(const std::vector<RequestCase>& ignored_cases,
                                               Duration timeout) {
  std::set<RequestKind> reported_kinds;
  std::set<std::string> nodes_ignoring_reads;
  std::vector<std::string> warnings;
  for (const auto& [kind, node, call] : ignored_cases) {
    if (call->IsRead() && nodes_ignoring_reads.contains(node)) continue;
    if (kind == RequestKind::kRead) nodes_ignoring_reads.insert(node);
    if (!reported_kinds.insert(kind).second) continue;
    warnings.push_back(
        Concat(node == call->leader ? "the leader " : "the follower ", node, " twice left a ",
               DescribeRequestKind(kind, *call), " unanswered for ", FormatSeconds(timeout),
               ", although there was no fault. Serve it, forward it, or answer with an error.\n",
               workload::FormatExchange("the request", *call)));
  }
  return warnings;
}

}  // namespace

DroppedRequestFinder::DroppedRequestFinder(const RunOptions& options, Trial* trial,
                                           ClientPool* pool, workload::Probes* probes)
    : options_(options),
      trial_(*trial),
      pool_(*pool),
      probes_(*probes),
      reply_timeout_(std::max(options.hold_duration, pool->timeout() * 4)),
      existing_key_(std::ranges::find_if(trial->clients().calls(), &Call::succeeded)->key()) {}

Client* DroppedRequestFinder::NewClient() {
  Client* const client = trial_.clients().AddClient();
  if (probes_.needs_tokens()) client->session_token = json::Json::Object();
  return client;
}

const Call& DroppedRequestFinder::SendRequest(Client* client, const std::string& node,
                                              const workload::Request& request) {
  return trial_.clients().SendRequest(client, node, request, workload::kNoTimeout);
}

std::string DroppedRequestFinder::AwaitLeader() {
  return probes_.AwaitLeader(trial_.transport().node_names(), options_.ElectionTimeout());
}

std::vector<std::string> DroppedRequestFinder::FollowersOf(const std::string& leader) const {
  std::vector<std::string> followers = trial_.transport().node_names();
  std::erase(followers, leader);
  return followers;
}

// --- A read at a follower that is behind ---

// Checks whether a follower drops a read while the write that the read needs is delayed. Tries a
// short delay first, and then one longer than the follower's read timeout.
std::string DroppedRequestFinder::FindDroppedRead() {
  for (Duration hold_duration : {Duration::Millis(30), options_.hold_duration}) {
    int drop_count = 0;
    for (int i = 0; i < kMaxAttempts; ++i) {
      Attempt attempt = ReadAtLaggingFollower(&hold_duration);
      if (attempt.result == Attempt::Result::kCannotTell || trial_.is_over()) return "";
      if (attempt.result == Attempt::Result::kAnswered) break;
      if (attempt.result == Attempt::Result::kDropped && ++drop_count == kDropsToReport) {
        return std::move(attempt.error);
      }
    }
  }
  return "";
}

DroppedRequestFinder::Attempt DroppedRequestFinder::ReadAtLaggingFollower(Duration* hold_duration) {
  using Result = Attempt::Result;
  const std::string leader = AwaitLeader();
  if (leader.empty()) return {Result::kCannotTell};
  const std::string follower = FollowersOf(leader).back();
  cluster::World& world = trial_.transport().world();
  FollowerObserver observer(&trial_, leader);
  world.Inject(cluster::Hold{{leader, follower}}).IgnoreError();  // faults of links cannot fail
  Client* const client = NewClient();
  const Call& write =
      SendRequest(client, leader, {Function::kWrite, pool_.NewKey(), pool_.NewValue()});
  observer.RunUntil([&] { return !write.is_pending(); }, reply_timeout_);
  if (!write.succeeded) {
    world.Inject(cluster::Release{}).IgnoreError();
    return {observer.saw_election() ? Result::kElection : Result::kCannotTell};
  }

  // If the follower sends anything, release the leader's delayed messages early. The follower may
  // be asking the leader, and may time out soon.
  bool follower_sent = false, forwarded_key = false;
  observer.on_send = [&, key = write.key().ToMessageText()](const std::string& node,
                                                            std::string_view line) {
    follower_sent = follower_sent || node == follower;
    forwarded_key = forwarded_key || (node == follower && line.contains(key));
  };
  const Call& read = SendRequest(client, follower, {Function::kRywRead, write.key()});
  observer.RunUntil([&] { return !read.is_pending() || forwarded_key; },
                    std::min(*hold_duration, pool_.timeout()));
  observer.RunUntil([&] { return !read.is_pending() || follower_sent; },
                    read.invoked_at + *hold_duration - trial_.Now());
  observer.on_send = nullptr;
  world.Inject(cluster::Release{}).IgnoreError();
  const Duration held_for = trial_.Now() - read.invoked_at;
  if (observer.saw_election()) *hold_duration = held_for * 2 / 3;
  if (!read.is_pending()) return {Result::kAnswered};

  // Probe the follower with a read, not a write. A new log entry could unblock the stuck read and
  // hide the bug.
  const Call& later_read = SendRequest(NewClient(), follower, {Function::kRywRead, existing_key_});
  observer.RunUntil([&] { return !read.is_pending() || !later_read.is_pending(); }, reply_timeout_);
  if (later_read.succeeded) observer.RunUntil([&] { return !read.is_pending(); }, reply_timeout_);
  if (!read.is_pending()) return {Result::kAnswered};
  if (observer.saw_election()) return {Result::kElection};
  if (!later_read.succeeded) return {Result::kCannotTell};
  return {Result::kDropped,
          Concat(follower, " never answered a ryw_read for which it was behind.\n",
                 "The messages from ", leader, " to ", follower, " were held for ",
                 held_for.ToMillis(), " ms after the read, and none was lost. ", follower,
                 " then served another read, but left this one unanswered for ",
                 FormatSeconds(reply_timeout_), " (--hold). A repeat ended the same way.\n",
                 workload::FormatExchange("the read", read),
                 forwarded_key
                     ? Concat(follower, " passed the read on, but no answer reached the client.")
                     : "A follower that is behind must wait for the write, ask the leader, or "
                       "answer with an error.")};
}

// --- Each kind of request ---

std::vector<std::string> DroppedRequestFinder::FindIgnoredRequests() {
  using Kind = RequestKind;
  const Function read_function = ReadFunctionOf(trial_.workload());
  const auto request_for = [&](Kind kind) -> workload::Request {
    switch (kind) {
      case Kind::kWrite:
        return {Function::kWrite, pool_.NewKey(), pool_.NewValue()};
      case Kind::kCas:
        return {Function::kCas, existing_key_, pool_.NewValue(), pool_.NewValue()};
      case Kind::kReadOfMissingKey:
        return {read_function, pool_.NewKey()};
      case Kind::kRead:
      case Kind::kReadFromLeader:
        break;
    }
    return {
        .function = read_function, .key = existing_key_, .prefer_follower = kind == Kind::kRead};
  };
  std::vector<RequestCase> pending_cases;
  for (int i = 0, drop_count = 0; i < kMaxAttempts; ++i) {
    const std::string leader = AwaitLeader();
    if (leader.empty()) break;
    if (i == 0) {
      std::vector<std::string> nodes = FollowersOf(leader);
      nodes.resize(std::min<size_t>(nodes.size(), 2));
      nodes.push_back(leader);
      for (const Kind kind :
           {Kind::kWrite, Kind::kRead, Kind::kReadOfMissingKey,
            read_function == Function::kRead ? Kind::kCas : Kind::kReadFromLeader}) {
        for (const std::string& node : nodes) pending_cases.push_back({kind, node});
      }
    }
    FollowerObserver observer(&trial_, leader);
    for (RequestCase& request_case : pending_cases) {
      request_case.call =
          &SendRequest(NewClient(), request_case.node, request_for(request_case.kind));
    }
    const auto is_answered = [](const RequestCase& request_case) {
      return !request_case.call->is_pending();
    };
    observer.RunUntil([&] { return std::ranges::all_of(pending_cases, is_answered); },
                      reply_timeout_);
    std::erase_if(pending_cases, is_answered);
    if (pending_cases.empty() || trial_.is_over()) break;
    if (!observer.saw_election() && ++drop_count == kDropsToReport) {
      return FormatIgnoredRequests(pending_cases, reply_timeout_);
    }
  }
  return {};
}

}  // namespace tidemark::run
