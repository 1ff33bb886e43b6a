#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "harness/check/describe.h"
#include "harness/check/findings.h"
#include "harness/check/operation.h"
#include "harness/check/sessions.h"
#include "harness/check/writes_by_value.h"

namespace tidemark::check {
namespace {

// The most recently invoked write to a key that a session has made or read. The session must not
// later read a value whose write returned before this write was invoked.
struct LatestWrite {
  int64_t invoked = INT64_MIN;
  uint32_t operation = 0;

  bool Raise(int64_t new_invoked, uint32_t new_operation) {
    if (std::tie(new_invoked, new_operation) <= std::tie(invoked, operation)) return false;
    *this = {new_invoked, new_operation};
    return true;
  }
};

struct KnownWrites {
  LatestWrite latest_written;  // the session's own latest acknowledged write or delete
  LatestWrite latest_read;     // the latest write that the session has read and must keep seeing
};

// Tracks the newest writes to a key that a session has made or read. Also keeps the past states,
// because a client that reads this session's write must see what this session had seen by then.
class SessionKnowledge {
 public:
  const KnownWrites& current() const { return current_; }
  void RecordWrite(int64_t invoked, uint32_t operation) {
    if (current_.latest_written.Raise(invoked, operation)) {
      past_states_.emplace_back(operation, current_);
    }
  }
  // Records that operation `reader` read the value that `operation` wrote.
  void RecordRead(uint32_t reader, int64_t invoked, uint32_t operation) {
    if (current_.latest_read.Raise(invoked, operation)) past_states_.emplace_back(reader, current_);
  }
  // Returns what the session knew when `operation` began.
  KnownWrites KnownBefore(uint32_t operation) const {
    auto after = std::ranges::lower_bound(past_states_, operation, {},
                                          [](const auto& step) { return step.first; });
    return after == past_states_.begin() ? KnownWrites() : std::prev(after)->second;
  }

 private:
  KnownWrites current_;
  // Each operation that changed `current_`, with the value of `current_` after it.
  std::vector<std::pair<uint32_t, KnownWrites>> past_states_;
};

// Records that a reader has seen the value that `session` wrote in `operation`.
struct ObservedWrite {
  uint64_t session = 0;
  uint32_t operation = 0;
};

class ValueChecker {
 public:
  explicit ValueChecker(const History& history)
      : history_(history), append_only_keys_(FindAppendOnlyKeys(history)), writes_(history) {}

  std::vector<Violation> Run() {
    const std::vector<Operation>& operations = history_.operations();
    for (uint32_t i = 0; i < operations.size(); ++i) CheckOperation(i, operations[i]);
    return std::move(findings_).TakeViolations();
  }

 private:
  void CheckOperation(uint32_t i, const Operation& op) {
    if (HasSteps(op)) {
      if (Succeeded(op) && op.txn_id != 0) CheckTxn(i, op);
      return;
    }
    if (!append_only_keys_.empty() && append_only_keys_.contains(op.key)) return;
    if (const std::optional<TextId> reported = ReportedValue(op)) {
      CheckRead(i, op, op.key, *reported);
    }
    if (IsUpdate(op) && Succeeded(op)) KnowledgeOf(op.session, op.key).RecordWrite(op.invoked, i);
  }

  void CheckTxn(uint32_t i, const Operation& op) {
    const Transaction& txn = history_.txn(op.txn_id - 1);
    for (const TxnStep& step : txn) {
      if (append_only_keys_.contains(step.key)) continue;
      // Skip a kRead step that found nothing: it cannot distinguish a missing key from null.
      const bool reveals_value = step.kind == TxnStep::Kind::kGet ||
                                 step.kind == TxnStep::Kind::kDelete ||
                                 (step.kind == TxnStep::Kind::kRead && step.value != kMissing);
      if (reveals_value && !WritesBefore(txn, step)) CheckRead(i, op, step.key, step.value);
    }
    for (const TxnStep& step : txn) {
      const bool changes_key = step.kind == TxnStep::Kind::kWrite ||
                               step.kind == TxnStep::Kind::kAdd ||
                               step.kind == TxnStep::Kind::kAppend ||
                               (step.kind == TxnStep::Kind::kDelete && step.value != kMissing);
      if (!changes_key || append_only_keys_.contains(step.key)) continue;
      KnowledgeOf(op.session, step.key).RecordWrite(op.invoked, i);
    }
  }
  // Returns whether the transaction itself writes the key before `step`.
  static bool WritesBefore(const Transaction& txn, const TxnStep& step) {
    if (step.kind == TxnStep::Kind::kGet) return false;
    for (const TxnStep* before = txn.data(); before != &step; ++before) {
      if (before->kind != TxnStep::Kind::kRead && before->key == step.key) return true;
    }
    return false;
  }

  void CheckRead(uint32_t i, const Operation& op, TextId key, TextId value) {
    const std::optional<WritesByValue::Sources> sources = writes_.SourcesOf(i, key, value);
    if (!sources) return;
    const bool found_key = !writes_.MeansMissing(key, value);
    if (found_key && sources->count == 0) {
      const std::optional<uint32_t> failed_write = writes_.FindFailedWrite(i, key, value);
      return failed_write ? ReportFailedWriteSeen(i, key, *failed_write)
                          : ReportInventedValue(i, key, value);
    }
    CheckFreshness(i, op, key, *sources, found_key);
    if (!found_key || sources->count > 1) return;
    writes_.MarkSeen(*sources, i);
    if (!op.carried) return;
    const uint32_t write = writes_.LastSource(*sources);
    KnowledgeOf(op.session, key).RecordRead(i, history_.operations()[write].invoked, write);
    RecordObservedWrite(op.session, write);
  }

