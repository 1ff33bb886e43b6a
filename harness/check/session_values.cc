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
struct Latest {
  int64_t invoked = INT64_MIN;
  uint32_t operation = 0;

  bool Raise(int64_t to, uint32_t by) {
    if (std::tie(to, by) <= std::tie(invoked, operation)) return false;
    *this = {to, by};
    return true;
  }
};

struct Known {
  Latest own;   // the session's own latest acknowledged write or delete
  Latest read;  // the latest write that the session has read and must keep seeing
};

// Tracks the newest writes to a key that a session has made or read. Also keeps the past states,
// because a client that reads this session's write must see what this session had seen by then.
class Knowledge {
 public:
  const Known& now() const { return now_; }
  void Write(int64_t invoked, uint32_t operation) {
    if (now_.own.Raise(invoked, operation)) past_.emplace_back(operation, now_);
  }
  // Records that operation `by` read the value that `operation` wrote.
  void Read(uint32_t by, int64_t invoked, uint32_t operation) {
    if (now_.read.Raise(invoked, operation)) past_.emplace_back(by, now_);
  }
  // Returns what the session knew when `operation` began.
  Known Before(uint32_t operation) const {
    auto after = std::lower_bound(past_.begin(), past_.end(), operation,
                                  [](const auto& step, uint32_t op) { return step.first < op; });
    return after == past_.begin() ? Known() : std::prev(after)->second;
  }

 private:
  Known now_;
  // Each operation that changed `now_`, with the value of `now_` after it.
  std::vector<std::pair<uint32_t, Known>> past_;
};

// Records that a reader has seen the value that `session` wrote in `operation`.
struct Heard {
  uint64_t session = 0;
  uint32_t operation = 0;
};

class ValueChecker {
 public:
  explicit ValueChecker(const History& history)
      : history_(history), append_only_(AppendOnlyKeys(history)), written_(history) {}

  std::vector<Violation> Run() {
    const std::vector<Operation>& operations = history_.operations();
    for (uint32_t i = 0; i < operations.size(); ++i) Take(i, operations[i]);
    return std::move(findings_).Take();
  }

 private:
  void Take(uint32_t i, const Operation& op) {
    if (HasSteps(op)) {
      if (Ok(op) && op.txn != 0) TakeTxn(i, op);
      return;
    }
    if (!append_only_.empty() && append_only_.contains(op.key)) return;
    if (const std::optional<TextId> reported = ReportedValue(op)) Read(i, op, op.key, *reported);
    if (IsUpdate(op) && Ok(op)) KnowledgeOf(op.session, op.key).Write(op.invoked, i);
  }

