// Shows pending changes, and asks for a decision about each.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_REVIEW_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_REVIEW_H_

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "harness/transcript/update/pending_update.h"

namespace tidemark::transcript {

struct DisplayOptions {
  bool uses_colour = false;
  size_t columns = 80;
};

// Describes a transcript's pending changes, each with its request, followed by the warnings. If the
// transcript has changed since, returns only a message that says so.
std::string DescribePendingUpdate(const PendingUpdate& pending, const DisplayOptions& display);

// Returns the next key that the user presses; 'q' if there will be none.
using ReadKeyFn = std::function<char()>;
using PrintFn = std::function<void(const std::string& text)>;

struct ReviewSummary {
  size_t accepted_count = 0;
  size_t refused_count = 0;
  size_t pending_count = 0;  // in groups of changes
  bool has_failed = false;   // true if changes could not be applied; the error was printed
};

// Asks about each change, one after the other. Decisions about a transcript are carried out when
// its last change is decided, or when the user ends the review. A stale read cannot be accepted.
ReviewSummary ReviewInteractively(const std::vector<PendingUpdate>& updates,
                                  const DisplayOptions& display, const ReadKeyFn& read_key,
                                  const PrintFn& print);

// Makes the same decision about all changes. Accepts none of a transcript whose warnings would stop
// an update.
ReviewSummary DecideAll(const std::vector<PendingUpdate>& updates, Decision decision,
                        const PrintFn& print, bool accept_weaker = false);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_REVIEW_H_
