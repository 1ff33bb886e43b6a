#include <memory>
#include <string>
#include <vector>

#include "common/base/status_text.h"
#include "common/process/workspace_path.h"
#include "harness/recording/merge.h"
#include "harness/recording/read_conversation.h"
#include "harness/recording_commands.h"
#include "harness/transcript/terminal.h"

namespace tidemark {
namespace {

constexpr int kNoConversation = 2;

struct MergeArguments {
  std::vector<std::string> paths;
  bool requests = false;
};

int Merge(const MergeArguments& arguments) {
  std::vector<recording::Conversation> conversations;
  for (const std::string& path : arguments.paths) {
    absl::StatusOr<recording::Conversation> read = recording::ReadConversation(WorkspacePath(path));
    if (!read.ok()) {
      transcript::Complain("merge", MessageOf(read.status()));
      return kNoConversation;
    }
    for (const std::string& what : read->left_out) {
      transcript::Complain("merge", what + ". It is left out");
    }
    conversations.push_back(*std::move(read));
  }
  const std::string merged =
      recording::Merge(conversations, arguments.requests ? recording::Show::kRequests
                                                         : recording::Show::kEverything);
  transcript::PrintJsonLines(merged);
  return 0;
}

}  // namespace

void AddMergeCommand(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<MergeArguments>();
  CLI::App* merge = app->add_subcommand(
      "merge",
      "Print the recordings of several nodes as one transcript, in which no message arrives before "
      "it was sent. The command `report` draws it");
  merge
      ->add_option("recording", arguments->paths,
                   "One for each node, of `record` or of the node's --record")
      ->required()
      ->type_name("FILE…");
  merge->add_flag("--requests", arguments->requests,
                  "Print only what clients have sent, as a transcript for `replay --update`");
  merge->callback([arguments, exit_status] { *exit_status = Merge(*arguments); });
}

}  // namespace tidemark
