// Which messages a node believes, judged by their terms (docs/internals/consensus.md, terms).
#ifndef TIDEMARK_NODE_RAFT_TERMS_H_
#define TIDEMARK_NODE_RAFT_TERMS_H_

#include <cstdint>
#include <optional>

#include "node/raft/events.h"
#include "node/raft/messages.h"
#include "node/raft/types.h"

namespace tidemark::raft {

// No message brings a node to a later term than this, and no node stands for a later one. Every
// JSON parser represents terms up to here exactly, and even somewhat larger numbers.
inline constexpr Term kHighestTerm((uint64_t{1} << 53) - (uint64_t{1} << 32));
// One message raises the term of a node that has a log by this at most.
inline constexpr uint64_t kFarthestJump = uint64_t{1} << 32;

// Returns the term to which a message may bring its receiver; zero if it has no term.
Term TermOf(const Body& body);

// Returns whether only leaders send such messages.
bool IsLeaders(const Body& body);

// Returns whether the message says that another message was refused.
bool IsRefusal(const Body& body);

// Returns why a node in term `own` must ignore this message; nullopt if it must not.
std::optional<RefusedTerm::Why> WarningAbout(const Header& header, const Body& body, Term own,
                                             bool has_log);

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_TERMS_H_
