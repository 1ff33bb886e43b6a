#include "harness/transcript/recent_messages.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace tidemark::transcript {
namespace {

constexpr size_t kShown = 5;

}  // namespace

size_t Exchanges::Add(Exchange exchange, size_t oldest) {
  kept_.push_back(std::move(exchange));
  const size_t position = count() - 1;
  while (!keep_all_ && forgotten_ + kShown < std::min(oldest, position)) {
    kept_.pop_front();
    ++forgotten_;
  }
  return position;
}

std::vector<Exchange> Exchanges::Before(size_t position) const {
  std::vector<Exchange> before;
  for (size_t i = std::min(position, count()); i-- > forgotten_ && before.size() < kShown;) {
    const Exchange& exchange = kept_[i - forgotten_];
    if (exchange.kind != Exchange::Kind::kDirective) before.push_back(exchange);
  }
  std::reverse(before.begin(), before.end());
  return before;
}

std::vector<Exchange> Exchanges::TakeAll() {
  return {std::make_move_iterator(kept_.begin()), std::make_move_iterator(kept_.end())};
}

}  // namespace tidemark::transcript
