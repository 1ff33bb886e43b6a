#include "node/commands/operator/inspect_commands.h"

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

DirectoryStatus CheckAndPrint(storage::FileSystem* file_system, const std::string& directory) {
  const CheckResult result = CheckNode(file_system, directory);
  if (!result.summary.empty()) std::puts(OneLine(result.summary).c_str());
  for (const std::string& warning : result.warnings) Warn(warning);
  for (const std::string& problem : result.problems) ReportError(problem);
  return result.status;
}

int FlushAndGetExitStatus(bool is_damaged, bool is_in_use) {
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) return kExitStdoutFailed;
  if (is_damaged) return kExitDamaged;
  return is_in_use ? kExitInUse : kExitOk;
}

// Returns an error if the input is unreadable or has to be unpacked first.
absl::Status CheckInputReadable(const SeekableInput& input) {
  if (!input.status().ok()) return input.status();
  const std::string packed_format = DescribePackedFormat(ReadFileBeginning(input.path()));
  if (packed_format.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(Concat("the backup is ", packed_format));
}

int RunExport(storage::FileSystem* file_system, const SeekableInput& input,
              const ExportOptions& options) {
  const absl::Status status = CheckInputReadable(input);
  const absl::StatusOr<ExportCounts> counts =
      status.ok() ? ExportBackup(file_system, input.path(), options, PrintJson) : status;
  if (!counts.ok()) {
    const std::string problem = input.WithName(std::string(counts.status().message()));
    ReportError(problem);
    // Print the error on stdout too, so that an `import` that reads this output fails. With empty
    // input it would succeed, and so would the shell pipeline.
    PrintJson(ProblemLine(problem));
  } else if (counts->skipped_keys > 0) {
    Warn(Concat("skipped ", counts->skipped_keys,
                counts->skipped_keys == 1 ? " key that expires" : " keys that expire"));
  } else if (counts->expired_keys > 0) {
    Warn(Concat("skipped ", counts->expired_keys,
                counts->expired_keys == 1 ? " key that has" : " keys that have",
                " expired since the backup"));
  } else if (counts->printed_keys == 0) {
    Warn(Concat("the backup has no keys", options.prefix.empty() ? "" : " that begin with ",
                options.prefix));
  }
  return FlushAndGetExitStatus(!counts.ok(), /*is_in_use=*/false);
}

}  // namespace

Commands::Commands(CLI::App* app)
    : check_command_(app->add_subcommand(
          "check",
          "check the data of stopped nodes without changing it, and print a line for each that is "
          "intact; exit status 3 if one is damaged or its restore or upgrade is unfinished, 5 if "
          "one is running")),
      dump_command_(app->add_subcommand(
          "dump",
          "print the data of stopped nodes as lines of JSON: the node's "
          "identity, its snapshot, each record of its log. It also reads a backup")) {
  for (CLI::App* command : {check_command_, dump_command_}) {
    command
        ->add_option("DIR", path_,
                     Concat("the value of --data-dir, or the directory of one node in it",
                            command == dump_command_ ? ", or a backup; - is stdin" : ""))
        ->required()
        ->check([](const std::string& dir) {
          return std::string(dir.empty() ? "DIR is empty: say which directory" : "");
        });
  }
  dump_command_->add_flag("--keys", dump_options_.include_keys,
                          "print the snapshot's keys and values as well");
  dump_command_->add_flag("--export", is_export_,
                          "print only the keys of a backup, as the client's `import` reads them");
  dump_command_
      ->add_option("--prefix", export_options_.prefix,
                   "with --export: only the keys that begin with this text")
      ->needs("--export")
      ->check([](const std::string& prefix) {
        return std::string(prefix.empty() ? "it is empty: for all keys, leave the flag out" : "");
      });
  dump_command_
      ->add_flag(
          "--skip-expiring", export_options_.skip_expiring,
          "with --export: leave out all keys with a lifetime, also those that have time left")
      ->needs("--export");
}

std::optional<int> Commands::Run(storage::FileSystem* file_system) const {
  if (check_command_->parsed()) return RunOnDirectories(file_system);
  if (!dump_command_->parsed()) return std::nullopt;
  const SeekableInput input(path_);
  if (is_export_) return RunExport(file_system, input, export_options_);
  if (const absl::Status status = CheckInputReadable(input); !status.ok()) {
    ReportError(std::string(status.message()));
    return kExitDamaged;
  }
  std::error_code error;
  if (!std::filesystem::is_regular_file(input.path(), error)) return RunOnDirectories(file_system);
  const DirectoryStatus directory_status =
      DumpBackup(file_system, input.path(), dump_options_, PrintJson);
  return FlushAndGetExitStatus(directory_status == DirectoryStatus::kDamaged, /*is_in_use=*/false);
}

int Commands::RunOnDirectories(storage::FileSystem* file_system) const {
  absl::StatusOr<FoundDirectories> directories = FindNodeDirectories(*file_system, path_);
  if (!directories.ok()) {
    ReportError(std::string(directories.status().message()));
    return kExitDamaged;
  }
  bool is_damaged = false;
  bool is_in_use = false;
  for (const std::string& warning : directories->warnings) Warn(warning);
  for (const std::string& directory : directories->paths) {
    const DirectoryStatus directory_status =
        check_command_->parsed() ? CheckAndPrint(file_system, directory)
                                 : DumpNode(file_system, directory, dump_options_, PrintJson);
    is_damaged = is_damaged || directory_status == DirectoryStatus::kDamaged;
    is_in_use = is_in_use || directory_status == DirectoryStatus::kInUse;
  }
  return FlushAndGetExitStatus(is_damaged, is_in_use);
}

}  // namespace tidemark::inspect
