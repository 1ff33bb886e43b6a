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
using workload::Seconds;

constexpr int kSilencesThatCount = 2;
constexpr int kMaxSilenceAttempts = 6;

// Observes the followers' outgoing messages during its lifetime. It occupies the network's only
// message hook, so Probes cannot search for the leader meanwhile.
class FollowerWatch {
 public:
  FollowerWatch(Trial* trial, const std::string& leader)
      : trial_(*trial), network_(trial->transport().world().network()) {
    network_.set_tap([this, leader](const cluster::Link& link, std::string_view line) {
      if (link.first == leader || link.first == link.second) return;
      election_ =
          election_ || (link.second != leader && trial_.transport().world().Owns(link.first));
      if (on_send) on_send(link.first, line);
    });
  }
  ~FollowerWatch() { network_.set_tap(nullptr); }
  FollowerWatch(const FollowerWatch&) = delete;
  FollowerWatch& operator=(const FollowerWatch&) = delete;

  // Returns whether a follower has sent to another follower or a service, which suggests an
  // election.
  bool election() const { return election_; }
  // Runs the cluster until `done()`, an election, or the end of `limit`.
  void Until(const std::function<bool()>& done, Duration limit) {
    trial_.Until([&] { return election_ || done(); }, limit);
  }

  std::function<void(const std::string& node, std::string_view line)> on_send;

 private:
  Trial& trial_;
  cluster::Network& network_;
  bool election_ = false;
};

enum class RequestKind : uint8_t { kWrite, kRead, kReadFromLeader, kReadOfMissingKey, kCas };

std::string KindInWords(RequestKind kind, const Call& call) {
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

struct Question {
  RequestKind kind = RequestKind::kWrite;
  std::string node;
  const Call* call = nullptr;  // the latest attempt
};

// Returns one warning per kind of ignored request. A node that ignores plain reads gets no extra
// warnings for other reads.
std::vector<std::string> WarningsAbout(const std::vector<Question>& ignored, Duration patience) {
  std::set<RequestKind> told;
  std::set<std::string> ignore_reads;
  std::vector<std::string> warnings;
  for (const auto& [kind, node, call] : ignored) {
    if (call->IsRead() && ignore_reads.contains(node)) continue;
    if (kind == RequestKind::kRead) ignore_reads.insert(node);
    if (!told.insert(kind).second) continue;
    warnings.push_back(
        Concat(node == call->leader ? "the leader " : "the follower ", node, " twice left a ",
               KindInWords(kind, *call), " unanswered for ", Seconds(patience),
               ", although there was no fault. Serve it, forward it, or answer with an error.\n",
               workload::Exchange("the request", *call)));
  }
  return warnings;
}

}  // namespace

SilenceCheck::SilenceCheck(const Options& options, Trial* trial, ClientPool* pool,
                           workload::Probes* probes)
    : options_(options),
      trial_(*trial),
      pool_(*pool),
      probes_(*probes),
      patience_(std::max(options.hold, pool->timeout() * 4)),
      old_key_(std::ranges::find_if(trial->clients().calls(), &Call::ok)->key()) {}

Client* SilenceCheck::NewClient() {
  Client* const client = trial_.clients().Add();
  if (probes_.needs_tokens()) client->token = json::Json::Object();
  return client;
}

const Call& SilenceCheck::Ask(Client* client, const std::string& node,
                              const workload::Request& request) {
  return trial_.clients().Ask(client, node, request, workload::kNoTimeout);
}

std::string SilenceCheck::AwaitLeader() {
  return probes_.AwaitLeader(trial_.transport().names(), options_.ElectionLimit());
}

std::vector<std::string> SilenceCheck::Followers(const std::string& leader) const {
  std::vector<std::string> followers = trial_.transport().names();
  std::erase(followers, leader);
  return followers;
}

// --- A read at a follower that is behind ---

// Checks whether a follower drops a read while the write that the read needs is delayed. Tries a
// short delay first, and then one longer than the follower's read timeout.
std::string SilenceCheck::FindDroppedRead() {
  for (Duration hold : {Duration::Millis(30), options_.hold}) {
    int silences = 0;
    for (int i = 0; i < kMaxSilenceAttempts; ++i) {
      Attempt attempt = ReadBehind(&hold);
      if (attempt.end == Attempt::End::kCannotTell || trial_.over()) return "";
      if (attempt.end == Attempt::End::kAnswered) break;
      if (attempt.end == Attempt::End::kDropped && ++silences == kSilencesThatCount)
        return std::move(attempt.trouble);
    }
  }
  return "";
}

