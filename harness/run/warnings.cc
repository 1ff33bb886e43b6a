#include "harness/run/warnings.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <string_view>

#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "harness/workload/explanation.h"
#include "harness/workload/peer_traffic.h"

namespace tidemark::run {
namespace {

using transcript::WarningKind;
using workload::Call;

// Counts the occurrences of one mistake, and keeps the first as an example.
struct MistakeCounter {
  size_t count = 0;
  std::string example;

  void Add(const ClusterOutcome& outcome, const Call& call, std::string_view detail) {
    if (++count > 1) return;
    const std::string location =
        outcome.scenario_name.empty() ? "" : Concat(" in ", outcome.scenario_name);
    example = Concat(workload::FormatExchange(Concat("for example", location), call), "    ",
                     detail, "\n");
  }
};

bool HadFault(const ClusterOutcome& outcome, cluster::FaultKind kind, Time from, Time to) {
  return std::ranges::count(outcome.trial_result.faults.PeriodsDuring(from, to), kind,
                            &cluster::FaultPeriod::kind) > 0;
}

class ReplyAuditor {
 public:
  void AuditOutcome(const ClusterOutcome& outcome) {
    const workload::PeerTraffic traffic(outcome.trial_result);
    for (const Call& call : outcome.trial_result.calls) {
      if (call.second_reply) AddSecondReply(outcome, call, *call.second_reply);
      if (!call.succeeded || call.function != check::Function::kRywRead) continue;
      CheckServedBy(outcome, call, traffic);
      CheckReason(outcome, call, traffic);
      CheckWaitedMs(outcome, call);
    }
  }

  void AppendWarnings(std::vector<Warning>* warnings) const {
    // Warn about a wrong field only if at least this many replies have it: a race can cause a few,
    // but a bug recurs.
    constexpr size_t kMinOccurrences = 3;
    const auto warn_of_duplicates = [&](WarningKind kind, const MistakeCounter& counter,
                                        std::string_view description) {
      if (counter.count == 0) return;
      warnings->push_back(
          {kind, Concat(counter.count, counter.count == 1 ? " request" : " requests", " got ",
                        description, ". Answer each request once.\n", counter.example)});
    };
    warn_of_duplicates(WarningKind::kConflictingReply, different_replies_,
                       "a second, different reply");
    warn_of_duplicates(WarningKind::kRepeatedReply, repeated_replies_, "a second reply");
    const auto warn_if_frequent = [&](const MistakeCounter& counter, std::string_view description) {
      if (counter.count < kMinOccurrences) return;
      warnings->push_back(
          {WarningKind::kImplausibleField,
           Concat(counter.count, " replies ", description, ".\n", counter.example)});
    };
    warn_if_frequent(bad_served_by_, "have a served_by that cannot have served the read");
    warn_if_frequent(bad_reason_, "have a reason that tells of a redirect that did not happen");
    // Warn only if at least a quarter of the large waited_ms values are wrong, since a descheduled
    // node may report too much for a few reads.
    if (bad_waited_ms_.count * 4 >= long_wait_count_) {
      warn_if_frequent(bad_waited_ms_,
                       "have a waited_ms that does not fit the time that the request took");
    }
  }

 private:
  // Records a duplicate reply, unless a node was restarted: it may reply again while replaying its
  // log.
  void AddSecondReply(const ClusterOutcome& outcome, const Call& call,
                      const workload::Reply& second_reply) {
    if (HadFault(outcome, cluster::FaultKind::kRestart, call.invoked_at,
                 second_reply.received_at)) {
      return;
    }
    MistakeCounter& counter = call.second_reply_differs ? different_replies_ : repeated_replies_;
    counter.Add(outcome, call,
                Concat(second_reply.node, " -> ", second_reply.client, "  ",
                       OneLine(second_reply.body.ToMessageText(), 400), " (the second reply)"));
  }

  void CheckServedBy(const ClusterOutcome& outcome, const Call& read,
                     const workload::PeerTraffic& traffic) {
    const std::string served_by = read.ReplyString("served_by");
    if (served_by == read.replying_node ||
        std::ranges::count(outcome.trial_result.node_names, served_by) == 0) {
      return;
    }
    if (!traffic.ReachedNoPeer(served_by, read)) return;
    bad_served_by_.Add(outcome, read, Concat("No message of ", served_by, " arrived meanwhile."));
  }

  void CheckReason(const ClusterOutcome& outcome, const Call& read,
                   const workload::PeerTraffic& traffic) {
    if (!workload::ReasonIsRedirect(read) || read.replying_node != read.node) return;
    if (traffic.ReceivedFromNoPeer(read.node, read)) {
      return bad_reason_.Add(outcome, read,
                             Concat(read.node, " heard from no other node meanwhile."));
    }
    // Warn if a supposedly redirected read was served by the node that was asked. Skip this once a
    // fault has occurred: the node may have redirected the read, become leader, and then served it.
    if (read.ReplyString("served_by") == read.node &&
        outcome.trial_result.faults.PeriodsDuring(Time(), read.ended_at).empty()) {
      bad_reason_.Add(outcome, read, "served_by names the node that was asked.");
    }
  }

  void CheckWaitedMs(const ClusterOutcome& outcome, const Call& read) {
    constexpr double kSlackMs = 20;  // allows for a coarse clock
    const json::Json* const field = read.reply ? read.reply->Find("waited_ms") : nullptr;
    if (field == nullptr || !field->is_number()) return;
    const double waited_ms = std::strtod(field->ToMessageText().c_str(), nullptr);
    if (waited_ms >= -kSlackMs && waited_ms <= kSlackMs) return;
    if (HadFault(outcome, cluster::FaultKind::kPause, read.invoked_at, read.ended_at)) return;
    ++long_wait_count_;
    const int64_t elapsed_ms = (read.ended_at - read.invoked_at).ToMillis();
    if (waited_ms > 0 && waited_ms <= static_cast<double>(elapsed_ms) + kSlackMs) return;
    bad_waited_ms_.Add(outcome, read, Concat("The reply came after ", elapsed_ms, " ms."));
  }

  MistakeCounter different_replies_;
  MistakeCounter repeated_replies_;
  MistakeCounter bad_served_by_;
  MistakeCounter bad_reason_;
  MistakeCounter bad_waited_ms_;
  size_t long_wait_count_ = 0;  // the replies whose waited_ms is large enough to be judged
};

}  // namespace

std::vector<Warning> WarningsOf(const std::vector<ClusterOutcome>& outcomes) {
  std::vector<Warning> warnings;
  ReplyAuditor auditor;
  for (const ClusterOutcome& outcome : outcomes) {
    warnings.append_range(outcome.warnings);
    auditor.AuditOutcome(outcome);
  }
  auditor.AppendWarnings(&warnings);
  return warnings;
}

}  // namespace tidemark::run
