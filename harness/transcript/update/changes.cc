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

std::vector<Json> Parsed(const Lines& lines, size_t begin, size_t end) {
  return ParseLines(Lines(lines.data() + begin, lines.data() + end));
}

// Returns the msg_id in the message's body, and sets that field to null. Returns null if there is
// none.
Json TakeMsgId(Json* message) {
  Json* const id = cluster::MutableMember(cluster::MutableMember(message, "body"), "msg_id");
  return id == nullptr ? Json() : std::exchange(*id, Json());
}

bool ChangesOnlyMsgId(const Change& change) {
  if (!change.before || !change.after) return false;
  std::vector<Json> both = Parsed({*change.before, *change.after}, 0, 2);
  const Json before = TakeMsgId(&both[0]), after = TakeMsgId(&both[1]);
  return before != after && both[0].Canonical() == both[1].Canonical();
}

class Finder {
 public:
  Finder(std::string_view before, std::string_view after)
      : before_(SplitLines(before)), after_(SplitLines(after)) {}

  std::vector<Change> Find() {
    size_t i = 0, j = 0;
    for (const auto& [same_before, same_after] : CommonLines(before_, after_)) {
      Gap(i, same_before, j, same_after);
      i = same_before + 1;
      j = same_after + 1;
    }
    Gap(i, before_.size(), j, after_.size());
    return std::move(changes_);
  }

 private:
  // Records the changes that turn the old lines [i, i_end) into the new lines [j, j_end).
  void Gap(size_t i, size_t i_end, size_t j, size_t j_end) {
    if (i == i_end && j == j_end) return;
    const std::vector<Json> olds = Parsed(before_, i, i_end), news = Parsed(after_, j, j_end);
    const auto replaces = [&](size_t one, size_t other) {
      const Json& old = olds[one];
      const bool is_message_or_exit = old.Find("src") != nullptr || old.Find("exit") != nullptr;
      return is_message_or_exit && SameExchange(old, news[other]);
    };
    const Pairs replaced = LongCommon(olds.size(), news.size(), replaces,
                                      [&] { return FindExchangeCandidates(olds, news); });
    size_t from = i, from_after = j;
    for (const auto& [one, other] : replaced) {
      RemoveAndInsert(from, i + one, from_after, j + other);
      from = i + one + 1;
      from_after = j + other + 1;
      changes_.push_back(
          {from, std::string(before_[from - 1]), std::string(after_[from_after - 1]), from_after});
    }
    RemoveAndInsert(from, i_end, from_after, j_end);
  }

  void RemoveAndInsert(size_t i, size_t i_end, size_t j, size_t j_end) {
    for (; i < i_end; ++i) changes_.push_back({i + 1, std::string(before_[i]), std::nullopt});
    for (; j < j_end; ++j) changes_.push_back({i_end, std::nullopt, std::string(after_[j]), j + 1});
  }

  const Lines before_;
  const Lines after_;
  std::vector<Change> changes_;
};

}  // namespace

std::vector<Change> FindChanges(std::string_view before, std::string_view after) {
  return Finder(before, after).Find();
}

LineMap::LineMap(std::string_view from, std::string_view to) {
  for (const auto& [old, now] : CommonLines(SplitLines(from), SplitLines(to)))
    numbers_[old + 1] = now + 1;
  for (const Change& change : FindChanges(from, to)) {
    if (change.before && change.after) numbers_[change.line] = change.new_line;
  }
}

int LineMap::operator()(int line) const {
  return static_cast<int>(std::prev(numbers_.upper_bound(std::max(line, 0)))->second);
}

std::vector<size_t> Renumberings(const std::vector<Change>& changes) {
  std::vector<size_t> found;
  for (size_t i = 0; i < changes.size(); ++i) {
    if (ChangesOnlyMsgId(changes[i])) found.push_back(i);
  }
  if (found.size() == 1) found.clear();
  return found;
}

std::vector<std::vector<size_t>> GroupChanges(const std::vector<Change>& changes) {
  std::vector<size_t> renumberings = Renumberings(changes);
  std::vector<std::vector<size_t>> groups;
  for (size_t i = 0; i < changes.size(); ++i) {
    if (!std::ranges::binary_search(renumberings, i)) groups.push_back({i});
  }
  if (!renumberings.empty()) groups.push_back(std::move(renumberings));
  return groups;
}

bool IsError(const std::optional<std::string>& line) {
  const auto message = line ? cluster::ParseEnvelope(*line) : std::nullopt;
  if (!message) return false;
  return message->type() == "error" || (message->type().empty() && message->Integer("code"));
}

bool AddsError(const std::vector<Change>& changes) {
  return std::ranges::count_if(changes, IsError, &Change::after) >
         std::ranges::count_if(changes, IsError, &Change::before);
}

std::string ApplyChanges(std::string_view before, const std::vector<Change>& changes) {
  const size_t lines = SplitLines(before).size();
  LineWriter writer(before);
  auto change = changes.begin();
  const auto insert_at = [&](size_t line) {
    for (; change != changes.end() && change->line == line && !change->before; ++change) {
      writer.Add(*change->after);
    }
  };
  insert_at(0);
  for (size_t line = 1; line <= lines; ++line) {
    if (change != changes.end() && change->line == line && change->before) {
      if (change->after) writer.Add(*change->after);
      ++change;
    } else {
      writer.Keep(line - 1);
    }
    insert_at(line);
  }
  return writer.Finish(EndsWithNewline(before));
}

}  // namespace tidemark::transcript
