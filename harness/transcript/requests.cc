#include "harness/transcript/requests.h"

#include <algorithm>
#include <utility>

namespace tidemark::transcript {

size_t OpenRequests::Add(Request request) {
  const RequestName& name = request.name;
  asked_.insert(name);
  keys_.emplace(name.src, name.msg_id, name.dest, count_);
  by_node_[name.dest].push_back(count_);
  open_.emplace(count_, std::move(request));
  return count_++;
}

std::optional<size_t> OpenRequests::NumberOf(const RequestName& name) const {
  const auto key = keys_.lower_bound({name.src, name.msg_id, name.dest, 0});
  if (key == keys_.end() || open_.at(std::get<size_t>(*key)).name != name) return std::nullopt;
  return std::get<size_t>(*key);
}

std::optional<Request> OpenRequests::Remove(const RequestName& name) {
  const std::optional<size_t> number = NumberOf(name);
  if (!number) return std::nullopt;
  keys_.erase({name.src, name.msg_id, name.dest, *number});
  return std::move(open_.extract(*number).mapped());
}

std::optional<size_t> OpenRequests::Answer(const RequestName& name) {
  const std::optional<size_t> number = asked_.contains(name) ? NumberOf(name) : PassedOn(name);
  if (!number) return std::nullopt;
  const Request request = open_.at(*number);
  Remove(request.name);
  return request.lost ? std::nullopt : number;
}

std::optional<size_t> OpenRequests::PassedOn(const RequestName& name) const {
  size_t passed_on = count_;
  for (auto key = keys_.lower_bound({name.src, name.msg_id, "", 0}); key != keys_.end(); ++key) {
    const auto& [src, msg_id, dest, number] = *key;
    if (src != name.src || msg_id != name.msg_id) break;
    passed_on = std::min(passed_on, number);
  }
  return passed_on == count_ ? std::nullopt : std::optional(passed_on);
}

void OpenRequests::Lose(const std::string& node) {
  for (const size_t number : std::exchange(by_node_[node], {})) {
    if (const auto request = open_.find(number); request != open_.end())
      request->second.lost = true;
  }
}

bool OpenRequests::MayBeAnswered(size_t number) const {
  const auto request = open_.find(number);
  return request != open_.end() && !request->second.lost;
}

}  // namespace tidemark::transcript
