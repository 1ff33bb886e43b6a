// Keeps the nodes of a replaced cluster from electing a leader beside its successor
// (docs/internals/network.md, old nodes that meet their successor).
//
// A fenced node has no links, and refuses all connections. To the core that is a partition. Refused
// calls are repeated and carry hellos, so the node still learns when one of its peers is cleared.
// The core also refuses the node's clients meanwhile (server::Fenced).
#ifndef TIDEMARK_NODE_NET_PEERS_LINKS_FENCE_H_
#define TIDEMARK_NODE_NET_PEERS_LINKS_FENCE_H_

#include <string>

#include "node/net/peers/hello.h"
#include "node/net/peers/links/context.h"

namespace tidemark::net {

// Keeps Hello::cleared of this node up to date. A node that is cleared is never fenced.
class Fence {
 public:
  explicit Fence(LinkContext* context);

  // This node has become another incarnation, or belongs to another cluster.
  void Reset();
  // This node leads, or follows a leader.
  void KnowsLeader();
  // `theirs` fits its sender's certificate, and may be a refusal. Returns true if it fences this
  // node, which was not fenced before. The caller must then end all links and incoming connections.
  bool Hear(const Hello& theirs);

  // Names the successor. Empty unless this node is fenced.
  const std::string& reason() const { return reason_; }

 private:
  bool Clears(const Hello& theirs) const;
  bool Fences(const Hello& theirs) const;

  LinkContext* const context_;
  std::string reason_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_FENCE_H_
