#include "client_cli/backup/check.h"

#include <filesystem>
#include <fstream>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "client/session_state.h"
#include "client/token.h"
#include "client_cli/output/exit_status.h"
#include "client_cli/parse/words.h"
#include "client_cli/session/session_file.h"
#include "cluster/node_command.h"
#include "cluster/process.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/text/seekable_input.h"
#include "protocol/session_text.h"

namespace tidemark::cli {
namespace {

std::vector<std::string> CheckBackupArguments(const CheckBackup& command,
                                              std::vector<std::string> arguments) {
  arguments.insert(arguments.end(), {"check-backup", "--json"});
  if (command.session) {
    const client::SessionPosition& position = *command.session;
    for (const client::Token& token : position.tokens) {
      arguments.emplace_back("--session=");
      protocol::AppendSessionText(token, &arguments.back(),
                                  token == position.tokens.back() ? position.index : 0);
    }
  }
  arguments.push_back(command.file.starts_with('-') ? "./" + command.file : command.file);
  return arguments;
}

// Runs the node binary's `check-backup`, and returns the JSON line that it prints.
absl::StatusOr<json::Json> RunNodeBackupCheck(const CheckBackup& command,
                                              const std::string& node_program,
                                              const std::string& extra_flag = "") {
  const absl::StatusOr<std::vector<std::string>> program = FindNodeCommand(node_program);
  if (!program.ok()) return program.status();
  std::vector<std::string> arguments = CheckBackupArguments(command, *program);
  if (!extra_flag.empty()) arguments.push_back(extra_flag);
  const auto spawn_result = cluster::Process::Spawn({std::move(arguments), ""});
  if (!spawn_result.ok()) return spawn_result.status();
  cluster::Process& process = **spawn_result;
  constexpr Duration kTimeout = Duration::Millis(60'000);
  while (!process.output_ended()) {
    if (const std::optional<std::string_view> line = process.NextLine()) {
      return json::ParseJson(*line);
    }
    process.AwaitOutput(kTimeout);
  }
  return absl::UnavailableError(
      Concat(JoinCommandLine(*program), " ", process.Reap(kTimeout).ToString()));
}

std::string ErrorMessageOf(const json::Json& check_report) {
  const json::Json* const text = check_report.Find("text");
  return text != nullptr && text->is_string() ? std::string(text->string_value())
                                              : check_report.ToMessageText();
}

absl::StatusOr<protocol::Session> ParseLastPosition(const json::Json& check_report) {
  const json::Json* const last_position = check_report.Find("covers");
  if (last_position == nullptr || !last_position->is_string()) {
    return absl::UnknownError(ErrorMessageOf(check_report));
  }
  const absl::StatusOr<client::SessionPosition> position =
      client::ParseToken(last_position->string_value());
  if (!position.ok()) return position.status();
  return position->tokens.front();
}

}  // namespace

absl::StatusOr<OtherBackups> CompareBackups(const std::string& file, const std::string& directory,
                                            const std::string& node_program) {
  const absl::StatusOr<json::Json> check_report =
      RunNodeBackupCheck({file}, node_program, "--compare=" + directory);
  if (!check_report.ok()) return check_report.status();
  OtherBackups other_backups;
  for (const auto& [field, names] : {std::pair("covered", &other_backups.superseded),
                                     std::pair("foreign", &other_backups.foreign),
                                     std::pair("damaged", &other_backups.damaged)}) {
    const json::Json* const list = check_report->Find(field);
    if (list == nullptr || !list->is_array()) {
      return absl::DataLossError(ErrorMessageOf(*check_report));
    }
    for (const json::Json& name : list->items()) {
      if (name.is_string()) names->emplace_back(name.string_value());
    }
  }
  const absl::StatusOr<protocol::Session> last_position = ParseLastPosition(*check_report);
  if (!last_position.ok()) return last_position.status();
  other_backups.reference_position = *last_position;
  return other_backups;
}

absl::StatusOr<std::optional<protocol::Session>> FindIntactBackup(const std::string& file,
                                                                  const std::string& node_program) {
  // The node's program does not inherit our streams, so resolve names such as /dev/stdout.
  std::error_code error;
  const std::filesystem::path path = std::filesystem::canonical(file, error);
  if (error || !std::filesystem::is_regular_file(path, error)) return std::nullopt;
  // Other files are replaced without the node's program, which need not be installed.
  constexpr std::string_view kMagic = "TIDESNAP";
  std::string header(kMagic.size(), '\0');
  std::ifstream stream(path);
  stream.read(header.data(), std::ssize(header));
  if ((stream.good() || stream.eof()) && header != kMagic) return std::nullopt;
  const absl::StatusOr<json::Json> check_report =
      RunNodeBackupCheck({path}, node_program, "--only-covers");
  if (!check_report.ok()) return check_report.status();
  if (check_report->Find("damaged") != nullptr) return std::nullopt;
  const absl::StatusOr<protocol::Session> last_position = ParseLastPosition(*check_report);
  if (!last_position.ok()) return last_position.status();
  return *last_position;
}

void RunBackupCheck(const CheckBackup& command, const std::string& node_program, Printer* out) {
  const SeekableInput input(command.file);  // the node's program does not inherit our streams
  if (!input.status().ok()) return out->Fail("cannot_check", input.status());
  CheckBackup check = command;
  check.file = input.path();
  const absl::StatusOr<json::Json> check_report = RunNodeBackupCheck(check, node_program);
  if (!check_report.ok()) return out->Fail("cannot_check", check_report.status());
  const json::Json* const text = check_report->Find("text");
  if (text == nullptr || !text->is_string()) {
    return out->Fail("cannot_check", "the node's program has said nothing about the file");
  }
  const std::string output = input.WithName(text->string_value());
  if (check_report->Find("covers") == nullptr) return out->Fail("bad_backup", output);
  Printer::JsonFields fields = {TypeField("backup_check_ok")};
  for (const char* const name : {"covers", "keys", "bytes", "honoured", "reason"}) {
    if (const json::Json* value = check_report->Find(name)) fields.emplace_back(name, *value);
  }
  if (check_report->Find("reason") != nullptr) out->RaiseExitStatus(kFailed);
  out->PrintResult(output, std::move(fields));
}

int RunBackupCheck(const Flags& flags) {
  std::vector<Word> words;
  for (const std::string& word : flags.command) words.push_back({word});
  if (!flags.session_token.empty()) {
    words.insert(words.end(), {Word{"--session"}, Word{flags.session_token}});
  }
  Printer out(flags.json ? OutputFormat::kJson : OutputFormat::kBare, /*is_interactive=*/false);
  const absl::StatusOr<Command> command = ParseCommand(std::move(words));
  if (!command.ok()) {
    out.Fail("syntax", command.status());
    return kUsageError;
  }
  CheckBackup check = std::get<CheckBackup>(*command);
  client::SessionState session;
  if (const absl::Status load_status = SessionFile(flags.session_file).Load(&session);
      !load_status.ok()) {
    out.Fail("cannot_check", load_status);
    return kUsageError;
  }
  if (check.session) session.ContinueFrom(*check.session);
  check.session = session.position();
  RunBackupCheck(check, flags.node_program, &out);
  return out.exit_status();
}

}  // namespace tidemark::cli
