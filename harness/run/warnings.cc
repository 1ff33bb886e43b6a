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
struct Sightings {
  size_t count = 0;
  std::string example;

  void Add(const Outcome& outcome, const Call& call, std::string_view more) {
    if (++count > 1) return;
    const std::string place = outcome.scenario.empty() ? "" : Concat(" in ", outcome.scenario);
    example = Concat(workload::Exchange(Concat("for example", place), call), "    ", more, "\n");
  }
};

bool HadFault(const Outcome& outcome, cluster::FaultKind kind, Time from, Time to) {
  return std::ranges::count(outcome.result.faults.During(from, to), kind,
                            &cluster::FaultPeriod::kind) > 0;
}

class ReplyAudit {
 public:
  void Add(const Outcome& outcome) {
    const workload::Traffic traffic(outcome.result);
    for (const Call& call : outcome.result.calls) {
      if (call.second_reply) AddSecondReply(outcome, call, *call.second_reply);
      if (!call.ok || call.function != check::Function::kRywRead) continue;
      CheckServedBy(outcome, call, traffic);
      CheckReason(outcome, call, traffic);
      CheckWaitedMs(outcome, call);
    }
  }

  void AppendWarnings(std::vector<Warning>* warnings) const {
    // Warn about a wrong field only if at least this many replies have it: a race can cause a few,
    // but a bug recurs.
    constexpr size_t kMinUntrue = 3;
    const auto add_duplicates = [&](WarningKind kind, const Sightings& seen,
                                    std::string_view what) {
      if (seen.count == 0) return;
      warnings->push_back(
          {kind, Concat(seen.count, seen.count == 1 ? " request" : " requests", " got ", what,
                        ". Answer each request once.\n", seen.example)});
    };
    add_duplicates(WarningKind::kSecondReply, different_replies_, "a second, different reply");
    add_duplicates(WarningKind::kRepeatedReply, repeated_replies_, "a second reply");
    const auto add = [&](const Sightings& seen, std::string_view what) {
      if (seen.count < kMinUntrue) return;
      warnings->push_back({WarningKind::kImplausibleField,
                           Concat(seen.count, " replies ", what, ".\n", seen.example)});
    };
    add(served_by_, "have a served_by that cannot have served the read");
    add(reason_, "have a reason that tells of a redirect that did not happen");
    // Warn only if at least a quarter of the large waited_ms values are wrong, since a descheduled
    // node may report too much for a few reads.
    if (waited_ms_.count * 4 >= long_waits_)
      add(waited_ms_, "have a waited_ms that does not fit the time that the request took");
  }

 private:
  // Records a duplicate reply, unless a node was restarted: it may reply again while replaying its
  // log.
  void AddSecondReply(const Outcome& outcome, const Call& call, const workload::Reply& second) {
    if (HadFault(outcome, cluster::FaultKind::kRestart, call.invoked, second.at)) return;
    Sightings& seen = call.second_reply_differs ? different_replies_ : repeated_replies_;
    seen.Add(outcome, call,
             Concat(second.node, " -> ", second.client, "  ", OneLine(second.body.Spaced(), 400),
                    " (the second reply)"));
  }

  void CheckServedBy(const Outcome& outcome, const Call& read, const workload::Traffic& traffic) {
    const std::string server = read.Text("served_by");
    if (server == read.replier || std::ranges::count(outcome.result.names, server) == 0) return;
    if (!traffic.ReachedNobody(server, read)) return;
    served_by_.Add(outcome, read, Concat("No message of ", server, " arrived meanwhile."));
  }

  void CheckReason(const Outcome& outcome, const Call& read, const workload::Traffic& traffic) {
    if (!workload::ReasonIsRedirect(read) || read.replier != read.node) return;
    if (traffic.HeardNobody(read.node, read)) {
      return reason_.Add(outcome, read, Concat(read.node, " heard from no other node meanwhile."));
    }
    // Warn if a supposedly redirected read was served by the node that was asked. Skip this once a
    // fault has occurred: the node may have redirected the read, become leader, and then served it.
    if (read.Text("served_by") == read.node &&
        outcome.result.faults.During(Time(), read.ended).empty()) {
      reason_.Add(outcome, read, "served_by names the node that was asked.");
    }
  }

  void CheckWaitedMs(const Outcome& outcome, const Call& read) {
    constexpr double kSlackMs = 20;  // allows for a coarse clock
    const json::Json* const field = read.reply ? read.reply->Find("waited_ms") : nullptr;
    if (field == nullptr || !field->is_number()) return;
    const double waited = std::strtod(field->Spaced().c_str(), nullptr);
    if (waited >= -kSlackMs && waited <= kSlackMs) return;
    if (HadFault(outcome, cluster::FaultKind::kPause, read.invoked, read.ended)) return;
    ++long_waits_;
    const int64_t took = (read.ended - read.invoked).ToMillis();
    if (waited > 0 && waited <= static_cast<double>(took) + kSlackMs) return;
    waited_ms_.Add(outcome, read, Concat("The reply came after ", took, " ms."));
  }

  Sightings different_replies_;
  Sightings repeated_replies_;
  Sightings served_by_;
  Sightings reason_;
  Sightings waited_ms_;
  size_t long_waits_ = 0;  // the replies whose waited_ms is large enough to be judged
};

}  // namespace

std::vector<Warning> WarningsOf(const std::vector<Outcome>& outcomes) {
  std::vector<Warning> warnings;
  ReplyAudit audit;
  for (const Outcome& outcome : outcomes) {
    warnings.insert(warnings.end(), outcome.warnings.begin(), outcome.warnings.end());
    audit.Add(outcome);
  }
  audit.AppendWarnings(&warnings);
  return warnings;
}

}  // namespace tidemark::run
