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
absl::StatusOr<std::string> ReadValue(const std::string& path, WaitingCaller* caller) {
  const int fd =
      path.empty() ? STDIN_FILENO : open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (fd < 0) return absl::UnavailableError(std::strerror(errno));
  const absl::Cleanup closes = [fd] {
    if (fd != STDIN_FILENO) close(fd);
  };
  std::string text;
  InputReader input(fd);
  bool is_cut = false;
  while (text.size() <= kMaxLimits.line) {
    if (!caller->AwaitReadable(fd)) return absl::CancelledError("interrupted");
    const InputReader::Piece piece = input.Read();
    if (piece.error != 0) return absl::UnavailableError(std::strerror(piece.error));
    text += piece.bytes;
    // Read on after a cut line, or the user's shell would run the rest of the pasted text.
    is_cut |= piece.is_cut;
    if (piece.is_last && is_cut) return absl::OutOfRangeError(kLineIsCut);
    if (piece.is_last) return text;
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
                      WaitingCaller* caller, WriteSender* writes, Printer* out) {
  const bool from_stdin = IsStdin(command.file);
  if (from_stdin && options.commands_from_stdin) {
    return out->Fail("syntax", "the commands come from stdin, so the value needs a file");
  }
  const auto fail = [&](const absl::Status& status) {
    out->Fail("cannot_read",
              Concat("cannot take the value from ", from_stdin ? "stdin" : command.file, ": ",
                     MessageOf(status), "; nothing was written"));
  };
  const absl::StatusOr<std::string> bytes = ReadValue(from_stdin ? "" : command.file, caller);
  if (!bytes.ok()) return fail(bytes.status());
  absl::StatusOr<client::Json> value =
      command.is_json ? AsJsonValue(*bytes) : AsStringValue(*bytes);
  if (!value.ok()) return fail(value.status());
  Write write = command.write;
  write.value = *std::move(value);
  writes->Send(write);
}

}  // namespace tidemark::cli
