#include "harness/check/exhaustive.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <tuple>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "harness/check/digest.h"
#include "harness/check/operation.h"
#include "harness/check/state.h"
#include "harness/check/versions/key_log.h"
#include "harness/check/versions/listings.h"

namespace tidemark::check {
namespace {

constexpr int64_t kSetupStepsPerOperation = 5;

struct Subhistory {
  std::vector<uint32_t> operations;
  std::optional<TextId> only_key = {};  // if set, what they do with other keys is left out
  std::vector<TextId> all_keys = {};    // otherwise, the keys that a scan may have to list
};

// What an operation does with one key.
struct KeyAccess {
  std::vector<TxnStep> steps;
  std::vector<uint64_t> versions;  // what it must find: 0 for no key, kAnyIndex for any version
};

std::map<TextId, KeyAccess> AccessesOf(const History& history, const Operation& op) {
  std::map<TextId, KeyAccess> accesses;
  const OperationDetails& details = history.details(op);
  if (const auto& found = details.found_version) accesses[found->key].versions = {found->index};
  if (!HasSteps(op) && !IsListing(op)) accesses.try_emplace(op.key);
  if (op.outcome == Outcome::kFailed) return accesses;
  for (const auto& [key, index] : details.conditions) accesses[key].versions.push_back(index);
  for (const TxnStep& step : StepsOf(history, op)) {
    accesses[step.key].steps.push_back(step);
    if (OnlyReads(step) && step.operand != 0) accesses[step.key].versions.push_back(step.operand);
  }
  for (const ListingItem& item : details.items) {
    KeyAccess& access = accesses[item.key];
    access.versions.push_back(item.index != 0 ? item.index : kAnyIndex);
    if (item.value != kMissing) access.steps.push_back({TxnStep::Kind::kGet, item.key, item.value});
  }
  return accesses;
}

// Builds the log from its beginning, depth first. A read is placed at the state that it saw. Each
// operation gets the lowest index that fits, and a key expires only when an operation needs that,
// because both choices constrain the remaining operations least.
class LogSearch {
 public:
  enum class Result { kPossible, kImpossible, kOutOfSteps };

  // Treats the operations of `unanswered` as if they had no reply.
  LogSearch(const History& history, const StoreModel& model, const ExhaustiveOptions& options,
            const Subhistory& part, const absl::flat_hash_set<uint32_t>& unanswered)
      : history_(history), model_(model), options_(options), part_(part) {
    for (const uint32_t number : part.operations) {
      Operation op = history.operations()[number];
      if (unanswered.contains(number)) {
        if (!IsUpdate(op) || op.outcome == Outcome::kFailed) continue;
        op.outcome = Outcome::kIndeterminate;
        op.returned = kNever;
        op.index = 0;
      }
      AddEntry(number, op);
    }
  }

  Result Run(int64_t* steps_left) {
    // The moves that are left at each depth. The last one of each list is being tried.
    std::vector<std::vector<Move>> stack = {NextMoves(steps_left)};
    absl::flat_hash_set<SetDigest> visited;
    while (required_count_ > 0) {
      if (--*steps_left < 0) return Result::kOutOfSteps;
      if (stack.back().empty()) {
        stack.pop_back();
        if (stack.empty()) return Result::kImpossible;
        Toggle(&stack.back().back());
        stack.back().pop_back();
        continue;
      }
      Toggle(&stack.back().back());
      const bool is_new = visited.insert(digest_).second;
      stack.push_back(is_new ? NextMoves(steps_left) : std::vector<Move>());
    }
    return Result::kPossible;
  }

 private:
  struct Entry {
    Operation op;
    std::map<TextId, KeyAccess> accesses;
    bool takes_index = false;  // it is an entry of the log, and does not only look at a state
    bool may_be_stale = false;
    int64_t must_see_before = INT64_MIN;  // it follows the updates that returned before this time
    std::vector<uint32_t> predecessors = {};
    int64_t rank = 0;
    bool is_placed = false;
    bool IsRequired() const { return !IsIndeterminate(op) || op.index != 0; }
  };
  struct Content {
    KeyState value = kAbsentState;
    int64_t earliest_expiry = kNever;
    uint64_t version = 0;             // kAnyIndex if it is unknown
    uint64_t first_expiry_index = 0;  // all reads at one index agree on whether it has expired
    bool operator==(const Content&) const = default;
  };
  struct Move {
    uint32_t entry;
    uint64_t index;
    std::vector<std::pair<TextId, Content>> contents = {};
  };

