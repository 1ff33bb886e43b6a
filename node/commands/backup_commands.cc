#include "node/commands/backup_commands.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/process/names.h"
#include "common/text/one_line.h"
#include "common/text/packed_format.h"
#include "common/text/seekable_input.h"
#include "common/text/text_file.h"
#include "node/backup/backup_directory.h"
#include "node/backup/backup_file.h"
#include "node/backup/restore.h"
#include "node/commands/exit_status.h"
#include "node/flags/timestamp.h"
#include "node/net/hello/hello.h"
#include "protocol/command_fields.h"
#include "protocol/session_text.h"

namespace tidemark::backup {
namespace {

constexpr int kExitSessionRefused = 10;

std::string ProblemWithPath(const std::string& path) { return path.empty() ? "it is empty" : ""; }

std::string ProblemWithToken(const std::string& text) {
  uint64_t seen_index = 0;
  return std::string(protocol::ParseSessionText(text, &seen_index).status().message());
}

// Describes the file if it is recognizably not a backup. Otherwise returns an empty string.
std::string DescribeIfNotBackup(const std::string& path) {
  const std::string bytes = ReadFileBeginning(path);
  if (std::string packed_format = DescribePackedFormat(bytes); !packed_format.empty()) {
    return packed_format;
  }
  const std::vector<TextLine> lines = TextLines(bytes);
  if (lines.empty()) return "";
  const std::string_view first_line = lines.front().text;
  if (!lines.front().problem.empty()) {
    return "no backup: it was saved as UTF-16 or UTF-32 text, as PowerShell's > does";
  }
  if (first_line.starts_with(R"({"key")")) {
    return "an export, not a backup: the client's `import` reads it";
  }
  // Detect plain text, such as a download's error page. Even a damaged backup contains zero bytes.
  if (bytes.contains('\0') || first_line.starts_with('T')) return "";
  return Concat("no backup: it begins with `", OneLine(first_line, 80), "`");
}

// Replaces `status` by a more helpful error if the file `backup_path` lacks read permission or is
// recognizably not a backup. The advice in `status` is meant for a node's data files.
absl::Status ExplainReadError(const absl::Status& status, const std::string& backup_path) {
  struct stat file_stat = {};
  if (stat(backup_path.c_str(), &file_stat) == 0 && !S_ISREG(file_stat.st_mode)) {
    return absl::FailedPreconditionError(
        Concat(backup_path, S_ISDIR(file_stat.st_mode)
                                ? " is a directory: name the file that `backup` has written"
                                : " is no plain file: save the backup in one first"));
  }
  if (const std::string description = DescribeIfNotBackup(backup_path); !description.empty()) {
    return absl::FailedPreconditionError(Concat(backup_path, " is ", description));
  }
  if (access(backup_path.c_str(), R_OK) == 0 || errno != EACCES) return status;
  return absl::PermissionDeniedError(
      Concat("this user may not read ", backup_path,
             ": give it a copy, as with `sudo install -o USER -m 600 FILE COPY`"));
}

int ReportFailure(const absl::Status& status, const SeekableInput& input) {
  std::fprintf(stderr, "%s error: %s\n", NodePrefix().c_str(),
               OneLine(input.WithName(std::string(status.message()))).c_str());
  return storage::IsInUseError(status) ? inspect::kExitInUse : inspect::kExitDamaged;
}

// REQUIRES: all `tokens` are well formed.
protocol::Verdict ValidateAllTokens(const Backup& backup, const std::vector<std::string>& tokens) {
  for (const std::string& text : tokens) {
    uint64_t seen_index = 0;
    const protocol::Session token = *protocol::ParseSessionText(text, &seen_index);
    const protocol::Verdict verdict = backup.ValidateToken(token, seen_index);
    if (verdict != protocol::Verdict::kValid) return verdict;
  }
  return protocol::Verdict::kValid;
}

std::string_view DescribeVerdict(protocol::Verdict verdict) {
  switch (verdict) {
    case protocol::Verdict::kValid:
      return "will be honoured after a restore: the backup has all that it has seen";
    case protocol::Verdict::kOtherCluster:
      return "will be refused after a restore: it belongs to another cluster";
    case protocol::Verdict::kLostHistory:
    case protocol::Verdict::kFromFuture:
      break;
  }
  return "will be refused after a restore: it has seen what the backup lacks";
}

// Returns `path`, or the newest backup in it if it is a directory.
absl::StatusOr<std::string> ChooseBackup(storage::FileSystem* files, const std::string& path) {
  std::error_code error;
  if (std::filesystem::is_directory(path, error)) return FindNewestBackup(files, path);
  if (error != std::errc::no_such_file_or_directory) return path;
  // List the available backups in the error, because a container image may have no shell.
  const auto names = ListBackupNames(*files, std::filesystem::path(path).parent_path() / ".");
  if (!names.ok() || names->empty()) return path;
  return absl::NotFoundError(Concat(path, ": ", error.message(), ". The backups beside it are ",
                                    absl::StrJoin(names->rbegin(), names->rend(), ", ")));
}

// Adds three JSON lists with the names of `other_backups`, in order: "covered" (part of `backup`'s
// history), "foreign" (not part of it) and "damaged".
void AddComparison(const Backup& backup, const std::vector<ListedBackup>& other_backups,
                   std::vector<json::Json::Member>* members) {
  std::vector<json::Json> covered;
  std::vector<json::Json> foreign;
  std::vector<json::Json> damaged;
  for (const ListedBackup& other_backup : other_backups) {
    std::vector<json::Json>* list = &damaged;
    if (other_backup.last_position.ok()) {
      list = backup.ValidateToken(*other_backup.last_position) == protocol::Verdict::kValid
                 ? &covered
                 : &foreign;
    }
    list->push_back(json::Json::String(OneLine(other_backup.name)));
  }
  members->emplace_back("covered", json::Json::Array(std::move(covered)));
  members->emplace_back("foreign", json::Json::Array(std::move(foreign)));
  members->emplace_back("damaged", json::Json::Array(std::move(damaged)));
}

// Verifies the file without building its state, and prints a line of JSON.
int PrintLastPosition(storage::FileSystem* files, const std::string& path) {
  const absl::StatusOr<protocol::Session> last_position = ReadLastPosition(files, path);
  std::vector<json::Json::Member> members;
  if (last_position.ok()) {
    std::string text;
    protocol::AppendSessionText(*last_position, &text);
    members.emplace_back("covers", json::Json::String(text));
  } else {
    members.emplace_back(
        "text", json::Json::String(OneLine(std::string(last_position.status().message()))));
    if (absl::IsDataLoss(last_position.status())) {
      members.emplace_back("damaged", json::Json::Bool(true));
    }
  }
  std::puts(json::Json::Object(std::move(members)).ToMessageText().c_str());
  return last_position.ok() ? inspect::kExitOk : inspect::kExitDamaged;
}

}  // namespace

Commands::Commands(CLI::App* app)
    : restore_command_(app->add_subcommand(
          "restore",
          "put a backup into the directory of a node that has no data. When that is done for all "
          "nodes of a "
          "new cluster, start them with `serve --bootstrap`; exit status 3 if the backup is "
          "damaged or the directory has data")),
      check_command_(
          app->add_subcommand("check-backup",
                              "verify a backup; exit status 3 if it is damaged, 10 if a cluster "
                              "that is restored from it would refuse --session")) {
  for (CLI::App* command : {restore_command_, check_command_}) {
    command
        ->add_option("FILE", backup_path_,
                     command == restore_command_
                         ? "the backup, or a directory for the newest backup in it; - is stdin"
                         : "the backup; - is stdin")
        ->required()
        ->check(ProblemWithPath);
  }
  restore_command_
      ->add_option("--data-dir", data_dir_, "as for `serve`: the node's directory is DIR/<id>")
      ->type_name("DIR")
      ->required()
      ->check(ProblemWithPath);
  restore_command_->add_option("--id", node_id_, "the node's name in the new cluster")
      ->type_name("NAME")
      ->required()
      ->check([](const std::string& name) {
        const std::string problem = net::ProblemWithName(name);
        return problem.empty() ? problem : Concat("the name ", problem);
      });
  restore_command_->add_flag(
      "--if-empty", if_empty_,
      "do nothing, with exit status 0, if --data-dir has the data of a cluster");
  restore_command_
      ->add_option("--bootstrap-until", bootstrap_until_,
                   "do nothing, with exit status 0, after this time. Give `serve` the same time")
      ->type_name("TIME")
      ->check(flags::ProblemWithTimestamp);
  check_command_
      ->add_option("--session", session_tokens_,
                   "check whether a restored cluster would honour this session token; may be given "
                   "several times")
      ->type_name("TOKEN")
      ->allow_extra_args(false)
      ->check(ProblemWithToken);
  check_command_->add_flag("--json", print_json_, "print one line of JSON");
  check_command_
      ->add_option(
          "--compare", compared_dir_,
          "also list the backups in DIR: those that FILE covers, foreign ones and damaged ones")
      ->type_name("DIR")
      ->needs("--json");
  // For the client's `backup FILE`, which must not need memory for the data.
  check_command_->add_flag("--only-covers", only_last_position_)->group("");
}

std::optional<int> Commands::Run(storage::FileSystem* files) const {
  if (restore_command_->parsed()) return RunRestore(files);
  if (check_command_->parsed()) {
    return only_last_position_ ? PrintLastPosition(files, backup_path_) : RunCheckBackup(files);
  }
  return std::nullopt;
}

absl::StatusOr<std::string> Commands::ReasonToSkip(storage::FileSystem* files) const {
  if (const auto deadline = flags::ParseTimestamp(bootstrap_until_);
      deadline && *deadline <= absl::Now()) {
    absl::Status remove_status = RemoveUnfinishedRestore(files, data_dir_, node_id_);
    if (!remove_status.ok()) return remove_status;
    return "the time in --bootstrap-until has passed";
  }
  if (!if_empty_) return "";
  const absl::StatusOr<bool> has_data = HasClusterData(files, data_dir_, node_id_);
  if (!has_data.ok()) return has_data.status();
  return *has_data ? Concat(data_dir_, " has the data of a cluster") : "";
}

int Commands::RunRestore(storage::FileSystem* files) const {
  const absl::StatusOr<std::string> skip_reason = ReasonToSkip(files);
  // This comes first, because the process may be killed while it reads the backup.
  if (skip_reason.ok() && skip_reason->empty()) MarkRestoreAsUnfinished(files, data_dir_, node_id_);
  const SeekableInput input(backup_path_);
  if (!input.status().ok()) return ReportFailure(input.status(), input);
  if (!skip_reason.ok()) return ReportFailure(skip_reason.status(), input);
  if (!skip_reason->empty()) {
    std::puts(
        OneLine(Concat("nothing is restored for ", node_id_, ", because ", *skip_reason)).c_str());
    return inspect::kExitOk;
  }
  const absl::StatusOr<std::string> path = ChooseBackup(files, input.path());
  if (!path.ok()) return ReportFailure(path.status(), input);
  if (*path != input.path()) std::puts(OneLine(Concat("the newest backup is ", *path)).c_str());
  const absl::StatusOr<RestoredBackup> restored =
      Restore(files, *path, data_dir_, node_id_,
              if_empty_ ? IfAlreadyRestored::kReplaceOlder : IfAlreadyRestored::kRefuse);
  if (!restored.ok()) return ReportFailure(ExplainReadError(restored.status(), *path), input);
  std::puts(OneLine(Concat(node_id_, " has ", restored->description,
                           ". Restore it for every node of the new cluster, and start them with ",
                           bootstrap_until_.empty() ? "--bootstrap" : "the same --bootstrap-until"))
                .c_str());
  return inspect::kExitOk;
}

int Commands::RunCheckBackup(storage::FileSystem* files) const {
  const SeekableInput input(backup_path_);
  absl::StatusOr<Backup> backup =
      input.status().ok() ? ReadBackup(files, input.path()) : input.status();
  if (!backup.ok() && input.status().ok()) backup = ExplainReadError(backup.status(), input.path());
  absl::StatusOr<std::vector<ListedBackup>> other_backups = std::vector<ListedBackup>();
  if (backup.ok() && !compared_dir_.empty()) other_backups = ListBackups(files, compared_dir_);
  if (!other_backups.ok()) backup = other_backups.status();
  if (!backup.ok() && !print_json_) return ReportFailure(backup.status(), input);
  if (!backup.ok()) {
    const json::Json text =
        json::Json::String(OneLine(input.WithName(std::string(backup.status().message()))));
    std::puts(json::Json::Object({{"text", text}}).ToMessageText().c_str());
    return inspect::kExitDamaged;
  }
  const protocol::Verdict verdict = ValidateAllTokens(*backup, session_tokens_);
  const bool is_session_honoured = verdict == protocol::Verdict::kValid;
  std::string text =
      OneLine(Concat(input.WithName(input.path()), " is intact: ", Describe(*backup)));
  if (!session_tokens_.empty()) ConcatTo(&text, ". The session ", DescribeVerdict(verdict));
  if (print_json_) {
    std::string last_position;
    protocol::AppendSessionText(backup->last_position(), &last_position);
    std::vector<json::Json::Member> members = {
        {"covers", json::Json::String(last_position)},
        {"keys", json::Json::Number(uint64_t{backup->state->size()})},
        {"bytes", json::Json::Number(backup->snapshot.file_bytes)},
        {"text", json::Json::String(text)}};
    if (!session_tokens_.empty()) {
      members.emplace_back("honoured", json::Json::Bool(is_session_honoured));
    }
    if (!is_session_honoured) {
      members.emplace_back("reason",
                           json::Json::String(std::string(protocol::LabelOf(verdict).name)));
    }
    if (!compared_dir_.empty()) AddComparison(*backup, *other_backups, &members);
    text = json::Json::Object(std::move(members)).ToMessageText();
  }
  std::puts(text.c_str());
  return is_session_honoured ? inspect::kExitOk : kExitSessionRefused;
}

}  // namespace tidemark::backup
