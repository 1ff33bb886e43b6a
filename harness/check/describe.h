// Describes operations in words.
#ifndef TIDEMARK_HARNESS_CHECK_DESCRIBE_H_
#define TIDEMARK_HARNESS_CHECK_DESCRIBE_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/concat.h"
#include "harness/check/history.h"
#include "harness/check/violation.h"

namespace tidemark::check {

// Returns the request's name: "read", "ryw_read", and so on.
std::string_view FunctionName(Function function);
// Returns "ok", "failed" or "indeterminate".
std::string_view OutcomeName(Outcome outcome);

// Returns the value's text, shortened if it is long; "nothing" for kMissing.
std::string ValueText(const History& history, TextId value);

// Returns the key for a message, such as "key x"; "the register" for kMissing.
std::string KeyText(const History& history, TextId key);

// Returns the request and its answer, for example `read "x" -> 1 at n2`.
std::string OperationText(const History& history, size_t operation);

// A message, and the numbers of the operations that it mentions, in order and without duplicates.
struct Description {
  void Append(const Description& other);
  void Append(const auto& piece) { AppendPiece(piece, &text); }

  std::string text;
  std::vector<size_t> operations;
};

// Concatenates `pieces`. A piece may be a Description, whose mentioned operations are kept.
Description Compose(const auto&... pieces) {
  Description description;
  (description.Append(pieces), ...);
  return description;
}

// Returns the operation with its number, for example `#4 (session 2: write 5 = 17; ok, index 12,
// time 100 to 140)`.
Description Describe(const History& history, size_t operation);

// Returns a violation of the guarantee `check`, whose offending operation is the first one
// mentioned in `description`.
Violation MakeViolation(std::string_view check, Description description);

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_DESCRIBE_H_