  void AddEntry(uint32_t number, const Operation& op) {
    Entry entry{op, AccessesOf(history_, op)};
    if (IsListing(op) && !history_.details(op).count) {
      const KeyRange range = KeyRangeOf(history_, op);
      for (const TextId key : part_.all_keys) {
        if (!range.ContainsSortKey(SortKeyOf(history_.Text(key)))) continue;
        entry.accesses.try_emplace(key, KeyAccess{.versions = {0}});
      }
    }
    if (part_.only_key) {
      std::erase_if(entry.accesses, [&](const auto& one) { return one.first != part_.only_key; });
    }
    if (op.outcome == Outcome::kFailed && !op.observed) {  // it only reports a version
      entry.op.index = entry.op.min_index = 0;
      entry.op.carried = false;
    }
    entry.takes_index =
        IsUpdate(op) && op.outcome != Outcome::kFailed && !ChangedNothing(history_, op);
    entry.may_be_stale =
        IsListing(op) ? history_.details(op).max_staleness != 0 : MayBeStale(history_, op);
    uses_indexes_ = uses_indexes_ || HasIndex(entry.op);
    AddOrderConstraints(number, &entry);
    entry.rank = options_.ranks.contains(number) ? options_.ranks.at(number) : op.returned;
    const auto id = static_cast<uint32_t>(entries_.size());
    if (!IsIndeterminate(op)) {
      answered_by_session_[op.session].push_back(id);
      answered_by_number_[number] = id;
    }
    required_count_ += entry.IsRequired() ? 1 : 0;
    remaining_.emplace(entry.must_see_before, id);
    entries_.push_back(std::move(entry));
  }

  void AddOrderConstraints(uint32_t number, Entry* entry) {
    const Operation& op = entry->op;
    const bool may_be_stale = entry->may_be_stale;
    const std::optional<int64_t> bound = may_be_stale ? history_.details(op).max_staleness : 0;
    if (bound && op.invoked > INT64_MIN + *bound) entry->must_see_before = op.invoked - *bound;
    const auto follow = [&](uint32_t id) {
      entry->predecessors.push_back(id);
      entry->must_see_before = std::max(entry->must_see_before, entries_[id].must_see_before);
    };
    const std::vector<uint32_t>& session = answered_by_session_[op.session];
    for (auto id = session.rbegin(); id != session.rend(); ++id) {
      const Entry& earlier = entries_[*id];
      if (!may_be_stale && earlier.op.returned < op.invoked) break;  // the times order the rest
      const bool is_remembered = earlier.takes_index || earlier.op.carried;
      if (is_remembered || !may_be_stale) follow(*id);
      if (is_remembered && may_be_stale) break;
    }
    const auto [begin, end] = options_.dependencies.equal_range(number);
    for (auto dependency = begin; dependency != end; ++dependency) {
      const auto id = answered_by_number_.find(dependency->second);
      if (id != answered_by_number_.end()) follow(id->second);
    }
  }

  // Returns the moves that can come next, the most promising one last.
  std::vector<Move> NextMoves(int64_t* steps_left) {
    // Each remaining operation will see the next state, so that state exists before any returns.
    int64_t first_return = kNever, first_update_return = kNever;
    std::vector<uint32_t> candidates;
    for (const auto& [must_see_before, id] : remaining_) {
      if (must_see_before > first_update_return) break;
      --*steps_left;
      const Operation& op = entries_[id].op;
      if (HasIndex(op) && op.index < LowestIndexOf(entries_[id])) return {};
      first_return = std::min(first_return, op.returned);
      if (IsUpdate(op) && Succeeded(op)) {
        first_update_return = std::min(first_update_return, op.returned);
      }
      candidates.push_back(id);
    }
    std::vector<Move> moves;
    for (const uint32_t id : candidates) {
      const Entry& entry = entries_[id];
      const auto is_placed = [this](uint32_t other) { return entries_[other].is_placed; };
      if (!std::ranges::all_of(entry.predecessors, is_placed)) continue;
      if (!entry.may_be_stale && entry.op.invoked > first_return) continue;
      for (Move& move : MovesOf(id, first_return, steps_left)) {
        if (move.contents.empty() && !entry.IsRequired()) continue;
        // A read that fits here and leaves no trace is in nobody's way.
        if (move.contents.empty() && !entry.takes_index && move.index == index_) return {move};
        moves.push_back(std::move(move));
      }
    }
    std::ranges::sort(moves, std::greater(), [this](const Move& move) {
      const Entry& entry = entries_[move.entry];
      return std::tuple(entry.op.returned == kNever, move.index, entry.rank, move.entry);
    });
    return moves;
  }

  uint64_t LowestIndexOf(const Entry& entry) const {
    return uses_indexes_ ? std::max(index_, entry.op.min_index) + (entry.takes_index ? 1 : 0) : 0;
  }

