#include "harness/check/history.h"

#include <utility>

#include "absl/strings/string_view.h"

namespace tidemark::check {

History::History() { Clear(); }

TextId History::Intern(std::string_view text) {
  const absl::string_view lookup_key(text.data(), text.size());
  auto found = ids_by_text_.find(lookup_key);
  if (found != ids_by_text_.end()) return found->second;
  const TextId id = static_cast<TextId>(texts_.size());
  texts_.emplace_back(text);
  ids_by_text_.emplace(texts_.back(), id);
  return id;
}

uint32_t History::AddTxn(Transaction transaction) {
  transactions_.push_back(std::move(transaction));
  return static_cast<uint32_t>(transactions_.size());
}

OperationDetails* History::MutableDetails(Operation* operation) {
  if (operation->details_id == 0) {
    operation->details_id = static_cast<uint32_t>(details_.size());
    details_.emplace_back();
  }
  return &details_[operation->details_id];
}

void History::Clear() {
  ids_by_text_.clear();
  texts_.assign(1, "");
  operations_.clear();
  transactions_.clear();
  details_.assign(1, {});
  skipped_event_counts_.clear();
}

}  // namespace tidemark::check
