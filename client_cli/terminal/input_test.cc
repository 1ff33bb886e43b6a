#include "client_cli/terminal/input.h"

#include <fcntl.h>
#include <poll.h>
#include <pty.h>
#include <signal.h>
#include <termios.h>
#include <unistd.h>

#include <string>
#include <vector>

#include "client_cli/terminal/terminal_input.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

// A terminal on stdin, at which a line is typed. Between the poll that sees the line and the read,
// it does what Ctrl-C does.
class LateCtrlC final : public BackgroundWork, public PromptHost {
 public:
  LateCtrlC() {
    int terminal = -1;
    openpty(&keyboard_, &terminal, nullptr, nullptr, nullptr);
    dup2(terminal, STDIN_FILENO);
    dup2(terminal, STDOUT_FILENO);
  }

  Time Now() const override { return {}; }
  void AppendPollFds(std::vector<pollfd>* /*fds*/) const override {}
  Time NextDeadline() const override { return Time::Never(); }
  // The pump calls this before and after each poll.
  bool DoPendingWork() override {
    if (++calls_ == 1 && write(keyboard_, "x\n", 2) != 2) _exit(2);
    if (calls_ == 2) {
      tcflush(STDIN_FILENO, TCIFLUSH);
      raise(SIGINT);
    }
    return false;
  }

  std::string Prompt() const override { return "> "; }
  std::vector<std::string> TakeNodeEvents() override { return {}; }
  const std::vector<std::string>& node_names() const override { return nodes_; }

 private:
  int keyboard_ = -1;
  int calls_ = 0;
  const std::vector<std::string> nodes_;
};

// Exits with 0 if the input notices Ctrl-C, and leaves stdin as it was.
template <typename Source, typename... Arguments>
void TypeALateCtrlC(Arguments... arguments) {
  alarm(20);
  signal(SIGINT, SIG_DFL);
  LateCtrlC terminal;
  Signals signals;
  PromptLoop prompt_loop(&terminal, &signals, /*interrupt_ends_session=*/true);
  Source(&prompt_loop, arguments...).ReadLine(&terminal);
  _exit(prompt_loop.ending_signal() == SIGINT && (fcntl(STDIN_FILENO, F_GETFL) & O_NONBLOCK) == 0
            ? 0
            : 1);
}

TEST(Input, CtrlCIsNoticedIfItDiscardsWhatWasAboutToBeRead) {
  EXPECT_EXIT(TypeALateCtrlC<TerminalInput>(""), ::testing::ExitedWithCode(0), "");
  EXPECT_EXIT(TypeALateCtrlC<ScriptInput>(), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace tidemark::cli
