#include "node/inspect/commands.h"

#include <cstdio>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/process/names.h"
#include "common/text/one_line.h"
#include "common/text/packed_format.h"
#include "common/text/seekable_input.h"
#include "common/text/text_file.h"
#include "node/inspect/check.h"
#include "node/inspect/dump_lines.h"
#include "node/inspect/node_directories.h"

namespace tidemark::inspect {
namespace {

void PrintJson(std::string_view line) { std::puts(OneLineOfJson(line).c_str()); }

void ReportError(std::string_view line) {
  std::fprintf(stderr, "%s error: %s\n", NodePrefix().c_str(), OneLine(line).c_str());
}

void Warn(std::string_view line) {
  std::fprintf(stderr, "%s warning: %s\n", NodePrefix().c_str(), OneLine(line).c_str());
}

Verdict Check(storage::FileSystem* file_system, const std::string& directory) {
  const CheckResult result = CheckNode(file_system, directory);
  if (!result.summary.empty()) std::puts(OneLine(result.summary).c_str());
  for (const std::string& note : result.notes) Warn(note);
  for (const std::string& problem : result.problems) ReportError(problem);
  return result.verdict;
}

int ExitStatusOf(bool damaged, bool in_use) {
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) return kExitOutputGone;
  if (damaged) return kExitDamaged;
  return in_use ? kExitInUse : kExitWell;
}

// Returns an error if the input is unreadable or has to be unpacked first.
absl::Status StatusOf(const SeekableInput& input) {
  if (!input.status().ok()) return input.status();
  const std::string packed = DescribePackedFormat(ReadFileBeginning(input.path()));
  if (packed.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(Concat("the backup is ", packed));
}

int RunExport(storage::FileSystem* file_system, const SeekableInput& input,
              const ExportOptions& options) {
  const absl::Status status = StatusOf(input);
  const absl::StatusOr<ExportCounts> counts =
      status.ok() ? ExportBackup(file_system, input.path(), options, PrintJson) : status;
  if (!counts.ok()) {
    const std::string problem = input.WithName(std::string(counts.status().message()));
    ReportError(problem);
    // Print the error on stdout too, so that an `import` that reads this output fails. With empty
    // input it would succeed, and so would the shell pipeline.
    PrintJson(ProblemLine(problem));
  } else if (counts->skipped > 0) {
    Warn(Concat("skipped ", counts->skipped,
                counts->skipped == 1 ? " key that expires" : " keys that expire"));
  } else if (counts->expired > 0) {
    Warn(Concat("skipped ", counts->expired,
                counts->expired == 1 ? " key that has" : " keys that have",
                " expired since the backup"));
  } else if (counts->printed == 0) {
    Warn(Concat("the backup has no keys", options.prefix.empty() ? "" : " that begin with ",
                options.prefix));
  }
  return ExitStatusOf(!counts.ok(), /*in_use=*/false);
}

}  // namespace

Commands::Commands(CLI::App* app)
    : check_(app->add_subcommand(
          "check",
          "check the data of stopped nodes without changing it, and print a line for each that is "
          "intact; exit status 3 if one is damaged or its restore or upgrade is unfinished, 5 if "
          "one is running")),
      dump_(app->add_subcommand(
          "dump",
          "print the data of stopped nodes as lines of JSON: the node's "
          "identity, its snapshot, each record of its log. It also reads a backup")) {
  for (CLI::App* command : {check_, dump_}) {
    command
        ->add_option("DIR", dir_,
                     Concat("the value of --data-dir, or the directory of one node in it",
                            command == dump_ ? ", or a backup; - is stdin" : ""))
        ->required()
        ->check([](const std::string& dir) {
          return std::string(dir.empty() ? "DIR is empty: say which directory" : "");
        });
  }
  dump_->add_flag("--keys", dump_options_.keys, "print the snapshot's keys and values as well");
  dump_->add_flag("--export", exports_,
                  "print only the keys of a backup, as the client's `import` reads them");
  dump_
      ->add_option("--prefix", export_options_.prefix,
                   "with --export: only the keys that begin with this text")
      ->needs("--export")
      ->check([](const std::string& prefix) {
        return std::string(prefix.empty() ? "it is empty: for all keys, leave the flag out" : "");
      });
  dump_
      ->add_flag(
          "--skip-expiring", export_options_.skip_expiring,
          "with --export: leave out all keys with a lifetime, also those that have time left")
      ->needs("--export");
}

std::optional<int> Commands::Run(storage::FileSystem* file_system) const {
  if (check_->parsed()) return RunOnDirectories(file_system);
  if (!dump_->parsed()) return std::nullopt;
  const SeekableInput input(dir_);
  if (exports_) return RunExport(file_system, input, export_options_);
  if (const absl::Status status = StatusOf(input); !status.ok()) {
    ReportError(std::string(status.message()));
    return kExitDamaged;
  }
  std::error_code error;
  if (!std::filesystem::is_regular_file(input.path(), error)) return RunOnDirectories(file_system);
  const Verdict verdict = DumpBackup(file_system, input.path(), dump_options_, PrintJson);
  return ExitStatusOf(verdict == Verdict::kDamaged, /*in_use=*/false);
}

int Commands::RunOnDirectories(storage::FileSystem* file_system) const {
  absl::StatusOr<FoundDirectories> directories = NodeDirectories(*file_system, dir_);
  if (!directories.ok()) {
    ReportError(std::string(directories.status().message()));
    return kExitDamaged;
  }
  bool damaged = false;
  bool in_use = false;
  for (const std::string& note : directories->notes) Warn(note);
  for (const std::string& directory : directories->nodes) {
    const Verdict verdict = check_->parsed()
                                ? Check(file_system, directory)
                                : DumpNode(file_system, directory, dump_options_, PrintJson);
    damaged = damaged || verdict == Verdict::kDamaged;
    in_use = in_use || verdict == Verdict::kInUse;
  }
  return ExitStatusOf(damaged, in_use);
}

}  // namespace tidemark::inspect