  // Returns a move for each choice of expired keys that explains the reply.
  std::vector<Move> MovesOf(uint32_t id, int64_t now, int64_t* steps_left) {
    const Entry& entry = entries_[id];
    const Move no_effect = {id, std::max(entry.op.index, LowestIndexOf(entry))};
    std::vector<Move> moves = {no_effect}, refusals;
    for (const auto& [key, access] : entry.accesses) {
      const Content before = contents_[key];
      const bool may_expire = before.earliest_expiry != kNever && before.earliest_expiry <= now;
      const std::optional<Content> kept = Apply(entry, access, before);
      const std::optional<Content> expired = may_expire ? Apply(entry, access, {}) : kept;
      // A condition may fail on an unknown version, or on a key that is left out.
      const bool may_be_refused = (before.version == kAnyIndex && !access.versions.empty()) ||
                                  (HasSteps(entry.op) && part_.only_key);
      if (!kept || may_be_refused) refusals.push_back(no_effect);
      if (kept && !expired) refusals.push_back({id, no_effect.index, {{key, {}}}});
      std::vector<Move> extended;
      for (Move& move : moves) {
        if (expired && expired != kept && *steps_left > 0) {
          extended.push_back(move);
          extended.back().index = std::max(move.index, before.first_expiry_index);
          extended.back().contents.emplace_back(key, *expired);
          --*steps_left;
        }
        if (!kept) continue;
        move.contents.emplace_back(key, *kept);
        extended.push_back(std::move(move));
      }
      moves = std::move(extended);
    }
    // An unanswered update has its entry in the log even if it was refused.
    if (IsIndeterminate(entry.op) && entry.IsRequired()) {
      moves.append_range(refusals);
    }
    if (HasIndex(entry.op)) {
      std::erase_if(moves, [&](const Move& move) { return move.index != entry.op.index; });
    }
    for (Move& move : moves) {
      for (auto& [key, content] : move.contents) {
        const bool is_seen = !entry.takes_index && content.earliest_expiry != kNever;
        if (is_seen && uses_indexes_) content.first_expiry_index = move.index + 1;
      }
      std::erase_if(move.contents,
                    [&](const auto& one) { return contents_[one.first] == one.second; });
    }
    return moves;
  }

  // Returns the key's content after the operation; nullopt if it cannot have ended as it did, or,
  // if it is unanswered, cannot take effect.
  std::optional<Content> Apply(const Entry& entry, const KeyAccess& access, Content content) const {
    Operation op = entry.op;
    for (const uint64_t version : access.versions) {
      if (content.value == kUnknownState) break;
      if ((version == 0) != (content.version == 0)) return std::nullopt;
      if (std::max(version, content.version) != kAnyIndex && version != content.version) {
        return std::nullopt;
      }
    }
    const uint64_t new_version = op.index != 0 ? op.index : kAnyIndex;
    for (TxnStep step : access.steps) {
      const bool reads_empty =
          step.kind == TxnStep::Kind::kRead && step.value == options_.empty_string;
      if (reads_empty && content.value != step.value) step.value = kMissing;
      if (!model_.ApplyStep(step, Succeeded(op), &content.value)) return std::nullopt;
      if (OnlyReads(step)) continue;
      if (step.value != kMissing && step.value == options_.wildcard) content.value = kUnknownState;
      const bool keeps_ttl =
          step.keeps_ttl || step.kind == TxnStep::Kind::kAdd ||
          (step.kind == TxnStep::Kind::kSetTtlIfNone && content.earliest_expiry != kNever);
      const int64_t ttl = SetsTtl(step) ? step.operand : 0;
      if (!keeps_ttl) content.earliest_expiry = EarliestExpiry(op, ttl);
      content.version = step.kind == TxnStep::Kind::kSetTtlIfNone ? kAnyIndex : new_version;
      if (content.value == kAbsentState) content = {};
    }
    if (HasSteps(op) || IsListing(op)) return content;
    if (op.outcome == Outcome::kFailed && !op.observed) return content;
    if (IsIndeterminate(op)) op.outcome = Outcome::kOk;
    const std::optional<KeyState> value = model_.ApplyUnexpired(op, content.value);
    if (!value) return std::nullopt;
    if (!entry.takes_index) return content;
    return value == kAbsentState ? Content()
                                 : Content{*value, EarliestExpiry(history_, op), new_version};
  }

