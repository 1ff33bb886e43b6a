#include "common/text/line_splitter.h"

#include <algorithm>

#include "common/base/assert.h"

namespace tidemark {
namespace {

// A buffer larger than this is freed after its line, because each of many connections may have a
// LineSplitter.
constexpr size_t kKeptBytes = size_t{1} << 10;

}  // namespace

void LineSplitter::set_max_bytes(size_t bytes) {
  if (limit_ == max_bytes_) limit_ = std::max(bytes, rest_.size());
  max_bytes_ = bytes;
}

std::optional<LineSplitter::Line> LineSplitter::Next(std::string_view* bytes) {
  Forget();
  const size_t end = bytes->find('\n');
  const std::string_view part = bytes->substr(0, end);
  bytes->remove_prefix(std::min(bytes->size(), part.size() + 1));
  if (end == std::string_view::npos) {
    Keep(part);
    return std::nullopt;
  }
  if (!within_line() && part.size() <= max_bytes_) return Line{part};
  Keep(part);
  return Finish();
}

std::optional<LineSplitter::Line> LineSplitter::Last() {
  Forget();
  if (!within_line()) return std::nullopt;
  return Finish();
}

void LineSplitter::Keep(std::string_view part) {
  if (limit_ == max_bytes_ && rest_.size() + part.size() > limit_) {
    const size_t room = limit_ - rest_.size();
    rest_.append(part.substr(0, room));
    part.remove_prefix(room);
    if (!too_long_ && limit_override_) limit_ = std::max(limit_, limit_override_(rest_));
  }
  TM_ASSERT(rest_.size() <= limit_);
  const size_t room = limit_ - rest_.size();
  too_long_ = too_long_ || part.size() > room;
  rest_.append(part.substr(0, room));
}

LineSplitter::Line LineSplitter::Finish() {
  TM_ASSERT(!finished_);
  finished_ = true;
  return {rest_, too_long_};
}

void LineSplitter::Forget() {
  if (!finished_) return;
  finished_ = false;
  too_long_ = false;
  limit_ = max_bytes_;
  rest_.clear();
  if (rest_.capacity() > kKeptBytes) rest_.shrink_to_fit();
}

}  // namespace tidemark
