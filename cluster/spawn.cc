#include "cluster/spawn.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string_view>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/posix/descriptors.h"
#include "common/text/shell_word.h"

namespace tidemark::cluster {
namespace {

// Everything that the child needs, prepared in advance, because a vfork child shares our memory and
// must not modify it before exec.
struct ExecArguments {
  std::vector<char*> argv;
  std::vector<char*> environment;
  const char* stderr_file = nullptr;
  const char* working_dir = nullptr;
  pid_t parent = 0;
  sigset_t empty_signal_mask;
};

ExecArguments MakeExecArguments(const SpawnOptions& options, std::string* tmpdir_variable) {
  ExecArguments exec_arguments;
  for (const std::string& word : options.command) {
    exec_arguments.argv.push_back(const_cast<char*>(word.c_str()));
  }
  exec_arguments.argv.push_back(nullptr);
  if (!options.stderr_file.empty()) exec_arguments.stderr_file = options.stderr_file.c_str();
  if (!options.working_dir.empty()) exec_arguments.working_dir = options.working_dir.c_str();
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const bool is_replaced =
        !options.tmpdir.empty() && std::string_view(*variable).starts_with("TMPDIR=");
    if (!is_replaced) exec_arguments.environment.push_back(*variable);
  }
  if (!options.tmpdir.empty()) exec_arguments.environment.push_back(tmpdir_variable->data());
  exec_arguments.environment.push_back(nullptr);
  exec_arguments.parent = getpid();
  sigemptyset(&exec_arguments.empty_signal_mask);
  return exec_arguments;
}

bool RedirectStderr(const char* file) {
  if (file == nullptr) return true;
  int fd = open(file, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
  return fd >= 0 && dup2(fd, STDERR_FILENO) >= 0;
}

[[noreturn]] void RunChild(const ExecArguments& exec_arguments, int stdin_fd, int stdout_fd,
                           int error_fd) {
  DieWithParent(exec_arguments.parent);
  setpgid(0, 0);
  signal(SIGPIPE, SIG_DFL);
  sigprocmask(SIG_SETMASK, &exec_arguments.empty_signal_mask, nullptr);
  if (dup2(stdin_fd, STDIN_FILENO) >= 0 && dup2(stdout_fd, STDOUT_FILENO) >= 0 &&
      RedirectStderr(exec_arguments.stderr_file) &&
      (exec_arguments.working_dir == nullptr || chdir(exec_arguments.working_dir) == 0)) {
    execvpe(exec_arguments.argv[0], exec_arguments.argv.data(), exec_arguments.environment.data());
  }
  int error = errno;
  [[maybe_unused]] ssize_t written = write(error_fd, &error, sizeof error);
  _exit(127);
}

// Explains why exec failed. For a file that exists, errno is misleading: "No such file or
// directory" may refer to PATH or to the interpreter.
absl::Status ExecError(const std::string& program, int error) {
  const std::string prefix = Concat("cannot run ", program);
  struct stat file = {};
  const bool exists = stat(program.c_str(), &file) == 0 && S_ISREG(file.st_mode);
  if (exists && (error == ENOENT || error == EACCES) && (file.st_mode & 0111) == 0) {
    return absl::PermissionDeniedError(
        Concat(prefix, ": it is not executable; use chmod +x ", ShellPath(program)));
  }
  if (exists && error == ENOENT && program.contains('/')) {
    return absl::NotFoundError(Concat(
        prefix,
        ": its interpreter does not exist; check the line with #!, which must not end in CR LF"));
  }
  return absl::ErrnoToStatus(error, prefix);
}

// Returns Ok once the child has executed the program.
absl::Status AwaitExec(const Pipe& error_pipe, const std::string& program) {
  int error = 0;
  ssize_t bytes_read;
  do {
    bytes_read = read(error_pipe.read_end, &error, sizeof error);
  } while (bytes_read < 0 && errno == EINTR);
  if (bytes_read <= 0) return absl::OkStatus();
  return ExecError(program, error);
}

void MakeNonBlocking(int fd) { fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK); }

}  // namespace

void DieWithParent(pid_t parent) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(127);  // the parent ended before prctl took effect
}

absl::StatusOr<Child> SpawnChild(const SpawnOptions& options) {
  TM_ASSERT(!options.command.empty());
  Pipe stdin_pipe, stdout_pipe, error_pipe;
  for (Pipe* pipe : {&stdin_pipe, &stdout_pipe, &error_pipe}) {
    if (pipe->Open() != 0) return absl::ErrnoToStatus(errno, "cannot make a pipe");
  }
  std::string tmpdir_variable = "TMPDIR=" + options.tmpdir;
  const ExecArguments exec_arguments = MakeExecArguments(options, &tmpdir_variable);
  // Use vfork, because fork would copy all our page tables. This thread is suspended until the
  // child calls exec or exits.
  const pid_t pid = vfork();
  if (pid < 0) return absl::ErrnoToStatus(errno, "cannot fork");
  if (pid == 0) {
    RunChild(exec_arguments, stdin_pipe.read_end, stdout_pipe.write_end, error_pipe.write_end);
  }

  error_pipe.CloseWriteEnd();
  if (absl::Status exec_status = AwaitExec(error_pipe, options.command[0]); !exec_status.ok()) {
    waitpid(pid, nullptr, 0);
    return exec_status;
  }
  MakeNonBlocking(stdin_pipe.write_end);
  MakeNonBlocking(stdout_pipe.read_end);
  return Child{pid, std::exchange(stdin_pipe.write_end, -1),
               std::exchange(stdout_pipe.read_end, -1)};
}

}  // namespace tidemark::cluster
