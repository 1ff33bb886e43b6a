#include "client_cli/lock/lock_command.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "client/client.h"
#include "client/session_state.h"
#include "client/token.h"
#include "client_cli/commands/line.h"
#include "client_cli/conversation.h"
#include "client_cli/exit_status.h"
#include "client_cli/lock/supervisor.h"
#include "client_cli/output/printer.h"
#include "client_cli/remote/remote_session.h"
#include "client_cli/session_file.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"

namespace tidemark::cli {
namespace {

ExitStatus ExitStatusOf(const client::Failure& failure) {
  if (failure.kind == client::Failure::Kind::kMisconfigured) return kUsage;
  const bool no_node =
      failure.kind == client::Failure::Kind::kUnavailable && failure.reason.empty();
  return no_node ? kUnreachable : kFailed;
}

// A lock counts as lost a tenth of its TTL before it can expire. Half of that is the command's.
std::chrono::milliseconds GraceFor(std::chrono::milliseconds ttl) {
  return std::min(ttl / 20, std::chrono::milliseconds(5'000));
}

int HoldAndRun(const LockAndRun& command, client::Session session, const Printer& out,
               const std::function<absl::Status(const std::string& token)>& keep_session) {
  Supervisor supervisor;
  const client::LockOptions options{
      command.ttl, command.max_wait,
      [&supervisor](const std::string& /*why*/) { supervisor.Wake(); }};
  client::LockResult locked = session.Lock(command.name, options);
  if (const auto* failure = std::get_if<client::Failure>(&locked)) {
    out.ReportError(failure->reason.empty() ? "not_locked" : failure->reason,
                    failure->text + "; the command was not started", {});
    return ExitStatusOf(*failure);
  }
  auto& held = std::get<client::HeldLock>(locked);
  if (const absl::Status kept = keep_session(session.token()); !kept.ok()) {
    out.ReportError("cannot_write", MessageOf(kept) + "; the command was not started", {});
    return kFailed;
  }
  const Supervisor::Result result =
      supervisor.Run({.words = command.words,
                      .variables = {Concat("TIDEMARK_FENCING_TOKEN=", held.fencing_token()),
                                    Concat("TIDEMARK_SESSION_TOKEN=", session.token())},
                      .must_end = [&held] { return held.lost(); },
                      .grace = GraceFor(options.ttl)});
  if (!result.problem.empty()) out.ReportError("cannot_start", result.problem, {});
  const std::string loss = held.Release();
  if (loss.empty() || !result.problem.empty()) return result.status;
  out.ReportError("lock_lost",
                  Concat("the lock ", command.name, " may have been lost: ", loss,
                         result.was_ended ? "; the command was ended"
                                          : Concat("; the command's status was ", result.status)),
                  {});
  return kUnknown;
}

}  // namespace

int RunUnderLock(const Flags& flags) {
  const Printer out(flags.json ? OutputFormat::kJson : OutputFormat::kBare, /*terminal=*/false);
  std::vector<Word> words;
  for (const std::string& word : flags.command) words.push_back({word});
  const Line line = ParseLine(std::move(words), Mode::kRemote);
  if (!line.command.ok()) {
    out.ReportError("syntax", MessageOf(line.command.status()), {});
    return kUsage;
  }
  const absl::StatusOr<client::Options> options = ClientOptionsOf(flags);
  if (!options.ok()) return CannotStart(MessageOf(options.status()), kUsage);
  client::SessionState state;
  SessionFile file(flags.session_file);
  if (const absl::Status begun = BeginSession(flags, &file, &state); !begun.ok()) {
    return CannotStart(MessageOf(begun), kUsage);
  }
  const std::optional<client::Seen> before = state.seen();
  client::Client client(*options);
  // Clients that the command starts with the same file then see what earlier holders have written.
  const auto keep_session = [&](const std::string& token) {
    const absl::StatusOr<client::Seen> seen = client::ParseToken(token);
    if (!seen.ok()) return seen.status();
    state.Merge(*seen, before);
    return file.Save(&state);
  };
  return HoldAndRun(
      std::get<LockAndRun>(*line.command),
      before ? client.ContinueSession(client::ToText(*before)).value() : client.NewSession(), out,
      keep_session);
}

}  // namespace tidemark::cli
