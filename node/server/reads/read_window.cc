#include "node/server/reads/read_window.h"

#include <algorithm>

namespace tidemark::server {
namespace {

constexpr size_t kReadWindowBytes = size_t{8} << 20;
// Large answers may follow small ones at any time, so the window does not grow without bound.
constexpr size_t kMaxWindowGrowth = 16;

}  // namespace

bool ReadWindow::HasRoom() const {
  return in_flight_.size() < std::min(initial_ + answers_, initial_ * kMaxWindowGrowth) &&
         bytes_in_flight() < kReadWindowBytes;
}

bool ReadWindow::Admit(uint64_t number, size_t initial) {
  initial_ = initial;
  Remove(number);
  const bool admits = HasRoom() && (waiting_.empty() || number < *waiting_.begin());
  (admits ? in_flight_ : waiting_).insert(number);
  return admits;
}

void ReadWindow::Remove(uint64_t number) {
  in_flight_.erase(number);
  waiting_.erase(number);
}

void ReadWindow::Answered(size_t bytes) {
  ++answers_;
  answer_bytes_ = std::max(bytes, answer_bytes_ - answer_bytes_ / 8);
}

std::optional<uint64_t> ReadWindow::TakeNext() {
  if (waiting_.empty() || !HasRoom()) return std::nullopt;
  return waiting_.extract(waiting_.begin()).value();
}

}  // namespace tidemark::server
