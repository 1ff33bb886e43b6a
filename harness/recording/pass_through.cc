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

constexpr size_t kMaxLine = size_t{64} << 20;

// Copies and records bytes until EOF or an error. Then closes both descriptors, so that each side
// sees that the other is gone.
void Copy(int from, int to, LineFile::Direction direction, LineFile* file) {
  std::array<char, size_t{64} << 10> buffer;
  LineSplitter lines(kMaxLine);
  while (true) {
    const ssize_t got = read(from, buffer.data(), buffer.size());
    if (got < 0 && (errno == EINTR || errno == EAGAIN)) {  // stdin may be non-blocking
      pollfd input = {from, POLLIN, 0};
      poll(&input, 1, -1);
      continue;
    }
    if (got <= 0) break;
    // Record before forwarding, so that a message's send time precedes its arrival at another node.
    const std::string_view bytes(buffer.data(), static_cast<size_t>(got));
    std::string_view left = bytes;
    while (const auto line = lines.Next(&left)) file->Add(direction, line->text);
    if (!WriteAll(to, bytes)) break;
  }
  if (const auto line = lines.Last()) file->Add(direction, line->text);
  close(from);
  close(to);
}

// Copies stdin and stdout in the helper process. Exits when the program closes its stdout or exits.
[[noreturn]] void CopyBoth(const Pipe& in, const Pipe& out, LineFile* file) {
  // Ignore signals sent to the process group: they are meant for the recorded program.
  for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE}) {
    std::signal(signal, SIG_IGN);
  }
  close(in.read_end);
  close(out.write_end);
  std::thread([&] {
    Copy(STDIN_FILENO, in.write_end, LineFile::Direction::kToNode, file);
  }).detach();
  Copy(out.read_end, STDOUT_FILENO, LineFile::Direction::kFromNode, file);
  _exit(0);
}

absl::Status Failed(std::string_view what) {
  return absl::InternalError(Concat("cannot ", what, ": ", std::strerror(errno)));
}

// Starts the copying process with a double fork, so that the recorded program has no unexpected
// child.
absl::Status StartCopying(const Pipe& in, const Pipe& out, LineFile* file) {
  const pid_t child = fork();
  if (child < 0) return Failed("start a process");
  if (child == 0) {
    const pid_t copier = fork();
    if (copier == 0) CopyBoth(in, out, file);
    _exit(copier < 0 ? 1 : 0);
  }
  int status = 0;
  waitpid(child, &status, 0);
  return status == 0 ? absl::OkStatus() : Failed("start a process");
}

}  // namespace

absl::Status BecomeRecorded(const std::vector<std::string>& command, const std::string& path) {
  LineFile file(path, absl::StrJoin(command, " "));
  if (absl::Status created = file.Create(); !created.ok()) return created;
  Pipe in, out;
  if (in.Open() != 0 || out.Open() != 0) return Failed("make a pipe");
  if (absl::Status copying = StartCopying(in, out, &file); !copying.ok()) return copying;
  std::signal(SIGXFSZ, SIG_DFL);  // undo BeginProgram's SIG_IGN
  dup2(in.read_end, STDIN_FILENO);
  dup2(out.write_end, STDOUT_FILENO);
  std::vector<char*> arguments;
  for (const std::string& word : command) arguments.push_back(const_cast<char*>(word.c_str()));
  arguments.push_back(nullptr);
  execvp(arguments[0], arguments.data());
  return Failed(Concat("run ", command[0]));
}

}  // namespace tidemark::recording
