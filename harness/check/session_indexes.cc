#include <cstddef>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "harness/check/describe.h"
#include "harness/check/findings.h"
#include "harness/check/operation.h"
#include "harness/check/sessions.h"

namespace tidemark::check {
namespace {

// The highest log index among a session's reads or writes, and the operation that reported it.
struct HighestIndex {
  uint64_t index = 0;
  size_t operation = 0;

  void Raise(uint64_t new_index, size_t new_operation) {
    if (new_index > index) *this = {new_index, new_operation};
  }
};

struct SessionIndexes {
  HighestIndex highest_write;  // the highest index of an acknowledged write
  HighestIndex highest_read;   // the highest index of a read that the session remembers
};

class IndexChecker {
 public:
  explicit IndexChecker(const History& history) : history_(history) {}

  std::vector<Violation> Run() {
    const std::vector<Operation>& operations = history_.operations();
    for (size_t i = 0; i < operations.size(); ++i) {
      const Operation& op = operations[i];
      if (!HasIndex(op)) continue;
      if (ShowsState(history_, op) || ChangedNothing(history_, op)) {
        CheckRead(i, op);
      } else if (IsUpdate(op) && Succeeded(op)) {
        CheckWrite(i, op);
      }
    }
    return std::move(findings_).TakeViolations();
  }

 private:
  void CheckRead(size_t i, const Operation& op) {
    SessionIndexes& session = sessions_[op.session];
    if (op.index < session.highest_write.index) {
      ReportOutOfOrder("read-your-writes", i, session.highest_write, "write");
    }
    if (op.index < op.min_index) ReportReadBelowMinIndex(i, op);
    if (op.index < session.highest_read.index) {
      ReportOutOfOrder("monotonic reads", i, session.highest_read, "read");
    }
    if (op.carried) session.highest_read.Raise(op.index, i);
  }

  void CheckWrite(size_t i, const Operation& op) {
    SessionIndexes& session = sessions_[op.session];
    if (op.index <= session.highest_write.index) {
      ReportOutOfOrder("monotonic writes", i, session.highest_write, "write");
    }
    if (op.index <= session.highest_read.index) {
      ReportOutOfOrder("writes-follow-reads", i, session.highest_read, "read");
    }
    if (op.min_index != 0 && op.index <= op.min_index) ReportWriteBelowMinIndex(i, op);
    session.highest_write.Raise(op.index, i);
  }

  void ReportOutOfOrder(std::string_view check, size_t i, const HighestIndex& earlier,
                        std::string_view earlier_kind) {
    findings_.Add(check, i, [&] {
      return Compose(Describe(history_, i), " has index ", history_.operations()[i].index,
                     ", but an earlier ", earlier_kind, " of the session has index ", earlier.index,
                     ": ", Describe(history_, earlier.operation));
    });
  }
  void ReportReadBelowMinIndex(size_t i, const Operation& op) {
    findings_.Add("read-your-writes", i, [&] {
      return Compose(Describe(history_, i), " asked for index ", op.min_index,
                     " or later and was answered from index ", op.index);
    });
  }
  void ReportWriteBelowMinIndex(size_t i, const Operation& op) {
    findings_.Add("writes-follow-reads", i, [&] {
      return Compose(Describe(history_, i), " carried index ", op.min_index,
                     ", but was written at index ", op.index);
    });
  }

  const History& history_;
  absl::flat_hash_map<uint64_t, SessionIndexes> sessions_;
  Findings findings_;
};

}  // namespace

std::vector<Violation> CheckSessionIndexes(const History& history) {
  return IndexChecker(history).Run();
}

}  // namespace tidemark::check
