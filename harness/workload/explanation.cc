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

std::string FormatCallValue(const Call& call) {
  if (call.function == check::Function::kDelete) return "nothing";
  if (!call.IsRead()) {
    return OneLine(
        call.request.Find(call.function == check::Function::kCas ? "to" : "value")->ToMessageText(),
        60);
  }
  return call.found_value ? OneLine(call.reply->Find("value")->ToMessageText(), 60) : "nothing";
}

// Returns whether a fault isolated `node` between `from` and `to`, and the trace proves that no
// message from another node or a service reached it.
bool WasCutOff(const TrialResult& result, const std::string& node, Time from, Time to) {
  const auto& messages = result.trace.messages();
  const auto isolates_node = [&](const cluster::FaultPeriod* period) {
    return period->node == node && period->is_isolating;
  };
  const auto reached_node = [&](const Trace::Message& message) {
    if (message.to != node || message.from == node || message.arrived_at < from ||
        message.arrived_at > to) {
      return false;
    }
    return cluster::IsServiceName(message.from) ||
           std::ranges::count(result.node_names, message.from) != 0;
  };
  const bool is_fully_traced = result.trace.has_all_messages() || messages.front().sent_at < from;
  return is_fully_traced &&
         std::ranges::any_of(result.faults.PeriodsDuring(from, to), isolates_node) &&
         std::ranges::none_of(messages, reached_node);
}

// Returns a further sentence if `read` found nothing where `write` had put 0 or "", unless the
// reply says that its node was behind.
std::string FalsyValueHint(const Call& write, const Call& read) {
  const std::string value = write.IsRead() ? "" : FormatCallValue(write);
  const std::optional<int64_t> applied_index = read.ReplyInteger("follower_applied_index");
  if (read.found_value || (value != "0" && value != R"("")") ||
      (applied_index && applied_index < write.ReplyInteger("commit_index"))) {
    return "";
  }
  return Concat(" Does the node take the value ", value,
                " for a missing key, or leave it out of a message?");
}

std::string DescribeStaleReadCause(const TrialResult& result, const Call& write, const Call& read) {
  if (WasAcknowledgedWhileCutOff(result, write)) {
    return Concat(write.node, " acknowledged the write while it was cut off, so before the write ",
                  "was committed.");
  }
  const int64_t latency_ms = (read.ended_at - read.invoked_at).ToMillis();
  const PeerTraffic traffic(result);
  if (traffic.ShowsRedirect(read)) {
    return Concat(
        read.node, " redirected the read, and the answer came after ", latency_ms, " ms. ",
        "Even a leader may serve a redirected read only once it has applied last_write_index.");
  }
  if (ClaimsRedirect(read)) {
    return traffic.RulesOutRedirect(read)
               ? Concat("The reply says that another node served the read, but ", read.node,
                        " exchanged no messages that could have brought the answer.")
               : Concat("The reply came after ", latency_ms,
                        " ms, and says that another node served the ", "read, but no message of ",
                        read.node, " shows the key.");
  }
  std::optional<int64_t> applied_index =
      std::max(read.ReplyInteger("follower_applied_index"), read.ReplyInteger("proved_index"));
  if (applied_index == 0 && read.found_value) {
    applied_index.reset();  // typed languages print 0 for an unset field
  }
  const std::optional<int64_t> commit_index = write.ReplyInteger("commit_index");
  if (applied_index && commit_index && applied_index >= commit_index) {
    return Concat(read.node, " says that it had applied index ", *applied_index,
                  ", and write_ok gave the commit_index ", *commit_index,
                  ". Either that commit_index is ", "too low, or the data of ", read.node,
                  " lacks an entry that counts as applied.");
  }
  if (read.node != write.node && WasCutOff(result, read.node, write.invoked_at, read.ended_at)) {
    return applied_index
               ? Concat(read.node, " was cut off, and answered anyway after ", latency_ms,
                        " ms. A node ",
                        "that is behind must go on waiting, ask the leader, or answer an error.")
               : Concat(read.node, " was cut off, and answered after ", latency_ms,
                        " ms. Either it ",
                        "does not wait for last_write_index, or write_ok gave too low an index.");
  }
  if (!applied_index) {
    return Concat(read.node, " answered after ", latency_ms,
                  " ms, and did not say which index it had applied.");
  }
  return commit_index ? Concat(read.node, " had applied only index ", *applied_index,
                               ", and answered anyway after ", latency_ms, " ms.")
                      : Concat("The write_ok had no commit_index for ", read.node, " to wait for.");
}

