// A cluster whose clients use sessions, for several tests.
#ifndef TIDEMARK_NODE_SERVER_TESTING_SESSIONS_H_
#define TIDEMARK_NODE_SERVER_TESTING_SESSIONS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/server/testing/cluster.h"
#include "protocol/command.h"
#include "protocol/requests.h"

namespace tidemark::server::testing {

// Requests, all for the key x.
inline protocol::RequestBody Put(const char* value) {
  return protocol::WriteRequest{protocol::Write{"x", value}, {}};
}
inline protocol::RequestBody PutWithId(const char* value, protocol::WriteId id) {
  return protocol::WriteRequest{protocol::Write{"x", value}, id};
}
inline protocol::RequestBody Get() { return protocol::ReadRequest{"x"}; }
inline protocol::RequestBody RywGet(uint64_t index = 0, bool prefer_follower = true) {
  return protocol::RywReadRequest{"x", Index(index), prefer_follower, {}};
}
inline protocol::RequestBody FateRequestFor(const protocol::TaggedWriteName& name) {
  return protocol::WriteRequest{protocol::Fate{name}, {}};
}

// The result of an `open`.
struct RegisteredClient {
  protocol::LogIndex client_id = 0;
  uint64_t secret = 0;
  protocol::WriteId Id(uint64_t seq, uint64_t first_unanswered = 0) const {
    return {client_id, seq, first_unanswered, secret};
  }
  protocol::TaggedWriteName Name(uint64_t seq) const { return Id(seq).WithTag(); }
};
inline RegisteredClient RegisterClientAt(Cluster* cluster, const NodeId& node) {
  const auto ok = std::get<protocol::OpenOk>(
      cluster->Ask(node, protocol::WriteRequest{protocol::RegisterClient{}, {}}));
  return {ok.client, ok.secret};
}

// Take a reply apart. If it is of another kind, they return nothing, or the error's text.
inline const protocol::Error& AsError(const protocol::ReplyBody& body) {
  static const protocol::Error* const kNoError =
      new protocol::Error{.code = protocol::ErrorCode{0}, .text = "no error"};
  const auto* error = std::get_if<protocol::Error>(&body);
  return error == nullptr ? *kNoError : *error;
}
inline std::string ValueOf(const protocol::ReplyBody& body) {
  if (const auto* ok = std::get_if<protocol::ReadOk>(&body)) return ok->value;
  if (const auto* ok = std::get_if<protocol::RywReadOk>(&body)) return ok->value;
  return "error: " + AsError(body).text;
}
inline uint64_t CommitIndexOf(const protocol::ReplyBody& body) {
  const auto* ok = std::get_if<protocol::WriteOk>(&body);
  return ok == nullptr ? 0 : ok->commit_index.value();
}
inline const protocol::ServedByFollower* ServedByFollowerIn(const protocol::ReplyBody& body) {
  const auto* ok = std::get_if<protocol::RywReadOk>(&body);
  return ok == nullptr ? nullptr : std::get_if<protocol::ServedByFollower>(&ok->served);
}
inline protocol::WriteFate FateIn(const protocol::ReplyBody& body) {
  const auto* ok = std::get_if<protocol::FateOk>(&body);
  return ok == nullptr ? protocol::WriteFate{} : ok->fate;
}

// Three nodes with n1 as the leader, which all have x = "0".
class Sessions : public ::testing::Test {
 protected:
  Sessions() : Sessions(Cluster::Setup{}) {}
  explicit Sessions(Cluster::Setup setup) : cluster_(std::move(setup)) {
    cluster_.Write("n1", "x", "0");
    cluster_.AdvanceTime(200);
  }

