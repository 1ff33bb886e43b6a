#include "harness/transcript/update/line_diff.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "cluster/envelope.h"
#include "common/base/concat.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/difference_text.h"
#include "harness/transcript/more_mismatches.h"

namespace tidemark::transcript {
namespace {

// A line without in_reply_to has no known partner. If one message takes its place, this function
// joins the two changes, so that the fields can be compared.
std::vector<Change> WithReplacements(const std::vector<Change>& changes) {
  std::vector<Change> joined;
  for (const Change& change : changes) {
    Change* const last = joined.empty() ? nullptr : &joined.back();
    const bool follows_removal =
        last != nullptr && !last->after && !change.before && last->line == change.line;
    const auto old = follows_removal ? cluster::ParseEnvelope(*last->before) : std::nullopt;
    if (old && !old->Integer("in_reply_to") && cluster::ParseEnvelope(*change.after)) {
      last->after = change.after;
      last->new_line = change.new_line;
    } else {
      joined.push_back(change);
    }
  }
  return joined;
}

}  // namespace

std::string ListChanges(std::string_view path, std::vector<Change> changes, bool is_written,
                        bool colour) {
  constexpr size_t kMaxLine = 300;
  changes = WithReplacements(changes);
  const std::vector<size_t> renumbered = Renumberings(changes);
  std::string text;
  for (size_t i = 0; i < changes.size(); ++i) {
    Change& change = changes[i];
    if (std::ranges::binary_search(renumbered, i)) continue;
    if (change.before && change.after) {
      if (is_written) change.line = change.new_line;
      text += DescribeChange(path, changes, {i}, colour);
    } else if (change.before) {
      ConcatTo(&text, "  ",
               Coloured(colour, "31",
                        Concat("-", change.line, "  ", Shortened(*change.before, kMaxLine))),
               "\n");
    } else if (change.after) {
      ConcatTo(&text, "  ",
               Coloured(colour, "32",
                        Concat("+", change.new_line, "  ", Shortened(*change.after, kMaxLine))),
               "\n");
    }
  }
  if (!renumbered.empty())
    ConcatTo(&text, "  ", renumbered.size(), " lines have only a new msg_id, and are not shown.\n");
  return text;
}

}  // namespace tidemark::transcript
