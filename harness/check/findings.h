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
  // For each guarantee, this many violations are described. One more line counts the other wrong
  // operations.
  static constexpr size_t kTold = 5;

  // `text` is a function that returns the Description, which names the `wrong` operation first. It
  // is only called when needed, since most findings in a broken history are only counted.
  template <typename MakeText>
  void Add(std::string_view check, size_t wrong, const MakeText& text) {
    if (CountOne(check, wrong) <= kTold) told_.push_back(BlameFirst(check, text()));
  }

  bool empty() const { return told_.empty(); }
  std::vector<Violation> Take() &&;

 private:
  // Returns how many there are so far, including this one.
  size_t CountOne(std::string_view check, size_t wrong);

  std::vector<Violation> told_;
  std::vector<std::pair<std::string, std::vector<size_t>>> wrong_;  // by guarantee
};

// Adds a line that counts those of the `wrong` operations that `*violations` does not blame for
// `check` yet, unless there are none.
void CountUntold(const std::string& check, std::set<size_t> wrong,
                 std::vector<Violation>* violations);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FINDINGS_H_
