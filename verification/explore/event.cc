#include "verification/explore/event.h"

#include <variant>

#include "common/base/concat.h"

namespace tidemark::explore {
namespace {

std::string TextOf(const raft::LogPosition& at) {
  return Concat(at.index.value(), "@", at.term.value());
}

const char* NameOfElectionKind(raft::ElectionKind election_kind) {
  switch (election_kind) {
    case raft::ElectionKind::kPreVote:
      return "PreVote";
    case raft::ElectionKind::kElection:
      return "Vote";
    case raft::ElectionKind::kBootstrap:
      return "Bootstrap";
    case raft::ElectionKind::kTransfer:
      return "TransferVote";
  }
  return "";
}

struct Texts {
  std::string name;
  std::string what;
};

Texts Describe(const raft::RequestVote& body) {
  return {Concat("Request", NameOfElectionKind(body.election_kind)),
          Concat(" term ", body.term.value(), ", last ", TextOf(body.last))};
}

Texts Describe(const raft::RequestBootstrap& body) {
  return {"RequestBootstrap", Concat(" term ", body.term.value())};
}

Texts Describe(const raft::Vote& body) {
  return {NameOfElectionKind(body.election_kind),
          Concat(body.granted ? " granted" : " refused", " for term ", body.asked_term.value(),
                 ", own term ", body.term.value())};
}

Texts Describe(const raft::AppendEntries& body) {
  std::string text = Concat(" term ", body.term.value(), ", after ", TextOf(body.prev));
  for (size_t i = 0; i < body.entries.size(); ++i) {
    ConcatTo(&text, i == 0 ? ", entries " : " ", TextOf(body.entries[i]->at));
  }
  ConcatTo(&text, ", commit ", body.commit_index.value(), ", round ", body.round);
  return {"AppendEntries", text};
}

// The boot id is left out: it differs only if the leader was restarted.
std::string TextOf(const raft::RoundEcho& echo) {
  return Concat(", round ", echo.round, " of term ", echo.term.value());
}

Texts Describe(const raft::AppendReply& body) {
  std::string text = Concat(" term ", body.term.value(), TextOf(body.echo));
  if (const auto* appended = std::get_if<raft::Appended>(&body.result)) {
    ConcatTo(&text, ", has up to ", appended->match_index.value());
  } else {
    const auto& conflict = std::get<raft::Conflict>(body.result);
    ConcatTo(&text, ", conflict at ", conflict.prev_index.value(), ", hint ",
             TextOf(raft::LogPosition{conflict.term, conflict.first_index}));
  }
  return {"AppendReply", text};
}

Texts Describe(const raft::BootstrapWanted&) { return {"BootstrapWanted", ""}; }
Texts Describe(const raft::WrongIncarnation&) { return {"WrongIncarnation", ""}; }
Texts Describe(const raft::WrongCluster&) { return {"WrongCluster", ""}; }

Texts Describe(const raft::InstallSnapshot& body) {
  const raft::SnapshotChunk& chunk = body.chunk;
  return {"InstallSnapshot",
          Concat(" term ", body.term.value(), ", of ", TextOf(chunk.snapshot.last_included),
                 ", bytes ", chunk.offset, " to ", chunk.end(), ", probe ", body.probe)};
}

Texts Describe(const raft::InstallReply& body) {
  return {"InstallReply",
          Concat(" term ", body.term.value(), ", of ", TextOf(body.last_included), ", wants byte ",
                 body.offset, ", probe ", body.echo.probe, " of term ", body.echo.term.value())};
}

Texts Describe(const raft::CommitNotice& body) {
  return {"CommitNotice", Concat(" term ", body.term.value(), ", ", TextOf(body.committed))};
}

Texts Describe(const raft::NewerTerm& body) {
  return {"NewerTerm", Concat(" term ", body.term.value())};
}

Texts Describe(const raft::Unlisted& body) {
  return {"Unlisted", Concat(" term ", body.term.value())};
}

Texts Describe(const raft::Rollback& body) {
  return {"Rollback", Concat(" term ", body.term.value(), ", lacks ", TextOf(body.lost), ", round ",
                             body.round)};
}

Texts Describe(const raft::TimeoutNow& body) {
  return {"TimeoutNow", Concat(" term ", body.term.value(), ", last ", TextOf(body.last))};
}

Texts Describe(const raft::Removed& body) {
  return {"Removed", Concat(" at index ", body.index.value())};
}

Texts Describe(const raft::Ping& body) {
  return {"Ping", Concat(" term ", body.term.value(), ", sent at ", body.sent_at.us / 1000,
                         " ms, round trip ", body.round_trip.us / 1000, " ms")};
}
Texts Describe(const raft::Pong& body) {
  return {"Pong", Concat(" term ", body.term.value(), ", for the Ping at ", body.sent_at.us / 1000,
                         " ms, sync ", body.sync.us / 1000, " ms")};
}

}  // namespace

std::string TextOf(const raft::Message& message) {
  const Texts texts = std::visit([](const auto& body) { return Describe(body); }, message.body);
  return Concat(texts.name, " ", message.header.from.id, "→", message.header.to.id, texts.what);
}

}  // namespace tidemark::explore
