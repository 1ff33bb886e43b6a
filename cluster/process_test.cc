#include "cluster/process.h"

#include <poll.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/text/whole_file.h"
#include "gtest/gtest.h"

namespace tidemark::cluster {
namespace {

constexpr Duration kTimeout = Duration::Millis(120'000);  // only against a hang

std::unique_ptr<Process> Shell(const std::string& script, const std::string& stderr_file = "") {
  auto process = Process::Spawn({{"sh", "-c", script}, stderr_file});
  EXPECT_TRUE(process.ok()) << process.status();
  return *std::move(process);
}

// Waits for the next line and returns it; "(end)" at the end of the output.
std::string NextLine(Process* process) {
  while (true) {
    if (auto line = process->NextLine()) return std::string(*line);
    if (process->output_ended()) return "(end)";
    if (!process->AwaitOutput(kTimeout)) return "(nothing)";
  }
}

bool IsGone(pid_t pid) { return kill(pid, 0) != 0 && errno == ESRCH; }

// Waits for the end of a process, which need not be our child.
bool Ends(pid_t pid) {
  int fd = static_cast<int>(syscall(SYS_pidfd_open, pid, 0));
  if (fd < 0) return errno == ESRCH;
  pollfd ended = {fd, POLLIN, 0};
  const bool got = poll(&ended, 1, 20'000) > 0;
  close(fd);
  return got;
}

TEST(Process, AnEndlessLineDoesNotFillTheMemory) {
  const std::unique_ptr<Process> process = Shell(R"(tr '\0' x </dev/zero)");
  while (process->UnfinishedLine().size() < size_t{100} << 20) {
    std::vector<pollfd> fds;
    process->AddPollFds(&fds);
    if (fds[0].fd < 0) return;
    poll(fds.data(), fds.size(), -1);
    process->DoIo();
  }
  FAIL() << "100 MB were read";
}

TEST(Process, SpeaksInLines) {
  auto cat = Process::Spawn({{"cat"}, ""});
  ASSERT_TRUE(cat.ok());
  (*cat)->Write("one\ntwo\n");
  EXPECT_EQ(NextLine(cat->get()), "one");
  EXPECT_EQ(NextLine(cat->get()), "two");
  (*cat)->CloseStdin();
  EXPECT_EQ(NextLine(cat->get()), "(end)");
  EXPECT_EQ((*cat)->Reap(kTimeout), (ExitStatus{0, 0}));
}

TEST(Process, JoinsPiecesAndTheRestIsALineOnlyAtTheEnd) {
  const std::unique_ptr<Process> cat = Shell("cat");
  const auto send = [&cat](const std::string& bytes, const std::string& unfinished) {
    cat->Write(bytes);
    while (cat->UnfinishedLine() != unfinished) ASSERT_TRUE(cat->AwaitOutput(kTimeout));
  };
  send("one\n\ntw", "one\n\ntw");
  EXPECT_EQ(cat->NextLine(), "one");
  send("o", "\ntwo");
  EXPECT_EQ(cat->NextLine(), "");
  EXPECT_EQ(cat->NextLine(), std::nullopt);
  const std::string much(500'000, 'x');
  send(much, "two" + much);
  EXPECT_EQ(cat->NextLine(), std::nullopt);
  send("\nrest", "two" + much + "\nrest");
  EXPECT_TRUE(cat->NextLine() == "two" + much);
  EXPECT_EQ(cat->NextLine(), std::nullopt);
  cat->CloseStdin();
  EXPECT_EQ(NextLine(cat.get()), "rest");
  EXPECT_EQ(NextLine(cat.get()), "(end)");
}

TEST(Process, NamesAProgramThatIsNotThere) {
  auto process = Process::Spawn({{"/no/such/node"}, ""});
  ASSERT_FALSE(process.ok());
  EXPECT_TRUE(absl::IsNotFound(process.status())) << process.status();
  EXPECT_NE(std::string(process.status().message()).find("/no/such/node"), std::string::npos);
}

TEST(Process, SaysWhyAFileCannotRun) {
  const TempDir dir = *TempDir::Create();
  const std::string script = dir.path() + "/my node";
  std::ofstream(script) << "#!/bin/sh\r\n";
  EXPECT_EQ(Process::Spawn({{script}, ""}).status().message(),
            "cannot run " + script + ": it is not executable; use chmod +x '" + script + "'");
}

TEST(Process, TellsHowItEnded) {
  EXPECT_EQ(Shell("exit 3")->Reap(kTimeout), (ExitStatus{3, 0}));
  EXPECT_EQ(Shell("kill -ABRT $$")->Reap(kTimeout), (ExitStatus{0, SIGABRT}));
  EXPECT_EQ((ExitStatus{3, 0}).ToString(), "exited with status 3");
  EXPECT_EQ((ExitStatus{0, SIGABRT}).ToString(), "was killed by signal 6 (Aborted)");
}

TEST(Process, KillLeavesNoZombie) {
  auto cat = Process::Spawn({{"cat"}, ""});
  ASSERT_TRUE(cat.ok());
  const pid_t pid = (*cat)->pid();
  EXPECT_EQ((*cat)->Kill(), (ExitStatus{0, SIGKILL}));
  EXPECT_TRUE(IsGone(pid));
  EXPECT_EQ(waitpid(pid, nullptr, WNOHANG), -1);
}

TEST(Process, DestructionKills) {
  auto cat = Process::Spawn({{"cat"}, ""});
  ASSERT_TRUE(cat.ok());
  const pid_t pid = (*cat)->pid();
  cat->reset();
  EXPECT_TRUE(IsGone(pid));
}

TEST(Process, WhatItHasStartedGoesWithIt) {
  auto shell = Shell("cat >&2 & echo $!; wait");
  const pid_t grandchild = static_cast<pid_t>(std::atoi(NextLine(shell.get()).c_str()));
  ASSERT_GT(grandchild, 0);
  shell->Kill();
  EXPECT_TRUE(Ends(grandchild));
}

TEST(Process, ItsOutputEndsWithItAlthoughAChildKeepsItsStdout) {
  auto shell = Shell("sleep 1000 & echo $!; echo last; exit 3");
  const pid_t grandchild = static_cast<pid_t>(std::atoi(NextLine(shell.get()).c_str()));
  EXPECT_EQ(NextLine(shell.get()), "last");
  EXPECT_EQ(NextLine(shell.get()), "(end)");
  EXPECT_EQ(shell->Reap(kTimeout), (ExitStatus{3, 0}));
  EXPECT_TRUE(Ends(grandchild));
}

TEST(Process, ACopierMayHaveItsLastLine) {
  const std::unique_ptr<Process> process =
      Shell("(until grep -q 'State:.Z' /proc/$$/status; do :; done; echo last) & exit 0");
  EXPECT_EQ(NextLine(process.get()), "last");
  EXPECT_EQ(NextLine(process.get()), "(end)");
}

TEST(Process, DoesNotOutliveAHarnessThatIsKilled) {
  int pipe_fds[2];
  ASSERT_EQ(pipe(pipe_fds), 0);
  const pid_t harness = fork();
  if (harness == 0) {
    auto cat = Process::Spawn({{"cat"}, ""});
    const pid_t pid = cat.ok() ? (*cat)->pid() : 0;
    [[maybe_unused]] ssize_t wrote = write(pipe_fds[1], &pid, sizeof pid);
    raise(SIGKILL);
  }
  pid_t node = 0;
  ASSERT_EQ(read(pipe_fds[0], &node, sizeof node), static_cast<ssize_t>(sizeof node));
  ASSERT_GT(node, 0);
  waitpid(harness, nullptr, 0);
  EXPECT_TRUE(Ends(node));
  close(pipe_fds[0]);
  close(pipe_fds[1]);
}

TEST(Process, TenMebibytesBothWaysDoNotDeadlock) {
  auto cat = Process::Spawn({{"cat"}, ""});
  ASSERT_TRUE(cat.ok());
  constexpr size_t kLines = 10'240;
  const std::string line(1023, 'x');
  for (size_t i = 0; i < kLines; ++i) (*cat)->Write(line + "\n");
  (*cat)->CloseStdin();
  size_t received = 0;
  while (NextLine(cat->get()) == line) ++received;
  EXPECT_EQ(received, kLines);
  EXPECT_EQ((*cat)->Reap(kTimeout), (ExitStatus{0, 0}));
}

TEST(Process, WritingToTheDeadIsHarmless) {
  auto shell = Shell("exit 0");
  EXPECT_EQ(NextLine(shell.get()), "(end)");
  shell->Reap(kTimeout);
  shell->Write("anybody?\n");
  shell->Write("no?\n");
}

TEST(Process, ReapKillsWhatDoesNotEnd) {
  EXPECT_EQ(Shell("exec cat")->Reap(Duration{0}), (ExitStatus{0, SIGKILL}));
}

TEST(Process, ItsStderrGoesToAFile) {
  auto dir = TempDir::Create();
  ASSERT_TRUE(dir.ok());
  const std::string file = dir->path() + "/err";
  for (const char* word : {"one", "two"}) {
    Shell(Concat("echo ", word, " >&2"), file)->Reap(kTimeout);
  }
  EXPECT_EQ(*ReadWholeFile(file), "one\ntwo\n");
}

TEST(Process, PausedItIsSilentAndResumedItGoesOn) {
  auto cat = Process::Spawn({{"cat"}, ""});
  ASSERT_TRUE(cat.ok());
  (*cat)->Pause();
  siginfo_t stopped = {};
  ASSERT_EQ(waitid(P_PID, static_cast<id_t>((*cat)->pid()), &stopped, WSTOPPED | WNOWAIT), 0);
  (*cat)->Write("hello\n");
  EXPECT_FALSE((*cat)->AwaitOutput(Duration{0}));
  (*cat)->Resume();
  EXPECT_EQ(NextLine(cat->get()), "hello");
}

TEST(TempDir, IsGoneAtTheEndWithEverythingInIt) {
  std::string path;
  {
    auto dir = TempDir::Create();
    ASSERT_TRUE(dir.ok());
    path = dir->path();
    Shell(Concat("mkdir ", path, "/a && touch ", path, "/a/b"))->Reap(kTimeout);
    EXPECT_EQ(access((path + "/a/b").c_str(), F_OK), 0);
  }
  EXPECT_NE(access(path.c_str(), F_OK), 0);
}

}  // namespace
}  // namespace tidemark::cluster
