// The Raft identifiers and counters that are also visible to clients.
#ifndef TIDEMARK_PROTOCOL_IDS_H_
#define TIDEMARK_PROTOCOL_IDS_H_

#include <compare>
#include <cstdint>
#include <string>

#include "common/base/short_text.h"
#include "common/base/strong.h"
#include "protocol/membership.h"

namespace tidemark {

using Term = Strong<struct TermTag>;
using Index = Strong<struct IndexTag>;

// A node's name, such as "n1".
using NodeId = std::string;

// 64 random bits that identify the data of a node. A node that loses its data gets a new
// incarnation. Zero means unknown.
using Incarnation = Strong<struct IncarnationTag>;

// A cluster's random id, written as eight hex digits; zero if there is no cluster yet.
using ClusterId = Strong<struct ClusterIdTag, uint32_t>;

// A node's name plus the random id of its data (incarnation). Votes and acknowledgements belong to
// a Member rather than a name, because a node that has lost its data has forgotten what it
// promised.
struct Member {
  NodeId id;
  Incarnation incarnation;
  auto operator<=>(const Member&) const = default;
  // Members are compared for each message, so the cheaper comparison comes first.
  bool operator==(const Member& other) const {
    return incarnation == other.incarnation && SameText(id, other.id);
  }
};

}  // namespace tidemark

#endif  // TIDEMARK_PROTOCOL_IDS_H_
