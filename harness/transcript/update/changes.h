// Splits the difference between two versions of a transcript into line changes, which the user can
// accept or refuse one by one.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_CHANGES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_CHANGES_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tidemark::transcript {

struct LineChange {
  // The 1-based old line that is replaced or removed. For an insertion, the old line that precedes
  // it, or 0 at the start of the file.
  size_t old_line = 0;
  std::optional<std::string> old_text;  // nullopt if a line is inserted
  std::optional<std::string> new_text;  // nullopt if a line is removed
  size_t new_line = 0;                  // 1-based line of `new_text` in the new version
};

// Returns the changes in line order. An old and a new line form one replacement if they have the
// same envelope (HasSameEnvelope), as two replies to one request do.
std::vector<LineChange> FindChanges(std::string_view before, std::string_view after);

// Translates line numbers from one version of a transcript to another. A deleted line gets the
// number of the nearest surviving line above it.
class LineNumberMap {
 public:
  LineNumberMap(std::string_view from, std::string_view to);
  int operator()(int line) const;

 private:
  std::map<size_t, size_t> new_line_by_old_ = {{0, 1}};
};

// Returns the indexes of the changes that alter only a msg_id, if there are at least two. Nodes
// number their messages, so one added request renumbers all later replies.
std::vector<size_t> FindMsgIdOnlyChanges(const std::vector<LineChange>& changes);

// Groups the indexes of `changes` for review. If several changes alter only a msg_id, they form the
// last group. Every other change is its own group.
std::vector<std::vector<size_t>> GroupChanges(const std::vector<LineChange>& changes);

// Returns whether this message or expected line is an error.
bool IsErrorReply(const std::optional<std::string>& line);

// Returns whether the new version expects more errors than the old one.
bool AddsError(const std::vector<LineChange>& changes);

// Returns `before` with these changes, which must be in the order of FindChanges.
std::string ApplyChanges(std::string_view before, const std::vector<LineChange>& changes);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_CHANGES_H_
