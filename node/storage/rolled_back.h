// What becomes of a directory that its node must not use any more: mostly because it was rolled
// back, that is, replaced by an older copy of itself.
#ifndef TIDEMARK_NODE_STORAGE_ROLLED_BACK_H_
#define TIDEMARK_NODE_STORAGE_ROLLED_BACK_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "node/raft/types.h"
#include "node/server/records.h"
#include "node/storage/files/file_system.h"

namespace tidemark::storage {

struct MarkedDirectory {
  std::string dir;  // the value of --data-dir; empty: the node keeps nothing on disk
  NodeId node_id;
  server::RolledBack mark;
};

// The message for the operator, whose node does not start: what has happened, and the ways out.
std::string WhatToDo(const MarkedDirectory& marked);

// Why a directory is moved aside. Its new name says so: n1.rolled-back, n1.rolled-back-2.
enum class Aside { kRolledBack, kFormer };

// Renames the directory of `node_id` in `dir` to an unused name beside it, so that the node finds
// no directory at its next start. The new name is on disk when this returns.
// Returns it. After an error of the file system, either nothing was renamed, or the new name may
// not be on disk.
absl::StatusOr<std::string> MoveAside(FileSystem* file_system, const std::string& dir,
                                      const NodeId& node_id, Aside why);
// The same for a marked directory. Returns a notice for the operator.
absl::StatusOr<std::string> MoveAside(FileSystem* file_system, const MarkedDirectory& marked);

// Whether MoveAside has given this name to a directory of `node_id`.
bool IsMovedAside(std::string_view name, const NodeId& node_id);

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_ROLLED_BACK_H_
