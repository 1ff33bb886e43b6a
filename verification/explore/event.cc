#include "verification/explore/event.h"

#include <variant>

#include "common/base/concat.h"

namespace tidemark::explore {
namespace {

std::string TextOf(const raft::LogPosition& position) {
  return Concat(position.index.value(), "@", position.term.value());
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

struct MessageDescription {
  std::string name;
  std::string details;
};

MessageDescription Describe(const raft::RequestVote& body) {
  return {Concat("Request", NameOfElectionKind(body.election_kind)),
          Concat(" term ", body.term.value(), ", last ", TextOf(body.last_entry))};
}

MessageDescription Describe(const raft::RequestBootstrap& body) {
  return {"RequestBootstrap", Concat(" term ", body.term.value())};
}

MessageDescription Describe(const raft::Vote& body) {
  return {NameOfElectionKind(body.election_kind),
          Concat(body.granted ? " granted" : " refused", " for term ", body.request_term.value(),
                 ", own term ", body.term.value())};
}

MessageDescription Describe(const raft::AppendEntries& body) {
  std::string text = Concat(" term ", body.term.value(), ", after ", TextOf(body.prev));
  for (size_t i = 0; i < body.entries.size(); ++i) {
    ConcatTo(&text, i == 0 ? ", entries " : " ", TextOf(body.entries[i]->position));
  }
  ConcatTo(&text, ", commit ", body.commit_index.value(), ", round ", body.round);
  return {"AppendEntries", text};
}

// The boot id is left out: it differs only if the leader was restarted.
std::string TextOf(const raft::RoundEcho& echo) {
  return Concat(", round ", echo.round, " of term ", echo.term.value());
}

MessageDescription Describe(const raft::AppendReply& body) {
  std::string text = Concat(" term ", body.term.value(), TextOf(body.echo));
  if (const auto* appended = std::get_if<raft::AppendAccepted>(&body.result)) {
    ConcatTo(&text, ", has up to ", appended->match_index.value());
  } else {
    const auto& conflict = std::get<raft::AppendConflict>(body.result);
    ConcatTo(&text, ", conflict at ", conflict.prev_index.value(), ", hint ",
             TextOf(raft::LogPosition{conflict.term, conflict.first_index}));
  }
  return {"AppendReply", text};
}

MessageDescription Describe(const raft::BootstrapWanted&) { return {"BootstrapWanted", ""}; }
MessageDescription Describe(const raft::WrongIncarnation&) { return {"WrongIncarnation", ""}; }
MessageDescription Describe(const raft::WrongCluster&) { return {"WrongCluster", ""}; }

MessageDescription Describe(const raft::InstallSnapshot& body) {
  const raft::SnapshotChunk& chunk = body.chunk;
  return {"InstallSnapshot", Concat(" term ", body.term.value(), ", of ",
                                    TextOf(chunk.snapshot.last_included), ", bytes ", chunk.offset,
                                    " to ", chunk.end_offset(), ", probe ", body.probe_number)};
}

MessageDescription Describe(const raft::InstallReply& body) {
  return {"InstallReply", Concat(" term ", body.term.value(), ", of ", TextOf(body.last_included),
                                 ", wants byte ", body.next_offset, ", probe ",
                                 body.echo.probe_number, " of term ", body.echo.term.value())};
}

MessageDescription Describe(const raft::CommitNotice& body) {
  return {"CommitNotice", Concat(" term ", body.term.value(), ", ", TextOf(body.committed_entry))};
}

MessageDescription Describe(const raft::NewerTerm& body) {
  return {"NewerTerm", Concat(" term ", body.term.value())};
}

MessageDescription Describe(const raft::UnlistedNotice& body) {
  return {"Unlisted", Concat(" term ", body.term.value())};
}

MessageDescription Describe(const raft::RollbackNotice& body) {
  return {"Rollback", Concat(" term ", body.term.value(), ", lacks ", TextOf(body.lost_entry),
                             ", round ", body.round)};
}

MessageDescription Describe(const raft::TimeoutNow& body) {
  return {"TimeoutNow", Concat(" term ", body.term.value(), ", last ", TextOf(body.last_entry))};
}

MessageDescription Describe(const raft::RemovalNotice& body) {
  return {"Removed", Concat(" at index ", body.index.value())};
}

MessageDescription Describe(const raft::Ping& body) {
  return {"Ping", Concat(" term ", body.term.value(), ", sent at ", body.sent_at.us / 1000,
                         " ms, round trip ", body.round_trip.us / 1000, " ms")};
}
MessageDescription Describe(const raft::Pong& body) {
  return {"Pong", Concat(" term ", body.term.value(), ", for the Ping at ", body.sent_at.us / 1000,
                         " ms, sync ", body.sync_latency.us / 1000, " ms")};
}

}  // namespace

std::string TextOf(const raft::Message& message) {
  const MessageDescription description =
      std::visit([](const auto& body) { return Describe(body); }, message.body);
  return Concat(description.name, " ", message.header.from.id, "→", message.header.to.id,
                description.details);
}

}  // namespace tidemark::explore