  void TakeTxn(uint32_t i, const Operation& op) {
    const Transaction& txn = history_.txn(op.txn - 1);
    for (const TxnStep& step : txn) {
      if (append_only_.contains(step.key)) continue;
      // Skip a kRead step that found nothing: it cannot distinguish a missing key from null.
      const bool tells = step.kind == TxnStep::Kind::kGet || step.kind == TxnStep::Kind::kDelete ||
                         (step.kind == TxnStep::Kind::kRead && step.value != kMissing);
      if (tells && !WritesBefore(txn, step)) Read(i, op, step.key, step.value);
    }
    for (const TxnStep& step : txn) {
      const bool writes = step.kind == TxnStep::Kind::kWrite || step.kind == TxnStep::Kind::kAdd ||
                          step.kind == TxnStep::Kind::kAppend ||
                          (step.kind == TxnStep::Kind::kDelete && step.value != kMissing);
      if (!writes || append_only_.contains(step.key)) continue;
      KnowledgeOf(op.session, step.key).Write(op.invoked, i);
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

  void Read(uint32_t i, const Operation& op, TextId key, TextId value) {
    const std::optional<Written::Sources> sources = written_.SourcesOf(i, key, value);
    if (!sources) return;
    const bool found = !written_.IsNothing(key, value);
    if (found && sources->count == 0) {
      const std::optional<uint32_t> failed = written_.FailedWrite(i, key, value);
      return failed ? NotFailed(i, key, *failed) : Invented(i, key, value);
    }
    JudgeAge(i, op, key, *sources, found);
    if (!found || sources->count > 1) return;
    written_.NoteSeen(*sources, i);
    if (!op.carried) return;
    const uint32_t write = written_.Last(*sources);
    KnowledgeOf(op.session, key).Read(i, history_.operations()[write].invoked, write);
    Hear(op.session, write);
  }

  // Records that `session` read the value written by `operation`. The session's later reads must be
  // at least as new as what the writer had written or read by then.
  void Hear(uint64_t session, uint32_t operation) {
    const uint64_t writer = history_.operations()[operation].session;
    if (writer == session) return;
    std::vector<Heard>& heard = heard_[session];
    auto found = std::find_if(heard.begin(), heard.end(),
                              [&](const Heard& one) { return one.session == writer; });
    if (found == heard.end()) {
      heard.push_back({writer, operation});
    } else {
      found->operation = std::max(found->operation, operation);
    }
  }

  // Checks whether the session should have read a newer value than any of `sources` wrote.
  void JudgeAge(uint32_t i, const Operation& op, TextId key, Written::Sources sources,
                bool found_key) {
    const Known known = KnowledgeOf(op.session, key).now();
    bool reported = false;
    const auto judge = [&](std::string_view check, const Latest& newer, const Heard* heard) {
      if (newer.invoked == INT64_MIN || !written_.AllPrecede(sources, newer.operation)) return;
      reported = true;
      found_key ? Stale(check, i, key, sources, newer.operation, heard)
                : Lost(check, i, key, newer.operation, heard);
    };
    judge("read-your-writes", known.own, nullptr);
    judge("monotonic reads", known.read, nullptr);
    auto found = heard_.find(op.session);
    if (found == heard_.end()) return;
    for (const Heard& heard : found->second) {
      if (reported) return;  // one finding for each read is enough
      auto of_writer = known_.find({heard.session, key});
      if (of_writer == known_.end()) continue;
      const Known then = of_writer->second.Before(heard.operation);
      judge("monotonic writes", then.own, &heard);
      judge("writes-follow-reads", then.read, &heard);
    }
  }

  void Invented(uint32_t i, TextId key, TextId value) {
    findings_.Add("invented value", i, [&] {
      return Compose(Describe(history_, i), " read ", ValueText(history_, value), " of ",
                     KeyText(history_, key), ", which nobody had written yet",
                     history_.Text(value) == "null"
                         ? ". A read that found nothing is written without a value"
                         : "");
    });
  }
  void NotFailed(uint32_t i, TextId key, uint32_t write) {
    findings_.Add("definite errors", i, [&] {
      return Compose(Describe(history_, i), " read of ", KeyText(history_, key), " what ",
                     Describe(history_, write), " wrote, although that was refused");
    });
  }
  void Stale(std::string_view check, uint32_t i, TextId key, Written::Sources sources,
             uint32_t newer, const Heard* heard) {
    findings_.Add(check, i, [&] {
      const uint32_t write = written_.Last(sources);
      return Compose(
          Describe(history_, i), " read of ", KeyText(history_, key), " what ",
          Describe(history_, write), " wrote, but the session ", HowKnown(newer, heard),
          Before(history_, write, newer) ? ", which began after that write had ended"
                                         : ", which took effect after that write",
          sources.count > 1 ? ". The other writes of that value are too old as well" : "");
    });
  }
  void Lost(std::string_view check, uint32_t i, TextId key, uint32_t known, const Heard* heard) {
    findings_.Add(check, i, [&] {
      return Compose(Describe(history_, i), " found nothing at ", KeyText(history_, key),
                     ", but the session ", HowKnown(known, heard),
                     ", and no delete can have come after it");
    });
  }
  Description HowKnown(uint32_t known, const Heard* heard) const {
    if (heard == nullptr) return Compose("knew of ", Describe(history_, known));
    return Compose("had read what ", Describe(history_, heard->operation),
                   " wrote, whose session knew of ", Describe(history_, known));
  }

  Knowledge& KnowledgeOf(uint64_t session, TextId key) { return known_[{session, key}]; }

  const History& history_;
  const absl::flat_hash_set<TextId> append_only_;
  Written written_;
  absl::flat_hash_map<std::pair<uint64_t, TextId>, Knowledge> known_;  // by session and key
  absl::flat_hash_map<uint64_t, std::vector<Heard>> heard_;
  Findings findings_;
};

}  // namespace

std::vector<Violation> CheckSessionValues(const History& history) {
  return ValueChecker(history).Run();
}

}  // namespace tidemark::check
