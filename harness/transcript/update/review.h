// Shows pending changes, and asks for a decision about each.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_REVIEW_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_REVIEW_H_

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "harness/transcript/update/pending_update.h"

namespace tidemark::transcript {

struct View {
  bool colour = false;
  size_t columns = 80;
};

// Describes a transcript's pending changes, each with its request, followed by the warnings. If the
// transcript has changed since, returns only a message that says so.
std::string DescribePending(const Pending& pending, const View& view);

// Returns the next key that the user presses; 'q' if there will be none.
using NextKey = std::function<char()>;
using Print = std::function<void(const std::string& text)>;

struct Reviewed {
  size_t accepted = 0;
  size_t refused = 0;
  size_t left = 0;      // groups of changes that are still pending
  bool failed = false;  // true if changes could not be applied; the error was printed
};

// Asks about each change, one after the other. Decisions about a transcript are carried out when
// its last change is decided, or when the user ends the review. A stale read cannot be accepted.
Reviewed Review(const std::vector<Pending>& all, const View& view, const NextKey& next_key,
                const Print& print);

// Makes the same decision about all changes. Accepts none of a transcript whose warnings would stop
// an update.
Reviewed DecideAll(const std::vector<Pending>& all, Decision decision, const Print& print,
                   bool accept_weaker = false);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_REVIEW_H_
