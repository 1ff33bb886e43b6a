#include "node/net/command/bootstrap_checks.h"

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
void CheckBootstrapTime(NetworkOptions* options, logging::Log* log) {
  if (!options->bootstrap_until || *options->bootstrap_until <= absl::Now() + absl::Hours(24))
    return;
  DisableBootstrap(options);
  log->Emit(Now(), {logging::Level::kWarning,
                    Concat("--bootstrap-until is more than a day ahead, so ", options->id,
                           " does not bootstrap a cluster. If the cluster exists, give a time in "
                           "the past. For a new one, use --bootstrap-until ",
                           flags::TimestampInAnHour())});
}

void WarnOfEvenVoters(const NetworkOptions& options, logging::Log* log) {
  if (!options.server.raft.may_bootstrap || !options.bootstrap_until ||
      *options.bootstrap_until <= absl::Now()) {
    return;
  }
  const size_t voters = options.cluster.size() - options.server.raft.learners.size();
  if (voters % 2 != 0) return;
  log->Emit(Now(),
            {logging::Level::kWarning,
             Concat("--cluster names ", voters, " voters, which survive no more failures than ",
                    voters - 1, ": use an odd number")});
}

// Disables the bootstrap if the data directory suggests that the cluster exists. Otherwise a new,
// empty cluster could accept the clients' writes.
absl::Status ForbidSecondBootstrap(NetworkOptions* options, logging::Log* log) {
  if (!options->server.raft.may_bootstrap) return absl::OkStatus();
  storage::Owner owner{options->id, {}, /*may_differ=*/true};
  for (const auto& [name, address] : options->cluster) owner.node_ids.push_back(name);
  const absl::StatusOr<std::string> sign =
      host::SignOfACluster(storage::PosixFileSystem(), options->start.directory, owner);
  if (!sign.ok() || sign->empty()) return sign.status();
  DisableBootstrap(options);
  options->has_other_data = true;
  log->Emit(Now(), {logging::Level::kWarning,
                    Concat(options->id, " does not bootstrap a cluster, because ", *sign, ", and ",
                           options->id,
                           " has none. Is its volume mounted, and is it the right one? If its data "
                           "is lost, it gets all of it from the leader")});
  return absl::OkStatus();
}

// Disables the bootstrap if the data directory has data under another id, which suggests a changed
// --id. Nodes may share a directory, so this ignores nodes that are running or listed in --cluster.
absl::Status CheckForChangedId(NetworkOptions* options, logging::Log* log) {
  storage::FileSystem* const files = storage::PosixFileSystem();
  const std::string& directory = options->start.directory;
  if (directory.empty()) return absl::OkStatus();
  const std::string own = Concat(directory, "/", storage::DirectoryName(options->id));
  // Return early if this node has its own data: it must start even if the other directories cannot
  // be read.
  const auto identity = storage::ReadIdentity(files, own);
  if (identity.ok() && identity->has_value() && (*identity)->cluster) return absl::OkStatus();
  // Skip the check if there is a restored backup: a restored cluster may use new names, and is not
  // empty.
  if (files->Lookup(Concat(own, "/", storage::kRestoredName)).value_or(false))
    return absl::OkStatus();
  const absl::StatusOr<std::vector<NodeId>> nodes = storage::NodesWithData(files, directory);
  if (!nodes.ok()) return nodes.status();
  if (std::ranges::count(*nodes, options->id) > 0) return absl::OkStatus();
  const auto former = std::ranges::find_if(*nodes, [&](const NodeId& node) {
    return !options->cluster.contains(node) && !storage::IsRunning(files, directory, node);
  });
  if (former == nodes->end()) return absl::OkStatus();
  DisableBootstrap(options);
  options->has_other_data = true;
  log->Emit(Now(), {logging::Level::kWarning,
                    Concat(options->id, " has no data, but ", directory, "/",
                           storage::DirectoryName(*former),
                           " has, so it does not bootstrap a cluster. If its id has changed by "
                           "mistake, start it with --id ",
                           ShellWord(*former), ". For a new cluster, name another --data-dir")});
  return absl::OkStatus();
}

// Refuses to bootstrap a cluster if this node has data in a directory near --data-dir, which
// suggests a mistyped path. A joining node is not checked: it may have old data nearby on purpose.
absl::Status CheckForWrongDataDir(const NetworkOptions& options) {
  const bool bootstraps = options.server.raft.may_bootstrap &&
                          (!options.bootstrap_until || *options.bootstrap_until > absl::Now());
  if (!bootstraps || options.start.directory.empty()) return absl::OkStatus();
  return storage::CheckNoDataNearby(storage::PosixFileSystem(), options.start.directory,
                                    options.id);
}

}  // namespace

absl::Status CheckBootstrap(NetworkOptions* options, logging::Log* log) {
  CheckBootstrapTime(options, log);
  absl::Status status = ForbidSecondBootstrap(options, log);
  if (status.ok()) status = CheckForChangedId(options, log);
  if (status.ok()) status = CheckForWrongDataDir(*options);
  WarnOfEvenVoters(*options, log);
  return status;
}

}  // namespace tidemark::net
