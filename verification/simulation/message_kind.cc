#include "verification/simulation/message_kind.h"

namespace tidemark::simulation {
namespace {

struct KindOfPeerRequest {
  MessageKind operator()(const server::ForwardWrite&) const { return MessageKind::kForwardWrite; }
  MessageKind operator()(const server::ForwardRead&) const { return MessageKind::kForwardRead; }
  MessageKind operator()(const server::ReadIndexRequest&) const {
    return MessageKind::kReadIndexRequest;
  }
  MessageKind operator()(const server::CatchUpRequest&) const {
    return MessageKind::kCatchUpRequest;
  }
  MessageKind operator()(const server::ForwardTransfer&) const {
    return MessageKind::kForwardTransfer;
  }
};

struct KindOfPeerReply {
  MessageKind operator()(const protocol::ApplyResult&) const { return MessageKind::kApplied; }
  MessageKind operator()(const server::ReadAnswer&) const { return MessageKind::kReadServed; }
  MessageKind operator()(const server::ReadRefusal&) const { return MessageKind::kReadRefused; }
  MessageKind operator()(const server::ReadIndexReply&) const {
    return MessageKind::kReadIndexReply;
  }
  MessageKind operator()(const server::CatchUpReply&) const { return MessageKind::kCatchUpReply; }
  MessageKind operator()(const server::NotLeader&) const { return MessageKind::kNotLeader; }
  MessageKind operator()(const server::CannotAppend&) const { return MessageKind::kNoRoom; }
  MessageKind operator()(const server::TransferRefused&) const {
    return MessageKind::kTransferRefused;
  }
};

struct KindOfRaft {
  MessageKind operator()(const raft::RequestVote& request) const {
    return request.election_kind == raft::ElectionKind::kPreVote ? MessageKind::kPreVote
                                                                 : MessageKind::kRequestVote;
  }
  MessageKind operator()(const raft::RequestBootstrap&) const {
    return MessageKind::kRequestBootstrap;
  }
  MessageKind operator()(const raft::Vote& vote) const {
    return vote.granted ? MessageKind::kVoteGranted : MessageKind::kVoteRefused;
  }
  MessageKind operator()(const raft::AppendEntries& append) const {
    return append.entries.empty() ? MessageKind::kHeartbeat : MessageKind::kAppendEntries;
  }
  MessageKind operator()(const raft::AppendReply& reply) const {
    return std::holds_alternative<raft::AppendAccepted>(reply.result) ? MessageKind::kAppended
                                                                      : MessageKind::kConflict;
  }
  MessageKind operator()(const raft::CommitNotice&) const { return MessageKind::kCommitNotice; }
  MessageKind operator()(const raft::BootstrapWanted&) const {
    return MessageKind::kBootstrapWanted;
  }
  MessageKind operator()(const raft::WrongIncarnation&) const {
    return MessageKind::kWrongIncarnation;
  }
  MessageKind operator()(const raft::WrongCluster&) const { return MessageKind::kWrongCluster; }
  MessageKind operator()(const raft::InstallSnapshot& install) const {
    return install.chunk.bytes.empty() ? MessageKind::kSnapshotProbe : MessageKind::kSnapshotChunk;
  }
  MessageKind operator()(const raft::InstallReply&) const { return MessageKind::kInstallReply; }
  MessageKind operator()(const raft::NewerTerm&) const { return MessageKind::kNewerTerm; }
  MessageKind operator()(const raft::UnlistedNotice&) const { return MessageKind::kUnlisted; }
  MessageKind operator()(const raft::RollbackNotice&) const { return MessageKind::kRollback; }
  MessageKind operator()(const raft::TimeoutNow&) const { return MessageKind::kTimeoutNow; }
  MessageKind operator()(const raft::RemovalNotice&) const { return MessageKind::kRemoved; }
  MessageKind operator()(const raft::Ping&) const { return MessageKind::kPing; }
  MessageKind operator()(const raft::Pong&) const { return MessageKind::kPong; }
};

struct KindOfBody {
  MessageKind operator()(const raft::Body& body) const { return std::visit(KindOfRaft(), body); }
  MessageKind operator()(const server::PeerRequest& peer_request) const {
    return std::visit(KindOfPeerRequest(), peer_request.body);
  }
  MessageKind operator()(const server::PeerReply& reply) const {
    return std::visit(KindOfPeerReply(), reply.result);
  }
  MessageKind operator()(const server::StateHash&) const { return MessageKind::kStateHash; }
};

struct TermOfRaft {
  using Term = std::optional<tidemark::Term>;
  Term operator()(const auto& body) const { return body.term; }
  Term operator()(const raft::BootstrapWanted&) const { return std::nullopt; }
  Term operator()(const raft::WrongIncarnation&) const { return std::nullopt; }
  Term operator()(const raft::WrongCluster&) const { return std::nullopt; }
  Term operator()(const raft::RemovalNotice&) const { return std::nullopt; }
};

}  // namespace

MessageKind KindOf(const server::PeerMessage& message) {
  return std::visit(KindOfBody(), message.body);
}

std::optional<Term> TermOf(const server::PeerMessage& message) {
  const auto* body = std::get_if<raft::Body>(&message.body);
  return body == nullptr ? std::nullopt : std::visit(TermOfRaft(), *body);
}

const char* NameOf(MessageKind kind) {
  static constexpr const char* kNames[] = {
      "pre-vote request",
      "vote request",
      "bootstrap request",
      "vote granted",
      "vote refused",
      "heartbeat",
      "append",
      "appended",
      "conflict",
      "commit notice",
      "bootstrap wanted",
      "wrong incarnation",
      "wrong cluster",
      "snapshot probe",
      "snapshot piece",
      "snapshot answer",
      "newer term",
      "unlisted",
      "rollback",
      "timeout now",
      "removed",
      "ping",
      "pong",
      "forward write",
      "forward read",
      "read index",
      "catch_up",
      "forward transfer",
      "applied",
      "read served",
      "read refused",
      "read index reply",
      "catch_up_reply",
      "not leader",
      "no room",
      "transfer refused",
      "state hash",
  };
  static_assert(std::size(kNames) == kMessageKindCount);
  return kNames[static_cast<size_t>(kind)];
}

}  // namespace tidemark::simulation
