// Rejects messages with implausible terms (docs/internals/consensus.md, terms).
#ifndef TIDEMARK_NODE_RAFT_TERMS_H_
#define TIDEMARK_NODE_RAFT_TERMS_H_

#include <cstdint>
#include <optional>

#include "node/raft/events.h"
#include "node/raft/messages.h"
#include "node/raft/types.h"

namespace tidemark::raft {

// The highest term that a node accepts or campaigns in. Every JSON parser represents terms up to
// this one exactly, with some margin.
inline constexpr Term kMaxTerm((uint64_t{1} << 53) - (uint64_t{1} << 32));
// The most by which one message may raise the term of a node that has a log.
inline constexpr uint64_t kMaxTermJump = uint64_t{1} << 32;

// Returns the term in a message, which its receiver may adopt; zero if it has none.
Term TermOf(const Body& body);

// Returns whether only leaders send such messages.
bool IsLeaderMessage(const Body& body);

// Returns whether the message says that another message was refused.
bool IsRefusal(const Body& body);

// Returns why a node in term `own_term` must ignore this message, or nullopt if the message's term
// is acceptable.
std::optional<RefusedTerm::Reason> ReasonToRefuseTerm(const Header& header, const Body& body,
                                                      Term own_term, bool has_log);

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_TERMS_H_
