// Compares expected lines with what came while a transcript is played, and remembers its captures.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MATCH_COMPARER_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MATCH_COMPARER_H_

#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "harness/transcript/match/match.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// For each expected line (index in the script) those of its captures that had values before it.
// For each `roles`, the captures that it has set.
using KnownCaptures = std::map<size_t, Captures>;

class Comparer {
 public:
  Comparer(const Script& script, MatchMode mode) : script_(script), mode_(mode) {}

  // Compares a message with the expected line. If they match, captures take their values.
  bool Same(size_t line, const std::string& actual);
  // Returns the message for each of these lines (assign.h): one that matches, or else, if possible,
  // another answer to the same request.
  std::vector<size_t> PairUp(const std::vector<size_t>& lines,
                             const std::vector<std::string>& actual) const;

  // Takes the values of these lines' captures from messages that may replace the lines
  // (SameExchange).
  void Learn(const std::vector<size_t>& lines, const std::vector<std::string>& actual);
  // The same for a message that is known to answer the line's request.
  void LearnFromReply(size_t line, const std::string& reply);
  // Returns the node that `name` names, directly or as a capture. Errors: NotFound if that has no
  // value or no string.
  absl::StatusOr<std::string> NodeNamed(const std::string& name) const;

  void Bind(size_t line, const std::string& capture, const std::string& node) {
    const std::string name(CaptureName(capture));
    known_[line][name] = captures_[name] = json::Json::String(node);
  }
  const Captures& captures() const { return captures_; }
  KnownCaptures TakeKnown() { return std::move(known_); }

 private:
  const json::Json& JsonOf(size_t line) const;
  // Returns the lines with the values of their captures.
  std::vector<json::Json> JsonsOf(const std::vector<size_t>& lines) const;
  bool Compare(size_t line, const std::string& actual, Captures* captures) const;

  const Script& script_;
  const MatchMode mode_;
  Captures captures_;
  KnownCaptures known_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_COMPARER_H_
