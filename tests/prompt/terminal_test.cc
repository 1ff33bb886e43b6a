// Tests the prompt as a user meets it: the client with the real node on a pseudo-terminal. Nothing
// here sleeps: each step waits for the text that must appear.
#include <fcntl.h>
#include <poll.h>
#include <pty.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <string_view>

#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/testing/await.h"
#include "gtest/gtest.h"

namespace tidemark {
namespace {

constexpr char kNeverElects[] = "--node=client_cli/testing/steady_node.sh";
constexpr char kElects[] = "--node=client_cli/testing/patient_node.sh";

// Runs the client on a terminal of its own, with the home directory `home`, and with
// `session_file` and `flag` if they are given.
class Terminal {
 public:
  explicit Terminal(const std::string& home, const std::string& session_file = "",
                    const char* flag = nullptr, const char* node = kNeverElects) {
    pid_ = forkpty(&fd_, nullptr, nullptr, nullptr);
    if (pid_ != 0) return;
    setenv("HOME", home.c_str(), 1);
    setenv("TERM", "vt100", 1);
    unsetenv("XDG_STATE_HOME");
    unsetenv("LC_ALL");
    setenv("TIDEMARK_SESSION_FILE", session_file.c_str(), 1);
    execl("client_cli/client_cli", "client_cli", node, "--timeout-ms=120000", flag, nullptr);
    _exit(127);
  }
  ~Terminal() {
    if (pid_ > 0) {
      kill(pid_, SIGKILL);
      Wait();
    }
    HangUp();
  }

  pid_t pid() const { return pid_; }

  // Reads meanwhile, as a terminal does: a client that cannot print takes no more keys.
  void Type(std::string_view keys) {
    fcntl(fd_, F_SETFL, O_NONBLOCK);
    while (!keys.empty()) {
      pollfd ready = {fd_, POLLIN | POLLOUT, 0};
      ASSERT_EQ(poll(&ready, 1, 120'000), 1) << screen_;
      ASSERT_EQ(ready.revents & POLLHUP, 0) << screen_;
      ReadNow();
      const ssize_t wrote = write(fd_, keys.data(), keys.size());
      if (wrote > 0) keys.remove_prefix(static_cast<size_t>(wrote));
    }
  }

  // Waits until `text` appears after the text that was expected last.
  testing::AssertionResult Shows(std::string_view text) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(120);
    size_t at;
    while ((at = screen_.find(text, seen_)) == std::string::npos) {
      if (!Read(deadline)) {
        return testing::AssertionFailure() << "did not appear: " << text << "\nbut:\n"
                                           << screen_.substr(seen_) << "\nbehind:\n"
                                           << screen_.substr(0, seen_);
      }
    }
    seen_ = at + text.size();
    return testing::AssertionSuccess();
  }

  // Returns what appears before `end`, after the text that was expected last.
  std::string TextUntil(std::string_view end) {
    const size_t begin = seen_;
    EXPECT_TRUE(Shows(end));
    return screen_.substr(begin, seen_ - end.size() - begin);
  }

  // Searches all that was shown so far.
  bool HasShown(std::string_view text) const { return screen_.contains(text); }

  void HangUp() {
    if (fd_ >= 0) close(fd_);
    fd_ = -1;
  }

  // Waits for the client's end; returns its exit status, or the signal as a negative number.
  int Wait() {
    int status = 0;
    waitpid(pid_, &status, 0);
    pid_ = -1;
    return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
  }

 private:
  bool Read(std::chrono::steady_clock::time_point deadline) {
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    pollfd readable = {fd_, POLLIN, 0};
    if (left.count() <= 0 || poll(&readable, 1, static_cast<int>(left.count())) <= 0) return false;
    return ReadNow();
  }
  // Returns false if the client is gone. Ctrl-C discards output, also after poll() has seen it.
  bool ReadNow() {
    char bytes[4096];
    const ssize_t got = read(fd_, bytes, sizeof bytes);
    if (got > 0) screen_.append(bytes, static_cast<size_t>(got));
    return got > 0 || (got < 0 && errno == EAGAIN);
  }

  pid_t pid_ = -1;
  int fd_ = -1;
  std::string screen_;
  size_t seen_ = 0;
};

class TerminalTest : public testing::Test {
 protected:
  std::string History() const {
    std::stringstream text;
    text << std::ifstream(home_.path() + "/.tidemark_history").rdbuf();
    return text.str();
  }