  RegisteredClient RegisterClient(const char* node) { return RegisterClientAt(&cluster_, node); }
  void ExpectRefused(const protocol::Reply& reply, protocol::Reason reason) {
    EXPECT_EQ(AsError(reply.body).code, protocol::ErrorCode::kPreconditionFailed)
        << ValueOf(reply.body);
    EXPECT_EQ(AsError(reply.body).reason, reason);
    EXPECT_FALSE(reply.session) << "who is refused must not come to hold this history";
  }
  // Sends every kind of request to every node.
  void ExpectRefusedEverywhere(const protocol::Session& token, protocol::Reason reason) {
    for (const char* node : {"n1", "n2", "n3"}) {
      SCOPED_TRACE(node);
      ExpectRefused(cluster_.AskInSession(node, RywGet(), token), reason);
      ExpectRefused(cluster_.AskInSession(node, RywGet(0, false), token), reason);
      ExpectRefused(cluster_.AskInSession(node, Get(), token), reason);
      ExpectRefused(cluster_.AskInSession(node, Put("7"), token), reason);
    }
  }
  // Cuts off n1, which leads. Only its clients still reach it.
  void CutOffLeader() { cluster_.Partition({{"n1"}, {"n2", "n3"}}); }

  // Waits until n1 has stepped down. Its last entry exists only there.
  void AwaitN1SteppedDown() {
    ASSERT_TRUE(cluster_.AdvanceUntil([&] { return !cluster_.node("n1").raft().is_leader(); }));
  }

  // Returns a made-up token for an entry that only n1 has. After this all nodes are cut off from
  // each other, and there is no leader.
  protocol::Session ForgeTokenForN1OnlyEntry() {
    protocol::Session token = *cluster_.AskInSession("n1", Get()).session;
    cluster_.Partition({{"n1"}, {"n2"}, {"n3"}});
    cluster_.Send("n1", Put("666"));
    AwaitN1SteppedDown();
    token.index = Log("n1").last_index().value();
    return token;
  }

  const raft::Log& Log(const NodeId& node) const { return cluster_.node(node).raft().log(); }
  // Returns the session of a client that has seen the entry at `index` in that node's log.
  protocol::Session TokenAt(const NodeId& node, Index index) const {
    const raft::Log& log = Log(node);
    const raft::Entry& first_entry = *log.At(log.FirstIndexOfTermAt(index));
    const auto* no_op = std::get_if<raft::NoOp>(&first_entry.body);
    const raft::TermStamp stamp =
        no_op == nullptr ? ConfigurationIn(first_entry)->stamp : no_op->stamp;
    return {cluster_.node(node).raft().cluster().value(), index.value(), log.TermAt(index).value(),
            stamp.value()};
  }
  // Returns the id of the last write in n1's log.
  protocol::WriteId LastWriteOfN1() const {
    const raft::Log& log = Log("n1");
    Index index = log.last_index();
    while (!std::holds_alternative<raft::Payload>(log.At(index)->body)) index = index.Prev();
    return kv::WriteIdOf(std::get<raft::Payload>(log.At(index)->body));
  }

  // Waits until n2 or n3 leads, and returns it.
  NodeId AwaitSuccessor() {
    NodeId successor;
    EXPECT_TRUE(cluster_.AdvanceUntil([&] {
      for (const char* node : {"n2", "n3"}) {
        if (cluster_.is_alive(node) && cluster_.node(node).raft().is_leader()) successor = node;
      }
      return !successor.empty();
    }));
    return successor;
  }

  // Records the last catch-up request of n2.
  void RecordCatchUpRequests() {
    cluster_.on_send = [this](const PeerMessage& message) {
      const auto* peer_request = std::get_if<PeerRequest>(&message.body);
      if (peer_request == nullptr || !std::holds_alternative<CatchUpRequest>(peer_request->body)) {
        return;
      }
      if (message.header.from.id == "n2") last_catch_up_request_ = *peer_request;
    };
  }
  // Tells n2, in n1's name, that nothing is committed beyond what n2 has.
  void SendEmptyCatchUpReplyToN2(const PeerRequest& request, bool confirmed) {
    const CatchUpReply reply{cluster_.node("n2").applied_index(),
                             cluster_.node("n2").raft().cluster(), confirmed};
    cluster_.Deliver("n2", PeerMessage{cluster_.node("n1").raft().HeaderFor("n2"),
                                       server::PeerReply{request.boot_id, request.number, reply}});
  }

  Cluster cluster_;
  PeerRequest last_catch_up_request_;
};

}  // namespace tidemark::server::testing

#endif  // TIDEMARK_NODE_SERVER_TESTING_SESSIONS_H_
