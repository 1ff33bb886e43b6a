// Finds and ends the descendants of this process. It must be a subreaper, so that none can escape.
#ifndef TIDEMARK_CLIENT_CLI_LOCK_DESCENDANTS_H_
#define TIDEMARK_CLIENT_CLI_LOCK_DESCENDANTS_H_

#include <sys/types.h>

#include <set>
#include <vector>

namespace tidemark::cli {

// Whether /proc shows this process. Otherwise no descendant is found.
bool CanFindDescendants();
// Parents come before their children. Leaves out the processes in `skipped`, and all below them.
std::vector<pid_t> Descendants(const std::set<pid_t>& skipped = {});
// Reaps the children that have ended, and returns whether any is left.
bool ReapChildren();
// Returns when none is left, which takes long if one belongs to another user.
void KillDescendants();

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCK_DESCENDANTS_H_
