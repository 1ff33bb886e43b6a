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
struct ChildPlan {
  std::vector<char*> argv;
  std::vector<char*> environment;
  const char* stderr_file = nullptr;
  const char* folder = nullptr;
  pid_t parent = 0;
  sigset_t no_signals;
};

ChildPlan MakePlan(const SpawnOptions& options, std::string* tmpdir_variable) {
  ChildPlan plan;
  for (const std::string& word : options.command) {
    plan.argv.push_back(const_cast<char*>(word.c_str()));
  }
  plan.argv.push_back(nullptr);
  if (!options.stderr_file.empty()) plan.stderr_file = options.stderr_file.c_str();
  if (!options.folder.empty()) plan.folder = options.folder.c_str();
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const bool replaced =
        !options.tmpdir.empty() && std::string_view(*variable).starts_with("TMPDIR=");
    if (!replaced) plan.environment.push_back(*variable);
  }
  if (!options.tmpdir.empty()) plan.environment.push_back(tmpdir_variable->data());
  plan.environment.push_back(nullptr);
  plan.parent = getpid();
  sigemptyset(&plan.no_signals);
  return plan;
}

bool RedirectStderr(const char* file) {
  if (file == nullptr) return true;
  int fd = open(file, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
  return fd >= 0 && dup2(fd, STDERR_FILENO) >= 0;
}

[[noreturn]] void RunChild(const ChildPlan& plan, int stdin_fd, int stdout_fd, int error_fd) {
  DieWithParent(plan.parent);
  setpgid(0, 0);
  signal(SIGPIPE, SIG_DFL);
  sigprocmask(SIG_SETMASK, &plan.no_signals, nullptr);
  if (dup2(stdin_fd, STDIN_FILENO) >= 0 && dup2(stdout_fd, STDOUT_FILENO) >= 0 &&
      RedirectStderr(plan.stderr_file) && (plan.folder == nullptr || chdir(plan.folder) == 0)) {
    execvpe(plan.argv[0], plan.argv.data(), plan.environment.data());
  }
  int error = errno;
  [[maybe_unused]] ssize_t written = write(error_fd, &error, sizeof error);
  _exit(127);
}

// Explains why exec failed. For a file that exists, errno is misleading: "No such file or
// directory" may refer to PATH or to the interpreter.
absl::Status CannotRun(const std::string& program, int error) {
  const std::string what = Concat("cannot run ", program);
  struct stat file = {};
  const bool exists = stat(program.c_str(), &file) == 0 && S_ISREG(file.st_mode);
  if (exists && (error == ENOENT || error == EACCES) && (file.st_mode & 0111) == 0) {
    return absl::PermissionDeniedError(
        Concat(what, ": it is not executable; use chmod +x ", ShellPath(program)));
  }
  if (exists && error == ENOENT && program.find('/') != std::string::npos) {
    return absl::NotFoundError(Concat(
        what,
        ": its interpreter does not exist; check the line with #!, which must not end in CR LF"));
  }
  return absl::ErrnoToStatus(error, what);
}

// Returns Ok once the child has executed the program.
absl::Status AwaitExec(const Pipe& errors, const std::string& program) {
  int error = 0;
  ssize_t got;
  do {
    got = read(errors.read_end, &error, sizeof error);
  } while (got < 0 && errno == EINTR);
  if (got <= 0) return absl::OkStatus();
  return CannotRun(program, error);
}

void MakeNonBlocking(int fd) { fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK); }

}  // namespace

void DieWithParent(pid_t parent) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(127);  // the parent ended before prctl took effect
}

absl::StatusOr<Child> SpawnChild(const SpawnOptions& options) {
  TM_ASSERT(!options.command.empty());
  Pipe input, output, errors;
  for (Pipe* pipe : {&input, &output, &errors}) {
    if (pipe->Open() != 0) return absl::ErrnoToStatus(errno, "cannot make a pipe");
  }
  std::string tmpdir_variable = "TMPDIR=" + options.tmpdir;
  const ChildPlan plan = MakePlan(options, &tmpdir_variable);
  // Use vfork, because fork would copy all our page tables. This thread is suspended until the
  // child calls exec or exits.
  const pid_t pid = vfork();
  if (pid < 0) return absl::ErrnoToStatus(errno, "cannot fork");
  if (pid == 0) RunChild(plan, input.read_end, output.write_end, errors.write_end);

  errors.CloseWriteEnd();
  if (absl::Status started = AwaitExec(errors, options.command[0]); !started.ok()) {
    waitpid(pid, nullptr, 0);
    return started;
  }
  MakeNonBlocking(input.write_end);
  MakeNonBlocking(output.read_end);
  return Child{pid, std::exchange(input.write_end, -1), std::exchange(output.read_end, -1)};
}

}  // namespace tidemark::cluster
