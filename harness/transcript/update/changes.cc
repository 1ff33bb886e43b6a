#include "harness/transcript/update/changes.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "cluster/envelope.h"
#include "cluster/json_members.h"
#include "common/json/json.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/match.h"

namespace tidemark::transcript {
namespace {

using json::Json;

std::vector<Json> ParseLineRange(const Lines& lines, size_t begin, size_t end) {
  return ParseLinesAsJson(Lines(lines.data() + begin, lines.data() + end));
}

// Returns the msg_id in the message's body, and sets that field to null. Returns null if there is
// none.
Json TakeMsgId(Json* message) {
  Json* const id = cluster::MutableMember(cluster::MutableMember(message, "body"), "msg_id");
  return id == nullptr ? Json() : std::exchange(*id, Json());
}

bool ChangesOnlyMsgId(const LineChange& change) {
  if (!change.old_text || !change.new_text) return false;
  std::vector<Json> jsons = ParseLineRange({*change.old_text, *change.new_text}, 0, 2);
  const Json before = TakeMsgId(&jsons[0]), after = TakeMsgId(&jsons[1]);
  return before != after && jsons[0].Canonical() == jsons[1].Canonical();
}

class ChangeFinder {
 public:
  ChangeFinder(std::string_view before, std::string_view after)
      : old_lines_(SplitLines(before)), new_lines_(SplitLines(after)) {}

  std::vector<LineChange> Find() {
    size_t next_old = 0, next_new = 0;
    for (const auto& [old_index, new_index] : CommonLines(old_lines_, new_lines_)) {
      DiffRange(next_old, old_index, next_new, new_index);
      next_old = old_index + 1;
      next_new = new_index + 1;
    }
    DiffRange(next_old, old_lines_.size(), next_new, new_lines_.size());
    return std::move(changes_);
  }

 private:
  // Records the changes that turn the old lines [i, old_end) into the new lines [j, new_end).
  void DiffRange(size_t old_begin, size_t old_end, size_t new_begin, size_t new_end) {
    if (old_begin == old_end && new_begin == new_end) return;
    const std::vector<Json> old_jsons = ParseLineRange(old_lines_, old_begin, old_end),
                            new_jsons = ParseLineRange(new_lines_, new_begin, new_end);
    const auto can_replace = [&](size_t old_offset, size_t new_offset) {
      const Json& old = old_jsons[old_offset];
      const bool is_message_or_exit = old.Find("src") != nullptr || old.Find("exit") != nullptr;
      return is_message_or_exit && HasSameEnvelope(old, new_jsons[new_offset]);
    };
    const IndexPairs replaced_pairs =
        ApproximateLcs(old_jsons.size(), new_jsons.size(), can_replace,
                       [&] { return FindEnvelopeCandidates(old_jsons, new_jsons); });
    size_t next_old = old_begin, next_new = new_begin;
    for (const auto& [old_offset, new_offset] : replaced_pairs) {
      RemoveAndInsert(next_old, old_begin + old_offset, next_new, new_begin + new_offset);
      next_old = old_begin + old_offset + 1;
      next_new = new_begin + new_offset + 1;
      changes_.push_back({next_old, std::string(old_lines_[next_old - 1]),
                          std::string(new_lines_[next_new - 1]), next_new});
    }
    RemoveAndInsert(next_old, old_end, next_new, new_end);
  }

  void RemoveAndInsert(size_t old_index, size_t old_end, size_t new_index, size_t new_end) {
    for (; old_index < old_end; ++old_index) {
      changes_.push_back({old_index + 1, std::string(old_lines_[old_index]), std::nullopt});
    }
    for (; new_index < new_end; ++new_index) {
      changes_.push_back(
          {old_end, std::nullopt, std::string(new_lines_[new_index]), new_index + 1});
    }
  }

  const Lines old_lines_;
  const Lines new_lines_;
  std::vector<LineChange> changes_;
};

}  // namespace

std::vector<LineChange> FindChanges(std::string_view before, std::string_view after) {
  return ChangeFinder(before, after).Find();
}

LineNumberMap::LineNumberMap(std::string_view from, std::string_view to) {
  for (const auto& [old_index, new_index] : CommonLines(SplitLines(from), SplitLines(to))) {
    new_line_by_old_[old_index + 1] = new_index + 1;
  }
  for (const LineChange& change : FindChanges(from, to)) {
    if (change.old_text && change.new_text) new_line_by_old_[change.old_line] = change.new_line;
  }
}

int LineNumberMap::operator()(int line) const {
  return static_cast<int>(std::prev(new_line_by_old_.upper_bound(std::max(line, 0)))->second);
}

std::vector<size_t> FindMsgIdOnlyChanges(const std::vector<LineChange>& changes) {
  std::vector<size_t> change_indexes;
  for (size_t i = 0; i < changes.size(); ++i) {
    if (ChangesOnlyMsgId(changes[i])) change_indexes.push_back(i);
  }
  if (change_indexes.size() == 1) change_indexes.clear();
  return change_indexes;
}

std::vector<std::vector<size_t>> GroupChanges(const std::vector<LineChange>& changes) {
  std::vector<size_t> msg_id_changes = FindMsgIdOnlyChanges(changes);
  std::vector<std::vector<size_t>> groups;
  for (size_t i = 0; i < changes.size(); ++i) {
    if (!std::ranges::binary_search(msg_id_changes, i)) groups.push_back({i});
  }
  if (!msg_id_changes.empty()) groups.push_back(std::move(msg_id_changes));
  return groups;
}

bool IsErrorReply(const std::optional<std::string>& line) {
  const auto message = line ? cluster::ParseEnvelope(*line) : std::nullopt;
  if (!message) return false;
  return message->type() == "error" || (message->type().empty() && message->IntegerField("code"));
}

bool AddsError(const std::vector<LineChange>& changes) {
  return std::ranges::count_if(changes, IsErrorReply, &LineChange::new_text) >
         std::ranges::count_if(changes, IsErrorReply, &LineChange::old_text);
}

std::string ApplyChanges(std::string_view before, const std::vector<LineChange>& changes) {
  const size_t line_count = SplitLines(before).size();
  LineWriter writer(before);
  auto change = changes.begin();
  const auto insert_at = [&](size_t line) {
    for (; change != changes.end() && change->old_line == line && !change->old_text; ++change) {
      writer.AddLine(*change->new_text);
    }
  };
  insert_at(0);
  for (size_t line = 1; line <= line_count; ++line) {
    if (change != changes.end() && change->old_line == line && change->old_text) {
      if (change->new_text) writer.AddLine(*change->new_text);
      ++change;
    } else {
      writer.CopyOldLine(line - 1);
    }
    insert_at(line);
  }
  return writer.Finish(EndsWithNewline(before));
}

}  // namespace tidemark::transcript