// Returns whether `period` is a brief intermediate state, from a fault that takes two transcript
// lines to set up.
bool IsTransient(const cluster::FaultLog& faults, const cluster::FaultPeriod& period) {
  return period.kind != cluster::FaultKind::kRestart &&
         period.ends_at - period.begins_at < Duration::Millis(1) &&
         std::ranges::any_of(
             faults.periods(),
             [&](const cluster::FaultPeriod& next) {
               return next.kind == period.kind && next.begins_at == period.ends_at &&
                      next.ends_at > period.ends_at;
             });
}

std::string FormatFaultsDuring(const cluster::FaultLog& faults, Time from, Time to) {
  constexpr size_t kMaxEndedFaults = 6;
  constexpr Duration kLookBack = Duration::Millis(1000);  // a fault's effects may outlast it
  const std::vector<const cluster::FaultPeriod*> periods =
      faults.PeriodsDuring(from - kLookBack, to);
  std::string text;
  size_t ended_count = 0;
  for (size_t i = periods.size(); i-- > 0;) {
    const cluster::FaultPeriod& period = *periods[i];
    const bool is_ongoing = period.ends_at > to;
    if (!is_ongoing && (ended_count == kMaxEndedFaults || IsTransient(faults, period))) continue;
    ended_count += is_ongoing ? 0 : 1;
    const std::string begin_text = FormatSeconds(period.begins_at - Time());
    const std::string end_text = is_ongoing ? "" : FormatSeconds(period.ends_at - Time());
    const std::string span = end_text == begin_text
                                 ? Concat("at ", begin_text)
                                 : Concat("from ", begin_text, is_ongoing ? "" : " to ", end_text);
    text.insert(0, Concat("  ", span, ": ", period.description, "\n"));
  }
  return text;
}

// Returns the request and reply in which the client of `read` had earlier read the value of
// `write`; "" if there is none.
std::string FormatEarlierRead(const TrialResult& result, const Call& write, const Call& read) {
  for (const Call& call : result.calls) {
    if (&call == &read || write.IsRead()) break;
    const bool saw_write = call.found_value && call.key() == write.key() &&
                           FormatCallValue(call) == FormatCallValue(write);
    if (saw_write && call.client == read.client) return FormatExchange("the earlier read", call);
  }
  return "";
}

// Explains a wrong read. `involved_calls` begins with that read. Its last entry, if different, is
// the operation that the read missed, or the refused write that it saw.
Explanation ExplainWrongRead(const TrialResult& result, const check::Violation& violation,
                             std::vector<size_t> involved_calls) {
  const std::deque<Call>& calls = result.calls;
  const Call& read = calls[involved_calls.front()];
  Explanation explanation = {.guarantee = violation.check, .call_indexes = {involved_calls[0]}};
  const std::string read_text =
      Concat(read.client, " read ", FormatCallValue(read), " at ", read.node);
  const bool is_index_violation = involved_calls.size() == 1;
  const std::optional<size_t> missed_index =
      is_index_violation ? read.index_source_call : involved_calls.back();
  if (violation.check == "invented value" || !missed_index) {
    explanation.headline = Concat(read_text, ", which nobody has written to that key.");
    explanation.details = FormatExchange("the read", read) +
                          "  If the nodes have kept the data of an earlier run, remove it.\n";
    return explanation;
  }
  const Call* const missed_call = &calls[*missed_index];
  const bool saw_refused_write = violation.check == "definite errors";
  if (saw_refused_write) {
    explanation.headline = Concat(read_text, ", although that write was refused.");
  } else if (is_index_violation) {
    explanation.headline = Concat(read.node, " served a read, although it says that it had not ",
                                  "applied the client's last write.");
  } else if (violation.check == "read-your-writes") {
    explanation.headline =
        Concat(read.client, " wrote ", FormatCallValue(*missed_call), ", and then read ",
               FormatCallValue(read), " at ", read.node, ": it did not read its own write.");
  } else {
    explanation.headline =
        Concat(read_text, ", although its session had already seen something newer (",
               violation.check, ").");
  }
  explanation.call_indexes.push_back(*missed_index);
  if (saw_refused_write) {
    explanation.cause_text =
        "That error code promises that the write has no effect. If the outcome is unknown, reply "
        "with code 13.";
  } else if (violation.check == "read-your-writes") {
    explanation.cause_text =
        DescribeStaleReadCause(result, *missed_call, read) + FalsyValueHint(*missed_call, read);
  }
  explanation.details =
      Concat(FormatExchange(missed_call->IsRead() ? "the earlier read" : "the write", *missed_call),
             saw_refused_write || violation.check == "read-your-writes"
                 ? ""
                 : FormatEarlierRead(result, *missed_call, read),
             FormatExchange("the read", read),
             FormatFaultsDuring(result.faults, missed_call->invoked_at, read.ended_at),
             IndentLines(explanation.cause_text));
  return explanation;
}

