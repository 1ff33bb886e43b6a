#include "harness/transcript/requests.h"

#include <algorithm>
#include <utility>

namespace tidemark::transcript {

size_t PendingRequests::Add(SentRequest request) {
  const RequestId& id = request.id;
  sent_ids_.insert(id);
  lookup_keys_.emplace(id.src, id.msg_id, id.dest, total_count_);
  numbers_by_node_[id.dest].push_back(total_count_);
  pending_.emplace(total_count_, std::move(request));
  return total_count_++;
}

std::optional<size_t> PendingRequests::FindNumber(const RequestId& id) const {
  const auto key = lookup_keys_.lower_bound({id.src, id.msg_id, id.dest, 0});
  if (key == lookup_keys_.end() || pending_.at(std::get<size_t>(*key)).id != id) {
    return std::nullopt;
  }
  return std::get<size_t>(*key);
}

std::optional<SentRequest> PendingRequests::Remove(const RequestId& id) {
  const std::optional<size_t> number = FindNumber(id);
  if (!number) return std::nullopt;
  lookup_keys_.erase({id.src, id.msg_id, id.dest, *number});
  return std::move(pending_.extract(*number).mapped());
}

std::optional<size_t> PendingRequests::RemoveAnswered(const RequestId& id) {
  const std::optional<size_t> number = sent_ids_.contains(id) ? FindNumber(id) : FindForwarded(id);
  if (!number) return std::nullopt;
  const SentRequest request = pending_.at(*number);
  Remove(request.id);
  return request.is_lost ? std::nullopt : number;
}

std::optional<size_t> PendingRequests::FindForwarded(const RequestId& id) const {
  size_t oldest = total_count_;
  for (auto key = lookup_keys_.lower_bound({id.src, id.msg_id, "", 0}); key != lookup_keys_.end();
       ++key) {
    const auto& [src, msg_id, dest, number] = *key;
    if (src != id.src || msg_id != id.msg_id) break;
    oldest = std::min(oldest, number);
  }
  return oldest == total_count_ ? std::nullopt : std::optional(oldest);
}

void PendingRequests::MarkLost(const std::string& node) {
  for (const size_t number : std::exchange(numbers_by_node_[node], {})) {
    if (const auto request = pending_.find(number); request != pending_.end()) {
      request->second.is_lost = true;
    }
  }
}

bool PendingRequests::MayBeAnswered(size_t number) const {
  const auto request = pending_.find(number);
  return request != pending_.end() && !request->second.is_lost;
}

}  // namespace tidemark::transcript
