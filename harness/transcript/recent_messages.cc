#include "harness/transcript/recent_messages.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace tidemark::transcript {
namespace {

constexpr size_t kContextMessages = 5;

}  // namespace

size_t RecentMessages::Add(TranscriptMessage message, size_t oldest_needed) {
  messages_.push_back(std::move(message));
  const size_t position = total_count() - 1;
  while (!keeps_all_ && dropped_count_ + kContextMessages < std::min(oldest_needed, position)) {
    messages_.pop_front();
    ++dropped_count_;
  }
  return position;
}

std::vector<TranscriptMessage> RecentMessages::MessagesBefore(size_t position) const {
  std::vector<TranscriptMessage> preceding_messages;
  for (size_t i = std::min(position, total_count());
       i-- > dropped_count_ && preceding_messages.size() < kContextMessages;) {
    const TranscriptMessage& message = messages_[i - dropped_count_];
    if (message.kind != TranscriptMessage::Kind::kDirective) preceding_messages.push_back(message);
  }
  std::ranges::reverse(preceding_messages);
  return preceding_messages;
}

std::vector<TranscriptMessage> RecentMessages::TakeAll() {
  return {std::make_move_iterator(messages_.begin()), std::make_move_iterator(messages_.end())};
}

}  // namespace tidemark::transcript
