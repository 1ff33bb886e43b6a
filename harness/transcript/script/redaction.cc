#include "harness/transcript/script/redaction.h"

#include <algorithm>
#include <utility>

#include "common/base/concat.h"
#include "harness/transcript/script/pattern.h"

namespace tidemark::transcript {

using json::Json;

absl::StatusOr<Redaction> ParseRedaction(std::string_view path, std::string_view pattern) {
  Redaction redaction{{}, std::string(pattern)};
  for (size_t begin = 0; begin <= path.size();) {
    const size_t end = std::min(path.find('.', begin), path.size());
    if (end == begin) {
      return absl::InvalidArgumentError(
          Concat("\"", path, "\" is not a path to a field: write \"body.uptime_ms\""));
    }
    redaction.path.emplace_back(path.substr(begin, end - begin));
    begin = end + 1;
  }
  if (!IsPattern(pattern) || !CaptureName(pattern).empty()) {
    return absl::InvalidArgumentError(Concat("\"", pattern, "\" is not a pattern for \"", path,
                                             "\": write \"<any>\", \"<1..50>\" or \"</n[0-9]/>\""));
  }
  if (absl::Status status = CheckPattern(pattern); !status.ok()) return status;
  return redaction;
}

Redactor::Redactor(const std::vector<Redaction>& redactions) : branches_(1) {
  for (const Redaction& redaction : redactions) {
    size_t branch = 0;
    for (const std::string& part : redaction.path) {
      branch = branches_[branch].next.try_emplace(part, branches_.size()).first->second;
      if (branch == branches_.size()) branches_.emplace_back();
    }
    branches_[branch].redaction = &redaction;
  }
}

Json Redactor::Apply(Json message, Paths* used) const {
  Descend(&message, {0}, used);
  return message;
}

// Redacts `value` recursively. `branches` are the trie nodes that match the path to `value`.
void Redactor::Descend(Json* value, const std::vector<size_t>& branches, Paths* used) const {
  const auto enter = [&](const std::string& key, Json* inner) {
    std::vector<size_t> further;
    for (const size_t branch : branches) {
      const std::map<std::string, size_t>& next = branches_[branch].next;
      if (next.contains("*")) further.push_back(next.at("*"));
      if (key != "*" && next.contains(key)) further.push_back(next.at(key));
    }
    if (!further.empty()) Descend(inner, further, used);
  };
  if (value->is_object()) {
    for (auto& [key, member] : value->mutable_members()) enter(key, &member);
  } else if (value->is_array()) {
    for (Json& item : value->mutable_items()) enter("*", &item);
  }
  const Redaction* last = nullptr;
  for (const size_t branch : branches) {
    const Redaction* const redaction = branches_[branch].redaction;
    if (redaction == nullptr) continue;
    if (used != nullptr) used->insert(redaction->path);
    if (last == nullptr || redaction > last) last = redaction;
  }
  if (last != nullptr) *value = Json::String(last->pattern);
}

Json Redacted(Json message, const std::vector<Redaction>& redactions) {
  return Redactor(redactions).Apply(std::move(message));
}

}  // namespace tidemark::transcript
