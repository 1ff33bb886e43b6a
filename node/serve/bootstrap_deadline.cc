#include "node/serve/bootstrap_deadline.h"

#include <variant>

#include "common/base/overloaded.h"

namespace tidemark::net {
namespace {

bool AdvancesBootstrap(const raft::Body& body) {
  return std::visit(Overloaded{
                        [](const raft::Vote& vote) {
                          return vote.election_kind == raft::ElectionKind::kBootstrap &&
                                 vote.granted;
                        },
                        [](const raft::RequestBootstrap&) { return true; },
                        [](const raft::BootstrapWanted&) { return true; },
                        [](const raft::RequestVote&) { return false; },
                        [](const raft::AppendEntries&) { return false; },
                        [](const raft::AppendReply&) { return false; },
                        [](const raft::WrongIncarnation&) { return false; },
                        [](const raft::WrongCluster&) { return false; },
                        [](const raft::InstallSnapshot&) { return false; },
                        [](const raft::InstallReply&) { return false; },
                        [](const raft::NewerTerm&) { return false; },
                        [](const raft::UnlistedNotice&) { return false; },
                        [](const raft::CommitNotice&) { return false; },
                        [](const raft::RollbackNotice&) { return false; },
                        [](const raft::TimeoutNow&) { return false; },
                        [](const raft::RemovalNotice&) { return false; },
                        [](const raft::Ping&) { return false; },
                        [](const raft::Pong&) { return false; },
                    },
                    body);
}

}  // namespace

bool BootstrapDeadline::ShouldDrop(const server::PeerMessage& message) const {
  const auto* const body = std::get_if<raft::Body>(&message.body);
  return has_passed_ && body != nullptr && AdvancesBootstrap(*body);
}

void BootstrapDeadline::DropBootstrapMessages(std::vector<server::Input>* inputs) const {
  std::erase_if(*inputs, [this](const server::Input& input) {
    const auto* const message = std::get_if<server::PeerMessage>(&input);
    return message != nullptr && ShouldDrop(*message);
  });
}

}  // namespace tidemark::net
