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
struct Highest {
  uint64_t index = 0;
  size_t operation = 0;

  void Raise(uint64_t to, size_t by) {
    if (to > index) *this = {to, by};
  }
};

struct Session {
  Highest write;  // the highest index of an acknowledged write
  Highest read;   // the highest index of a read that the session remembers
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
        Read(i, op);
      } else if (IsUpdate(op) && Ok(op)) {
        Write(i, op);
      }
    }
    return std::move(findings_).Take();
  }

 private:
  void Read(size_t i, const Operation& op) {
    Session& session = sessions_[op.session];
    if (op.index < session.write.index) Report("read-your-writes", i, session.write, "write");
    if (op.index < op.need) ReportNeed(i, op);
    if (op.index < session.read.index) Report("monotonic reads", i, session.read, "read");
    if (op.carried) session.read.Raise(op.index, i);
  }

  void Write(size_t i, const Operation& op) {
    Session& session = sessions_[op.session];
    if (op.index <= session.write.index) {
      Report("monotonic writes", i, session.write, "write");
    }
    if (op.index <= session.read.index) {
      Report("writes-follow-reads", i, session.read, "read");
    }
    if (op.need != 0 && op.index <= op.need) ReportEarly(i, op);
    session.write.Raise(op.index, i);
  }

  void Report(std::string_view check, size_t i, const Highest& before, std::string_view what) {
    findings_.Add(check, i, [&] {
      return Compose(Describe(history_, i), " has index ", history_.operations()[i].index,
                     ", but an earlier ", what, " of the session has index ", before.index, ": ",
                     Describe(history_, before.operation));
    });
  }
  void ReportNeed(size_t i, const Operation& op) {
    findings_.Add("read-your-writes", i, [&] {
      return Compose(Describe(history_, i), " asked for index ", op.need,
                     " or later and was answered from index ", op.index);
    });
  }
  void ReportEarly(size_t i, const Operation& op) {
    findings_.Add("writes-follow-reads", i, [&] {
      return Compose(Describe(history_, i), " carried index ", op.need,
                     ", but was written at index ", op.index);
    });
  }

  const History& history_;
  absl::flat_hash_map<uint64_t, Session> sessions_;
  Findings findings_;
};

}  // namespace

std::vector<Violation> CheckSessionIndexes(const History& history) {
  return IndexChecker(history).Run();
}

}  // namespace tidemark::check