  cluster::TempDir home_ = *cluster::TempDir::Create();
};

TEST_F(TerminalTest, ThePromptShowsTheNodeInUseAndTheIndex) {
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("write x new\r");
  ASSERT_TRUE(terminal.Shows("ok at index 4 "));
  ASSERT_TRUE(terminal.Shows("n1 @4> "));
  terminal.Type("use n2\rget x --if-behind wait\r");
  ASSERT_TRUE(terminal.Shows("using n2"));
  ASSERT_TRUE(terminal.Shows("\"new\"   served by n2"));
  ASSERT_TRUE(terminal.Shows("n2 @4> "));
  terminal.Type("\x04");  // Ctrl-D
  EXPECT_EQ(terminal.Wait(), 0);
}

TEST_F(TerminalTest, CtrlCDropsTheLine) {
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("write x lost");
  ASSERT_TRUE(terminal.Shows("lost"));
  terminal.Type("\x03");
  ASSERT_TRUE(terminal.Shows("^C"));
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("\rsession\r");
  ASSERT_TRUE(terminal.Shows("last_write_index 0, using n1"));
}

TEST_F(TerminalTest, CtrlCStopsWaitingBeforeAnythingIsSent) {
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("partition n1 | n2 n3\r");
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("write x 1\r");
  ASSERT_TRUE(terminal.Shows("write x 1"));
  ASSERT_TRUE(terminal.Shows("\n"));
  terminal.Type("\x03");
  ASSERT_TRUE(terminal.Shows("stopped waiting for n1"));
  ASSERT_TRUE(terminal.Shows("nothing was written"));
  terminal.Type("heal\rwrite x 1\r");
  ASSERT_TRUE(terminal.Shows("ok at index"));
}

TEST_F(TerminalTest, TheClusterIsThereWhenThePromptIs) {
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("kill n3\rwrite x 1\r");
  ASSERT_TRUE(terminal.Shows("killed n3"));
  ASSERT_TRUE(terminal.Shows("ok at index 4 (n1, ")) << "a bootstrap would need n3";
}

TEST_F(TerminalTest, AWaitSaysWhatItWaitsFor) {
  // In virtual time, a busy machine cannot make n1 seem to hang.
  Terminal terminal(home_.path(), "", "--replayable");
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("kill n2\rkill n3\rread x\r");
  ASSERT_TRUE(terminal.Shows("n1 has not answered for a second: it "));
  ASSERT_TRUE(
      terminal.Shows("; n2 is not running; n3 is not running; still waiting (Ctrl-C gives up"));
  terminal.Type("\x03");
  ASSERT_TRUE(terminal.Shows("stopped waiting for n1"));
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
}

TEST_F(TerminalTest, AWaitIsNotBlamedOnAWipedNodeThatCountsAgain) {
  Terminal terminal(home_.path(), "", nullptr, kElects);
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("restart n2 --wipe\r");
  ASSERT_TRUE(terminal.Shows("restarted n2 without data"));
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(120);
  while (!terminal.HasShown("n2 leads now") && std::chrono::steady_clock::now() < deadline) {
    terminal.Type("transfer n2\r");
    ASSERT_TRUE(terminal.Shows("transfer n2"));
    ASSERT_TRUE(terminal.Shows("n1 @"));
  }
  ASSERT_TRUE(terminal.HasShown("n2 leads now"));
  // n2 counts when it knows that the change is committed which gave it its place.
  terminal.Type("write x 1\r");
  ASSERT_TRUE(terminal.Shows("ok at index"));
  terminal.Type("partition n1 | n2 | n3\rread x\r");
  ASSERT_TRUE(terminal.Shows("n1 has not answered for a second: "));
  // An earlier wait, for the transfer, may have been blamed on it rightly.
  const std::string why = terminal.TextUntil("still waiting");
  EXPECT_EQ(why.find("n2 was wiped"), std::string::npos) << why;
}

// What was pasted after a command belongs together with it.
TEST_F(TerminalTest, CtrlCStopsAllThatWasPasted) {
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("partition n1 | n2 n3\r");
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("read x\rsession 5\r");
  ASSERT_TRUE(terminal.Shows("read x"));
  ASSERT_TRUE(terminal.Shows("\n"));
  terminal.Type("\x03");
  ASSERT_TRUE(terminal.Shows("stopped waiting for n1"));
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("session\r");
  ASSERT_TRUE(terminal.Shows("last_write_index "));
  EXPECT_EQ(terminal.TextUntil(","), "0");
}

// A terminal holds 4 KiB. Until those are read, it does not notice Ctrl-C.
TEST_F(TerminalTest, CtrlCStopsAWaitAfterALongPaste) {
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("partition n1 | n2 n3\r");
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("read x\r");
  ASSERT_TRUE(terminal.Shows("read x"));
  ASSERT_TRUE(terminal.Shows("\n"));
  for (int i = 0; i < 1000; ++i) terminal.Type("session 5\r");
  terminal.Type("\x03");
  ASSERT_TRUE(terminal.Shows("stopped waiting for n1"));
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
}

// Leaves the write `write x 1` open: n1 is cut off with it, and the user stops waiting.
void LeaveAWriteOpen(Terminal* terminal) {
  ASSERT_TRUE(terminal->Shows("n1 @0> "));
  terminal->Type("write x 0\r");
  ASSERT_TRUE(terminal->Shows("n1 @4> "));
  terminal->Type("partition n1 | n2 n3\r");
  ASSERT_TRUE(terminal->Shows("n1 @4> "));
  terminal->Type("write x 1\r");
  ASSERT_TRUE(terminal->Shows("write x 1"));
  ASSERT_TRUE(terminal->Shows("\n"));
  terminal->Type("\x03");
  ASSERT_TRUE(terminal->Shows("stopped waiting for n1"));
  ASSERT_TRUE(terminal->Shows("it may or may not have happened: `fate 3 2 "));
  EXPECT_EQ(terminal->TextUntil("` shows which").size(), 16u);
}

TEST_F(TerminalTest, CtrlCStopsWaitingAndTheAnswerIsToldAfterAll) {
  Terminal terminal(home_.path());
  LeaveAWriteOpen(&terminal);
  terminal.Type("heal\r");
  ASSERT_TRUE(terminal.Shows("late answer to write x 1: ok at index "));
  const std::string index = terminal.TextUntil(" ");
  ASSERT_TRUE(terminal.Shows(Concat("n1 @", index, "> "))) << "the session has seen the write";
}

// Other clients may read at once what the user has been told.
TEST_F(TerminalTest, ALateAnswerIsInTheSessionFile) {
  const std::string file = home_.path() + "/session";
  Terminal terminal(home_.path(), file);
  LeaveAWriteOpen(&terminal);
  terminal.Type("heal\r");
  ASSERT_TRUE(terminal.Shows("late answer to write x 1: ok at index "));
  const std::string index = terminal.TextUntil(" ");
  EXPECT_TRUE(net::Await([&] {
    std::string token;
    std::getline(std::ifstream(file), token);
    return token.contains(Concat(":", index, ":"));
  }));
}

TEST_F(TerminalTest, WhatWasLeftOpenIsSettledByItsFate) {
  Terminal terminal(home_.path(), "", "--replayable", kElects);
  LeaveAWriteOpen(&terminal);
  terminal.Type("use n2\rfate 3 2\r");
  ASSERT_TRUE(
      terminal.Shows("it did not happen and never will (cancelled): you can safely repeat it (n2"));
  terminal.Type("heal\ruse n1\rread x\r");
  ASSERT_TRUE(terminal.Shows("0   linearizable"));
  EXPECT_FALSE(terminal.HasShown("answered after all"));
}

TEST_F(TerminalTest, ASessionIsTakenOverByItsToken) {
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("session 9f3a1c20:12:2:5be1c09a\r");
  ASSERT_TRUE(terminal.Shows("cluster 9f3a1c20 up to index 12, term 2"));
  ASSERT_TRUE(terminal.Shows("n1 @12> "));
  terminal.Type("get x\r");
  ASSERT_TRUE(
      terminal.Shows("error 22: the session belongs to cluster 9f3a1c20, and this is another one"));
  ASSERT_TRUE(terminal.Shows("n1 @12> "));
  terminal.Type("session r\t");
  ASSERT_TRUE(terminal.Shows("eset"));
  terminal.Type("\r");
  ASSERT_TRUE(terminal.Shows("no token yet"));
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
}

// Returns the child of `parent` with the lowest pid. That is n1, since nodes are started in their
// order.
pid_t FirstChildOf(pid_t parent) {
  pid_t first = -1;
  for (const auto& entry : std::filesystem::directory_iterator("/proc")) {
    std::ifstream stat(entry.path() / "stat");
    std::string name;
    std::string state;
    pid_t pid = 0;
    pid_t its_parent = 0;
    if (!(stat >> pid >> name >> state >> its_parent) || its_parent != parent) continue;
    if (first < 0 || pid < first) first = pid;
  }
  return first;
}

// News appears while the user types, and the line being typed stays.
TEST_F(TerminalTest, ADeadNodeIsToldOfWhileOneTypes) {
  Terminal terminal(home_.path(), "", nullptr, kElects);
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("write x");
  ASSERT_TRUE(terminal.Shows("write x"));
  const pid_t first = FirstChildOf(terminal.pid());
  ASSERT_GT(first, 0);
  ASSERT_EQ(kill(first, SIGKILL), 0);
  ASSERT_TRUE(terminal.Shows("n1 was killed by signal 9 (Killed)"));
  ASSERT_TRUE(terminal.Shows("using n2 now"));
  ASSERT_TRUE(terminal.Shows("n2 @0> write x"));
  terminal.Type("\x03restart n1\rwrite x 1\r");
  ASSERT_TRUE(terminal.Shows("ok at index"));
}

// n1 is stopped first, so that it still holds the write when it is killed.
TEST_F(TerminalTest, AWriteOutlivesTheNodeThatWasAsked) {
  Terminal terminal(home_.path(), "", nullptr, kElects);
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("write x 1\r");
  ASSERT_TRUE(terminal.Shows("ok at index"));
  ASSERT_TRUE(terminal.Shows("> "));
  const pid_t first = FirstChildOf(terminal.pid());
  ASSERT_EQ(kill(first, SIGSTOP), 0);
  terminal.Type("write x 2\r");
  ASSERT_TRUE(terminal.Shows("write x 2"));
  ASSERT_TRUE(terminal.Shows("\n"));
  ASSERT_EQ(kill(first, SIGKILL), 0);
  ASSERT_TRUE(terminal.Shows("ok at index"));
  ASSERT_TRUE(terminal.Shows("(n2, "));
  ASSERT_TRUE(terminal.Shows("n1 was killed by signal 9 (Killed)"));
  ASSERT_TRUE(terminal.Shows("using n2 now"));
  terminal.Type("get x\r");
  ASSERT_TRUE(terminal.Shows("2   served by n"));
}

// By itself, a terminal drops all but the first 4 KiB of such a line.
TEST_F(TerminalTest, ALongLineCanBePastedDuringAWait) {
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  const pid_t first = FirstChildOf(terminal.pid());
  ASSERT_EQ(kill(first, SIGSTOP), 0);
  terminal.Type("get x\r");
  ASSERT_TRUE(terminal.Shows("get x"));
  ASSERT_TRUE(terminal.Shows("\n"));
  const std::string value(12'000, 'z');
  terminal.Type(Concat("write x ", value, "\rget x\r"));
  ASSERT_EQ(kill(first, SIGCONT), 0);
  ASSERT_TRUE(terminal.Shows("ok at index"));
  ASSERT_TRUE(terminal.Shows(Concat("\"", value, "\"")));
}

TEST_F(TerminalTest, AfterAPauseTheLineIsThereAgain) {
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("session");
  ASSERT_TRUE(terminal.Shows("session"));
  ASSERT_EQ(kill(terminal.pid(), SIGSTOP), 0);
  ASSERT_EQ(kill(terminal.pid(), SIGCONT), 0);
  ASSERT_TRUE(terminal.Shows("n1 @0> session"));
  terminal.Type("\r");
  ASSERT_TRUE(terminal.Shows("last_write_index 0, using n1"));
}

TEST_F(TerminalTest, TabCompletes) {
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("sess\t");
  ASSERT_TRUE(terminal.Shows("ion"));
  terminal.Type("5\r");
  ASSERT_TRUE(terminal.Shows("last_write_index 5, using n1"));
  terminal.Type("use n\t");
  ASSERT_TRUE(terminal.Shows("n1  n2  n3"));
  ASSERT_TRUE(terminal.Shows("use n"));
  terminal.Type("3\r");
  ASSERT_TRUE(terminal.Shows("using n3"));
}

TEST_F(TerminalTest, KeepsAHistory) {
  {
    Terminal terminal(home_.path());
    ASSERT_TRUE(terminal.Shows("n1 @0> "));
    terminal.Type("session 5\rquit\r");
    EXPECT_EQ(terminal.Wait(), 0);
  }
  EXPECT_NE(History().find("session"), std::string::npos) << History();
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("\x1b[A\x1b[A\r");  // up, up, Enter
  ASSERT_TRUE(terminal.Shows("last_write_index 5, using n1"));
}

TEST_F(TerminalTest, PromptsShareAHistory) {
  Terminal killed(home_.path());
  Terminal other(home_.path());
  ASSERT_TRUE(killed.Shows("n1 @0> "));
  ASSERT_TRUE(other.Shows("n1 @0> "));
  killed.Type("session 5\r");
  ASSERT_TRUE(killed.Shows("n1 @5> "));
  ASSERT_EQ(kill(killed.pid(), SIGKILL), 0);
  other.Type("session 6\rquit\r");
  EXPECT_EQ(other.Wait(), 0);
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("\x1b[A\x1b[A\x1b[A\r");  // up, up, up, Enter
  ASSERT_TRUE(terminal.Shows("last_write_index 5, using n1"));
}

TEST_F(TerminalTest, ATabInQuotesIsPartOfTheValue) {
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("write x 'a\tb'\rread x\r");
  ASSERT_TRUE(terminal.Shows(R"("a\tb"   linearizable)"));
}

TEST_F(TerminalTest, TakesUtf8) {
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("write ключ grün\r");
  ASSERT_TRUE(terminal.Shows("ok at index"));
  terminal.Type("get ключ\r");
  ASSERT_TRUE(terminal.Shows("\"grün\"   served by n1"));
}

TEST_F(TerminalTest, EndsWithItsTerminal) {
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.HangUp();
  EXPECT_EQ(terminal.Wait(), 128 + SIGHUP);
}

TEST_F(TerminalTest, ARefusedLineDoesNotCountAgainstTheNextLine) {
  Terminal terminal(home_.path());
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("write x M\xfcller\r");
  ASSERT_TRUE(terminal.Shows("nothing was done"));
  ASSERT_TRUE(terminal.Shows("n1 @0> "));
  terminal.Type("write x \uFFFD\ruse n2\r");
  ASSERT_TRUE(terminal.Shows("using n2"));
  EXPECT_TRUE(terminal.HasShown("ok at index"));
}

}  // namespace
}  // namespace tidemark
