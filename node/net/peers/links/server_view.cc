#include "node/net/peers/links/server_view.h"

#include "node/server/server.h"

namespace tidemark::net {

View ViewOf(const server::Server& server) {
  const raft::Raft& raft = server.raft();
  return {.node = raft.self(),
          .boot_id = raft.identity().boot_id,
          .cluster = raft.cluster(),
          .removed = static_cast<bool>(raft.removed_at()),
          .configuration = raft.log().configuration(),
          .wanted = &server.machine().membership(),
          .configured_at = raft.log().configured_at(),
          .membership_hash = server.machine().membership_hash()};
}

}  // namespace tidemark::net
