// Builds small histories for tests.
#ifndef TIDEMARK_HARNESS_CHECK_TESTING_HISTORY_BUILDER_H_
#define TIDEMARK_HARNESS_CHECK_TESTING_HISTORY_BUILDER_H_

#include <algorithm>
#include <ostream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "harness/check/history.h"
#include "harness/check/violation.h"

namespace tidemark::check {

inline void PrintTo(const Violation& violation, std::ostream* out) {
  *out << violation.check << ": " << violation.text;
}

// When an operation was invoked and when it returned.
struct Interval {
  int64_t invoked = 0;
  int64_t returned = kNever;
};

// Each call adds a successful operation and returns it, so that a test can change it. The key is
// "x" unless it is changed. The value "" stands for kMissing.
class HistoryBuilder {
 public:
  Operation& Add(Function function, uint32_t session, std::string_view value, Interval interval) {
    Operation op;
    op.session = session;
    op.function = function;
    op.outcome = interval.returned == kNever ? Outcome::kIndeterminate : Outcome::kOk;
    op.key = Intern("x");
    op.value = Intern(value);
    op.invoked = interval.invoked;
    op.returned = interval.returned;
    history_.Add(op);
    return history_.operations().back();
  }
  Operation& Write(uint32_t session, std::string_view value, Interval interval) {
    return Add(Function::kWrite, session, value, interval);
  }
  Operation& Read(uint32_t session, std::string_view value, Interval interval) {
    return Add(Function::kRead, session, value, interval);
  }
  Operation& RywRead(uint32_t session, std::string_view value, Interval interval) {
    return Add(Function::kRywRead, session, value, interval);
  }
  Operation& Delete(uint32_t session, Interval interval) {
    return Add(Function::kDelete, session, "", interval);
  }
  Operation& Cas(uint32_t session, std::string_view from, std::string_view to, Interval interval) {
    Operation& op = Add(Function::kCas, session, to, interval);
    op.from = Intern(from);
    return op;
  }
  Operation& Txn(uint32_t session, std::vector<TxnStep> steps, Interval interval) {
    const uint32_t txn = history_.AddTxn(std::move(steps));
    Operation& op = Add(Function::kTxn, session, "", interval);
    op.key = kMissing;
    op.txn_id = txn;
    return op;
  }

  TxnStep ReadStep(std::string_view key, std::string_view value) {
    return {TxnStep::Kind::kRead, Intern(key), Intern(value)};
  }
  TxnStep WriteStep(std::string_view key, std::string_view value) {
    return {TxnStep::Kind::kWrite, Intern(key), Intern(value)};
  }
  TxnStep AppendStep(std::string_view key, std::string_view value) {
    return {TxnStep::Kind::kAppend, Intern(key), Intern(value)};
  }

  TextId Intern(std::string_view text) { return text.empty() ? kMissing : history_.Intern(text); }
  // Sorts by invocation, so tests may add the operations of one session after those of another.
  History& Build() {
    std::ranges::stable_sort(history_.operations(), {}, &Operation::invoked);
    return history_;
  }

 private:
  History history_;
};

// Returns the names of the broken guarantees, each once, sorted by name.
inline std::vector<std::string> ViolatedGuarantees(const std::vector<Violation>& violations) {
  std::vector<std::string> names;
  for (const Violation& violation : violations) names.push_back(violation.check);
  std::ranges::sort(names);
  names.erase(std::ranges::unique(names).begin(), names.end());
  return names;
}

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_TESTING_HISTORY_BUILDER_H_
