#include "node/inspect/check.h"

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_format.h"
#include "common/base/concat.h"
#include "node/inspect/node_directories.h"
#include "node/inspect/node_reader.h"
#include "node/kv/state_machine.h"
#include "node/raft/types.h"
#include "node/storage/node_directory.h"
#include "node/storage/snapshot/open_snapshots.h"
#include "node/storage/snapshot/snapshot_load.h"
#include "node/storage/wal/format.h"
#include "node/storage/wal/record_replay.h"

namespace tidemark::inspect {
namespace {

std::string Describe(const storage::LoadedSnapshot& loaded) {
  if (!loaded.snapshot) return "no snapshot";
  const size_t expiring = loaded.machine->expiring();
  return Concat("snapshot up to entry ", loaded.snapshot->last_included.index.value(), " (",
                loaded.machine->size(), " keys, ",
                expiring == 0 ? "" : Concat(expiring, " of which expire, "), loaded.snapshot->bytes,
                " bytes)");
}

std::string Describe(const storage::FoundLog& log) {
  const server::Recovered& recovered = log.result.recovered;
  std::string text = "log ";
  if (recovered.log.empty()) {
    ConcatTo(&text, "empty behind entry ", recovered.log_base.index.value());
  } else {
    ConcatTo(&text, "of entries ", recovered.log.front()->at.index.value(), " to ",
             recovered.log.back()->at.index.value());
  }
  if (log.noted_commit) {
    ConcatTo(&text, " (committed at least up to ", log.noted_commit.value(), ")");
  }
  ConcatTo(&text, " in ", log.segments.size(), log.segments.size() == 1 ? " segment" : " segments");
  if (log.remains_end > log.end) {
    ConcatTo(&text, ", ", log.remains_end - log.end,
             " half-written bytes at its end, which the next start removes");
  }
  return text;
}

// Describes the last log entry. Its term and index show which node is most up to date, as in an
// election.
std::string LastEntry(const server::Recovered& recovered) {
  const raft::LogPosition last = storage::LastOf(recovered);
  if (!last.index) return "no entry";
  return Concat("last entry ", last.index.value(), " of term ", last.term.value());
}

std::string Describe(const server::Quarantine& quarantine) {
  if (!quarantine.index) return "";
  return Concat(
      "; it is under quarantine, because other nodes had another state or another committed entry "
      "at index ",
      quarantine.index.value(), ": prefer their data");
}

std::string Describe(const server::RolledBack& rolled_back) {
  if (!rolled_back.lost.index) return "";
  return Concat("; it was rolled back and lacks entry ", rolled_back.lost.index.value(),
                " of term ", rolled_back.lost.term.value(),
                ", which it had acknowledged: a node starts with it only with --force-new-cluster");
}

std::string Describe(const server::Removal& removal) {
  if (!removal.index) return "";
  return Concat("; the node was removed from its cluster, as entry ", removal.index.value(),
                " says, and joins again only without this data");
}

// Returns the one-line summary of a node's data, prefixed with `name`.
std::string Summary(const std::string& name, const storage::Identity& identity,
                    const storage::LoadedSnapshot& loaded, const storage::FoundLog& log) {
  const server::Recovered& recovered = log.result.recovered;
  const ClusterId cluster = log.result.cluster;
  const Incarnation reborn = recovered.new_incarnation.incarnation;
  const Incarnation incarnation = reborn ? reborn : identity.owner.incarnation;
  return Concat(name, ": incarnation ", absl::StrFormat("%016x", incarnation.value()), ", ",
                cluster ? absl::StrFormat("cluster %08x", cluster.value()) : "no cluster yet", ", ",
                LastEntry(recovered), ", current term ", recovered.hard_state.term.value(), ", ",
                Describe(loaded), ", ", Describe(log), Describe(recovered.quarantine),
                Describe(recovered.rolled_back), Describe(recovered.removal));
}

// Returns whether `status` is OK, and records it as a problem if it is not.
bool Passed(const absl::Status& status, CheckResult* result) {
  if (status.ok()) return true;
  result->problems.emplace_back(status.message());
  result->verdict = Verdict::kDamaged;
  return false;
}

void CheckContents(storage::FileSystem* file_system, const std::string& directory,
                   const storage::Identity& identity, const NodeReader& reader,
                   CheckResult* result) {
  absl::StatusOr<storage::LoadedSnapshot> loaded =
      storage::ReadNewestSnapshot(file_system, directory);
  const bool snapshot_passed = Passed(loaded.status(), result);
  absl::StatusOr<storage::FoundLog> log =
      reader.Log(identity, snapshot_passed ? loaded->snapshot : std::nullopt);
  if (!Passed(log.status(), result)) return;
  for (const std::string& change : storage::DescribeFlipped(directory, *log)) {
    result->notes.push_back(change);
  }
  const absl::Status together = storage::CheckTogether(
      directory, identity, snapshot_passed ? *loaded : storage::LoadedSnapshot(), *log);
  if (Passed(together, result) && snapshot_passed) {
    const NodeId& id = identity.owner.id;
    const bool misnamed = NameNote(*file_system, directory, identity).has_value();
    result->summary =
        Summary(misnamed ? Concat(directory, ", of ", id) : id, identity, *loaded, *log);
  }
}

void NoteStrays(const storage::FileSystem& file_system, const std::string& directory,
                CheckResult* result) {
  absl::StatusOr<std::vector<std::string>> strays = storage::StrayNames(file_system, directory);
  if (!Passed(strays.status(), result)) return;
  for (const std::string& name : *strays) {
    result->notes.push_back(StrayNote(file_system, directory, name));
  }
}

// Runs the checks that a start makes before it opens the node's directory. For the new directory of
// an upgrade, checks the node that it is for, whose own directory may be missing.
absl::Status CheckSurroundings(storage::FileSystem* file_system, std::string_view directory,
                               const NodeReader& reader) {
  while (directory.size() > 1 && directory.ends_with('/')) directory.remove_suffix(1);
  if (directory.ends_with(storage::kUpgradingSuffix)) {
    directory.remove_suffix(storage::kUpgradingSuffix.size());
  }
  absl::Status finished = storage::CheckFinished(*file_system, std::string(directory));
  const std::optional<storage::Identity> identity = reader.Identity().value_or(std::nullopt);
  if (!finished.ok() || !identity) return finished;
  const std::string ending = Concat("/", storage::DirectoryName(identity->owner.id));
  if (!directory.ends_with(ending) || directory == ending) return absl::OkStatus();
  directory.remove_suffix(ending.size());
  return storage::CheckDataDirLevel(file_system, std::string(directory), identity->owner.id)
      .status();
}

}  // namespace

CheckResult CheckNode(storage::FileSystem* file_system, const std::string& directory) {
  CheckResult result;
  absl::StatusOr<NodeReader> reader = NodeReader::Open(file_system, directory);
  if (!Passed(reader.status(), &result)) {
    if (storage::IsInUse(reader.status())) result.verdict = Verdict::kInUse;
    return result;
  }
  if (!Passed(CheckSurroundings(file_system, directory, *reader), &result)) return result;
  NoteStrays(*file_system, directory, &result);
  Passed(storage::CheckPrepared(file_system, directory), &result);
  const std::string restored = Concat(directory, "/", storage::kRestoredName);
  const bool has_backup = file_system->Exists(restored);
  if (has_backup && !Passed(storage::LoadSnapshot(file_system, restored).status(), &result)) {
    return result;
  }
  absl::StatusOr<std::optional<storage::Identity>> identity = reader->Identity();
  if (!Passed(identity.status(), &result)) return result;
  if (identity->has_value()) {
    if (std::optional<std::string> note = NameNote(*file_system, directory, **identity)) {
      result.notes.push_back(*std::move(note));
    }
    CheckContents(file_system, directory, **identity, *reader, &result);
  } else if (Passed(storage::CheckLeftovers(file_system, directory), &result)) {
    result.summary = Concat(
        directory, has_backup ? ": a restored backup, from which no cluster has begun yet"
                              : ": no data, because no node has finished its first start here");
  }
  return result;
}

}  // namespace tidemark::inspect
