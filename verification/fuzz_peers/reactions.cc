// How the peers react to the node's messages.
#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "verification/fuzz_peers/fuzzer.h"

namespace tidemark::fuzz_peers {

void Fuzzer::Hear(const server::PeerMessage& message) {
  for (size_t peer = 0; peer < 2; ++peer) {
    if (message.header.to.id != peers_[peer].id) continue;
    if (message.header.cluster != ClusterId()) cluster_ = message.header.cluster;
    std::visit([&](const auto& body) { Hear(peer, body); }, message.body);
  }
}

void Fuzzer::Hear(size_t peer, const raft::Body& body) {
  std::visit([&](const auto& one) { Hear(peer, one); }, body);
}

void Fuzzer::Hear(size_t peer, const raft::RequestVote& ask) {
  term_ = std::max(term_, ask.term);
  const bool behind = ask.last < log_->last();
  const bool granted = phase_ == Phase::kFollow ? Chance(behind ? 3 : 95) : Chance(3);
  if (phase_ == Phase::kDeaf || Chance(5)) return;
  const Term own =
      ask.election_kind == raft::ElectionKind::kPreVote || Chance(5) ? NearTerm() : ask.term;
  Post(peer, raft::Body(raft::Vote{own, ask.election_kind, ask.term, granted}));
}

void Fuzzer::Hear(size_t peer, const raft::RequestBootstrap& ask) {
  term_ = std::max(term_, ask.term);
  if (phase_ == Phase::kDeaf) return;
  Post(peer, raft::Body(raft::Vote{ask.term, raft::ElectionKind::kBootstrap, ask.term,
                                   log_->empty() ? Chance(95) : Chance(3)}));
}

void Fuzzer::Hear(size_t /*peer*/, const raft::Vote& vote) {
  term_ = std::max(term_, vote.term);
  const bool elected =
      vote.granted && vote.election_kind != raft::ElectionKind::kPreVote && Chance(30);
  if (elected && phase_ == Phase::kLead && lead_term_ == Term()) BecomeLeader();
}

raft::RoundEcho Fuzzer::Echo(raft::RoundEcho echo) {
  if (Chance(2)) echo.boot_id = raft::BootId(boot_id_[0]);
  if (Chance(2)) echo.term = NearTerm();
  if (Chance(3)) echo.round = static_cast<uint64_t>(Below(10));
  return echo;
}

// The node leads, so its log becomes the peers', unless it contradicts what they know to be
// committed.
void Fuzzer::Adopt(const raft::AppendEntries& append) {
  for (const raft::EntryRef& entry : append.entries) {
    if (!log_->Append(entry)) return;
  }
  const Index end = append.prev.index.Plus(append.entries.size());
  if (log_->TermAt(end) != Term()) Commit(std::min(append.commit_index, end));
}

void Fuzzer::Hear(size_t peer, const raft::AppendEntries& append) {
  term_ = std::max(term_, append.term);
  // The second peer gets every message, too, and answers for itself.
  if (peer == 0 || Chance(50)) Adopt(append);
  if (phase_ == Phase::kDeaf || (phase_ != Phase::kFollow && Chance(60))) return;
  if (term_ > append.term && Chance(50)) return Post(peer, raft::Body(raft::NewerTerm{term_}));
  raft::AppendReply reply;
  reply.term = Chance(97) ? append.term : NearTerm();
  reply.echo = Echo(raft::EchoOf(append));
  Index match = append.prev.index.Plus(append.entries.size());
  if (Chance(2)) match = match.Plus(static_cast<uint64_t>(Below(3)));
  reply.result = raft::Appended{match};
  if (Chance(4) && append.prev.index != Index()) {
    const auto back = static_cast<uint64_t>(Below(Chance(40) ? 1'000'000 : 10));
    const Index first(append.prev.index.value() - std::min(append.prev.index.value() - 1, back));
    reply.result = raft::Conflict{append.prev.index, Chance(50) ? Term() : append.prev.term, first};
  }
  if (peer == 1 && lacks_ && append.prev.index != Index()) {
    reply.result = raft::Conflict{append.prev.index, {}, Index(1)};
  }
  Post(peer, raft::Body(reply));
}

void Fuzzer::Hear(size_t peer, const raft::AppendReply& reply) {
  term_ = std::max(term_, reply.term);
  if (reply.term > lead_term_ && lead_term_ != Term() && Chance(10)) {
    Post(peer, raft::Body(raft::Unlisted{lead_term_}));
  }
  if (!PeersLead() || peer != leader_ || reply.term != lead_term_) return;
  if (const auto* appended = std::get_if<raft::Appended>(&reply.result)) {
    match_ = std::max(match_, appended->match_index);
    next_ = std::max(next_, std::min(match_, log_->last().index).Next());
    if (transfer_ && match_ >= transfer_->file.snapshot.last_included.index) transfer_.reset();
    return;
  }
  const auto& conflict = std::get<raft::Conflict>(reply.result);
  next_ = std::min(std::max(conflict.first_index, Index(1)), log_->last().index.Next());
}

void Fuzzer::Hear(size_t /*peer*/, const raft::CommitNotice& notice) {
  term_ = std::max(term_, notice.term);
  const bool known = notice.committed.index <= log_->last().index &&
                     log_->TermAt(notice.committed.index) == notice.committed.term;
  if (known) Commit(notice.committed.index);
}

void Fuzzer::Hear(size_t /*peer*/, const raft::NewerTerm& newer) {
  term_ = std::max(term_, newer.term);
}

void Fuzzer::Hear(size_t /*peer*/, const raft::Unlisted& /*unnamed*/) {}
void Fuzzer::Hear(size_t /*peer*/, const raft::Rollback& /*word*/) {}
void Fuzzer::Hear(size_t /*peer*/, const raft::Removed& /*removed*/) {}
void Fuzzer::Hear(size_t /*peer*/, const raft::Pong& /*pong*/) {}

void Fuzzer::Hear(size_t peer, const raft::Ping& ping) {
  if (phase_ == Phase::kDeaf || Chance(50)) return;
  Post(peer, raft::Body(raft::Pong{ping.term, ping.boot_id, ping.sent_at, ping.round_trip}));
}

void Fuzzer::Hear(size_t peer, const raft::TimeoutNow& timeout) {
  term_ = std::max(term_, timeout.term.Next());
  if (phase_ == Phase::kDeaf || Chance(20)) return;
  Post(peer, raft::Body(raft::RequestVote{raft::ElectionKind::kTransfer, term_, log_->last()}));
}

void Fuzzer::Hear(size_t peer, const raft::BootstrapWanted& /*wanted*/) {
  if (phase_ == Phase::kDeaf || !log_->empty()) return;
  term_ = std::max(term_, node_->raft().term()).Next();
  Post(peer, raft::Body(raft::RequestBootstrap{term_, {"n1", "n2", "n3"}}));
}

void Fuzzer::Hear(size_t /*peer*/, const raft::WrongIncarnation& /*wrong*/) {}
void Fuzzer::Hear(size_t /*peer*/, const raft::WrongCluster& /*wrong*/) {}

void Fuzzer::Hear(size_t peer, const raft::InstallSnapshot& install) {
  term_ = std::max(term_, install.term);
  if (phase_ == Phase::kDeaf) return;
  const raft::SnapshotChunk& chunk = install.chunk;
  uint64_t& written = written_[peer];
  if (chunk.offset == 0) written = 0;
  if (chunk.offset == written && Chance(95)) written = chunk.end();
  written = std::min(written, chunk.snapshot.bytes);
  if (written == chunk.snapshot.bytes) {
    ++counts_.sent;
    lacks_ = false;
    return Post(peer,
                raft::Body(raft::AppendReply{install.term, Echo({install.boot_id, install.term, 0}),
                                             raft::Appended{chunk.snapshot.last_included.index}}));
  }
  raft::InstallReply reply;
  reply.term = install.term;
  const raft::RoundEcho echo = Echo({install.boot_id, install.term, install.probe});
  reply.echo = {echo.boot_id, echo.term, echo.round};
  reply.last_included = chunk.snapshot.last_included;
  reply.bytes = chunk.snapshot.bytes;
  reply.checksum = chunk.snapshot.checksum + (Chance(1) ? 1 : 0);
  reply.offset = written;
  reply.written =
      Chance(95) ? written : static_cast<uint64_t>(Below(static_cast<int64_t>(written) + 1));
  Post(peer, raft::Body(reply));
}

void Fuzzer::Hear(size_t peer, const raft::InstallReply& reply) {
  term_ = std::max(term_, reply.term);
  if (!transfer_ || peer != leader_ || reply.term != lead_term_) return;
  if (reply.last_included != transfer_->file.snapshot.last_included) return;
  transfer_->offset = std::min<uint64_t>(reply.offset, transfer_->file.bytes.size());
}

void Fuzzer::Hear(size_t peer, const server::PeerRequest& peer_request) {
  if (Chance(5) || phase_ == Phase::kDeaf) return;
  server::PeerReply answer{peer_request.boot_id, peer_request.number,
                           server::NotLeader{peers_[leader_].id}};
  if (Chance(1)) ++answer.number;
  if (!PeersLead() || Chance(5)) return Post(peer, std::move(answer));
  const Index committed = log_->committed();
  if (const auto* ask = std::get_if<server::ForwardWrite>(&peer_request.ask)) {
    if (Chance(3)) {
      answer.result = server::CannotAppend{Chance(40)   ? server::RefusalReason::kDisk
                                           : Chance(50) ? server::RefusalReason::kTail
                                                        : server::RefusalReason::kQuorum};
      return Post(peer, std::move(answer));
    }
    const raft::LogPosition at{lead_term_, log_->last().index.Next()};
    log_->Append(std::make_shared<const raft::Entry>(raft::Entry{at, ask->command}));
    requesters_[at.index] = {peer, peer_request};
    return;
  }
  if (std::holds_alternative<server::ReadIndexRequest>(peer_request.ask)) {
    answer.result = server::ReadIndexReply{committed};
  } else if (std::holds_alternative<server::ForwardTransfer>(peer_request.ask)) {
    if (Chance(50)) return;  // the leader hands over
    answer.result = server::TransferRefused{};
  } else if (const auto* pull = std::get_if<server::CatchUpRequest>(&peer_request.ask)) {
    answer.result = server::CatchUpReply{committed, cluster_, pull->need > committed || Chance(10)};
  } else if (Chance(20)) {
    answer.result = server::ReadRefused{protocol::Verdict::kFromFuture, committed};
  } else {
    answer.result = Serve(std::get<server::ForwardRead>(peer_request.ask));
  }
  Post(peer, std::move(answer));
}

// The answer may be of another kind than the question, and its position of no history.
server::ReadServed Fuzzer::Serve(const server::ForwardRead& read) {
  if (!(read.scan || read.watch) == Chance(95)) return {"1", {}};
  const uint64_t index = log_->committed().value() + static_cast<uint64_t>(Below(3));
  const protocol::Session position{cluster_.value(), std::max<uint64_t>(index, 1),
                                   lead_term_.value(), 1};
  server::ReadServed served{.session = position};
  if (read.scan.has_value() == Chance(95)) {
    served.page = protocol::Page{{{"1", "2"}}, 1};
  } else if (Chance(10)) {
    served.compacted = Index(position.index);
  } else {
    served.changes = protocol::ChangePage{{}, position, Chance(80)};
    if (Chance(50)) served.changes->changes.push_back({position.index, {}, "1", "2"});
  }
  return served;
}

void Fuzzer::Hear(size_t /*peer*/, const server::PeerReply& /*answer*/) {}

void Fuzzer::Hear(size_t peer, const server::StateHash& hash_of_peer) {
  if (phase_ == Phase::kDeaf || Chance(10)) return;
  server::StateHash word = hash_of_peer;
  switch (words_) {
    case Words::kHonest:
      break;
    case Words::kOneDiffers:
      if (peer == 1) ++word.hash;
      break;
    case Words::kAllDiffer:
      word.hash += 1 + peer;
      break;
    case Words::kAccuse:
      ++word.hash;
      break;
  }
  Post(peer, word);
}

}  // namespace tidemark::fuzz_peers
