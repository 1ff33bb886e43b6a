// What the peers do of their own accord.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "node/kv/commands/command_bytes.h"
#include "node/wire/gateway.h"
#include "node/wire/peer/peer_codec.h"
#include "node/wire/testing/random_messages.h"
#include "verification/fuzz_peers/fuzzer.h"

namespace tidemark::fuzz_peers {
namespace {

// Sets the body's own term, if it has one.
void SetTerm(Term term, raft::Body* body) {
  std::visit(
      [term](auto& message) {
        if constexpr (requires { message.term; }) message.term = term;
      },
      *body);
}

}  // namespace

void Fuzzer::SendToNode(size_t peer, server::PeerBody body) {
  Member to = self_;
  if (ChancePercent(10)) to.incarnation = {};
  // A node without a log belongs to no cluster.
  const bool is_bootstrap_request =
      std::holds_alternative<raft::Body>(body) &&
      std::holds_alternative<raft::RequestBootstrap>(std::get<raft::Body>(body));
  SendWithHeader(peer, std::move(body), std::move(to),
                 is_bootstrap_request ? ClusterId() : cluster_id_);
}

// Messages pass through the gateway like all others. If it refuses one, the message was malformed.
void Fuzzer::SendWithHeader(size_t peer, server::PeerBody body, Member to, ClusterId cluster) {
  const server::PeerMessage message{{peers_[peer], std::move(to), cluster}, std::move(body)};
  std::string line;
  wire::AppendPeerMessage(message, &line);
  const int64_t copies = ChancePercent(5) ? 2 : ChancePercent(5) ? 0 : 1;
  for (int64_t i = 0; i < copies; ++i) {
    wire::DecodedLine incoming =
        wire::DecodeLine(line, /*is_truncated=*/false, {.max_line_bytes = 64u << 20});
    auto* decoded = std::get_if<server::PeerMessage>(&incoming.message);
    if (decoded == nullptr) {
      ++counts_.malformed_messages;
      return;
    }
    const int64_t delay_us = ChancePercent(5) ? RandomBelow(2'000'000) : RandomBelow(20'000);
    in_flight_.emplace(now_ + Duration{delay_us}, std::move(*decoded));
  }
}

// Returns a term that no cluster reaches by elections.
Term Fuzzer::DrawFarTerm() {
  constexpr uint64_t kTermLimit = uint64_t{1} << 53;
  constexpr uint64_t kTermJump = uint64_t{1} << 32;
  const auto offset = static_cast<uint64_t>(RandomBelow(3));
  switch (RandomBelow(3)) {
    case 0:
      return Term(kTermLimit - 1 - offset);
    case 1:
      return Term(kTermLimit - kTermJump - 1 + offset);
    default:
      return node_->raft().term().Plus(kTermJump + offset);
  }
}

Term Fuzzer::DrawNearTerm() {
  const uint64_t term = std::max(highest_term_.value(), node_->raft().term().value());
  const auto offset = static_cast<uint64_t>(RandomBelow(4));
  return ChancePercent(50) ? Term(term + offset / 2) : Term(term - std::min(term, offset));
}

// The peers bootstrap a cluster of all three nodes, as if the node had voted.
void Fuzzer::BootstrapByPeers() {
  if (cluster_id_ == ClusterId()) cluster_id_ = ClusterId(random_.NextIdentity32());
  std::vector<Member> members = {self_, peers_[0], peers_[1]};
  std::ranges::sort(members);
  raft::Configuration configuration{cluster_id_, {members.begin(), members.end()}};
  if (ChancePercent(80)) configuration.level = raft::kNewestLevel;
  raft::ConfigurationEntry entry{std::move(configuration),
                                 raft::TermStamp(random_.NextIdentity32())};
  peers_log_->Append(
      std::make_shared<const raft::Entry>(raft::Entry{{leader_term_, Index(1)}, std::move(entry)}));
  writer_id_ = 0;
}

void Fuzzer::BecomeLeader() {
  highest_term_ = std::max(highest_term_, node_->raft().term()).Next();
  leader_term_ = highest_term_;
  leading_peer_ = RandomPeer();
  round_ = 0;
  snapshot_transfer_.reset();
  forwarded_writes_by_index_.clear();
  if (peers_log_->empty()) {
    BootstrapByPeers();
  } else {
    peers_log_->Append(std::make_shared<const raft::Entry>(
        raft::Entry{{leader_term_, peers_log_->last().index.Next()},
                    raft::NoOp{raft::TermStamp(random_.NextIdentity32())}}));
  }
  next_index_ = ChancePercent(70) ? peers_log_->last().index : peers_log_->base().index.Next();
  match_index_ = {};
}

raft::Payload Fuzzer::DrawCommand() {
  if (writer_id_ == 0 || ChancePercent(1)) {
    writer_id_ = peers_log_->last().index.value() + 1;
    next_seq_ = 1;
    writer_secret_ = random_.Next();
    const Member& owner = ChancePercent(95) ? peers_[leading_peer_] : self_;
    return kv::EncodeCommand({{},
                              protocol::RegisterWriter{owner.id, owner.incarnation.value(),
                                                       random_.Next() >> 16, writer_secret_}});
  }
  if (ChancePercent(5)) {
    return kv::EncodeCommand(
        {{},
         protocol::Tick{ChancePercent(2) ? protocol::kMaxTtlMs
                                         : static_cast<uint64_t>(RandomBelow(1'000))}});
  }
  const uint64_t seq = ChancePercent(95) ? next_seq_++ : std::max<uint64_t>(1, next_seq_ - 1);
  const uint64_t first_unanswered =
      seq - std::min<uint64_t>(seq, static_cast<uint64_t>(RandomBelow(10)));
  return kv::EncodeCommand(
      {{writer_id_, seq, first_unanswered, writer_secret_}, request_generator_.DrawUpdate()});
}

void Fuzzer::Propose() {
  peers_log_->Append(std::make_shared<const raft::Entry>(
      raft::Entry{{leader_term_, peers_log_->last().index.Next()}, DrawCommand()}));
}

void Fuzzer::Commit(Index index) {
  for (const PeersLog::CommittedEntry& committed : peers_log_->Commit(index)) {
    auto it = forwarded_writes_by_index_.find(committed.index);
    if (it == forwarded_writes_by_index_.end()) continue;
    const auto [peer, peer_request] = it->second;
    forwarded_writes_by_index_.erase(it);
    if (committed.apply_result && ChancePercent(90)) {
      SendToNode(peer, server::PeerReply{peer_request.boot_id, peer_request.number,
                                         *committed.apply_result});
    }
  }
  if (ChancePercent(2)) peers_log_->Trim(static_cast<size_t>(RandomBelow(200)));
  if (peers_log_->commit_index().value() - peers_log_->base().index.value() > 2'000) {
    peers_log_->Trim(1'000);
  }
}

void Fuzzer::StepPeerLeader() {
  // A leader that was replaced may go on for a while, and be elected again later.
  const bool is_overtaken = std::max(highest_term_, node_->raft().term()) > leader_term_;
  if (leader_term_ == Term() || (is_overtaken && ChancePercent(20))) BecomeLeader();
  const bool has_long_uncommitted_tail =
      peers_log_->last().index.value() > peers_log_->commit_index().value() + 500;
  if (leader_proposes_ && !has_long_uncommitted_tail && ChancePercent(30)) {
    for (int64_t i = RandomBelow(6); i > 0; --i) Propose();
  }
  // The peers alone are a majority.
  if (ChancePercent(60)) Commit(peers_log_->last().index);
  if (ChancePercent(5)) {
    const uint64_t hash =
        hash_behavior_ == HashBehavior::kHonest ? peers_log_->Hash() : random_.Next();
    SendToNode(leading_peer_, server::StateHash{peers_log_->commit_index(), hash});
    if (hash_behavior_ == HashBehavior::kNodeDiffers) {
      SendToNode(1 - leading_peer_, server::StateHash{peers_log_->commit_index(), hash});
    }
  }
  if (next_index_ <= peers_log_->base().index || snapshot_transfer_) return SendSnapshotChunk();
  if (ChancePercent(20)) SendCommitNotice();
  SendEntries();
  if (ChancePercent(2)) {
    SendToNode(leading_peer_, raft::Body(raft::TimeoutNow{leader_term_, peers_log_->last()}));
  }
}

// Entries that the node has not received yet may be committed, and it cannot know that.
void Fuzzer::SendCommitNotice() {
  Index commit_index = peers_log_->commit_index();
  if (ChancePercent(5)) {
    const auto last_index = static_cast<int64_t>(peers_log_->last().index.value());
    commit_index = Index(static_cast<uint64_t>(RandomBelow(last_index + 2)));
  }
  raft::LogPosition position{peers_log_->TermAt(commit_index), commit_index};
  if (position.index && !position.term) position.term = Term(1);
  if (!position.index) position.term = Term();
  SendToNode(leading_peer_, raft::Body(raft::CommitNotice{leader_term_, position}));
}

void Fuzzer::SendEntries() {
  Index prev = std::min(next_index_.Prev(), peers_log_->last().index);
  if (ChancePercent(3)) {
    const uint64_t span = peers_log_->last().index.value() - peers_log_->base().index.value() + 1;
    prev = Index(peers_log_->base().index.value() +
                 static_cast<uint64_t>(RandomBelow(static_cast<int64_t>(span))));
  }
  prev = std::max(prev, peers_log_->base().index);
  raft::AppendEntries append;
  append.term = leader_term_;
  append.prev = {peers_log_->TermAt(prev), prev};
  append.entries =
      peers_log_->EntriesAfter(prev, ChancePercent(20) ? 0 : static_cast<size_t>(RandomBelow(20)));
  append.commit_index = peers_log_->commit_index();
  if (ChancePercent(1)) {
    append.commit_index = append.commit_index.Plus(static_cast<uint64_t>(RandomBelow(5)));
  }
  append.round = ++round_;
  if (ChancePercent(2)) append.round = static_cast<uint64_t>(RandomBelow(5));
  append.boot_id = raft::BootId(peer_boot_ids_[leading_peer_]);
  if (!append.entries.empty()) next_index_ = append.entries.back()->position.index.Next();
  SendToNode(leading_peer_, raft::Body(std::move(append)));
}

void Fuzzer::SendSnapshotChunk() {
  if (!snapshot_transfer_) {
    if (peers_log_->commit_index() == Index()) return;
    snapshot_transfer_ = SnapshotTransfer{peers_log_->MakeSnapshot(), 0};
  }
  const PeersLog::SnapshotFile& file = snapshot_transfer_->file;
  const uint64_t offset =
      ChancePercent(3) ? static_cast<uint64_t>(RandomBelow(static_cast<int64_t>(file.bytes.size())))
                       : snapshot_transfer_->offset;
  const uint64_t size = ChancePercent(10) ? 0 : static_cast<uint64_t>(random_.Between(100, 60'000));
  raft::InstallSnapshot install;
  install.term = leader_term_;
  install.probe_number = ++round_;
  install.boot_id = raft::BootId(peer_boot_ids_[leading_peer_]);
  install.chunk = {file.snapshot, std::min<uint64_t>(offset, file.bytes.size()), {}};
  install.chunk.bytes = file.bytes.substr(install.chunk.offset, size);
  if (ChancePercent(1) && !install.chunk.bytes.empty()) install.chunk.bytes[0] ^= 1;
  if (offset == snapshot_transfer_->offset) snapshot_transfer_->offset = install.chunk.end_offset();
  SendToNode(leading_peer_, raft::Body(std::move(install)));
}

void Fuzzer::SendVoteRequest() {
  raft::RequestVote request;
  request.election_kind = ChancePercent(50)   ? raft::ElectionKind::kPreVote
                          : ChancePercent(10) ? raft::ElectionKind::kTransfer
                                              : raft::ElectionKind::kElection;
  request.term = DrawNearTerm().Next();
  request.last_entry = peers_log_->last();
  if (ChancePercent(10)) request.last_entry.term = DrawNearTerm();
  if (request.last_entry.term >= request.term) request.last_entry.term = request.term.Prev();
  if (cluster_id_ == ClusterId()) {
    if (self_.id == "n1" || ChancePercent(90)) return;  // the node bootstraps the cluster itself
    highest_term_ = std::max(highest_term_, request.term);
    return SendToNode(0, raft::Body(raft::RequestBootstrap{request.term, {"n1", "n2", "n3"}}));
  }
  highest_term_ = std::max(highest_term_, request.term);
  SendToNode(RandomPeer(), raft::Body(request));
}

void Fuzzer::SendPeerRequest() {
  const size_t peer = RandomPeer();
  server::PeerRequest peer_request{peer_boot_ids_[peer], next_request_number_++,
                                   server::ReadIndexRequest{}};
  if (ChancePercent(10)) peer_request.number -= std::min<uint64_t>(peer_request.number - 1, 5);
  const uint64_t applied_index = node_->applied_index().value();
  switch (RandomBelow(4)) {
    case 0:
    case 1:
      peer_request.body = server::ForwardWrite{DrawCommand()};
      break;
    case 2: {
      server::ForwardRead read{.min_index =
                                   Index(applied_index + static_cast<uint64_t>(RandomBelow(6)))};
      if (ChancePercent(30)) read.max_staleness = Duration::Millis(RandomBelow(500));
      if (ChancePercent(20)) {
        read.scan = request_generator_.DrawScan();
      } else if (ChancePercent(20)) {
        read.watch = request_generator_.DrawWatch();
      } else {
        read.key = std::to_string(RandomBelow(20));
        read.meta = ChancePercent(30);
      }
      peer_request.body = std::move(read);
      break;
    }
    default:
      if (ChancePercent(50)) {
        peer_request.body =
            server::CatchUpRequest{Index(applied_index + static_cast<uint64_t>(RandomBelow(6)))};
      } else if (ChancePercent(10)) {
        peer_request.body = server::ForwardTransfer{ChancePercent(50) ? peers_[peer].id : ""};
      }
  }
  SendToNode(peer, std::move(peer_request));
}

// Sends any well-formed message, in a term close to the present one.
void Fuzzer::SendFalseMessage() {
  ++counts_.false_messages;
  server::PeerMessage false_message = wire::RandomPeerMessage(&random_);
  if (auto* body = std::get_if<raft::Body>(&false_message.body)) {
    SetTerm(ChancePercent(1) ? DrawFarTerm() : DrawNearTerm(), body);
  }
  if (auto* peer_request = std::get_if<server::PeerRequest>(&false_message.body)) {
    peer_request->boot_id = peer_boot_ids_[0];
  }
  Member to = self_;
  if (ChancePercent(10)) to.incarnation = Incarnation(random_.NextIdentity());
  SendWithHeader(RandomPeer(), std::move(false_message.body), std::move(to),
                 ChancePercent(90) ? cluster_id_ : false_message.header.cluster);
}

}  // namespace tidemark::fuzz_peers