// Returns whether the operations on `key` violate linearizability when only the replies to those in
// `answered_calls` are considered.
bool IsNonLinearizable(const check::History& full_history, check::TextId key,
                       const std::set<size_t>& answered_calls, check::History* subset) {
  subset->operations().clear();
  for (size_t i = 0; i < full_history.operations().size(); ++i) {
    check::Operation op = full_history.operations()[i];
    if (op.key != key) continue;
    if (!answered_calls.contains(i)) {
      if (op.function == check::Function::kRead || op.outcome == check::Outcome::kFailed) continue;
      op.outcome = check::Outcome::kIndeterminate;
      op.returned = check::kNever;
    }
    subset->Add(op);
  }
  const std::optional<check::Violation> violation = check::SearchForOrder(*subset, 200'000);
  return violation && violation->check != "unknown";
}

// Returns a minimal set of operations on `key` whose replies contradict each other, plus the
// updates whose values they saw.
std::set<size_t> FindConflictingCalls(const check::History& history, check::TextId key) {
  const std::vector<check::Operation>& ops = history.operations();
  std::set<size_t> key_operations;
  for (size_t i = 0; i < ops.size(); ++i) {
    if (ops[i].key == key) key_operations.insert(i);
  }
  std::set<size_t> conflicting_calls = key_operations;
  check::History subset = history;
  for (auto i = key_operations.rbegin(); i != key_operations.rend(); ++i) {
    conflicting_calls.erase(*i);
    if (!IsNonLinearizable(history, key, conflicting_calls, &subset)) conflicting_calls.insert(*i);
  }
  std::set<check::TextId> seen_values;
  for (const size_t i : conflicting_calls) {
    seen_values.insert(ops[i].function == check::Function::kRead ? ops[i].value : ops[i].from);
  }
  seen_values.erase(check::kMissing);
  for (const size_t i : key_operations) {
    if (ops[i].function != check::Function::kRead && seen_values.contains(ops[i].value)) {
      conflicting_calls.insert(i);
    }
  }
  return conflicting_calls;
}

// Looks in `conflicting_calls` for an update that `call` should have seen but missed. Such an
// update was acknowledged before `call` began, yet `call` found no value, or a value older than the
// update. Returns null if there is no such update.
const Call* FindMissedUpdate(const TrialResult& result, const std::set<size_t>& conflicting_calls,
                             const Call& call) {
  const auto saw_state_before = [&](const Call& update) {
    if (!call.found_value) return call.IsRead() || call.ErrorCode() == kErrorKeyDoesNotExist;
    bool was_written = false;
    for (const Call& write : result.calls) {
      if (write.IsRead() || write.key() != call.key() ||
          FormatCallValue(write) != FormatCallValue(call)) {
        continue;
      }
      if (!write.succeeded || write.ended_at >= update.invoked_at) return false;
      was_written = true;
    }
    return was_written;
  };
  for (const size_t i : conflicting_calls) {
    const Call& update = result.calls[i];
    if (update.succeeded && !update.IsRead() && update.ended_at < call.invoked_at &&
        saw_state_before(update)) {
      return &update;
    }
  }
  return nullptr;
}

std::string DescribeWrongReply(const Call& call, const Call* missed_update) {
  constexpr std::string_view kContradicts = ", which the other requests cannot explain";
  const std::string key = OneLine(call.key().ToMessageText(), 60);
  if (missed_update != nullptr) {
    return Concat("An acknowledged write was not found: ", missed_update->client, " wrote ",
                  FormatCallValue(*missed_update), " to the key ", key, ", and later ", call.client,
                  call.IsRead() ? Concat(" read ", FormatCallValue(call)) : "'s cas found nothing",
                  " at ", call.node);
  }
  if (call.IsRead()) {
    return Concat(call.client, " read ", FormatCallValue(call), " for the key ", key, " at ",
                  call.node, kContradicts);
  }
  const json::Json* const from = call.request.Find("from");
  return Concat(call.node, call.succeeded ? " acknowledged " : " refused ", call.client, "'s ",
                check::FunctionName(call.function), " of the key ", key,
                from != nullptr ? Concat(" from ", OneLine(from->ToMessageText(), 60)) : "", " to ",
                FormatCallValue(call), kContradicts);
}

Explanation ExplainNonLinearizable(const TrialResult& result, const check::Violation& violation) {
  Explanation explanation = {.guarantee = violation.check};
  explanation.headline =
      "No order of the requests explains their answers: they are not linearizable.";
  explanation.cause_text = ManyLines(violation.text);
  if (!violation.operations.empty()) {
    const std::set<size_t> conflicting_calls = FindConflictingCalls(
        result.history, result.history.operations()[violation.operations[0]].key);
    explanation.call_indexes.assign(conflicting_calls.rbegin(), conflicting_calls.rend());
    Time from = Time::Never(), to;
    for (const size_t i : conflicting_calls) {
      const Call& call = result.calls[i];
      const std::string_view name = check::FunctionName(call.function);
      explanation.details += FormatExchange(i == explanation.call_indexes[0]
                                                ? Concat("the ", name, " that cannot be explained")
                                                : Concat("a ", name),
                                            call);
      from = std::min(from, call.invoked_at);
      to = std::max(to, call.ended_at);
    }
    explanation.details += FormatFaultsDuring(result.faults, from, to);
    const Call& wrong_call = result.calls[explanation.call_indexes[0]];
    explanation.summary =
        DescribeWrongReply(wrong_call, FindMissedUpdate(result, conflicting_calls, wrong_call)) +
        ".";
    explanation.cause_text =
        explanation.summary +
        " These answers cannot all be right, whatever became of the requests that are not shown.";
  }
  explanation.details += IndentLines(explanation.cause_text);
  return explanation;
}

}  // namespace