  // Records that `session` read the value written by `operation`. The session's later reads must be
  // at least as new as what the writer had written or read by then.
  void RecordObservedWrite(uint64_t session, uint32_t operation) {
    const uint64_t writer = history_.operations()[operation].session;
    if (writer == session) return;
    std::vector<ObservedWrite>& observed_writes = observed_writes_by_session_[session];
    auto from_same_writer = std::ranges::find(observed_writes, writer, &ObservedWrite::session);
    if (from_same_writer == observed_writes.end()) {
      observed_writes.push_back({writer, operation});
    } else {
      from_same_writer->operation = std::max(from_same_writer->operation, operation);
    }
  }

  // Checks whether the session should have read a newer value than any of `sources` wrote.
  void CheckFreshness(uint32_t i, const Operation& op, TextId key, WritesByValue::Sources sources,
                      bool found_key) {
    const KnownWrites known_writes = KnowledgeOf(op.session, key).current();
    bool has_reported = false;
    const auto check_against = [&](std::string_view check, const LatestWrite& newer,
                                   const ObservedWrite* observed) {
      if (newer.invoked == INT64_MIN || !writes_.AllPrecede(sources, newer.operation)) return;
      has_reported = true;
      found_key ? ReportStaleRead(check, i, key, sources, newer.operation, observed)
                : ReportLostWrite(check, i, key, newer.operation, observed);
    };
    check_against("read-your-writes", known_writes.latest_written, nullptr);
    check_against("monotonic reads", known_writes.latest_read, nullptr);
    auto session_entry = observed_writes_by_session_.find(op.session);
    if (session_entry == observed_writes_by_session_.end()) return;
    for (const ObservedWrite& observed : session_entry->second) {
      if (has_reported) return;  // one finding for each read is enough
      auto writer_knowledge = knowledge_.find({observed.session, key});
      if (writer_knowledge == knowledge_.end()) continue;
      const KnownWrites known_to_writer = writer_knowledge->second.KnownBefore(observed.operation);
      check_against("monotonic writes", known_to_writer.latest_written, &observed);
      check_against("writes-follow-reads", known_to_writer.latest_read, &observed);
    }
  }

  void ReportInventedValue(uint32_t i, TextId key, TextId value) {
    findings_.Add("invented value", i, [&] {
      return Compose(Describe(history_, i), " read ", ValueText(history_, value), " of ",
                     KeyText(history_, key), ", which nobody had written yet",
                     history_.Text(value) == "null"
                         ? ". A read that found nothing is written without a value"
                         : "");
    });
  }
  void ReportFailedWriteSeen(uint32_t i, TextId key, uint32_t write) {
    findings_.Add("definite errors", i, [&] {
      return Compose(Describe(history_, i), " read of ", KeyText(history_, key), " what ",
                     Describe(history_, write), " wrote, although that was refused");
    });
  }
  void ReportStaleRead(std::string_view check, uint32_t i, TextId key,
                       WritesByValue::Sources sources, uint32_t newer_write,
                       const ObservedWrite* observed) {
    findings_.Add(check, i, [&] {
      const uint32_t write = writes_.LastSource(sources);
      return Compose(
          Describe(history_, i), " read of ", KeyText(history_, key), " what ",
          Describe(history_, write), " wrote, but the session ",
          DescribeHowKnown(newer_write, observed),
          HappensBefore(history_, write, newer_write) ? ", which began after that write had ended"
                                                      : ", which took effect after that write",
          sources.count > 1 ? ". The other writes of that value are too old as well" : "");
    });
  }
  void ReportLostWrite(std::string_view check, uint32_t i, TextId key, uint32_t known_write,
                       const ObservedWrite* observed) {
    findings_.Add(check, i, [&] {
      return Compose(Describe(history_, i), " found nothing at ", KeyText(history_, key),
                     ", but the session ", DescribeHowKnown(known_write, observed),
                     ", and no delete can have come after it");
    });
  }
  Description DescribeHowKnown(uint32_t known_write, const ObservedWrite* observed) const {
    if (observed == nullptr) return Compose("knew of ", Describe(history_, known_write));
    return Compose("had read what ", Describe(history_, observed->operation),
                   " wrote, whose session knew of ", Describe(history_, known_write));
  }

  SessionKnowledge& KnowledgeOf(uint64_t session, TextId key) { return knowledge_[{session, key}]; }

  const History& history_;
  const absl::flat_hash_set<TextId> append_only_keys_;
  WritesByValue writes_;
  // By session and key.
  absl::flat_hash_map<std::pair<uint64_t, TextId>, SessionKnowledge> knowledge_;
  absl::flat_hash_map<uint64_t, std::vector<ObservedWrite>> observed_writes_by_session_;
  Findings findings_;
};

}  // namespace

std::vector<Violation> CheckSessionValues(const History& history) {
  return ValueChecker(history).Run();
}

}  // namespace tidemark::check
