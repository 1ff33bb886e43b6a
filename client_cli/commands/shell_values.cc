// The shell: takes a value from a file, and a request as it was pasted.
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "client/reply.h"
#include "client_cli/parse/pasted.h"
#include "client_cli/shell/shell.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/text_file.h"
#include "protocol/limits.h"

namespace tidemark::cli {
namespace {

// The nodes go on working meanwhile, and a signal ends the wait. An empty `path` means stdin.
absl::StatusOr<std::string> ReadValue(const std::string& path, WaitingCaller* caller) {
  const int fd =
      path.empty() ? STDIN_FILENO : open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (fd < 0) return absl::UnavailableError(std::strerror(errno));
  const absl::Cleanup closes = [fd] {
    if (fd != STDIN_FILENO) close(fd);
  };
  std::string text;
  std::vector<char> bytes(size_t{1} << 16);
  while (text.size() <= kMaxLimits.line) {
    if (!caller->AwaitReadable(fd)) return absl::CancelledError("interrupted");
    const ssize_t got = fd == STDIN_FILENO ? ReadStdinNow(bytes.data(), bytes.size())
                                           : read(fd, bytes.data(), bytes.size());
    if (got == 0) return text;
    if (got > 0) {
      text.append(bytes.data(), static_cast<size_t>(got));
    } else if (errno != EINTR && errno != EAGAIN) {
      return absl::UnavailableError(std::strerror(errno));
    }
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

void Shell::Do(const WriteFromFile& command) {
  const bool from_stdin = IsStdin(command.file);
  if (from_stdin && options_.commands_from_stdin) {
    return out_.Fail("syntax", "the commands come from stdin, so the value needs a file");
  }
  const auto fail = [&](const absl::Status& status) {
    out_.Fail("cannot_read",
              Concat("cannot take the value from ", from_stdin ? "stdin" : command.file, ": ",
                     MessageOf(status), "; nothing was written"));
  };
  const absl::StatusOr<std::string> bytes = ReadValue(from_stdin ? "" : command.file, caller_);
  if (!bytes.ok()) return fail(bytes.status());
  absl::StatusOr<client::Json> value =
      command.is_json ? AsJsonValue(*bytes) : AsStringValue(*bytes);
  if (!value.ok()) return fail(value.status());
  Write write = command.write;
  write.value = *std::move(value);
  Deliver(write);
}

void Shell::Do(const Pasted& request) {
  out_.set_format(OutputFormat::kJson);
  if (!OnlyReads(request) && request.node.empty()) ChooseCluster();
  const std::optional<size_t> node =
      request.node.empty() ? Endpoints().front() : Find(request.node);
  if (!node) return;
  client::Call call = PlannedRead(CallOfPasted(request, session_), options_.timeout);
  if (cluster_->IsHeld(nodes()[*node]) && IsWriteWithoutId(request) &&
      !delivery_.has_plain_nodes()) {
    // A held node cannot number the write itself (see WhereToOpen), so the client does.
    call.is_write = true;
    call.opens_at = WhereToOpen(*node);
    call.plan.endpoints = EndpointsFrom(*node);
  } else if (!OnlyReads(request) || !request.node.empty()) {
    // A write has no id here, so it must not go to a second node.
    call.plan.endpoints = {*node};
    call.plan.then_all = call.plan.is_routed = false;
  }
  const bool needs_id = call.is_write;
  const absl::StatusOr<json::Json> sent = json::ParseJson(call.body);
  const uint64_t need = sent.ok() ? client::UintOf(*sent, "last_write_index").value_or(0) : 0;
  const client::CallResult result = caller_->Run(std::move(call));
  if (needs_id && !result.write) return out_.RaiseExitStatus(delivery_.ReportNotSent(result));
  const client::AttemptsResult& attempts = result.attempts;
  // Also if the request had a token of its own: the next `get` must show what it has written.
  if (attempts.decided) session_->Observe(attempts.reply->typed, std::nullopt);
  if (OnlyReads(request)) return Report(attempts, need);
  ReportChange(attempts, "the request may still take effect");
}

}  // namespace tidemark::cli
