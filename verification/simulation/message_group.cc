#include "verification/simulation/message_group.h"

#include <variant>

namespace tidemark::simulation {
namespace {

struct RaftBodyGroup {
  MessageGroup operator()(const raft::AppendEntries&) const { return kAppends; }
  MessageGroup operator()(const raft::CommitNotice&) const { return kAppends; }
  MessageGroup operator()(const raft::TimeoutNow&) const { return kAppends; }
  MessageGroup operator()(const raft::Ping&) const { return kAppends; }
  MessageGroup operator()(const raft::Pong&) const { return kAppendReplies; }
  MessageGroup operator()(const raft::AppendReply&) const { return kAppendReplies; }
  MessageGroup operator()(const raft::InstallSnapshot&) const { return kSnapshotChunks; }
  MessageGroup operator()(const raft::InstallReply&) const { return kSnapshotReplies; }
  MessageGroup operator()(const raft::RequestVote&) const { return kVoteRequests; }
  MessageGroup operator()(const raft::RequestBootstrap&) const { return kVoteRequests; }
  MessageGroup operator()(const raft::Vote&) const { return kVotes; }
  MessageGroup operator()(const raft::BootstrapWanted&) const { return kOtherMessages; }
  MessageGroup operator()(const raft::WrongIncarnation&) const { return kOtherMessages; }
  MessageGroup operator()(const raft::WrongCluster&) const { return kOtherMessages; }
  MessageGroup operator()(const raft::NewerTerm&) const { return kAppendReplies; }
  MessageGroup operator()(const raft::UnlistedNotice&) const { return kOtherMessages; }
  MessageGroup operator()(const raft::RollbackNotice&) const { return kOtherMessages; }
  MessageGroup operator()(const raft::RemovalNotice&) const { return kOtherMessages; }
};

struct BodyGroup {
  MessageGroup operator()(const raft::Body& body) const {
    return std::visit(RaftBodyGroup(), body);
  }
  MessageGroup operator()(const server::PeerRequest&) const { return kPeerRequests; }
  MessageGroup operator()(const server::PeerReply&) const { return kPeerReplies; }
  MessageGroup operator()(const server::StateHash&) const { return kStateHashes; }
};

}  // namespace

MessageGroup GroupOf(const server::PeerMessage& message) {
  return std::visit(BodyGroup(), message.body);
}

}  // namespace tidemark::simulation
