// Finds and kills this process's descendants. The process must be a subreaper, so that none
// escapes.
#ifndef TIDEMARK_CLIENT_CLI_LOCK_DESCENDANTS_H_
#define TIDEMARK_CLIENT_CLI_LOCK_DESCENDANTS_H_

#include <sys/types.h>

#include <set>
#include <vector>

namespace tidemark::cli {

// Whether /proc shows this process. Otherwise no descendant is found.
bool CanFindDescendants();
// Returns the descendants, parents first. Omits the processes in `skipped_pids` and their subtrees.
std::vector<pid_t> FindDescendants(const std::set<pid_t>& skipped_pids = {});
// Reaps the children that have ended, and returns whether any is left.
bool ReapChildren();
// Kills all descendants and waits for them, which takes long if one belongs to another user.
void KillDescendants();

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCK_DESCENDANTS_H_
