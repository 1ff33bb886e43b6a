// What the tests of read replicas have in common.
#ifndef TIDEMARK_NODE_REPLICA_TESTING_REPLICA_FIXTURE_H_
#define TIDEMARK_NODE_REPLICA_TESTING_REPLICA_FIXTURE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "gtest/gtest.h"
#include "node/replica/testing/fleet.h"
#include "node/server/testing/queries.h"

namespace tidemark::replica::testing {

using server::testing::AsError;
using server::testing::ChangesIn;
using server::testing::ChangesOf;
using server::testing::Listed;
using server::testing::Text;
using server::testing::Within;

inline protocol::RywReadRequest ReadOf(const std::string& key,
                                       const protocol::ReadBounds& bounds = {}) {
  return {.key = Text(key), .prefer_follower = true, .bounds = bounds};
}
inline protocol::WriteRequest WriteOf(const std::string& key, const std::string& value) {
  return {protocol::Write{Text(key), value}};
}

inline std::string LongText(size_t bytes) { return Text(std::string(bytes, 'v')); }

// Whether it is a replica's question about freshness on its feed.
inline bool IsQuery(const protocol::ClientRequest& request) {
  const auto* const feed = std::get_if<protocol::FeedRequest>(&request.body);
  return feed != nullptr && feed->kind == protocol::FeedRequest::Kind::kFreshness &&
         feed->reports.empty();
}

template <typename Body>
bool Is(const protocol::Reply& reply) {
  return std::holds_alternative<Body>(reply.body);
}

// Returns the name of the node or replica that has served a read, or the text of an error.
inline std::string ServerOf(const protocol::Reply& reply) {
  const auto of = [&](const auto& body) -> std::string {
    const auto name = [](const auto& served) { return served.served_by; };
    if constexpr (requires { body.served.index(); }) return std::visit(name, body.served);
    const protocol::Error& error = AsError(reply.body);
    return error.served ? std::visit(name, *error.served) : error.text;
  };
  return std::visit(of, reply.body);
}

inline ::testing::AssertionResult Has(const std::string& text, const std::string& part) {
  if (text.find(part) != std::string::npos) return ::testing::AssertionSuccess();
  return ::testing::AssertionFailure() << "\"" << part << "\" is not in: " << text;
}

// Three nodes with n1 as the leader, which all have "x" = 0.
class ReplicaFixture : public ::testing::Test {
 protected:
  using Ends = Fleet::Ends;
  using Token = std::optional<protocol::Session>;

  explicit ReplicaFixture(Fleet::Cluster::Setup setup = {})
      : cluster_(fleet_.AddCluster(std::move(setup))) {
    Set("x", "0");
    fleet_.Advance(200);
  }

  // Starts a replica, and waits until it is ready.
  void StartReady(const Options& options) {
    fleet_.Start(options);
    ASSERT_TRUE(AwaitReady(options.name)) << fleet_.log(options.name);
  }
  // Returns why the replica is not ready for the usual bound, or an empty text.
  std::string WhyNotReady(const NodeId& name, const protocol::ReadBounds& bounds = Within(1'000)) {
    return fleet_.replica(name).WhyNotReady(bounds, fleet_.now()).value_or("");
  }
  bool AwaitReady(const NodeId& name) {
    return fleet_.AdvanceUntil([&] { return WhyNotReady(name).empty(); });
  }
  bool AwaitCovered(const NodeId& name, const protocol::Session& token, int64_t ms = 30'000) {
    return fleet_.AdvanceUntil([&] { return CopyOf(name) && CopyOf(name)->Covers(token); }, ms);
  }
  bool AwaitUpstream(const NodeId& name, const NodeId& upstream, int64_t ms = 30'000) {
    return fleet_.AdvanceUntil([&] { return StatisticsOf(name).upstream == upstream; }, ms);
  }
  const Copy* CopyOf(const NodeId& name) const { return fleet_.replica(name).copy(); }
  Statistics StatisticsOf(const NodeId& name) const {
    return fleet_.replica(name).statistics(fleet_.now());
  }

  // All requests are in a session, which has seen `token`.
  int64_t Send(const NodeId& name, protocol::RequestBody body, const Token& token = {}) {
    return fleet_.Send(name, {{.in_session = true}, std::move(body), token});
  }
  protocol::Reply Await(int64_t number, int64_t ms = 30'000) {
    fleet_.AdvanceUntil([&] { return fleet_.Answer(number) != nullptr; }, ms);
    const protocol::Reply* const reply = fleet_.Answer(number);
    return reply != nullptr ? *reply
                            : protocol::Reply{.body = protocol::Error{.text = "no answer"}};
  }
  protocol::Reply Ask(const NodeId& name, protocol::RequestBody body, const Token& token = {}) {
    return Await(Send(name, std::move(body), token));
  }
  // Lets no time pass.
  protocol::Reply AskNow(const NodeId& name, protocol::RequestBody body, const Token& token = {}) {
    return Await(Send(name, std::move(body), token), 0);
  }
  protocol::Session Set(const std::string& key, const std::string& value, const NodeId& at = "n1") {
    const protocol::Reply reply = Ask(at, WriteOf(key, value));
    EXPECT_TRUE(reply.session) << Listed(reply.body);
    return reply.session.value_or(protocol::Session());
  }

  // No page arrives at a replica, nor what comes after it.
  void HoldPages() {
    fleet_.holds = [](const Ends&, const protocol::Reply& reply) {
      return Is<protocol::FeedOk>(reply);
    };
  }
  void KillNodes() {
    for (const char* node : {"n1", "n2", "n3"}) fleet_.Kill(node);
  }
  void Restore(const Fleet::Cluster::Copy& disks) {
    KillNodes();
    cluster_.RestoreDisks(disks);
  }

  Fleet fleet_;
  Fleet::Cluster& cluster_;
};

}  // namespace tidemark::replica::testing

#endif  // TIDEMARK_NODE_REPLICA_TESTING_REPLICA_FIXTURE_H_
