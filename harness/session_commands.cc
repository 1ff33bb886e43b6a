#include "harness/session_commands.h"

#include <cstdio>
#include <iostream>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cluster/envelope.h"
#include "cluster/node_command.h"
#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/json/json.h"
#include "common/json/nested_limits.h"
#include "common/text/atomic_file.h"
#include "harness/recording/status_wildcards.h"
#include "harness/report/page.h"
#include "harness/report/read_replay.h"
#include "harness/transcript/script/fill_in.h"
#include "harness/transcript/script/pattern.h"
#include "harness/transcript/update/idle_faults.h"

namespace tidemark {
namespace {

std::string QuoteSessionLine(const std::string& line) {
  if (!line.contains("\"<") && !transcript::MayHaveCaptures(line)) return line;
  const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(line);
  if (!message) return line;
  if (message->src == "c1") return transcript::EscapeCaptures(line);
  const absl::StatusOr<json::Json> json = json::ParseJson(line, json::kNestedLimits);
  return json.ok() ? transcript::EscapeLiteral(*json).ToMessageText() : line;
}

// Makes a status_ok line accept any version and additional fields. Skips a line that is not spaced
// as the harness prints JSON, because its pattern would fail with --match=bytes.
std::string WildcardStatusLine(const std::string& line) {
  if (!line.contains("\"status_ok\"")) return line;
  const absl::StatusOr<json::Json> json = json::ParseJson(line, json::kNestedLimits);
  return json.ok() && json->ToMessageText() == line
             ? recording::WithStatusWildcards(*json).ToMessageText()
             : line;
}

void QuoteSession() {
  for (std::string line; std::getline(std::cin, line);) {
    std::cout << WildcardStatusLine(QuoteSessionLine(line)) << '\n' << std::flush;
  }
}

struct DrawSessionArguments {
  std::string node_program;
  std::string page_path;
};

absl::Status DrawSession(const DrawSessionArguments& arguments) {
  std::string text;
  for (std::string line; std::getline(std::cin, line);) {
    ConcatTo(&text, QuoteSessionLine(line), "\n");
  }
  transcript::PlayOptions options;
  options.node_command = ResolveNodeCommand({arguments.node_program});
  options.continues_after_mismatch = true;  // a node may exit differently this time
  absl::StatusOr<report::Run> run = report::ReadReplay(text, options);
  if (!run.ok()) return run.status();
  run->source = "client_cli";
  return WriteFileAtomically(arguments.page_path, report::RenderPage(*run));
}

// Prints the recorded transcript at stdin without the faults that did nothing.
absl::Status DropIdleFaults(const std::string& node_program) {
  const absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return dir.status();
  transcript::PlayOptions options;
  options.node_command = ResolveNodeCommand({node_program});
  options.scratch_dir = dir->path();
  std::string text(std::istreambuf_iterator<char>(std::cin), {});
  std::cout << transcript::WithoutIdleFaults(std::move(text), options) << std::flush;
  return absl::OkStatus();
}

int ExitStatusOf(const absl::Status& status) {
  if (!status.ok()) std::fprintf(stderr, "%s\n", MessageOf(status).c_str());
  return status.ok() ? 0 : 1;
}

}  // namespace

void AddSessionCommands(CLI::App* app, int* exit_status) {
  app->add_subcommand("quote-session")->group("")->callback(QuoteSession);
  auto arguments = std::make_shared<DrawSessionArguments>();
  CLI::App* draw = app->add_subcommand("draw-session")->group("");
  draw->add_option("node", arguments->node_program)->required();
  draw->add_option("page", arguments->page_path)->required();
  draw->callback(
      [arguments, exit_status] { *exit_status = ExitStatusOf(DrawSession(*arguments)); });
  auto node_program = std::make_shared<std::string>();
  CLI::App* drop = app->add_subcommand("drop-idle-faults")->group("");
  drop->add_option("node", *node_program)->required();
  drop->callback(
      [node_program, exit_status] { *exit_status = ExitStatusOf(DropIdleFaults(*node_program)); });
}

}  // namespace tidemark
