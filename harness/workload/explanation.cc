#include "harness/workload/explanation.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "cluster/service.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "harness/check/describe.h"
#include "harness/check/search.h"
#include "harness/workload/peer_traffic.h"

namespace tidemark::workload {
namespace {

std::string ValueOf(const Call& call) {
  if (!call.IsRead()) {
    return OneLine(
        call.request.Find(call.function == check::Function::kCas ? "to" : "value")->Spaced(), 60);
  }
  return call.found ? OneLine(call.reply->Find("value")->Spaced(), 60) : "nothing";
}

// Returns whether a fault isolated `node` between `from` and `to`, and the trace proves that no
// message from another node or a service reached it.
bool WasCutOff(const Result& result, const std::string& node, Time from, Time to) {
  const auto& messages = result.trace.messages();
  const auto cuts = [&](const cluster::FaultPeriod* period) {
    return period->node == node && period->isolates;
  };
  const auto reached = [&](const Trace::Message& message) {
    if (message.to != node || message.from == node || message.arrived < from ||
        message.arrived > to)
      return false;
    return cluster::IsServiceName(message.from) ||
           std::count(result.names.begin(), result.names.end(), message.from) != 0;
  };
  const bool traced = result.trace.has_all_messages() || messages.front().sent < from;
  return traced && std::ranges::any_of(result.faults.During(from, to), cuts) &&
         std::none_of(messages.begin(), messages.end(), reached);
}

// Returns a further sentence if `read` found nothing where `write` had put 0 or "", unless the
// reply says that its node was behind.
std::string FalsyValueHint(const Call& write, const Call& read) {
  const std::string value = write.IsRead() ? "" : ValueOf(write);
  const std::optional<int64_t> applied = read.Integer("follower_applied_index");
  if (read.found || (value != "0" && value != R"("")") ||
      (applied && applied < write.Integer("commit_index")))
    return "";
  return Concat(" Does the node take the value ", value,
                " for a missing key, or leave it out of a message?");
}

std::string Cause(const Result& result, const Call& write, const Call& read) {
  if (AcknowledgedAlone(result, write)) {
    return Concat(write.node, " acknowledged the write while it was cut off, so before the write ",
                  "was committed.");
  }
  const int64_t ms = (read.ended - read.invoked).ToMillis();
  const Traffic traffic(result);
  if (traffic.ShowsRedirect(read)) {
    return Concat(
        read.node, " redirected the read, and the answer came after ", ms, " ms. ",
        "Even a leader may serve a redirected read only once it has applied last_write_index.");
  }
  if (ClaimsRedirect(read)) {
    return traffic.RulesOutRedirect(read)
               ? Concat("The reply says that another node served the read, but ", read.node,
                        " exchanged no messages that could have brought the answer.")
               : Concat("The reply came after ", ms, " ms, and says that another node served the ",
                        "read, but no message of ", read.node, " shows the key.");
  }
  std::optional<int64_t> applied =
      std::max(read.Integer("follower_applied_index"), read.Integer("proved_index"));
  if (applied == 0 && read.found) applied.reset();  // typed languages print 0 for an unset field
  const std::optional<int64_t> given = write.Integer("commit_index");
  if (applied && given && applied >= given) {
    return Concat(read.node, " says that it had applied index ", *applied,
                  ", and write_ok gave the commit_index ", *given, ". Either that commit_index is ",
                  "too low, or the data of ", read.node, " lacks an entry that counts as applied.");
  }
  if (read.node != write.node && WasCutOff(result, read.node, write.invoked, read.ended)) {
    return applied
               ? Concat(read.node, " was cut off, and answered anyway after ", ms, " ms. A node ",
                        "that is behind must go on waiting, ask the leader, or answer an error.")
               : Concat(read.node, " was cut off, and answered after ", ms, " ms. Either it ",
                        "does not wait for last_write_index, or write_ok gave too low an index.");
  }
  if (!applied) {
    return Concat(read.node, " answered after ", ms,
                  " ms, and did not say which index it had applied.");
  }
  return given ? Concat(read.node, " had applied only index ", *applied,
                        ", and answered anyway after ", ms, " ms.")
               : Concat("The write_ok had no commit_index for ", read.node, " to wait for.");
}

// Returns whether `period` is a brief intermediate state, from a fault that takes two transcript
// lines to set up.
bool IsTransient(const cluster::FaultLog& faults, const cluster::FaultPeriod& period) {
  return period.kind != cluster::FaultKind::kRestart &&
         period.to - period.from < Duration::Millis(1) &&
         std::ranges::any_of(faults.periods(), [&](const cluster::FaultPeriod& next) {
           return next.kind == period.kind && next.from == period.to && next.to > period.to;
         });
}

std::string Meanwhile(const cluster::FaultLog& faults, Time from, Time to) {
  constexpr size_t kMaxEnded = 6;
  constexpr Duration kBefore = Duration::Millis(1000);  // a fault's effects may outlast it
  const std::vector<const cluster::FaultPeriod*> periods = faults.During(from - kBefore, to);
  std::string text;
  size_t ended = 0;
  for (size_t i = periods.size(); i-- > 0;) {
    const cluster::FaultPeriod& period = *periods[i];
    const bool lasts = period.to > to;
    if (!lasts && (ended == kMaxEnded || IsTransient(faults, period))) continue;
    ended += lasts ? 0 : 1;
    const std::string begin = Seconds(period.from - Time());
    const std::string end = lasts ? "" : Seconds(period.to - Time());
    const std::string span =
        end == begin ? Concat("at ", begin) : Concat("from ", begin, lasts ? "" : " to ", end);
    text.insert(0, Concat("  ", span, ": ", period.text, "\n"));
  }
  return text;
}

// Returns the request and reply in which the client of `read` had earlier read the value of
// `write`; "" if there is none.
std::string EarlierSight(const Result& result, const Call& write, const Call& read) {
  for (const Call& call : result.calls) {
    if (&call == &read || write.IsRead()) break;
    const bool saw = call.found && call.key() == write.key() && ValueOf(call) == ValueOf(write);
    if (saw && call.client == read.client) return Exchange("the earlier read", call);
  }
  return "";
}

// Explains a wrong read. `named` begins with that read. Its last entry, if different, is the
// operation that the read missed, or the refused write that it saw.
Explanation WrongRead(const Result& result, const check::Violation& violation,
                      std::vector<size_t> named) {
  const std::deque<Call>& calls = result.calls;
  const Call& read = calls[named.front()];
  Explanation explanation = {.guarantee = violation.check, .calls = {named[0]}};
  const std::string got = Concat(read.client, " read ", ValueOf(read), " at ", read.node);
  const bool by_index = named.size() == 1;
  const std::optional<size_t> missed = by_index ? read.index_from : named.back();
  if (violation.check == "invented value" || !missed) {
    explanation.headline = Concat(got, ", which nobody has written to that key.");
    explanation.details = Exchange("the read", read) +
                          "  If the nodes have kept the data of an earlier run, remove it.\n";
    return explanation;
  }
  const Call* const other = &calls[*missed];
  const bool refused = violation.check == "definite errors";
  if (refused) {
    explanation.headline = Concat(got, ", although that write was refused.");
  } else if (by_index) {
    explanation.headline = Concat(read.node, " served a read, although it says that it had not ",
                                  "applied the client's last write.");
  } else if (violation.check == "read-your-writes") {
    explanation.headline =
        Concat(read.client, " wrote ", ValueOf(*other), ", and then read ", ValueOf(read), " at ",
               read.node, ": it did not read its own write.");
  } else {
    explanation.headline = Concat(got, ", although its session had already seen something newer (",
                                  violation.check, ").");
  }
  explanation.calls.push_back(*missed);
  if (refused) {
    explanation.cause =
        "That error code promises that the write has no effect. If the outcome is unknown, reply "
        "with code 13.";
  } else if (violation.check == "read-your-writes") {
    explanation.cause = Cause(result, *other, read) + FalsyValueHint(*other, read);
  }
  explanation.details = Concat(
      Exchange(other->IsRead() ? "the earlier read" : "the write", *other),
      refused || violation.check == "read-your-writes" ? "" : EarlierSight(result, *other, read),
      Exchange("the read", read), Meanwhile(result.faults, other->invoked, read.ended),
      Indented(explanation.cause));
  return explanation;
}

// Returns whether the operations on `key` violate linearizability when only the replies to those in
// `answered` are considered.
bool Conflict(const check::History& whole, check::TextId key, const std::set<size_t>& answered,
              check::History* part) {
  part->operations().clear();
  for (size_t i = 0; i < whole.operations().size(); ++i) {
    check::Operation op = whole.operations()[i];
    if (op.key != key) continue;
    if (!answered.contains(i)) {
      if (op.function == check::Function::kRead || op.outcome == check::Outcome::kFailed) continue;
      op.outcome = check::Outcome::kIndeterminate;
      op.returned = check::kNever;
    }
    part->Add(op);
  }
  const std::optional<check::Violation> violation = check::SearchOrder(*part, 200'000);
  return violation && violation->check != "unknown";
}

// Returns a minimal set of operations on `key` whose replies contradict each other, plus the
// updates whose values they saw.
std::set<size_t> ConflictingCalls(const check::History& history, check::TextId key) {
  const std::vector<check::Operation>& ops = history.operations();
  std::set<size_t> all;
  for (size_t i = 0; i < ops.size(); ++i) {
    if (ops[i].key == key) all.insert(i);
  }
  std::set<size_t> needed = all;
  check::History part = history;
  for (auto i = all.rbegin(); i != all.rend(); ++i) {
    needed.erase(*i);
    if (!Conflict(history, key, needed, &part)) needed.insert(*i);
  }
  std::set<check::TextId> seen;
  for (const size_t i : needed)
    seen.insert(ops[i].function == check::Function::kRead ? ops[i].value : ops[i].from);
  seen.erase(check::kMissing);
  for (const size_t i : all) {
    if (ops[i].function != check::Function::kRead && seen.contains(ops[i].value)) needed.insert(i);
  }
  return needed;
}

// Looks in `conflicting` for an update that `call` should have seen but missed. Such an update was
// acknowledged before `call` began, yet `call` found no value, or a value older than the update.
// Returns null if there is no such update.
const Call* MissedUpdate(const Result& result, const std::set<size_t>& conflicting,
                         const Call& call) {
  const auto precedes = [&](const Call& update) {
    if (!call.found) return call.IsRead() || call.ErrorCode() == kKeyDoesNotExist;
    bool written = false;
    for (const Call& other : result.calls) {
      if (other.IsRead() || other.key() != call.key() || ValueOf(other) != ValueOf(call)) continue;
      if (!other.ok || other.ended >= update.invoked) return false;
      written = true;
    }
    return written;
  };
  for (const size_t i : conflicting) {
    const Call& update = result.calls[i];
    if (update.ok && !update.IsRead() && update.ended < call.invoked && precedes(update))
      return &update;
  }
  return nullptr;
}

std::string AnswerInWords(const Call& call, const Call* missed) {
  constexpr std::string_view kContradicts = ", which the other requests cannot explain";
  const std::string key = OneLine(call.key().Spaced(), 60);
  if (missed != nullptr) {
    return Concat("An acknowledged write was not found: ", missed->client, " wrote ",
                  ValueOf(*missed), " to the key ", key, ", and later ", call.client,
                  call.IsRead() ? Concat(" read ", ValueOf(call)) : "'s cas found nothing", " at ",
                  call.node);
  }
  if (call.IsRead()) {
    return Concat(call.client, " read ", ValueOf(call), " for the key ", key, " at ", call.node,
                  kContradicts);
  }
  const json::Json* const from = call.request.Find("from");
  return Concat(call.node, call.ok ? " acknowledged " : " refused ", call.client, "'s ",
                check::FunctionName(call.function), " of the key ", key,
                from != nullptr ? Concat(" from ", OneLine(from->Spaced(), 60)) : "", " to ",
                ValueOf(call), kContradicts);
}

Explanation NoOrder(const Result& result, const check::Violation& violation) {
  Explanation explanation = {.guarantee = violation.check};
  explanation.headline =
      "No order of the requests explains their answers: they are not linearizable.";
  explanation.cause = ManyLines(violation.text);
  if (!violation.operations.empty()) {
    const std::set<size_t> conflicting =
        ConflictingCalls(result.history, result.history.operations()[violation.operations[0]].key);
    explanation.calls.assign(conflicting.rbegin(), conflicting.rend());
    Time from = Time::Never(), to;
    for (const size_t i : conflicting) {
      const Call& call = result.calls[i];
      const std::string_view name = check::FunctionName(call.function);
      explanation.details +=
          Exchange(i == explanation.calls[0] ? Concat("the ", name, " that cannot be explained")
                                             : Concat("a ", name),
                   call);
      from = std::min(from, call.invoked);
      to = std::max(to, call.ended);
    }
    explanation.details += Meanwhile(result.faults, from, to);
    const Call& wrong = result.calls[explanation.calls[0]];
    explanation.sentence = AnswerInWords(wrong, MissedUpdate(result, conflicting, wrong)) + ".";
    explanation.cause =
        explanation.sentence +
        " These answers cannot all be right, whatever became of the requests that are not shown.";
  }
  explanation.details += Indented(explanation.cause);
  return explanation;
}

}  // namespace

Explanation Explain(const Result& result) {
  const std::vector<check::Violation>& violations = result.violations;
  // Prefer a violation that mentions both the read and a write, since that explains more than one
  // that only compares log indexes.
  auto best = std::find_if(violations.begin(), violations.end(), [&](const auto& violation) {
    const std::vector<size_t>& named = violation.operations;
    return named.size() > 1 && !result.calls[named.back()].IsRead();
  });
  if (best == violations.end()) best = violations.begin();
  const std::vector<size_t>& named = best->operations;
  const bool of_a_read =
      best->check != "linearizability" && !named.empty() && result.calls[named.front()].IsRead();
  Explanation explanation = of_a_read ? WrongRead(result, *best, named) : NoOrder(result, *best);
  if (explanation.sentence.empty()) explanation.sentence = explanation.headline;
  return explanation;
}

bool AcknowledgedAlone(const Result& result, const Call& write) {
  return write.ok && !write.IsRead() && result.names.size() > 1 && !write.Redirected() &&
         WasCutOff(result, write.node, write.invoked, write.ended);
}

std::string Indented(std::string_view lines) {
  std::string text;
  while (!lines.empty()) {
    const std::string_view line = lines.substr(0, lines.find('\n'));
    ConcatTo(&text, "  ", line, "\n");
    lines.remove_prefix(std::min(lines.size(), line.size() + 1));
  }
  return text;
}

std::string Exchange(std::string_view label, const Call& call) {
  constexpr size_t kMaxBytes = 400;
  return Concat("  ", label, ", at ", Seconds(call.invoked - Time()), ":\n    ", call.client,
                " -> ", call.node, "  ", OneLine(call.request.Spaced(), kMaxBytes), "\n    ",
                call.reply ? call.replier : call.node, " -> ", call.client, "  ",
                call.reply ? OneLine(call.reply->Spaced(), kMaxBytes) : "no answer", "\n");
}

}  // namespace tidemark::workload
