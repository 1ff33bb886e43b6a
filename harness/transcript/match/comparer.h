// Compares expected lines with received messages, and stores the values of captures (variables such
// as $term).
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

// Maps a script line's index to $capture values: for an expected line, the values known before it
// was compared; for a `roles` directive, the values that it set.
using CapturesByLine = std::map<size_t, Captures>;

class LineComparer {
 public:
  LineComparer(const Script& script, MatchMode mode) : script_(script), mode_(mode) {}

  // Returns whether `actual` matches the expected line. On a match, binds the line's unset
  // $captures.
  bool MatchAndBind(size_t line, const std::string& actual);
  // Returns an index into `actual`, or kNoPartner, for each line. Prefers a matching message, then
  // another reply to the same request, then any unused message.
  std::vector<size_t> MatchLinesToMessages(const std::vector<size_t>& lines,
                                           const std::vector<std::string>& actual) const;

  // Binds the unset $captures of `lines` from messages with the same envelope (HasSameEnvelope),
  // even if they do not match fully.
  void LearnCaptures(const std::vector<size_t>& lines, const std::vector<std::string>& actual);
  // Binds the line's unset $captures from `reply`, which is known to answer the line's request.
  void LearnCapturesFromReply(size_t line, const std::string& reply);
  // Resolves `name`, which is a node name or a capture such as $L. Returns NotFound if the
  // capture is unset or is not a string.
  absl::StatusOr<std::string> ResolveNodeName(const std::string& name) const;

  void BindRole(size_t line, const std::string& capture, const std::string& node) {
    const std::string name(CaptureName(capture));
    captures_by_line_[line][name] = captures_[name] = json::Json::String(node);
  }
  const Captures& captures() const { return captures_; }
  CapturesByLine TakeCapturesByLine() { return std::move(captures_by_line_); }

 private:
  const json::Json& JsonOf(size_t line) const;
  // Returns the lines as JSON, with known $captures replaced by their values.
  std::vector<json::Json> SubstitutedJsonsOf(const std::vector<size_t>& lines) const;
  bool LineMatches(size_t line, const std::string& actual, Captures* captures) const;

  const Script& script_;
  const MatchMode mode_;
  Captures captures_;
  CapturesByLine captures_by_line_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_COMPARER_H_
