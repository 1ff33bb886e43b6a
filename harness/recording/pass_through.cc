#include "harness/recording/pass_through.h"

#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <string_view>
#include <thread>

#include "absl/strings/str_join.h"
#include "common/base/concat.h"
#include "common/posix/descriptors.h"
#include "common/text/line_splitter.h"
#include "harness/recording/line_recorder.h"

namespace tidemark::recording {
namespace {

constexpr size_t kMaxLineBytes = size_t{64} << 20;

// Copies and records bytes until EOF or an error. Then closes both descriptors, so that each side
// sees that the other is gone.
void CopyAndRecord(int source_fd, int target_fd, LineRecorder::Direction direction,
                   LineRecorder* line_recorder) {
  std::array<char, size_t{64} << 10> buffer;
  LineSplitter splitter(kMaxLineBytes);
  while (true) {
    const ssize_t bytes_read = read(source_fd, buffer.data(), buffer.size());
    if (bytes_read < 0 && (errno == EINTR || errno == EAGAIN)) {  // stdin may be non-blocking
      pollfd input = {source_fd, POLLIN, 0};
      poll(&input, 1, -1);
      continue;
    }
    if (bytes_read <= 0) break;
    // Record before forwarding, so that a message's send time precedes its arrival at another node.
    const std::string_view bytes(buffer.data(), static_cast<size_t>(bytes_read));
    std::string_view rest = bytes;
    while (const auto line = splitter.Next(&rest)) line_recorder->RecordLine(direction, line->text);
    if (!WriteAll(target_fd, bytes)) break;
  }
  if (const auto line = splitter.Last()) line_recorder->RecordLine(direction, line->text);
  close(source_fd);
  close(target_fd);
}

// Copies stdin and stdout in the helper process. Exits when the program closes its stdout or exits.
[[noreturn]] void CopyBothDirections(const Pipe& stdin_pipe, const Pipe& stdout_pipe,
                                     LineRecorder* line_recorder) {
  // Ignore signals sent to the process group: they are meant for the recorded program.
  for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE}) {
    std::signal(signal, SIG_IGN);
  }
  close(stdin_pipe.read_end);
  close(stdout_pipe.write_end);
  std::thread([&] {
    CopyAndRecord(STDIN_FILENO, stdin_pipe.write_end, LineRecorder::Direction::kToNode,
                  line_recorder);
  }).detach();
  CopyAndRecord(stdout_pipe.read_end, STDOUT_FILENO, LineRecorder::Direction::kFromNode,
                line_recorder);
  _exit(0);
}

absl::Status ErrnoError(std::string_view action) {
  return absl::InternalError(Concat("cannot ", action, ": ", std::strerror(errno)));
}

// Starts the copying process with a double fork, so that the recorded program has no unexpected
// child.
absl::Status StartCopying(const Pipe& stdin_pipe, const Pipe& stdout_pipe,
                          LineRecorder* line_recorder) {
  const pid_t child = fork();
  if (child < 0) return ErrnoError("start a process");
  if (child == 0) {
    const pid_t copier = fork();
    if (copier == 0) CopyBothDirections(stdin_pipe, stdout_pipe, line_recorder);
    _exit(copier < 0 ? 1 : 0);
  }
  int status = 0;
  waitpid(child, &status, 0);
  return status == 0 ? absl::OkStatus() : ErrnoError("start a process");
}

}  // namespace

absl::Status ExecWithRecording(const std::vector<std::string>& command, const std::string& path) {
  LineRecorder line_recorder(path, absl::StrJoin(command, " "));
  if (absl::Status created = line_recorder.Create(); !created.ok()) return created;
  Pipe stdin_pipe, stdout_pipe;
  if (stdin_pipe.Open() != 0 || stdout_pipe.Open() != 0) return ErrnoError("make a pipe");
  if (absl::Status copying = StartCopying(stdin_pipe, stdout_pipe, &line_recorder); !copying.ok()) {
    return copying;
  }
  std::signal(SIGXFSZ, SIG_DFL);  // undo BeginProgram's SIG_IGN
  dup2(stdin_pipe.read_end, STDIN_FILENO);
  dup2(stdout_pipe.write_end, STDOUT_FILENO);
  std::vector<char*> arguments;
  for (const std::string& word : command) arguments.push_back(const_cast<char*>(word.c_str()));
  arguments.push_back(nullptr);
  execvp(arguments[0], arguments.data());
  return ErrnoError(Concat("run ", command[0]));
}

}  // namespace tidemark::recording
