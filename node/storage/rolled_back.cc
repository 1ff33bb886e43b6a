#include "node/storage/rolled_back.h"

#include <cstdint>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/storage/wal/identity.h"

namespace tidemark::storage {
namespace {

std::string PathOf(const std::string& dir, const NodeId& node_id) {
  return Concat(dir, "/", DirectoryName(node_id));
}

std::string_view SuffixOf(Aside why) {
  switch (why) {
    case Aside::kRolledBack:
      return ".rolled-back";
    case Aside::kFormer:
      return ".former";
  }
  TM_ASSERT(!"no reason");
  return "";
}

// Returns an unused name for `path`. It cannot collide with a node's directory, whose name never
// contains a dot.
absl::StatusOr<std::string> FreeName(const FileSystem& file_system, const std::string& path,
                                     Aside why) {
  const std::string first = Concat(path, SuffixOf(why));
  std::string name = first;
  for (uint64_t n = 2;; ++n) {
    const absl::StatusOr<bool> taken = file_system.Lookup(name);
    if (!taken.ok()) return taken.status();
    if (!*taken) return name;
    name = Concat(first, "-", n);
  }
}

}  // namespace

std::string WhatToDo(const MarkedDirectory& marked) {
  TM_ASSERT(marked.mark.lost.index);
  const std::string lacks =
      Concat(marked.node_id, " stops: its data was rolled back, and lacks entry ",
             marked.mark.lost.index.value(), " of term ", marked.mark.lost.term.value(),
             ", which it had acknowledged. It has also forgotten its later votes, so it must not "
             "vote or acknowledge anything. ");
  if (marked.dir.empty()) return lacks + "Start it again: it begins without data";
  const std::string path = PathOf(marked.dir, marked.node_id);
  return Concat(lacks, path,
                " is marked, and no node starts with it any more. If you still have the newest "
                "directory, put it back and start ",
                marked.node_id, " as usual. If not, move ", path, " away and start ",
                marked.node_id,
                " with an empty one, or start it with --on-rollback=rejoin, which does both: it "
                "gets all data from the others. Until it has them, it counts in no majority, so a "
                "majority must stay up without it. If that is lost, "
                "--force-new-cluster=CLUSTER_ID uses this directory as it is");
}

absl::StatusOr<std::string> MoveAside(FileSystem* file_system, const std::string& dir,
                                      const NodeId& node_id, Aside why) {
  TM_ASSERT(!dir.empty());
  const std::string path = PathOf(dir, node_id);
  absl::StatusOr<std::string> name = FreeName(*file_system, path, why);
  if (!name.ok()) return name;
  absl::Status moved = file_system->Rename(path, *name);
  if (moved.ok()) moved = file_system->SyncDirectory(dir);
  if (!moved.ok()) return moved;
  return name;
}

absl::StatusOr<std::string> MoveAside(FileSystem* file_system, const MarkedDirectory& marked) {
  absl::StatusOr<std::string> moved =
      MoveAside(file_system, marked.dir, marked.node_id, Aside::kRolledBack);
  if (!moved.ok()) return moved;
  const std::string& name = *moved;
  return Concat("the data of ", marked.node_id, " was rolled back (it lacked entry ",
                marked.mark.lost.index.value(), " of term ", marked.mark.lost.term.value(),
                "): it was moved to ", name, ", and ", marked.node_id,
                " begins with an empty directory (--on-rollback=rejoin). It "
                "gets all data from the others, and becomes a member again when it has them "
                "(unless --readmit=ask was given). Remove ",
                name, " when you know how the old copy got there");
}

bool IsMovedAside(std::string_view name, const NodeId& node_id) {
  for (const Aside why : {Aside::kRolledBack, Aside::kFormer}) {
    const std::string first = Concat(DirectoryName(node_id), SuffixOf(why));
    if (!name.starts_with(first)) continue;
    const std::string_view number = name.substr(first.size());
    if (number.empty()) return true;
    return number.size() > 1 && number[0] == '-' &&
           number.find_first_not_of("0123456789", 1) == std::string_view::npos;
  }
  return false;
}

}  // namespace tidemark::storage