Explanation Explain(const TrialResult& result) {
  const std::vector<check::Violation>& violations = result.violations;
  // Prefer a violation that mentions both the read and a write, since that explains more than one
  // that only compares log indexes.
  auto best_violation = std::ranges::find_if(violations, [&](const auto& violation) {
    const std::vector<size_t>& involved_calls = violation.operations;
    return involved_calls.size() > 1 && !result.calls[involved_calls.back()].IsRead();
  });
  if (best_violation == violations.end()) best_violation = violations.begin();
  const std::vector<size_t>& involved_calls = best_violation->operations;
  const bool is_about_read = best_violation->check != "linearizability" &&
                             !involved_calls.empty() &&
                             result.calls[involved_calls.front()].IsRead();
  Explanation explanation = is_about_read
                                ? ExplainWrongRead(result, *best_violation, involved_calls)
                                : ExplainNonLinearizable(result, *best_violation);
  if (explanation.summary.empty()) explanation.summary = explanation.headline;
  return explanation;
}

bool WasAcknowledgedWhileCutOff(const TrialResult& result, const Call& write) {
  return write.succeeded && !write.IsRead() && result.node_names.size() > 1 &&
         !write.SuggestsRedirect() &&
         WasCutOff(result, write.node, write.invoked_at, write.ended_at);
}

std::string IndentLines(std::string_view lines) {
  std::string text;
  while (!lines.empty()) {
    const std::string_view line = lines.substr(0, lines.find('\n'));
    ConcatTo(&text, "  ", line, "\n");
    lines.remove_prefix(std::min(lines.size(), line.size() + 1));
  }
  return text;
}

std::string FormatExchange(std::string_view label, const Call& call) {
  constexpr size_t kMaxBytes = 400;
  return Concat("  ", label, ", at ", FormatSeconds(call.invoked_at - Time()), ":\n    ",
                call.client, " -> ", call.node, "  ",
                OneLine(call.request.ToMessageText(), kMaxBytes), "\n    ",
                call.reply ? call.replying_node : call.node, " -> ", call.client, "  ",
                call.reply ? OneLine(call.reply->ToMessageText(), kMaxBytes) : "no answer", "\n");
}

}  // namespace tidemark::workload
