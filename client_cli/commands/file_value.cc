#include "client_cli/commands/file_value.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <string>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client_cli/terminal/input.h"
#include "client_cli/terminal/input_reader.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/text_file.h"
#include "protocol/limits.h"

namespace tidemark::cli {
namespace {

// Reads a file, or stdin if `path` is empty. The nodes keep running meanwhile, and a signal cancels
// the read.
absl::StatusOr<std::string> ReadFileOrStdin(const std::string& path, WaitingCaller* caller) {
  const int fd =
      path.empty() ? STDIN_FILENO : open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (fd < 0) return absl::UnavailableError(std::strerror(errno));
  const absl::Cleanup close_file = [fd] {
    if (fd != STDIN_FILENO) close(fd);
  };
  std::string contents;
  InputReader input(fd);
  bool is_truncated = false;
  while (contents.size() <= kMaxLimits.line_bytes) {
    if (!caller->AwaitReadable(fd)) return absl::CancelledError("interrupted");
    const InputReader::Chunk chunk = input.Read();
    if (chunk.error != 0) return absl::UnavailableError(std::strerror(chunk.error));
    contents += chunk.bytes;
    // Read on after a cut line, or the user's shell would run the rest of the pasted text.
    is_truncated |= chunk.is_truncated;
    if (chunk.is_last && is_truncated) return absl::OutOfRangeError(kLineTruncatedMessage);
    if (chunk.is_last) return contents;
  }
  return absl::OutOfRangeError("it is larger than any value can be");
}

absl::StatusOr<client::Json> AsStringValue(const std::string& bytes) {
  client::Json value(bytes);
  if (client::Json::Parse(value.text())) return value;
  return absl::InvalidArgumentError("it is not UTF-8; encode other bytes, for example with base64");
}

absl::StatusOr<client::Json> AsJsonValue(const std::string& bytes) {
  const absl::StatusOr<std::string> text = CleanText(bytes);
  if (!text.ok()) return absl::InvalidArgumentError(Concat("line ", MessageOf(text.status())));
  const absl::StatusOr<json::Json> json = json::ParseJson(*text);
  if (json.ok()) return client::Json::FromText(json->Canonical());
  return absl::InvalidArgumentError(Concat("it is not JSON: ", MessageOf(json.status())));
}

}  // namespace

void RunWriteFromFile(const WriteFromFile& command, const ShellOptions& options,
                      WaitingCaller* caller, WriteSender* write_sender, Printer* out) {
  const bool is_from_stdin = IsStdin(command.file);
  if (is_from_stdin && options.has_commands_on_stdin) {
    return out->Fail("syntax", "the commands come from stdin, so the value needs a file");
  }
  const auto fail = [&](const absl::Status& status) {
    out->Fail("cannot_read",
              Concat("cannot take the value from ", is_from_stdin ? "stdin" : command.file, ": ",
                     MessageOf(status), "; nothing was written"));
  };
  const absl::StatusOr<std::string> bytes =
      ReadFileOrStdin(is_from_stdin ? "" : command.file, caller);
  if (!bytes.ok()) return fail(bytes.status());
  absl::StatusOr<client::Json> value =
      command.is_json ? AsJsonValue(*bytes) : AsStringValue(*bytes);
  if (!value.ok()) return fail(value.status());
  Write write = command.write;
  write.value = *std::move(value);
  write_sender->Send(write);
}

}  // namespace tidemark::cli
