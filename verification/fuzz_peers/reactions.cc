// How the peers react to the node's messages.
#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "verification/fuzz_peers/fuzzer.h"

namespace tidemark::fuzz_peers {

void Fuzzer::OnMessage(const server::PeerMessage& message) {
  for (size_t peer = 0; peer < 2; ++peer) {
    if (message.header.to.id != peers_[peer].id) continue;
    if (message.header.cluster != ClusterId()) cluster_id_ = message.header.cluster;
    std::visit([&](const auto& body) { OnMessage(peer, body); }, message.body);
  }
}

void Fuzzer::OnMessage(size_t peer, const raft::Body& body) {
  std::visit([&](const auto& message) { OnMessage(peer, message); }, body);
}

void Fuzzer::OnMessage(size_t peer, const raft::RequestVote& request) {
  highest_term_ = std::max(highest_term_, request.term);
  const bool is_log_behind = request.last_entry < peers_log_->last();
  const bool granted =
      phase_ == PeerPhase::kFollow ? ChancePercent(is_log_behind ? 3 : 95) : ChancePercent(3);
  if (phase_ == PeerPhase::kIgnoreNode || ChancePercent(5)) return;
  const Term voter_term = request.election_kind == raft::ElectionKind::kPreVote || ChancePercent(5)
                              ? DrawNearTerm()
                              : request.term;
  SendToNode(peer,
             raft::Body(raft::Vote{voter_term, request.election_kind, request.term, granted}));
}

void Fuzzer::OnMessage(size_t peer, const raft::RequestBootstrap& request) {
  highest_term_ = std::max(highest_term_, request.term);
  if (phase_ == PeerPhase::kIgnoreNode) return;
  SendToNode(peer,
             raft::Body(raft::Vote{request.term, raft::ElectionKind::kBootstrap, request.term,
                                   peers_log_->empty() ? ChancePercent(95) : ChancePercent(3)}));
}

void Fuzzer::OnMessage(size_t /*peer*/, const raft::Vote& vote) {
  highest_term_ = std::max(highest_term_, vote.term);
  const bool is_elected =
      vote.granted && vote.election_kind != raft::ElectionKind::kPreVote && ChancePercent(30);
  if (is_elected && phase_ == PeerPhase::kLead && leader_term_ == Term()) BecomeLeader();
}

raft::RoundEcho Fuzzer::MaybeCorruptEcho(raft::RoundEcho echo) {
  if (ChancePercent(2)) echo.boot_id = raft::BootId(peer_boot_ids_[0]);
  if (ChancePercent(2)) echo.term = DrawNearTerm();
  if (ChancePercent(3)) echo.round = static_cast<uint64_t>(RandomBelow(10));
  return echo;
}

// The node leads, so its log becomes the peers', unless it contradicts what they know to be
// committed.
void Fuzzer::AdoptEntries(const raft::AppendEntries& append) {
  for (const raft::EntryRef& entry : append.entries) {
    if (!peers_log_->Append(entry)) return;
  }
  const Index last_index = append.prev.index.Plus(append.entries.size());
  if (peers_log_->TermAt(last_index) != Term()) Commit(std::min(append.commit_index, last_index));
}

void Fuzzer::OnMessage(size_t peer, const raft::AppendEntries& append) {
  highest_term_ = std::max(highest_term_, append.term);
  // The second peer gets every message, too, and answers for itself.
  if (peer == 0 || ChancePercent(50)) AdoptEntries(append);
  if (phase_ == PeerPhase::kIgnoreNode || (phase_ != PeerPhase::kFollow && ChancePercent(60))) {
    return;
  }
  if (highest_term_ > append.term && ChancePercent(50)) {
    return SendToNode(peer, raft::Body(raft::NewerTerm{highest_term_}));
  }
  raft::AppendReply reply;
  reply.term = ChancePercent(97) ? append.term : DrawNearTerm();
  reply.echo = MaybeCorruptEcho(raft::EchoOf(append));
  Index match_index = append.prev.index.Plus(append.entries.size());
  if (ChancePercent(2)) match_index = match_index.Plus(static_cast<uint64_t>(RandomBelow(3)));
  reply.result = raft::AppendAccepted{match_index};
  if (ChancePercent(4) && append.prev.index != Index()) {
    const auto entries_back =
        static_cast<uint64_t>(RandomBelow(ChancePercent(40) ? 1'000'000 : 10));
    const Index first_index(append.prev.index.value() -
                            std::min(append.prev.index.value() - 1, entries_back));
    reply.result = raft::AppendConflict{append.prev.index,
                                        ChancePercent(50) ? Term() : append.prev.term, first_index};
  }
  if (peer == 1 && second_peer_is_empty_ && append.prev.index != Index()) {
    reply.result = raft::AppendConflict{append.prev.index, {}, Index(1)};
  }
  SendToNode(peer, raft::Body(reply));
}

void Fuzzer::OnMessage(size_t peer, const raft::AppendReply& reply) {
  highest_term_ = std::max(highest_term_, reply.term);
  if (reply.term > leader_term_ && leader_term_ != Term() && ChancePercent(10)) {
    SendToNode(peer, raft::Body(raft::UnlistedNotice{leader_term_}));
  }
  if (!IsPeerLeading() || peer != leading_peer_ || reply.term != leader_term_) return;
  if (const auto* appended = std::get_if<raft::AppendAccepted>(&reply.result)) {
    match_index_ = std::max(match_index_, appended->match_index);
    next_index_ = std::max(next_index_, std::min(match_index_, peers_log_->last().index).Next());
    if (snapshot_transfer_ &&
        match_index_ >= snapshot_transfer_->file.snapshot.last_included.index) {
      snapshot_transfer_.reset();
    }
    return;
  }
  const auto& conflict = std::get<raft::AppendConflict>(reply.result);
  next_index_ = std::min(std::max(conflict.first_index, Index(1)), peers_log_->last().index.Next());
}

void Fuzzer::OnMessage(size_t /*peer*/, const raft::CommitNotice& notice) {
  highest_term_ = std::max(highest_term_, notice.term);
  const bool has_entry =
      notice.committed_entry.index <= peers_log_->last().index &&
      peers_log_->TermAt(notice.committed_entry.index) == notice.committed_entry.term;
  if (has_entry) Commit(notice.committed_entry.index);
}

void Fuzzer::OnMessage(size_t /*peer*/, const raft::NewerTerm& newer) {
  highest_term_ = std::max(highest_term_, newer.term);
}

void Fuzzer::OnMessage(size_t /*peer*/, const raft::UnlistedNotice& /*unlisted*/) {}
void Fuzzer::OnMessage(size_t /*peer*/, const raft::RollbackNotice& /*rollback*/) {}
void Fuzzer::OnMessage(size_t /*peer*/, const raft::RemovalNotice& /*removed*/) {}
void Fuzzer::OnMessage(size_t /*peer*/, const raft::Pong& /*pong*/) {}

void Fuzzer::OnMessage(size_t peer, const raft::Ping& ping) {
  if (phase_ == PeerPhase::kIgnoreNode || ChancePercent(50)) return;
  SendToNode(peer, raft::Body(raft::Pong{ping.term, ping.boot_id, ping.sent_at, ping.round_trip}));
}

void Fuzzer::OnMessage(size_t peer, const raft::TimeoutNow& timeout) {
  highest_term_ = std::max(highest_term_, timeout.term.Next());
  if (phase_ == PeerPhase::kIgnoreNode || ChancePercent(20)) return;
  SendToNode(peer, raft::Body(raft::RequestVote{raft::ElectionKind::kTransfer, highest_term_,
                                                peers_log_->last()}));
}

void Fuzzer::OnMessage(size_t peer, const raft::BootstrapWanted& /*wanted*/) {
  if (phase_ == PeerPhase::kIgnoreNode || !peers_log_->empty()) return;
  highest_term_ = std::max(highest_term_, node_->raft().term()).Next();
  SendToNode(peer, raft::Body(raft::RequestBootstrap{highest_term_, {"n1", "n2", "n3"}}));
}

void Fuzzer::OnMessage(size_t /*peer*/, const raft::WrongIncarnation& /*wrong*/) {}
void Fuzzer::OnMessage(size_t /*peer*/, const raft::WrongCluster& /*wrong*/) {}

void Fuzzer::OnMessage(size_t peer, const raft::InstallSnapshot& install) {
  highest_term_ = std::max(highest_term_, install.term);
  if (phase_ == PeerPhase::kIgnoreNode) return;
  const raft::SnapshotChunk& chunk = install.chunk;
  uint64_t& written_bytes = snapshot_bytes_written_[peer];
  if (chunk.offset == 0) written_bytes = 0;
  if (chunk.offset == written_bytes && ChancePercent(95)) written_bytes = chunk.end_offset();
  written_bytes = std::min(written_bytes, chunk.snapshot.file_bytes);
  if (written_bytes == chunk.snapshot.file_bytes) {
    ++counts_.snapshots_sent;
    second_peer_is_empty_ = false;
    return SendToNode(peer, raft::Body(raft::AppendReply{
                                install.term, MaybeCorruptEcho({install.boot_id, install.term, 0}),
                                raft::AppendAccepted{chunk.snapshot.last_included.index}}));
  }
  raft::InstallReply reply;
  reply.term = install.term;
  const raft::RoundEcho echo =
      MaybeCorruptEcho({install.boot_id, install.term, install.probe_number});
  reply.echo = {echo.boot_id, echo.term, echo.round};
  reply.last_included = chunk.snapshot.last_included;
  reply.file_bytes = chunk.snapshot.file_bytes;
  reply.checksum = chunk.snapshot.checksum + (ChancePercent(1) ? 1 : 0);
  reply.next_offset = written_bytes;
  reply.written_bytes =
      ChancePercent(95)
          ? written_bytes
          : static_cast<uint64_t>(RandomBelow(static_cast<int64_t>(written_bytes) + 1));
  SendToNode(peer, raft::Body(reply));
}

void Fuzzer::OnMessage(size_t peer, const raft::InstallReply& reply) {
  highest_term_ = std::max(highest_term_, reply.term);
  if (!snapshot_transfer_ || peer != leading_peer_ || reply.term != leader_term_) return;
  if (reply.last_included != snapshot_transfer_->file.snapshot.last_included) return;
  snapshot_transfer_->offset =
      std::min<uint64_t>(reply.next_offset, snapshot_transfer_->file.bytes.size());
}

void Fuzzer::OnMessage(size_t peer, const server::PeerRequest& peer_request) {
  if (ChancePercent(5) || phase_ == PeerPhase::kIgnoreNode) return;
  server::PeerReply peer_reply{peer_request.boot_id, peer_request.number,
                               server::NotLeader{peers_[leading_peer_].id}};
  if (ChancePercent(1)) ++peer_reply.number;
  if (!IsPeerLeading() || ChancePercent(5)) return SendToNode(peer, std::move(peer_reply));
  const Index commit_index = peers_log_->commit_index();
  if (const auto* request = std::get_if<server::ForwardWrite>(&peer_request.body)) {
    if (ChancePercent(3)) {
      peer_reply.result =
          server::CannotAppend{ChancePercent(40)   ? server::RefusalReason::kDiskFull
                               : ChancePercent(50) ? server::RefusalReason::kTooManyUncommitted
                                                   : server::RefusalReason::kWouldLoseQuorum};
      return SendToNode(peer, std::move(peer_reply));
    }
    const raft::LogPosition position{leader_term_, peers_log_->last().index.Next()};
    peers_log_->Append(
        std::make_shared<const raft::Entry>(raft::Entry{position, request->command}));
    forwarded_writes_by_index_[position.index] = {peer, peer_request};
    return;
  }
  if (std::holds_alternative<server::ReadIndexRequest>(peer_request.body)) {
    peer_reply.result = server::ReadIndexReply{commit_index};
  } else if (std::holds_alternative<server::ForwardTransfer>(peer_request.body)) {
    if (ChancePercent(50)) return;  // the leader hands over
    peer_reply.result = server::TransferRefused{};
  } else if (const auto* catch_up = std::get_if<server::CatchUpRequest>(&peer_request.body)) {
    peer_reply.result = server::CatchUpReply{
        commit_index, cluster_id_, catch_up->min_index > commit_index || ChancePercent(10)};
  } else if (ChancePercent(20)) {
    peer_reply.result = server::ReadRefusal{protocol::Verdict::kFromFuture, commit_index};
  } else {
    peer_reply.result = ServeRead(std::get<server::ForwardRead>(peer_request.body));
  }
  SendToNode(peer, std::move(peer_reply));
}

// The answer may be of another kind than the question, and its position of no history.
server::ReadAnswer Fuzzer::ServeRead(const server::ForwardRead& read) {
  if (!(read.scan || read.watch) == ChancePercent(95)) return {"1", {}};
  const uint64_t index = peers_log_->commit_index().value() + static_cast<uint64_t>(RandomBelow(3));
  const protocol::Session position{cluster_id_.value(), std::max<uint64_t>(index, 1),
                                   leader_term_.value(), 1};
  server::ReadAnswer served{.session = position};
  if (read.scan.has_value() == ChancePercent(95)) {
    served.page = protocol::Page{{{"1", "2"}}, 1};
  } else if (ChancePercent(10)) {
    served.compacted_index = Index(position.index);
  } else {
    served.changes = protocol::ChangePage{{}, position, ChancePercent(80)};
    if (ChancePercent(50)) served.changes->changes.push_back({position.index, {}, "1", "2"});
  }
  return served;
}

void Fuzzer::OnMessage(size_t /*peer*/, const server::PeerReply& /*answer*/) {}

void Fuzzer::OnMessage(size_t peer, const server::StateHash& node_hash) {
  if (phase_ == PeerPhase::kIgnoreNode || ChancePercent(10)) return;
  server::StateHash reported = node_hash;
  switch (hash_behavior_) {
    case HashBehavior::kHonest:
      break;
    case HashBehavior::kOneDiffers:
      if (peer == 1) ++reported.hash;
      break;
    case HashBehavior::kAllDiffer:
      reported.hash += 1 + peer;
      break;
    case HashBehavior::kNodeDiffers:
      ++reported.hash;
      break;
  }
  SendToNode(peer, reported);
}

}  // namespace tidemark::fuzz_peers
