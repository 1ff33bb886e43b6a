#include "client_cli/commands/watch.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/core.h"
#include "client/describe.h"
#include "client/reply.h"
#include "client/request_text.h"
#include "client_cli/output/keys.h"
#include "client_cli/output/printer.h"
#include "client_cli/shell/pages.h"
#include "client_cli/shell/write_delivery.h"
#include "client_cli/waiting_caller.h"
#include "common/base/concat.h"
#include "common/base/time.h"

namespace tidemark::cli {
namespace {

using std::chrono::milliseconds;

// Whether the failure is transient, so that a retry may succeed.
bool IsPassing(const client::AttemptsResult& attempts) {
  if (!attempts.reply) return ReasonOf(attempts) != "denied";
  const protocol::Error* const error = client::ErrorIn(attempts.reply->typed);
  return error != nullptr && (error->code == protocol::ErrorCode::kUnavailable ||
                              error->code == protocol::ErrorCode::kIndefinite);
}

bool RefusesAToken(const client::AttemptsResult& attempts) {
  const protocol::Error* const error =
      attempts.reply ? client::ErrorIn(attempts.reply->typed) : nullptr;
  return error != nullptr && (error->reason == protocol::Reason::kTokenLostHistory ||
                              error->reason == protocol::Reason::kTokenOtherCluster ||
                              error->reason == protocol::Reason::kTokenFromFuture);
}

// Requests the next changes. Fails over to other nodes, even where a normal read would stay at the
// current node.
client::AttemptsResult PollChanges(const client::Changes& request, std::optional<size_t> answered,
                                   const ShellOptions& options, const Sender& sender,
                                   client::SessionState* session) {
  constexpr Duration kSilence = Duration::Millis(2'000);
  const size_t first = answered && !sender.IsRouted() ? *answered : sender.InUse();
  client::Call call = sender.Planned(client::CallOf(request, session), sender.EndpointsFrom(first),
                                     options.timeout);
  call.plan.attempt_timeout = kSilence;
  call.plan.repeat = answered.has_value();
  // If a node has compacted the requested changes, wait for an unreachable node that may still have
  // them. Do not wait in a local cluster, whose nodes do not restart by themselves.
  call.awaits_history = options.mode == Mode::kRemote;
  return sender.Run(std::move(call));
}

void ReportTrouble(const client::AttemptsResult& attempts, const client::EndpointWords& words,
                   Printer* out) {
  out->PrintNote(Concat("no node can tell the next changes: ",
                        attempts.reply ? client::ErrorTextIn(attempts.reply->typed)
                                       : client::DescribeProblems(attempts, words),
                        "; still trying"));
}

void PrintChanges(const std::vector<protocol::Change>& changes, const json::Json& body,
                  Printer* out) {
  if (changes.empty()) return;
  if (out->format() == OutputFormat::kJson) return out->PrintLine(body.Spaced());
  std::string lines;
  for (const protocol::Change& change : changes) {
    AddLine(RenderChange(change, out->format() == OutputFormat::kBare), &lines);
  }
  out->PrintLine(lines);
}

void ReportRefusedToken(const client::AttemptsResult& attempts, const Sender& sender,
                        client::SessionState* session, ReplyPrinter* replies) {
  Printer* const out = replies->out();
  // The node rejected either the session token or the --since position. Read with only the session
  // token: if that succeeds, --since was at fault.
  const auto stop = [](const ScanPage&, client::Scan*) { return false; };
  // Any access token may read an empty range.
  const client::Scan nothing{.start = 0, .end = 0};
  if (!ForEachPage(nothing, /*counts=*/false, stop, sender, session, replies)) return;
  const std::string text =
      Concat(out->Where(),
             "--since is no position in the history of this cluster; "
             "`scan` shows the present state, and `watch` without --since begins now");
  out->RaiseExitStatus(kFailed);
  if (out->format() == OutputFormat::kJson) out->PrintLine(attempts.reply->body.Spaced());
  if (out->format() == OutputFormat::kText) {
    out->PrintLine(text, Tone::kError);
  } else {
    PrintError(text);
  }
}

// Prints changes until the watch ends. Returns whether the watch can be resumed from
// `request->since`.
//
// The first request does not long-poll. It only fetches a start position, so that a failover cannot
// skip changes.
bool FollowChanges(const WatchKeys& watch, client::Changes* request, const ShellOptions& options,
                   const Sender& sender, client::SessionState* session, ReplyPrinter* replies,
                   const std::function<void()>& print_events) {
  Printer* const out = replies->out();
  const Time begun = sender.Now();
  const uint64_t limit = watch.limit.value_or(UINT64_MAX);
  std::optional<size_t> answered;
  bool troubled = false;
  // Scale the default staleness bound with the timeout, since a long timeout implies distant nodes.
  const milliseconds staleness = watch.changes.max_staleness.value_or(
      std::max(client::kWatchStaleness, milliseconds(options.timeout.ToMillis() / 2)));
  // A node that lags would take an earlier time for "now", and show old changes as new ones.
  const bool catches_up = options.mode == Mode::kRemote && !session->is_caught_up() &&
                          request->since.empty() && !watch.changes.max_staleness;
  for (uint64_t count = 0; count < limit && StdoutHasReader();) {
    const milliseconds left =
        watch.time.value_or(milliseconds::max()) - milliseconds((sender.Now() - begun).ToMillis());
    if (answered && left.count() <= 0) break;
    request->max_wait = answered ? std::min(client::kWatchPoll, left) : milliseconds(0);
    request->max_staleness = catches_up && !answered ? milliseconds(0) : staleness;
    request->limit = std::min(protocol::kDefaultPageLimit, limit - count);
    const client::AttemptsResult attempts =
        PollChanges(*request, answered, options, sender, session);
    if (attempts.cancelled && answered) {
      if (options.terminal) out->PrintLine("");  // the cursor is after the echoed ^C
      break;
    }
    const auto* const ok = ReplyAs<protocol::ChangesOk>(attempts);
    if (!answered && !request->since.empty() && RefusesAToken(attempts)) {
      ReportRefusedToken(attempts, sender, session, replies);
      return false;
    }
    if (ok == nullptr && (!answered || !IsPassing(attempts))) {
      // A proxy without a node behind it accepts the connection, and then closes it.
      if (!attempts.reply && ReasonOf(attempts) == "disconnected")
        out->RaiseExitStatus(kUnreachable);
      replies->Report(attempts);
      return false;
    }
    if (ok == nullptr) {
      if (!std::exchange(troubled, true)) ReportTrouble(attempts, sender.words(), out);
      if (sender.caller()->PauseUntil(sender.Now() + Duration::Millis(200))) continue;
      break;
    }
    replies->SaveSession();
    request->since = client::ToText(ok->page.since);
    const std::string node = sender.nodes()[attempts.reply->endpoint];
    if (!answered) {
      const std::string& from = watch.changes.since.empty() ? request->since : watch.changes.since;
      out->PrintNote(
          Concat("watching at ", node, " since ", from, options.terminal ? " (Ctrl-C ends)" : ""));
    } else if (std::exchange(troubled, false) || answered != attempts.reply->endpoint) {
      out->PrintNote(Concat("watching at ", node, " now"));
    }
    answered = attempts.reply->endpoint;
    count += ok->page.changes.size();
    PrintChanges(ok->page.changes, attempts.reply->body, out);
    print_events();
  }
  if (troubled) out->RaiseExitStatus(kFailed);  // the last poll failed, so changes may be missing
  return answered && StdoutHasReader();
}

}  // namespace

void RunWatch(const WatchKeys& watch, const ShellOptions& options, const Sender& sender,
              client::SessionState* session, ReplyPrinter* replies,
              const std::function<void()>& print_events) {
  client::Changes request = watch.changes;
  const SlowCallScope quiet = sender.caller()->ExpectSlowCalls();
  const bool resumable =
      FollowChanges(watch, &request, options, sender, session, replies, print_events);
  if (resumable) replies->out()->PrintNote(Concat("to go on from here: --since ", request.since));
}

}  // namespace tidemark::cli
