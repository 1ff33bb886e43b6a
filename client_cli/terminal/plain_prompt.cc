#include "client_cli/terminal/plain_prompt.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <string_view>
#include <utility>

#include "client_cli/terminal/bare_system.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

void ShowNow(std::string_view text) {
  std::fwrite(text.data(), 1, text.size(), stdout);
  std::fflush(stdout);
}

}  // namespace

Input PlainPrompt::Next(Host* host) {
  line_.clear();
  ShowNow(OneLine(host->Prompt()));
  while (true) {
    switch (prompt_loop_->Wait(STDIN_FILENO, Time::Never())) {
      case PromptLoop::WakeReason::kReadable:
        if (std::optional<Input> input = Read()) return *std::move(input);
        break;
      case PromptLoop::WakeReason::kBackground:
        for (const std::string& news : host->TakeNodeEvents()) {
          ShowNow(Concat("\n", OneLine(news), "\n", OneLine(host->Prompt())));
        }
        break;
      case PromptLoop::WakeReason::kInterrupted:
        ShowNow("\n");
        return {Input::Kind::kDropped, ""};
      case PromptLoop::WakeReason::kEnding:
        ShowNow("\n");
        return {};
      case PromptLoop::WakeReason::kResumed:
      case PromptLoop::WakeReason::kDeadline:
        break;
    }
  }
}

// Reads stdin once. A terminal returns at most one line per read().
std::optional<Input> PlainPrompt::Read() {
  char bytes[kTerminalLineBytes];
  const ssize_t got = ReadNow(STDIN_FILENO, bytes, sizeof bytes);
  if (got < 0 && (errno == EINTR || errno == EAGAIN)) return std::nullopt;
  if (got <= 0) {
    ShowNow("\n");
    return Input{};
  }
  if (IsCutByTerminal(STDIN_FILENO, bytes, got)) {
    ShowNow(Concat("nothing was done, because the terminal cuts a line of this length: ",
                   IsBareSystem() ? "pipe the command to the client instead\n"
                                  : "install libedit, or use `write KEY --file FILE`\n"));
    return Input{Input::Kind::kDropped, ""};
  }
  line_.append(bytes, static_cast<size_t>(got));
  if (!line_.ends_with('\n')) return std::nullopt;
  line_.pop_back();
  return Input{Input::Kind::kLine, std::move(line_)};
}

}  // namespace tidemark::cli
