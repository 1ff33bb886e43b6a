// Collects the violations that a checker finds, and describes only the first few of each kind.
#ifndef TIDEMARK_HARNESS_CHECK_FINDINGS_H_
#define TIDEMARK_HARNESS_CHECK_FINDINGS_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "harness/check/describe.h"
#include "harness/check/violation.h"

namespace tidemark::check {

class Findings {
 public:
  // For each guarantee, this many violations are described. One more line counts the others.
  static constexpr size_t kTold = 5;

  // `text` is a function that returns the Description, which names the wrong operation first. It is
  // only called when needed, since most findings in a broken history are only counted.
  template <typename MakeText>
  void Add(std::string_view check, const MakeText& text) {
    if (CountOne(check) <= kTold) told_.push_back(BlameFirst(check, text()));
  }

  bool empty() const { return told_.empty(); }
  std::vector<Violation> Take() &&;

 private:
  // Returns how many there are so far, including this one.
  size_t CountOne(std::string_view check);

  std::vector<Violation> told_;
  std::vector<std::pair<std::string, size_t>> counts_;
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FINDINGS_H_
