#include "client_cli/commands/watch.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/core.h"
#include "client/describe.h"
#include "client/reply.h"
#include "client/request_text.h"
#include "client_cli/calls/waiting_caller.h"
#include "client_cli/calls/write_delivery.h"
#include "client_cli/output/keys.h"
#include "client_cli/output/printer.h"
#include "client_cli/session/pages.h"
#include "common/base/concat.h"
#include "common/base/time.h"

namespace tidemark::cli {
namespace {

using std::chrono::milliseconds;

constexpr Duration kWatchHedgeDelay = Duration::Millis(2'000);
constexpr Duration kWatchRetryDelay = Duration::Millis(200);

// Whether the failure is transient, so that a retry may succeed.
bool IsTransientFailure(const client::AttemptsResult& attempts) {
  if (!attempts.reply) return NoReplyReason(attempts) != "denied";
  const protocol::Error* const error = client::FindError(attempts.reply->decoded);
  if (error == nullptr) return false;
  return error->code == protocol::ErrorCode::kUnavailable ||
         error->code == protocol::ErrorCode::kIndefinite;
}

bool IsTokenRejected(const client::AttemptsResult& attempts) {
  if (!attempts.reply) return false;
  const protocol::Error* const error = client::FindError(attempts.reply->decoded);
  if (error == nullptr) return false;
  return error->reason == protocol::Reason::kTokenLostHistory ||
         error->reason == protocol::Reason::kTokenOtherCluster ||
         error->reason == protocol::Reason::kTokenFromFuture;
}

void PrintChanges(const std::vector<protocol::Change>& changes, const client::Reply& reply,
                  Printer* out) {
  if (changes.empty()) return;
  if (out->format() == OutputFormat::kJson)
    return out->PrintLine(reply.ParseBody().ToMessageText());
  std::string lines;
  for (const protocol::Change& change : changes) {
    AppendLine(RenderChange(change, out->format() == OutputFormat::kBare), &lines);
  }
  out->PrintLine(lines);
}

// One run of the command `watch`: it finds a start position, and then polls for changes.
class ChangeFollower {
 public:
  ChangeFollower(const WatchKeys& watch, const ShellOptions& options, const Sender& sender,
                 client::SessionState* session, ReplyPrinter* reply_printer,
                 const std::function<void()>& print_events)
      : watch_(watch),
        options_(options),
        sender_(sender),
        session_(session),
        reply_printer_(reply_printer),
        out_(reply_printer->out()),
        print_events_(print_events),
        started_at_(sender.Now()),
        request_(watch.changes) {}

  // Prints changes until the watch ends.
  void Run() {
    if (!WantsMoreChanges()) return;
    PollResult result = Start();
    while (result == PollResult::kContinue && WantsMoreChanges()) result = PollNext();
    if (result == PollResult::kFailed) return;

    if (is_retrying_) out_->RaiseExitStatus(kFailed);  // changes may be missing
    if (IsStdoutWritable()) out_->PrintNote(Concat("to go on from here: --since ", request_.since));
  }

 private:
  enum class PollResult {
    kContinue,
    kEnded,   // by Ctrl-C or the time limit; the user can resume the watch
    kFailed,  // for good; the failure has been reported
  };

  // The first request does not long-poll. It only fetches a start position, so that a failover
  // cannot skip changes.
  PollResult Start() {
    const bool starts_now = watch_.changes.since.empty();
    // A node that lags would take an earlier time for "now", and show old changes as new ones.
    const bool needs_fresh_start =
        starts_now && !session_->is_caught_up() && !watch_.changes.max_staleness;
    const client::AttemptsResult attempts =
        Poll(/*max_wait=*/milliseconds(0), needs_fresh_start ? milliseconds(0) : MaxStaleness());

    if (!starts_now && IsTokenRejected(attempts)) return ReportRejectedToken(attempts);
    const auto* const ok = ReplyAs<protocol::ChangesOk>(attempts);
    if (ok == nullptr) return ReportFailure(attempts);

    const std::string since = starts_now ? client::ToText(ok->page.since) : watch_.changes.since;
    const char* const hint = options_.is_interactive ? " (Ctrl-C ends)" : "";
    reply_printer_->SaveSession();
    out_->PrintNote(Concat("watching at ", NodeOf(*attempts.reply), " since ", since, hint));
    TakePage(ok->page, *attempts.reply);
    return PollResult::kContinue;
  }

  PollResult PollNext() {
    const milliseconds elapsed((sender_.Now() - started_at_).ToMillis());
    const milliseconds time_left = watch_.duration.value_or(milliseconds::max()) - elapsed;
    if (time_left <= milliseconds(0)) return PollResult::kEnded;
    const client::AttemptsResult attempts =
        Poll(std::min(client::kWatchPollDuration, time_left), MaxStaleness());

    if (attempts.was_cancelled) {
      if (options_.is_interactive) out_->PrintLine("");  // the cursor is after the echoed ^C
      return PollResult::kEnded;
    }
    const auto* const ok = ReplyAs<protocol::ChangesOk>(attempts);
    if (ok == nullptr) {
      return IsTransientFailure(attempts) ? PauseBeforeRetry(attempts) : ReportFailure(attempts);
    }

    reply_printer_->SaveSession();
    const bool has_failed_over = attempts.reply->endpoint != last_endpoint_;
    if (is_retrying_ || has_failed_over) {
      out_->PrintNote(Concat("watching at ", NodeOf(*attempts.reply), " now"));
    }
    is_retrying_ = false;
    TakePage(ok->page, *attempts.reply);
    return PollResult::kContinue;
  }

  // Requests the next changes. Fails over to other nodes, even where a normal read would stay at
  // the current node.
  client::AttemptsResult Poll(milliseconds max_wait, milliseconds max_staleness) {
    request_.max_wait = max_wait;
    request_.max_staleness = max_staleness;
    request_.limit = std::min(protocol::kDefaultPageLimit, changes_left_);
    const bool has_started = last_endpoint_.has_value();
    const size_t first_endpoint =
        has_started && !sender_.IsRouted() ? *last_endpoint_ : sender_.CurrentEndpoint();
    client::Call call =
        sender_.WithPlan(client::MakeCall(request_, session_),
                         sender_.EndpointsStartingAt(first_endpoint), options_.timeout);
    call.plan.attempt_timeout = kWatchHedgeDelay;
    call.plan.should_retry = has_started;
    // If a node has compacted the requested changes, wait for an unreachable node that may still
    // have them. Do not wait in a local cluster, whose nodes do not restart by themselves.
    call.awaits_change_history = options_.cluster_mode == ClusterMode::kRemote;
    return sender_.Run(std::move(call));
  }

  void TakePage(const protocol::ChangePage& page, const client::Reply& reply) {
    request_.since = client::ToText(page.since);
    last_endpoint_ = reply.endpoint;
    changes_left_ -= std::min<uint64_t>(page.changes.size(), changes_left_);
    PrintChanges(page.changes, reply, out_);
    print_events_();
  }

  PollResult PauseBeforeRetry(const client::AttemptsResult& attempts) {
    if (!is_retrying_) {
      const std::string problem =
          attempts.reply ? client::ErrorTextOf(attempts.reply->decoded)
                         : client::DescribeProblems(attempts, sender_.endpoint_names());
      out_->PrintNote(Concat("no node can tell the next changes: ", problem, "; still trying"));
    }
    is_retrying_ = true;
    const bool was_interrupted = !sender_.caller()->PauseUntil(sender_.Now() + kWatchRetryDelay);
    return was_interrupted ? PollResult::kEnded : PollResult::kContinue;
  }

  PollResult ReportFailure(const client::AttemptsResult& attempts) {
    // A proxy without a node behind it accepts the connection, and then closes it.
    if (!attempts.reply && NoReplyReason(attempts) == "disconnected") {
      out_->RaiseExitStatus(kUnreachable);
    }
    reply_printer_->ReportResult(attempts);
    return PollResult::kFailed;
  }

  // The node rejected either the session token or the --since position. Reads with only the
  // session token: if that succeeds, --since was at fault.
  PollResult ReportRejectedToken(const client::AttemptsResult& attempts) {
    const auto stop_scan = [](const ScanPage&, client::Scan*) { return false; };
    const client::Scan empty_range{.start = 0, .end = 0};  // any access token may read it
    const bool is_session_valid = ForEachPage(empty_range, /*count_only=*/false, stop_scan, sender_,
                                              session_, reply_printer_);
    if (!is_session_valid) return PollResult::kFailed;  // the scan has reported that

    const std::string text =
        Concat(out_->LinePrefix(),
               "--since is no position in the history of this cluster; "
               "`scan` shows the present state, and `watch` without --since begins now");
    out_->RaiseExitStatus(kFailed);
    if (out_->format() == OutputFormat::kJson) {
      out_->PrintLine(attempts.reply->ParseBody().ToMessageText());
    }
    if (out_->format() == OutputFormat::kText) {
      out_->PrintLine(text, TextStyle::kError);
    } else {
      PrintError(text);
    }
    return PollResult::kFailed;
  }

  bool WantsMoreChanges() const { return changes_left_ > 0 && IsStdoutWritable(); }

  // The default bound grows with the timeout, since a long timeout implies distant nodes.
  milliseconds MaxStaleness() const {
    const milliseconds half_timeout(options_.timeout.ToMillis() / 2);
    return watch_.changes.max_staleness.value_or(
        std::max(client::kDefaultWatchStaleness, half_timeout));
  }

  std::string NodeOf(const client::Reply& reply) const {
    return sender_.node_names()[reply.endpoint];
  }

  const WatchKeys& watch_;
  const ShellOptions& options_;
  const Sender& sender_;
  client::SessionState* const session_;
  ReplyPrinter* const reply_printer_;
  Printer* const out_;
  const std::function<void()>& print_events_;
  const Time started_at_;

  client::Changes request_;  // its `since` advances with each page
  uint64_t changes_left_ = watch_.limit.value_or(UINT64_MAX);
  std::optional<size_t> last_endpoint_;  // where the last page came from
  bool is_retrying_ = false;             // the last poll has failed
};

}  // namespace

void RunWatch(const WatchKeys& watch, const ShellOptions& options, const Sender& sender,
              client::SessionState* session, ReplyPrinter* reply_printer,
              const std::function<void()>& print_events) {
  const SlowCallScope no_slow_reports = sender.caller()->SuppressSlowCallReports();
  ChangeFollower(watch, options, sender, session, reply_printer, print_events).Run();
}

}  // namespace tidemark::cli
