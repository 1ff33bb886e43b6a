// Collects the violations that a checker finds, and describes only the first few of each kind.
#ifndef TIDEMARK_HARNESS_CHECK_FINDINGS_H_
#define TIDEMARK_HARNESS_CHECK_FINDINGS_H_

#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "harness/check/describe.h"
#include "harness/check/violation.h"

namespace tidemark::check {

class Findings {
 public:
  // The maximum number of violations described in full per guarantee. One extra line counts the
  // rest.
  static constexpr size_t kMaxDescribed = 5;

  // Records that operation `offender` violates the guarantee `check`. `make_description` returns
  // the Description, which must mention `offender` first. `make_description` is called lazily,
  // since most findings in a broken history are only counted.
  template <typename MakeDescription>
  void Add(std::string_view check, size_t offender, const MakeDescription& make_description) {
    if (RecordViolation(check, offender) <= kMaxDescribed) {
      described_violations_.push_back(MakeViolation(check, make_description()));
    }
  }

  bool empty() const { return described_violations_.empty(); }
  std::vector<Violation> TakeViolations() &&;

 private:
  // Records one violation of `check`, and returns how many violations of `check` there are so far.
  size_t RecordViolation(std::string_view check, size_t offender);

  std::vector<Violation> described_violations_;
  // The offending operations, by guarantee.
  std::vector<std::pair<std::string, std::vector<size_t>>> offenders_by_check_;
};

// Appends an "and N more like these" entry to `*violations`. N counts the operations in `offenders`
// that are not yet reported there as violating `check`. Appends nothing if N is 0.
void AppendOmittedCount(const std::string& check, std::set<size_t> offenders,
                        std::vector<Violation>* violations);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FINDINGS_H_
