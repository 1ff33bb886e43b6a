// One read replica, r1, whose upstreams the test plays. They answer the replica's own requests by
// themselves, and leave the forwarded ones to the test. The replica steps only at an input or at
// its deadline, so a forgotten wake-up shows as a late reply.
#ifndef TIDEMARK_NODE_REPLICA_SCRIPTED_FIXTURE_H_
#define TIDEMARK_NODE_REPLICA_SCRIPTED_FIXTURE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "node/replica/replica.h"

namespace tidemark::replica::scripted {

using protocol::ChangesRequest;
using protocol::ClientRequest;
using protocol::Error;
using protocol::ErrorCode;
using protocol::FeedRequest;
using protocol::IfBehind;
using protocol::ReadBounds;
using protocol::Reason;
using protocol::ReplyBody;
using protocol::RequestBody;
using Token = std::optional<protocol::Session>;

constexpr Duration Ms(int64_t ms) { return Duration::Millis(ms); }
// A position in the upstreams' history, and one in a history that was lost.
constexpr protocol::Session At(uint64_t index) { return {7, index, 1, 11}; }
constexpr protocol::Session LostAt(uint64_t index) { return {7, index, 1, 12}; }

std::string Quoted(const std::string& text);
protocol::RywReadRequest Get(const std::string& key, const ReadBounds& bounds = {},
                             std::optional<Duration> max_wait = {});
protocol::WriteRequest Put(const std::string& value = "1");
// Watches the keys that begin with "x".
ChangesRequest Poll(const Token& since, int64_t wait_ms, const ReadBounds& bounds = {});
Error Unavailable(Reason reason);
// An upstream's page up to `last`, with a write of "x" at each of `indexes`.
protocol::ChangesOk ChangesUpTo(uint64_t last, const std::vector<uint64_t>& indexes = {},
                                bool complete = true);
::testing::AssertionResult Has(const std::string& text, const std::string& part);

// What a replica sends. A check is a linearizable read, and a probe has the copy's position judged.
enum Kind { kStatus, kPing, kCheck, kProbe, kSubscribe, kCredit, kQuestion, kReport, kForward };

struct Sent {
  Kind kind;
  Time at;
  std::string upstream;
  ConnectionId connection;
  ClientRequest request;

  const FeedRequest& feed() const { return std::get<FeedRequest>(request.body); }
  const ChangesRequest& poll() const { return std::get<ChangesRequest>(request.body); }
};

// How an upstream behaves.
struct Script {
  protocol::StatusOk status{.cluster = ClusterId(7), .leader = "n1", .knows_level = 3};
  protocol::FreshnessOk freshness{.age = Duration(), .level = 3, .leader = "n1", .confirmed = true};
  Duration round_trip;
  bool down = false;  // it refuses new connections
  bool hangs = false;
  std::set<Kind> ignores;
  std::map<Kind, ReplyBody> replies;  // in place of the usual ones
};

class Fixture : public ::testing::Test {
 protected:
  Fixture();
  ~Fixture() override;

  // Starts a new replica with `options_`. If its upstream works, it loads "x" = 0 at index 10.
  void Start();
  // The same with upstreams that work again.
  void StartAnew();
  void Give(Input input);
  void GiveTogether(std::vector<Input> inputs);
  void Advance(int64_t ms);
  bool AdvanceUntil(const std::function<bool()>& done, int64_t ms = 100'000);
  // Times count from here, and what was sent before is not listed.
  void Mark();
  int64_t Elapsed() const { return (now_ - mark_).ToMillis(); }

  // --- Clients ---

  // Returns the number of the request.
  int64_t Send(RequestBody body, const Token& token = {}, const std::string& client = "c1");
  int64_t SendWhole(ClientRequest request);
  // Waits until the request is answered or another one is forwarded. Returns a text such as
  // "0 after 20", "stale after 500" or "forwarded after 0".
  std::string Outcome(int64_t number);
  // Marks the time, sends the request, and returns its outcome.
  std::string Try(RequestBody body, const Token& token = {});
  // The reply in short: a value, an error's reason or code, or "open".
  std::string Result(int64_t number) const;
  // The reply to the last request.
  const protocol::Reply& reply() const { return replies_.at(last_request_); }
  const Error& error() const { return std::get<Error>(reply().body); }

  // --- Upstreams ---

  // Feeds the next entry, which writes `key`.
  void Push(const std::string& key, const std::string& value = "1");
  void Feed(ReplyBody body);
  void Answer(const Sent& sent, ReplyBody body, const Token& session = {});
  void AnswerAsUsual(const Sent& sent);
  void Break(const Sent& sent) { Give(ConnectionLost{sent.connection, "reset"}); }
  // It breaks its connections, and refuses new ones.
  void Kill(const std::string& upstream);
  // It answers, but cannot show that it is fresh, and reaches no leader.
  void CutOff(const std::string& upstream);

  // --- What the replica has done ---

  Sent Last(Kind kind) const;
  // Since the mark, to this upstream or to any.
  std::vector<Sent> All(Kind kind, const std::string& upstream = "") const;
  // The same as a text such as "a@0 b@250".
  std::string Times(Kind kind, const std::string& upstream = "") const;
  // Waits until the next one is sent, and returns it as such a text, or "never".
  std::string Next(Kind kind, int64_t ms = 100'000);
  // Waits for the next event, and returns a text such as "1500: the upstream a does not answer".
  std::string NextEvent(int64_t ms = 100'000);
  int ConnectionsTo(const std::string& upstream) const;
  Statistics statistics() const { return replica_->statistics(now_); }
  // Such as "behind=2 stale=1".
  std::string ForwardReasons() const;
  std::string WhyNotReady(const ReadBounds& bounds = {Ms(1'000)}) const;

  Options options_{.name = "r1", .upstreams = {"a"}};
  uint64_t seed_ = 1;
  std::map<std::string, Script> scripts_;
  // For an upstream that is a load balancer: the servers of its next connections. The last one
  // stays.
  std::map<std::string, std::vector<std::string>> balancers_;
  protocol::FeedHeader header_{.terms = {At(1)}};
  uint64_t upstream_index_ = 10;  // beyond the copy, it makes the feed lag

  Time now_ = Time() + Ms(1'000'000);
  std::unique_ptr<Replica> replica_;
  std::map<int64_t, protocol::Reply> replies_;
  int64_t last_request_ = 0;
  std::vector<Event> events_;
  size_t discarded_ = 0;

 private:
  void Step(std::vector<Input> inputs);
  void Take(UpstreamRequest&& request);
  UpstreamReply UsualAnswer(const Sent& sent);

  Time mark_;
  Time deadline_;
  std::multimap<Time, Input> under_way_;
  std::map<ConnectionId, std::string> connections_;
  std::vector<Sent> sent_;
  size_t sent_at_mark_ = 0;
  std::map<Kind, size_t> counts_;
  size_t forwards_seen_ = 0;
  size_t events_seen_ = 0;
};

}  // namespace tidemark::replica::scripted

#endif  // TIDEMARK_NODE_REPLICA_SCRIPTED_FIXTURE_H_
