#include "node/server/link/released/read_window.h"

#include <algorithm>
#include <iterator>

namespace tidemark::server {
namespace {

constexpr size_t kReadWindowBytes = size_t{8} << 20;
// The window grows to at most this multiple of its initial size, because large replies may follow
// small ones at any time.
constexpr size_t kMaxWindowGrowth = 16;
constexpr size_t kFewestPlaces = 4;
constexpr Duration kStaysShrunkFor = Duration::Millis(1'000);

}  // namespace

bool ReadWindow::HasCapacity() const {
  const size_t size = std::min(initial_ + answers_, initial_ * kMaxWindowGrowth);
  return places() < std::min(size, shrunk_to_.value_or(size)) &&
         bytes_in_flight() < kReadWindowBytes;
}

bool ReadWindow::Admit(uint64_t number, size_t initial) {
  initial_ = initial;
  Remove(number);
  const bool admits =
      HasCapacity() && (shrunk_to_ || waiting_.empty() || number < *waiting_.begin());
  (admits ? in_flight_ : waiting_).insert(number);
  return admits;
}

void ReadWindow::Remove(uint64_t number) {
  in_flight_.erase(number);
  waiting_.erase(number);
}

void ReadWindow::Abandon(uint64_t number, Time until) {
  if (in_flight_.contains(number)) abandoned_[number] = until;
  Remove(number);
}

void ReadWindow::Answered(size_t bytes) {
  ++answers_;
  if (shrunk_to_) ++*shrunk_to_;
  NoteSize(bytes);
}

void ReadWindow::AnsweredLate(uint64_t number, size_t bytes, Time now) {
  if (abandoned_.erase(number) == 0) return;
  NoteSize(bytes);
  Shrink(now);
}

void ReadWindow::Expire(Time now) {
  while (!abandoned_.empty() && abandoned_.begin()->second <= now)
    Shrink(abandoned_.extract(abandoned_.begin()).mapped());
  if (now >= shrunk_until_) shrunk_to_.reset();
}

void ReadWindow::NoteSize(size_t bytes) {
  answer_bytes_ = std::max(bytes, answer_bytes_ - answer_bytes_ / 8);
}

// Shrinks the window to the slots in use, but not below kFewestPlaces, so that no other read gets
// the slot that was just freed.
void ReadWindow::Shrink(Time now) {
  shrunk_to_ = std::max(kFewestPlaces, std::min(places(), shrunk_to_.value_or(places())));
  shrunk_until_ = std::max(shrunk_until_, now + kStaysShrunkFor);
}

// Returns the next read to forward: normally the oldest, but the newest while the window is shrunk.
// This node will soon serve the oldest reads itself, so the leader's replies to them would come too
// late. Late replies would keep the window small.
std::optional<uint64_t> ReadWindow::TakeNext() {
  if (waiting_.empty() || !HasCapacity()) return std::nullopt;
  return waiting_.extract(shrunk_to_ ? std::prev(waiting_.end()) : waiting_.begin()).value();
}

}  // namespace tidemark::server