SilenceCheck::Attempt SilenceCheck::ReadBehind(Duration* hold) {
  using End = Attempt::End;
  const std::string leader = AwaitLeader();
  if (leader.empty()) return {End::kCannotTell};
  const std::string follower = Followers(leader).back();
  cluster::World& world = trial_.transport().world();
  FollowerWatch watch(&trial_, leader);
  world.Inject(cluster::Hold{{leader, follower}}).IgnoreError();  // faults of links cannot fail
  Client* const client = NewClient();
  const Call& write = Ask(client, leader, {Function::kWrite, pool_.NewKey(), pool_.NewValue()});
  watch.Until([&] { return !write.open(); }, patience_);
  if (!write.ok) {
    world.Inject(cluster::Release{}).IgnoreError();
    return {watch.election() ? End::kElection : End::kCannotTell};
  }

  // If the follower sends anything, release the leader's delayed messages early. The follower may
  // be asking the leader, and may time out soon.
  bool spoke = false, passed_key_on = false;
  watch.on_send = [&, key = write.key().Spaced()](const std::string& node, std::string_view line) {
    spoke = spoke || node == follower;
    passed_key_on = passed_key_on || (node == follower && line.find(key) != line.npos);
  };
  const Call& read = Ask(client, follower, {Function::kRywRead, write.key()});
  watch.Until([&] { return !read.open() || passed_key_on; }, std::min(*hold, pool_.timeout()));
  watch.Until([&] { return !read.open() || spoke; }, read.invoked + *hold - trial_.Now());
  watch.on_send = nullptr;
  world.Inject(cluster::Release{}).IgnoreError();
  const Duration held = trial_.Now() - read.invoked;
  if (watch.election()) *hold = held * 2 / 3;
  if (!read.open()) return {End::kAnswered};

  // Probe the follower with a read, not a write. A new log entry could unblock the stuck read and
  // hide the bug.
  const Call& later = Ask(NewClient(), follower, {Function::kRywRead, old_key_});
  watch.Until([&] { return !read.open() || !later.open(); }, patience_);
  if (later.ok) watch.Until([&] { return !read.open(); }, patience_);
  if (!read.open()) return {End::kAnswered};
  if (watch.election()) return {End::kElection};
  if (!later.ok) return {End::kCannotTell};
  return {End::kDropped,
          Concat(follower, " never answered a ryw_read for which it was behind.\n",
                 "The messages from ", leader, " to ", follower, " were held for ", held.ToMillis(),
                 " ms after the read, and none was lost. ", follower,
                 " then served another read, but left this one unanswered for ", Seconds(patience_),
                 " (--hold). A repeat ended the same way.\n", workload::Exchange("the read", read),
                 passed_key_on
                     ? Concat(follower, " passed the read on, but no answer reached the client.")
                     : "A follower that is behind must wait for the write, ask the leader, or "
                       "answer with an error.")};
}

// --- Each kind of request ---

std::vector<std::string> SilenceCheck::FindIgnoredRequests() {
  using Kind = RequestKind;
  const Function read = ReadOf(trial_.workload());
  const auto request_for = [&](Kind kind) -> workload::Request {
    switch (kind) {
      case Kind::kWrite:
        return {Function::kWrite, pool_.NewKey(), pool_.NewValue()};
      case Kind::kCas:
        return {Function::kCas, old_key_, pool_.NewValue(), pool_.NewValue()};
      case Kind::kReadOfMissingKey:
        return {read, pool_.NewKey()};
      case Kind::kRead:
      case Kind::kReadFromLeader:
        break;
    }
    return {.function = read, .key = old_key_, .prefer_follower = kind == Kind::kRead};
  };
  std::vector<Question> open;
  for (int i = 0, silences = 0; i < kMaxSilenceAttempts; ++i) {
    const std::string leader = AwaitLeader();
    if (leader.empty()) break;
    if (i == 0) {
      std::vector<std::string> nodes = Followers(leader);
      nodes.resize(std::min<size_t>(nodes.size(), 2));
      nodes.push_back(leader);
      for (const Kind kind : {Kind::kWrite, Kind::kRead, Kind::kReadOfMissingKey,
                              read == Function::kRead ? Kind::kCas : Kind::kReadFromLeader}) {
        for (const std::string& node : nodes) open.push_back({kind, node});
      }
    }
    FollowerWatch watch(&trial_, leader);
    for (Question& one : open) one.call = &Ask(NewClient(), one.node, request_for(one.kind));
    const auto answered = [](const Question& one) { return !one.call->open(); };
    watch.Until([&] { return std::ranges::all_of(open, answered); }, patience_);
    std::erase_if(open, answered);
    if (open.empty() || trial_.over()) break;
    if (!watch.election() && ++silences == kSilencesThatCount)
      return WarningsAbout(open, patience_);
  }
  return {};
}

}  // namespace tidemark::run
