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
  static constexpr size_t kTold = 5;

  // Records that operation `wrong` violates the guarantee `check`. `text` returns the Description,
  // which must mention `wrong` first. `text` is called lazily, since most findings in a broken
  // history are only counted.
  template <typename MakeText>
  void Add(std::string_view check, size_t wrong, const MakeText& text) {
    if (CountOne(check, wrong) <= kTold) reported_.push_back(BlameFirst(check, text()));
  }

  bool empty() const { return reported_.empty(); }
  std::vector<Violation> Take() &&;

 private:
  // Records one violation of `check`, and returns how many violations of `check` there are so far.
  size_t CountOne(std::string_view check, size_t wrong);

  std::vector<Violation> reported_;
  // The offending operations, by guarantee.
  std::vector<std::pair<std::string, std::vector<size_t>>> wrong_;
};

// Appends an "and N more like these" entry to `*violations`. N counts the operations in `wrong`
// that are not yet reported there as violating `check`. Appends nothing if N is 0.
void CountUntold(const std::string& check, std::set<size_t> wrong,
                 std::vector<Violation>* violations);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FINDINGS_H_
