#include "node/net/peers/links/fence.h"

#include <utility>

#include "common/base/concat.h"
#include "protocol/error_phrases.h"

namespace tidemark::net {
namespace {

std::string HexOf(ClusterId cluster) {
  std::string text;
  AppendHex(cluster.value(), 8, &text);
  return text;
}

std::string WayOut(const Hello& own, const Hello& successor) {
  return Concat("To move ", own.node.id,
                " to the new cluster, start it with --join=", HexOf(successor.cluster),
                " and add it as a member. If the new cluster is a mistake, ", own.node.id,
                " resumes as soon as it reaches a member that has had a leader. If no ",
                "member has, stop the nodes of cluster ", HexOf(successor.cluster),
                " and then restart those of cluster ", HexOf(own.cluster));
}

}  // namespace

Fence::Fence(LinkContext* context) : context_(context) {}

void Fence::Reset() {
  context_->hello.cleared = false;
  reason_.clear();
}

// Has no effect if this node is already fenced (refuses all peers). A vote still in flight could
// elect it, and that must not lift the fence.
void Fence::KnowsLeader() {
  if (reason_.empty()) context_->hello.cleared = true;
}

bool Fence::Hear(const Hello& theirs) {
  Hello& own = context_->hello;
  if (own.cleared) return false;
  if (Clears(theirs)) {
    own.cleared = true;
    if (std::exchange(reason_, "").empty()) return false;
    context_->Log(
        logging::Level::kInfo,
        Concat(own.node.id, " is no longer fenced: ", theirs.node.id, " says that cluster ",
               HexOf(own.cluster), " has had a leader. Only one of the two clusters ",
               "should run, so stop the nodes of the one that you do not want"),
        "fence");
    return false;
  }
  if (!reason_.empty() || !Fences(theirs)) return false;
  reason_ =
      Concat(own.node.id, " is fenced, because ", theirs.node.id, protocol::phrases::kForcedCluster,
             HexOf(theirs.cluster), " in place of ", HexOf(own.cluster));
  context_->Log(
      logging::Level::kWarning,
      Concat(reason_, ". It does not vote and serves no reads or writes. ", WayOut(own, theirs)),
      "fence");
  return true;
}

// Returns whether the handshake `theirs` proves that this cluster has had a leader. A sender that
// has no data or was removed proves nothing: it may remember a leader from before all members were
// lost.
bool Fence::Clears(const Hello& theirs) const {
  return theirs.cleared && theirs.level && theirs.cluster == context_->hello.cluster &&
         !context_->IsRemoved(theirs.node);
}

// Returns whether `theirs` comes from the cluster that has replaced this node's cluster. Returns
// false if this node has no data: it has no vote, and the new cluster may be about to add it.
bool Fence::Fences(const Hello& theirs) const {
  const Hello& own = context_->hello;
  return own.level && theirs.replaces == own.cluster && theirs.cluster != own.cluster &&
         ProblemWithName(theirs.node.id).empty();
}

}  // namespace tidemark::net
