// The single changes between two versions of a transcript, each of which can be accepted or
// refused.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_CHANGES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_CHANGES_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tidemark::transcript {

struct Change {
  // The line of the old version, counted from 1, that is replaced or removed. If there is none, the
  // line after which the new one is inserted; 0: at the beginning.
  size_t line = 0;
  std::optional<std::string> before;  // nullopt if a line is inserted
  std::optional<std::string> after;   // nullopt if a line is removed
  size_t new_line = 0;                // of `after` in the new version, counted from 1
};

// Returns the changes in the order of the lines. A line counts as replaced by the answer to the
// same request or by another exit of the same node (SameExchange), and otherwise as removed.
std::vector<Change> FindChanges(std::string_view before, std::string_view after);

// Translates line numbers from one version of a transcript to another. A line that has no
// counterpart counts as the line above it.
class LineMap {
 public:
  LineMap(std::string_view from, std::string_view to);
  int operator()(int line) const;

 private:
  std::map<size_t, size_t> numbers_ = {{0, 1}};
};

// Returns the positions of the changes that replace nothing but a msg_id, if there are several. A
// node numbers its messages, so one more request changes the msg_id of all later replies.
std::vector<size_t> Renumberings(const std::vector<Change>& changes);

// Returns the positions of the changes in groups, each of which is shown and decided as one change.
// The Renumberings are the last group, and every other change is a group of its own.
std::vector<std::vector<size_t>> GroupChanges(const std::vector<Change>& changes);

// Returns whether this message or expected line is an error.
bool IsError(const std::optional<std::string>& line);

// Returns whether the new version expects more errors than the old one.
bool AddsError(const std::vector<Change>& changes);

// Returns `before` with these changes, which must be in the order of FindChanges.
std::string ApplyChanges(std::string_view before, const std::vector<Change>& changes);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_CHANGES_H_
