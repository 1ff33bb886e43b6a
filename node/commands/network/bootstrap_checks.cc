#include "node/commands/network/bootstrap_checks.h"

#include <algorithm>
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/text/shell_word.h"
#include "node/flags/timestamp.h"
#include "node/host/node_starter.h"
#include "node/storage/files/file_system.h"
#include "node/storage/node_directory.h"

namespace tidemark::net {
namespace {

void DisableBootstrap(NetworkOptions* options) {
  options->server.raft.may_bootstrap = false;
  options->server.bootstrap_after.reset();
}

// Disables the bootstrap if --bootstrap-until is over a day ahead, which is as dangerous as leaving
// --bootstrap on.
void DisableIfDeadlineTooFar(NetworkOptions* options, logging::Log* log) {
  if (!options->bootstrap_until || *options->bootstrap_until <= absl::Now() + absl::Hours(24)) {
    return;
  }
  DisableBootstrap(options);
  log->Emit(Now(), {logging::Level::kWarning,
                    Concat("--bootstrap-until is more than a day ahead, so ", options->id,
                           " does not bootstrap a cluster. If the cluster exists, give a time in "
                           "the past. For a new one, use --bootstrap-until ",
                           flags::TimestampInAnHour())});
}

void WarnIfEvenVoterCount(const NetworkOptions& options, logging::Log* log) {
  if (!options.server.raft.may_bootstrap || !options.bootstrap_until ||
      *options.bootstrap_until <= absl::Now()) {
    return;
  }
  const size_t voter_count = options.cluster.size() - options.server.raft.learners.size();
  if (voter_count % 2 != 0) return;
  log->Emit(Now(),
            {logging::Level::kWarning, Concat("--cluster names ", voter_count,
                                              " voters, which survive no more failures than ",
                                              voter_count - 1, ": use an odd number")});
}

// Disables the bootstrap if the data directory suggests that the cluster exists. Otherwise a new,
// empty cluster could accept the clients' writes.
absl::Status DisableIfClusterExists(NetworkOptions* options, logging::Log* log) {
  if (!options->server.raft.may_bootstrap) return absl::OkStatus();
  storage::DirectoryOwner owner{options->id, {}, /*node_ids_may_differ=*/true};
  for (const auto& [name, address] : options->cluster) owner.node_ids.push_back(name);
  const absl::StatusOr<std::string> cluster_evidence =
      host::FindEvidenceOfCluster(storage::PosixFileSystem(), options->start.directory, owner);
  if (!cluster_evidence.ok() || cluster_evidence->empty()) return cluster_evidence.status();
  DisableBootstrap(options);
  options->has_other_data = true;
  log->Emit(Now(), {logging::Level::kWarning,
                    Concat(options->id, " does not bootstrap a cluster, because ",
                           *cluster_evidence, ", and ", options->id,
                           " has none. Is its volume mounted, and is it the right one? If its data "
                           "is lost, it gets all of it from the leader")});
  return absl::OkStatus();
}

// Disables the bootstrap if the data directory has data under another id, which suggests a changed
// --id. Nodes may share a directory, so this ignores nodes that are running or listed in --cluster.
absl::Status DisableIfIdChanged(NetworkOptions* options, logging::Log* log) {
  storage::FileSystem* const files = storage::PosixFileSystem();
  const std::string& directory = options->start.directory;
  if (directory.empty()) return absl::OkStatus();
  const std::string own_directory = Concat(directory, "/", storage::DirectoryName(options->id));
  // Return early if this node has its own data: it must start even if the other directories cannot
  // be read.
  const auto identity = storage::ReadIdentity(files, own_directory);
  if (identity.ok() && identity->has_value() && (*identity)->cluster) return absl::OkStatus();
  // Skip the check if there is a restored backup: a restored cluster may use new names, and is not
  // empty.
  if (files->CheckedExists(Concat(own_directory, "/", storage::kRestoredFileName))
          .value_or(false)) {
    return absl::OkStatus();
  }
  const absl::StatusOr<std::vector<NodeId>> nodes = storage::NodesWithData(files, directory);
  if (!nodes.ok()) return nodes.status();
  if (std::ranges::count(*nodes, options->id) > 0) return absl::OkStatus();
  const auto former_id = std::ranges::find_if(*nodes, [&](const NodeId& node) {
    return !options->cluster.contains(node) && !storage::IsNodeRunning(files, directory, node);
  });
  if (former_id == nodes->end()) return absl::OkStatus();
  DisableBootstrap(options);
  options->has_other_data = true;
  log->Emit(Now(), {logging::Level::kWarning,
                    Concat(options->id, " has no data, but ", directory, "/",
                           storage::DirectoryName(*former_id),
                           " has, so it does not bootstrap a cluster. If its id has changed by "
                           "mistake, start it with --id ",
                           ShellWord(*former_id), ". For a new cluster, name another --data-dir")});
  return absl::OkStatus();
}

// Refuses to bootstrap a cluster if this node has data in a directory near --data-dir, which
// suggests a mistyped path. A joining node is not checked: it may have old data nearby on purpose.
absl::Status CheckForWrongDataDir(const NetworkOptions& options) {
  const bool will_bootstrap = options.server.raft.may_bootstrap &&
                              (!options.bootstrap_until || *options.bootstrap_until > absl::Now());
  if (!will_bootstrap || options.start.directory.empty()) return absl::OkStatus();
  return storage::CheckNoDataNearby(storage::PosixFileSystem(), options.start.directory,
                                    options.id);
}

}  // namespace

absl::Status CheckBootstrap(NetworkOptions* options, logging::Log* log) {
  DisableIfDeadlineTooFar(options, log);
  absl::Status status = DisableIfClusterExists(options, log);
  if (status.ok()) status = DisableIfIdChanged(options, log);
  if (status.ok()) status = CheckForWrongDataDir(*options);
  WarnIfEvenVoterCount(*options, log);
  return status;
}

}  // namespace tidemark::net
