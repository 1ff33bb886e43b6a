#include "harness/run/verdict.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "harness/check/describe.h"
#include "harness/run/signals.h"

namespace tidemark::run {
namespace {

using check::Function;

bool IsRead(const Call& call) {
  return call.function == Function::kRead || call.function == Function::kRywRead;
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
                call.node, " -> ", call.client, "  ",
                call.reply ? OneLine(call.reply->Spaced(), kMaxBytes) : "no answer", "\n");
}

// --- A broken guarantee ---

std::string ValueOf(const Call& call) {
  if (!IsRead(call)) return call.request.Find("value")->Spaced();
  return call.found ? OneLine(call.reply->Find("value")->Spaced(), 60) : "nothing";
}

// Returns whether the node that was asked was cut off during the whole call. It stays so if the
// leader is cut off in its place without a gap.
bool WasIsolated(const Trace& trace, const Call& call) {
  std::optional<Time> until;
  for (const Trace::FaultPeriod& spell : trace.spells()) {
    if (spell.node.empty() || (spell.fault != Fault::kLag && spell.fault != Fault::kPartition)) {
      continue;
    }
    const bool begins =
        spell.node == call.node && spell.from <= call.invoked && spell.to >= call.invoked;
    if (begins || until == spell.from) until = spell.to;
  }
  return until && *until >= call.ended;
}

std::string Cause(const Trace& trace, const Call& write, const Call& read) {
  if (write.ok && WasIsolated(trace, write)) {
    return Concat(write.node, " acknowledged the write while it was cut off, so before the write ",
                  "was committed.");
  }
  const Duration took = read.ended - read.invoked;
  if (WasIsolated(trace, read)) {
    return Concat(read.node, " was cut off, and answered anyway after ", took.ToMillis(), " ms. ",
                  "A node that is behind must go on waiting, ask the leader, or answer an error.");
  }
  const std::optional<int64_t> applied = read.Integer("follower_applied_index");
  if (applied && applied < write.Integer("commit_index")) {
    return Concat(read.node, " had applied only index ", *applied, ", and answered anyway after ",
                  took.ToMillis(), " ms.");
  }
  return Concat(read.node, " answered after ", took.ToMillis(), " ms. Had it applied ",
                "last_write_index, and does commit_index cover the write?");
}

std::string Meanwhile(const Trace& trace, Time from, Time to) {
  constexpr size_t kMax = 4;
  const std::vector<const Trace::FaultPeriod*> spells = trace.During(from, to);
  std::string text;
  for (size_t i = spells.size() - std::min(spells.size(), kMax); i < spells.size(); ++i) {
    ConcatTo(&text, "  from ", Seconds(spells[i]->from - Time()), ": ", spells[i]->text, "\n");
  }
  return text;
}

// The checkers name the read that is wrong first, and what it has missed last.
Verdict WrongRead(const Trial& trial, const check::Violation& violation,
                  std::vector<size_t> named) {
  const std::deque<Call>& calls = trial.clients().calls();
  const Call& read = calls[named.front()];
  Verdict verdict = {.status = Status::kBroken, .guarantee = violation.check, .calls = {named[0]}};
  const std::string got = Concat(read.client, " read ", ValueOf(read), " at ", read.node);
  const bool by_index = named.size() == 1;
  const Call* const other = by_index ? read.index_from : &calls[named.back()];
  if (violation.check == "invented value" || other == nullptr) {
    verdict.headline = Concat(got, ", which nobody has written to that key.");
    verdict.details = Exchange("the read", read);
    return verdict;
  }
  const bool refused = violation.check == "definite errors";
  if (refused) {
    verdict.headline = Concat(got, ", although that write was refused.");
  } else if (by_index) {
    verdict.headline = Concat(read.node, " served a read, although it says that it had not ",
                              "applied the client's last write.");
  } else if (violation.check == "read-your-writes") {
    verdict.headline = Concat(read.client, " wrote ", ValueOf(*other), ", and then read ",
                              ValueOf(read), " at ", read.node, ": it did not read its own write.");
  } else {
    verdict.headline = Concat(got, ", although its session had already seen something newer (",
                              violation.check, ").");
  }
  for (size_t i = 0; i < calls.size(); ++i) {
    if (&calls[i] == other) verdict.calls.push_back(i);
  }
  const Trace& trace = trial.bed().trace();
  if (refused) {
    verdict.cause = "That error promises that nothing happens. If the outcome is open, use 13.";
  } else if (violation.check == "read-your-writes") {
    verdict.cause = Cause(trace, *other, read);
  }
  verdict.details = Concat(Exchange(IsRead(*other) ? "the earlier read" : "the write", *other),
                           Exchange("the read", read), Meanwhile(trace, other->invoked, read.ended),
                           Indented(verdict.cause));
  return verdict;
}

Verdict NoOrder(const Trial& trial, const check::Violation& violation) {
  const std::deque<Call>& calls = trial.clients().calls();
  Verdict verdict = {.status = Status::kBroken, .guarantee = violation.check};
  verdict.headline = "No order of the requests explains their answers: they are not linearizable.";
  const std::vector<size_t>& stuck = violation.wrong;
  if (!stuck.empty()) {
    const Call& wrong = calls[stuck[0]];
    verdict.calls = {stuck[0]};
    for (size_t i = stuck[0]; i-- > 0 && verdict.calls.size() == 1;) {
      if (calls[i].ok && !IsRead(calls[i]) && calls[i].ended <= wrong.invoked &&
          *calls[i].request.Find("key") == *wrong.request.Find("key")) {
        verdict.calls.push_back(i);
        verdict.details = Exchange("the last write that was acknowledged before", calls[i]);
      }
    }
    ConcatTo(
        &verdict.details,
        Exchange(Concat("the ", check::FunctionName(wrong.function), " that fits nowhere"), wrong),
        Meanwhile(trial.bed().trace(), calls[verdict.calls.back()].invoked, wrong.ended));
  }
  verdict.cause = ManyLines(violation.text);
  verdict.details += Indented(verdict.cause);
  return verdict;
}

Verdict Broken(const Trial& trial) {
  const std::vector<check::Violation>& violations = trial.violations();
  // One that names a write beside the read says more than one about indexes.
  auto best = std::find_if(violations.begin(), violations.end(), [&](const auto& violation) {
    const std::vector<size_t>& named = violation.operations;
    return named.size() > 1 && !IsRead(trial.clients().calls()[named.back()]);
  });
  if (best == violations.end()) best = violations.begin();
  const std::vector<size_t>& named = best->operations;
  const bool of_a_read = best->check != "linearizability" && !named.empty() &&
                         IsRead(trial.clients().calls()[named.front()]);
  return of_a_read ? WrongRead(trial, *best, named) : NoOrder(trial, *best);
}

// --- No broken guarantee ---

Verdict NotTested(std::string headline, const std::string& cause) {
  return {.headline = std::move(headline), .details = Indented(cause), .cause = cause};
}

struct Tally {
  size_t asked = 0;
  size_t served = 0;
  size_t calm_asked = 0;  // without a fault
  size_t calm_served = 0;
  const Call* failure = nullptr;  // a calm one if possible

