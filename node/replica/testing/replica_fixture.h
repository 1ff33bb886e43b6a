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
using server::testing::ChangesRequestFor;
using server::testing::FormatItems;
using server::testing::JsonString;
using server::testing::StalenessWithin;

inline protocol::RywReadRequest ReadOf(const std::string& key,
                                       const protocol::ReadBounds& bounds = {}) {
  return {.key = JsonString(key), .prefer_follower = true, .bounds = bounds};
}
inline protocol::WriteRequest WriteOf(const std::string& key, const std::string& value) {
  return {protocol::Write{JsonString(key), value}};
}

inline std::string LongText(size_t bytes) { return JsonString(std::string(bytes, 'v')); }

// Whether it is a replica's question about freshness on its feed.
inline bool IsFreshnessQuery(const protocol::ClientRequest& request) {
  const auto* const feed = std::get_if<protocol::FeedRequest>(&request.body);
  return feed != nullptr && feed->kind == protocol::FeedRequest::Kind::kFreshness &&
         feed->reports.empty();
}

template <typename Body>
bool Is(const protocol::Reply& reply) {
  return std::holds_alternative<Body>(reply.body);
}

// Returns the name of the node or replica that has served a read, or the text of an error.
inline std::string ServedBy(const protocol::Reply& reply) {
  const auto served_by_of = [&](const auto& body) -> std::string {
    const auto name = [](const auto& served) { return served.served_by; };
    if constexpr (requires { body.served.index(); }) return std::visit(name, body.served);
    const protocol::Error& error = AsError(reply.body);
    return error.served ? std::visit(name, *error.served) : error.text;
  };
  return std::visit(served_by_of, reply.body);
}

inline ::testing::AssertionResult HasSubstring(const std::string& text, const std::string& part) {
  if (text.contains(part)) return ::testing::AssertionSuccess();
  return ::testing::AssertionFailure() << "\"" << part << "\" is not in: " << text;
}

// Three nodes with n1 as the leader, which all have "x" = 0.
class ReplicaFixture : public ::testing::Test {
 protected:
  using ConnectionEnds = Fleet::ConnectionEnds;
  using Token = std::optional<protocol::Session>;

  explicit ReplicaFixture(Fleet::Cluster::Setup setup = {})
      : cluster_(fleet_.AddCluster(std::move(setup))) {
    Set("x", "0");
    fleet_.Advance(200);
  }

  // Starts a replica, and waits until it is ready.
  void StartAndAwaitReady(const Options& options) {
    fleet_.Start(options);
    ASSERT_TRUE(AwaitReady(options.name)) << fleet_.log(options.name);
  }
  // Returns why the replica is not ready for the usual bound, or an empty text.
  std::string NotReadyReason(const NodeId& name,
                             const protocol::ReadBounds& bounds = StalenessWithin(1'000)) {
    return fleet_.replica(name).NotReadyReason(bounds, fleet_.now()).value_or("");
  }
  bool AwaitReady(const NodeId& name) {
    return fleet_.AdvanceUntil([&] { return NotReadyReason(name).empty(); });
  }
  bool AwaitCopyIncludes(const NodeId& name, const protocol::Session& token, int64_t ms = 30'000) {
    return fleet_.AdvanceUntil([&] { return CopyOf(name) && CopyOf(name)->Includes(token); }, ms);
  }
  bool AwaitUpstream(const NodeId& name, const NodeId& upstream, int64_t ms = 30'000) {
    return fleet_.AdvanceUntil([&] { return StatisticsOf(name).upstream == upstream; }, ms);
  }
  const LocalCopy* CopyOf(const NodeId& name) const { return fleet_.replica(name).copy(); }
  Statistics StatisticsOf(const NodeId& name) const {
    return fleet_.replica(name).statistics(fleet_.now());
  }

  // All requests are in a session, which has seen `token`.
  int64_t Send(const NodeId& name, protocol::RequestBody body, const Token& token = {}) {
    return fleet_.Send(name, {{.has_session = true}, std::move(body), token});
  }
  protocol::Reply AwaitReply(int64_t request_id, int64_t ms = 30'000) {
    fleet_.AdvanceUntil([&] { return fleet_.FindReply(request_id) != nullptr; }, ms);
    const protocol::Reply* const reply = fleet_.FindReply(request_id);
    return reply != nullptr ? *reply
                            : protocol::Reply{.body = protocol::Error{.text = "no answer"}};
  }
  protocol::Reply Ask(const NodeId& name, protocol::RequestBody body, const Token& token = {}) {
    return AwaitReply(Send(name, std::move(body), token));
  }
  // Lets no time pass.
  protocol::Reply AskNow(const NodeId& name, protocol::RequestBody body, const Token& token = {}) {
    return AwaitReply(Send(name, std::move(body), token), 0);
  }
  protocol::Session Set(const std::string& key, const std::string& value,
                        const NodeId& node = "n1") {
    const protocol::Reply reply = Ask(node, WriteOf(key, value));
    EXPECT_TRUE(reply.session) << FormatItems(reply.body);
    return reply.session.value_or(protocol::Session());
  }

  // No page arrives at a replica, nor what comes after it.
  void HoldPages() {
    fleet_.should_hold_reply = [](const ConnectionEnds&, const protocol::Reply& reply) {
      return Is<protocol::FeedOk>(reply);
    };
  }
  void KillNodes() {
    for (const char* node : {"n1", "n2", "n3"}) fleet_.Kill(node);
  }
  void Restore(const Fleet::Cluster::DiskCopies& disks) {
    KillNodes();
    cluster_.RestoreDisks(disks);
  }

  Fleet fleet_;
  Fleet::Cluster& cluster_;
};

}  // namespace tidemark::replica::testing

#endif  // TIDEMARK_NODE_REPLICA_TESTING_REPLICA_FIXTURE_H_
