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

Redactor::Redactor(const std::vector<Redaction>& redactions) : trie_(1) {
  for (const Redaction& redaction : redactions) {
    size_t trie_node = 0;
    for (const std::string& part : redaction.path) {
      trie_node = trie_[trie_node].children.try_emplace(part, trie_.size()).first->second;
      if (trie_node == trie_.size()) trie_.emplace_back();
    }
    trie_[trie_node].redaction = &redaction;
  }
}

Json Redactor::Apply(Json message, Paths* matched_paths) const {
  RedactRecursively(&message, {0}, matched_paths);
  return message;
}

// Redacts `value` recursively. `trie_nodes` are the trie nodes that match the path to `value`.
void Redactor::RedactRecursively(Json* value, const std::vector<size_t>& trie_nodes,
                                 Paths* matched_paths) const {
  const auto visit_child = [&](const std::string& key, Json* child) {
    std::vector<size_t> matching_children;
    for (const size_t trie_node : trie_nodes) {
      const std::map<std::string, size_t>& children = trie_[trie_node].children;
      if (children.contains("*")) matching_children.push_back(children.at("*"));
      if (key != "*" && children.contains(key)) matching_children.push_back(children.at(key));
    }
    if (!matching_children.empty()) RedactRecursively(child, matching_children, matched_paths);
  };
  if (value->is_object()) {
    for (auto& [key, member] : value->mutable_members()) visit_child(key, &member);
  } else if (value->is_array()) {
    for (Json& item : value->mutable_items()) visit_child("*", &item);
  }
  const Redaction* last_redaction = nullptr;
  for (const size_t trie_node : trie_nodes) {
    const Redaction* const redaction = trie_[trie_node].redaction;
    if (redaction == nullptr) continue;
    if (matched_paths != nullptr) matched_paths->insert(redaction->path);
    if (last_redaction == nullptr || redaction > last_redaction) last_redaction = redaction;
  }
  if (last_redaction != nullptr) *value = Json::String(last_redaction->pattern);
}

Json RedactMessage(Json message, const std::vector<Redaction>& redactions) {
  return Redactor(redactions).Apply(std::move(message));
}

}  // namespace tidemark::transcript
