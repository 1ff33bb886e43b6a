#include "verification/mutants/child.h"

#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>

#include "common/base/assert.h"

namespace tidemark::mutants {
namespace {

std::string ReadAll(int fd) {
  std::string text;
  char buffer[4096];
  for (ssize_t bytes_read; (bytes_read = read(fd, buffer, sizeof buffer)) > 0;) {
    text.append(buffer, static_cast<size_t>(bytes_read));
  }
  return text;
}

}  // namespace

ChildResult RunInChild(unsigned timeout_seconds, absl::FunctionRef<int()> body) {
  int output_pipe[2];
  TM_ASSERT(pipe(output_pipe) == 0);
  const pid_t pid = fork();
  TM_ASSERT(pid >= 0);
  if (pid == 0) {
    TM_ASSERT(dup2(output_pipe[1], STDOUT_FILENO) >= 0 && dup2(output_pipe[1], STDERR_FILENO) >= 0);
    close(output_pipe[0]);
    close(output_pipe[1]);
    alarm(timeout_seconds);
    exit(body());
  }
  close(output_pipe[1]);
  ChildResult child;
  child.output = ReadAll(output_pipe[0]);
  close(output_pipe[0]);
  TM_ASSERT(waitpid(pid, &child.status, 0) == pid);
  return child;
}

}  // namespace tidemark::mutants