  // Makes the move, and turns it into the move that undoes it.
  void Toggle(Move* move) {
    Entry& entry = entries_[move->entry];
    entry.is_placed = !entry.is_placed;
    if (entry.IsRequired()) required_count_ += entry.is_placed ? -1 : 1;
    if (entry.is_placed) {
      remaining_.erase({entry.must_see_before, move->entry});
    } else {
      remaining_.emplace(entry.must_see_before, move->entry);
    }
    digest_.Toggle(MemberDigest(0, move->entry + 1, 0));
    std::swap(index_, move->index);
    for (const uint64_t index : {index_, move->index}) digest_.Toggle(MemberDigest(0, 0, index));
    for (auto& [key, content] : move->contents) {
      std::swap(contents_[key], content);
      for (const auto& [value, expiry, version, expiry_index] : {contents_[key], content}) {
        uint64_t field = uint64_t{key} * 4;
        for (const uint64_t number :
             {value, static_cast<uint64_t>(expiry), version, expiry_index}) {
          digest_.Toggle(MemberDigest(1, field++, number));
        }
      }
    }
  }

  const History& history_;
  const StoreModel& model_;
  const ExhaustiveOptions& options_;
  const Subhistory& part_;
  std::vector<Entry> entries_;
  absl::flat_hash_map<uint64_t, std::vector<uint32_t>> answered_by_session_;
  absl::flat_hash_map<uint32_t, uint32_t> answered_by_number_;
  bool uses_indexes_ = false;  // if not, all indexes stay 0, so that more states are equal
  std::set<std::pair<int64_t, uint32_t>> remaining_;  // by Entry::must_see_before
  int64_t required_count_ = 0;                        // of the remaining entries
  uint64_t index_ = 0;
  absl::flat_hash_map<TextId, Content> contents_;
  SetDigest digest_;  // of the placed entries, `index_` and `contents_`
};

// Returns each key's subhistory, shortest first, and then the whole history. Most faults show on
// one key, where they are cheap to find.
std::vector<Subhistory> SplitHistory(const History& history) {
  absl::flat_hash_map<TextId, std::vector<uint32_t>> operations_by_key;
  Subhistory whole;
  for (uint32_t i = 0; i < history.operations().size(); ++i) {
    const Operation& op = history.operations()[i];
    const bool may_change_state = IsUpdate(op) && op.outcome != Outcome::kFailed;
    const bool saw_state = ShowsState(history, op) || history.details(op).found_version;
    if (op.function == Function::kChanges || !(may_change_state || saw_state)) continue;
    whole.operations.push_back(i);
    if (!HasSteps(op) && !IsListing(op)) operations_by_key[op.key].push_back(i);
    for (const TxnStep& step : StepsOf(history, op)) {
      std::vector<uint32_t>& operations = operations_by_key[step.key];
      if (operations.empty() || operations.back() != i) operations.push_back(i);
    }
  }
  std::vector<Subhistory> parts;
  for (auto& [key, operations] : operations_by_key) {
    parts.push_back({std::move(operations), key});
    whole.all_keys.push_back(key);
  }
  std::ranges::sort(parts, {}, [](const Subhistory& part) {
    return std::pair(part.operations.size(), part.only_key);
  });
  parts.push_back(std::move(whole));
  return parts;
}

}  // namespace

ExhaustiveResult SearchExhaustively(const History& history, const ExhaustiveOptions& options) {
  const StoreModel model(history);
  ExhaustiveResult result;
  int64_t steps_left = options.max_steps;
  for (const Subhistory& part : SplitHistory(history)) {
    // Searches as if the offenders so far, and the operations of `more`, had no reply.
    const auto search = [&](std::span<const uint32_t> more, int64_t* steps) {
      *steps -= kSetupStepsPerOperation * std::ssize(part.operations);
      if (*steps < 0) return LogSearch::Result::kOutOfSteps;
      absl::flat_hash_set<uint32_t> unanswered(more.begin(), more.end());
      unanswered.insert(result.offenders.begin(), result.offenders.end());
      return LogSearch(history, model, options, part, unanswered).Run(steps);
    };
    LogSearch::Result verdict = search({}, &steps_left);
    for (; verdict == LogSearch::Result::kImpossible; verdict = search({}, &steps_left)) {
      // Bisect for the first reply that makes the history impossible.
      std::vector<uint32_t> replies = part.operations;
      std::ranges::stable_sort(replies, {}, [&](uint32_t i) {
        return std::pair(options.suspects.contains(i), history.operations()[i].returned);
      });
      result.offenders.push_back(
          *std::partition_point(replies.begin(), replies.end() - 1, [&](const uint32_t& last) {
            int64_t steps = options.max_steps;
            return search({&last + 1, std::to_address(replies.end())}, &steps) !=
                   LogSearch::Result::kImpossible;
          }));
      if (result.offenders.size() == options.max_offenders) return result;
    }
    if (verdict == LogSearch::Result::kOutOfSteps) return result;
  }
  result.is_complete = true;
  return result;
}

}  // namespace tidemark::check
