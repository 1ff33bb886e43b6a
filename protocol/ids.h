// The names and numbers of consensus that clients see too.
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

// A node's name, from `init`.
using NodeId = std::string;

// 64 random bits that identify the data of a node. Each start without data is a new incarnation.
// Zero: not known.
using Incarnation = Strong<struct IncarnationTag>;

// The cluster to which a history belongs; zero if there is none yet. Written as eight hex digits.
using ClusterId = Strong<struct ClusterIdTag, uint32_t>;

// A name and an incarnation. Votes and acknowledgements belong to members and not to names, because
// a node that has lost its data has forgotten what it promised.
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
