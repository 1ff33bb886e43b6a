// Shows pending changes, and asks for a decision about each.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_REVIEW_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_REVIEW_H_

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "harness/transcript/update/pending.h"

namespace tidemark::transcript {

struct View {
  bool colour = false;
  size_t columns = 80;
};

// Returns all changes of one transcript as text: what differs, and which request was answered. The
// warnings follow. If they no longer fit the transcript, the text says only that.
std::string DescribePending(const Pending& pending, const View& view);

// Returns the next key that the user presses; 'q' if there will be none.
using NextKey = std::function<char()>;
using Print = std::function<void(const std::string& text)>;

struct Reviewed {
  size_t accepted = 0;
  size_t refused = 0;
  size_t left = 0;      // still pending
  bool failed = false;  // a decision could not be carried out; this was printed
};

// Asks about each change, one after the other. Decisions about a transcript are carried out when
// its last change is decided, or when the user ends the review.
Reviewed Review(const std::vector<Pending>& all, const View& view, const NextKey& next_key,
                const Print& print);

// Makes the same decision about all changes.
Reviewed DecideAll(const std::vector<Pending>& all, Decision decision, const Print& print);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_REVIEW_H_
