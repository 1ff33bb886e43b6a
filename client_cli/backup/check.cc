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
#include "client_cli/exit_status.h"
#include "client_cli/parse/words.h"
#include "client_cli/session_file.h"
#include "cluster/node_command.h"
#include "cluster/process.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/text/seekable_input.h"
#include "protocol/session_text.h"

namespace tidemark::cli {
namespace {

std::vector<std::string> ArgumentsOf(const CheckBackup& command, std::vector<std::string> words) {
  words.insert(words.end(), {"check-backup", "--json"});
  if (command.session) {
    const client::Seen& seen = *command.session;
    for (const client::Token& token : seen.tokens) {
      words.emplace_back("--session=");
      protocol::AppendSessionText(token, &words.back(),
                                  token == seen.tokens.back() ? seen.index : 0);
    }
  }
  words.push_back(command.file.starts_with('-') ? "./" + command.file : command.file);
  return words;
}

// Runs the node binary's `check-backup`, and returns the JSON line that it prints.
absl::StatusOr<json::Json> AskNode(const CheckBackup& command, const std::string& node,
                                   const std::string& flag = "") {
  const absl::StatusOr<std::vector<std::string>> program = FindNodeCommand(node);
  if (!program.ok()) return program.status();
  std::vector<std::string> arguments = ArgumentsOf(command, *program);
  if (!flag.empty()) arguments.push_back(flag);
  const auto started = cluster::Process::Spawn({std::move(arguments), ""});
  if (!started.ok()) return started.status();
  cluster::Process& process = **started;
  constexpr Duration kTimeout = Duration::Millis(60'000);
  while (!process.output_ended()) {
    if (const std::optional<std::string_view> line = process.NextLine())
      return json::ParseJson(*line);
    process.Await(kTimeout);
  }
  return absl::UnavailableError(
      Concat(AsOneWord(*program), " ", process.Reap(kTimeout).ToString()));
}

std::string ProblemIn(const json::Json& result) {
  const json::Json* const text = result.Find("text");
  return text != nullptr && text->is_string() ? std::string(text->string_value()) : result.Spaced();
}

absl::StatusOr<protocol::Session> CoversIn(const json::Json& result) {
  const json::Json* const covers = result.Find("covers");
  if (covers == nullptr || !covers->is_string()) return absl::UnknownError(ProblemIn(result));
  const absl::StatusOr<client::Seen> seen = client::ParseToken(covers->string_value());
  if (!seen.ok()) return seen.status();
  return seen->tokens.front();
}

}  // namespace

absl::StatusOr<OtherBackups> CompareBackups(const std::string& file, const std::string& directory,
                                            const std::string& node) {
  const absl::StatusOr<json::Json> result = AskNode({file}, node, "--compare=" + directory);
  if (!result.ok()) return result.status();
  OtherBackups others;
  for (const auto& [field, names] :
       {std::pair("covered", &others.covered), std::pair("foreign", &others.foreign),
        std::pair("damaged", &others.damaged)}) {
    const json::Json* const list = result->Find(field);
    if (list == nullptr || !list->is_array()) return absl::DataLossError(ProblemIn(*result));
    for (const json::Json& name : list->items()) {
      if (name.is_string()) names->emplace_back(name.string_value());
    }
  }
  const absl::StatusOr<protocol::Session> covers = CoversIn(*result);
  if (!covers.ok()) return covers.status();
  others.compared_with = *covers;
  return others;
}

absl::StatusOr<std::optional<protocol::Session>> FindIntactBackup(const std::string& file,
                                                                  const std::string& node) {
  // The node's program does not inherit our streams, so resolve names such as /dev/stdout.
  std::error_code error;
  const std::filesystem::path path = std::filesystem::canonical(file, error);
  if (error || !std::filesystem::is_regular_file(path, error)) return std::nullopt;
  // Other files are replaced without the node's program, which need not be installed.
  constexpr std::string_view kMagic = "TIDESNAP";
  std::string start(kMagic.size(), '\0');
  std::ifstream stream(path);
  stream.read(start.data(), std::ssize(start));
  if ((stream.good() || stream.eof()) && start != kMagic) return std::nullopt;
  const absl::StatusOr<json::Json> result = AskNode({path}, node, "--only-covers");
  if (!result.ok()) return result.status();
  if (result->Find("damaged") != nullptr) return std::nullopt;
  const absl::StatusOr<protocol::Session> covers = CoversIn(*result);
  if (!covers.ok()) return covers.status();
  return *covers;
}

void RunBackupCheck(const CheckBackup& command, const std::string& node, Printer* out) {
  const SeekableInput input(command.file);  // the node's program does not inherit our streams
  if (!input.status().ok()) return out->Fail("cannot_check", input.status());
  CheckBackup check = command;
  check.file = input.path();
  const absl::StatusOr<json::Json> result = AskNode(check, node);
  if (!result.ok()) return out->Fail("cannot_check", result.status());
  const json::Json* const text = result->Find("text");
  if (text == nullptr || !text->is_string()) {
    return out->Fail("cannot_check", "the node's program has said nothing about the file");
  }
  const std::string output = input.WithName(text->string_value());
  if (result->Find("covers") == nullptr) return out->Fail("bad_backup", output);
  Printer::Members members = {TypeMember("backup_check_ok")};
  for (const char* const name : {"covers", "keys", "bytes", "honoured", "reason"}) {
    if (const json::Json* value = result->Find(name)) members.emplace_back(name, *value);
  }
  if (result->Find("reason") != nullptr) out->RaiseExitStatus(kFailed);
  out->Print(output, std::move(members));
}

int RunBackupCheck(const Flags& flags) {
  std::vector<Word> words;
  for (const std::string& word : flags.command) words.push_back({word});
  if (!flags.session.empty()) words.insert(words.end(), {Word{"--session"}, Word{flags.session}});
  Printer out(flags.json ? OutputFormat::kJson : OutputFormat::kBare, /*terminal=*/false);
  const absl::StatusOr<Command> command = ParseCommand(std::move(words));
  if (!command.ok()) {
    out.Fail("syntax", command.status());
    return kUsage;
  }
  CheckBackup check = std::get<CheckBackup>(*command);
  client::SessionState session;
  if (const absl::Status loaded = SessionFile(flags.session_file).Load(&session); !loaded.ok()) {
    out.Fail("cannot_check", loaded);
    return kUsage;
  }
  if (check.session) session.TakeOver(*check.session);
  check.session = session.seen();
  RunBackupCheck(check, flags.node, &out);
  return out.status();
}

}  // namespace tidemark::cli