  // A node without a leader may refuse a lot in a short time.
  bool Enough() const { return served >= 40 || (served >= 10 && calm_served * 10 >= calm_asked); }
};

Tally Count(const Trial& trial, bool reads) {
  Tally tally;
  for (const Call& call : trial.clients().calls()) {
    if (IsRead(call) != reads) continue;
    const bool calm = trial.bed().trace().During(call.invoked, call.ended).empty();
    ++tally.asked;
    tally.served += call.served ? 1 : 0;
    tally.calm_asked += calm ? 1 : 0;
    tally.calm_served += calm && call.served ? 1 : 0;
    if (!call.served && (calm || tally.failure == nullptr)) tally.failure = &call;
  }
  return tally;
}

std::string FaultsText(const Trial& trial) {
  std::set<Fault> happened;
  for (const Trace::FaultPeriod& spell : trial.bed().trace().spells()) happened.insert(spell.fault);
  constexpr std::pair<Fault, std::string_view> kNames[] = {{Fault::kPartition, "partitions"},
                                                           {Fault::kLag, "lag"},
                                                           {Fault::kPause, "pauses"},
                                                           {Fault::kKill, "a kill"},
                                                           {Fault::kRestart, "restarts"}};
  std::string names;
  for (const auto& [fault, name] : kNames) {
    if (happened.contains(fault)) ConcatTo(&names, names.empty() ? "" : ", ", name);
  }
  return Concat("Faults: ", names.empty() ? "none" : names, ".\n",
                happened.contains(Fault::kRestart)
                    ? ""
                    : "Nodes did not have to keep anything on disk: --durable demands that.\n");
}

std::string ServicesText(const Trial& trial) {
  std::string names;
  for (const std::string& name : trial.bed().services_used()) {
    ConcatTo(&names, names.empty() ? "" : ", ", name);
  }
  if (names.empty()) return "";
  return Concat("The nodes used ", names, ". No service is ever stale here, but under Maelstrom ",
                "seq-kv and lww-kv may be.\n");
}

std::string SilentNodes(const Trial& trial) {
  std::set<std::string> silent(trial.bed().names().begin(), trial.bed().names().end());
  for (const Call& call : trial.clients().calls()) {
    if (IsRead(call) && call.ok) silent.erase(call.node);
  }
  std::string names;
  for (const std::string& name : silent) ConcatTo(&names, names.empty() ? "" : ", ", name);
  return names.empty() ? "" : Concat("No read was served at ", names, ".\n");
}

}  // namespace

Verdict VerdictOn(const Trial& trial) {
  if (!trial.violations().empty()) return Broken(trial);
  if (CaughtSignal() != 0) return {.headline = "Interrupted. No answer so far was wrong."};
  if (const std::string& trouble = trial.bed().trouble(); !trouble.empty()) {
    const size_t end = std::min(trouble.find('\n'), trouble.size());
    return NotTested(trouble.substr(0, end), trouble.substr(std::min(end + 1, trouble.size())));
  }
  if (!trial.unjudged().empty()) {
    return NotTested("The answers could not be judged.", trial.unjudged());
  }
  const Tally writes = Count(trial, false);
  const Tally reads = Count(trial, true);
  Verdict verdict;
  const std::string served = Concat(writes.served, " of ", writes.asked, " writes and ",
                                    reads.served, " of ", reads.asked, " reads were served.");
  verdict.details = Indented(served);
  if (!writes.Enough() || !reads.Enough()) {
    verdict.headline = "No answer was wrong, but too few requests were served to tell.";
    verdict.cause = served;
    const Call* const failure = writes.Enough() ? reads.failure : writes.failure;
    if (failure != nullptr) verdict.details += Exchange("one that was not", *failure);
    return verdict;
  }
  verdict.status = Status::kKept;
  verdict.headline = trial.workload() == Workload::kRyw ? "Every client read its own writes."
                                                        : "All answers were linearizable.";
  verdict.details += Indented(SilentNodes(trial) + FaultsText(trial) + ServicesText(trial));
  for (const std::string& note : trial.notes()) verdict.details += Indented(note);
  return verdict;
}

}  // namespace tidemark::run
