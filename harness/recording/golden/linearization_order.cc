#include "harness/recording/golden/linearization_order.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "harness/recording/message_text.h"

namespace tidemark::recording {
namespace {

constexpr int64_t kErrorNoSuchKey = 20, kErrorCasMismatch = 22;
// The search keeps at most kMaxCandidates candidate orders, and kMaxIndeterminateWrites writes with
// an unknown outcome, which would otherwise stay candidates forever.
constexpr size_t kMaxCandidates = 256;
constexpr size_t kMaxIndeterminateWrites = 6;

// What one request read from and wrote to a key. Values are canonical JSON; empty means a missing
// key.
struct KeyAccess {
  size_t request_index = 0;
  size_t request_action = 0;                  // the request's index in Schedule::actions
  std::optional<size_t> reply_action;         // the reply's action index, if the outcome is known
  std::optional<std::string> observed_value;  // the value observed; nullopt: any
  bool observed_other_value = false;  // the request saw some value other than `observed_value`
  bool accepts_missing_key = false;   // the request also succeeds if the key is missing
  std::optional<std::string> written_value;

  bool IsConsistentWith(const std::string& value) const {
    if (!observed_value || (accepts_missing_key && value.empty())) return true;
    return observed_other_value ? !value.empty() && value != *observed_value
                                : value == *observed_value;
  }
};

std::string CanonicalField(const json::Json& body, std::string_view name) {
  const json::Json* const value = body.Find(name);
  return value == nullptr || value->is_null() ? "" : value->Canonical();
}

// Returns the request's effect on its key; nullopt for other request types, or if it neither
// reveals nor changes anything.
std::optional<KeyAccess> AccessOf(const RecordedRequest& request) {
  const std::string type = StringField(request.body, "type");
  const std::optional<int64_t> code =
      request.reply ? IntegerField(*request.reply, "code") : std::nullopt;
  const bool succeeded = request.reply && !code;
  const bool is_read = type == "read" || type == "ryw_read";
  KeyAccess access;
  if (succeeded || code == kErrorNoSuchKey || code == kErrorCasMismatch) access.reply_action = 0;
  if (code == kErrorNoSuchKey || (is_read && succeeded)) {
    access.observed_value = CanonicalField(*request.reply, "value");
    return access;
  }
  if (type == "cas") access.observed_value = CanonicalField(request.body, "from");
  access.observed_other_value = code == kErrorCasMismatch;
  if (access.observed_other_value) return access;
  if (type != "write" && type != "cas" && type != "delete") return std::nullopt;
  access.accepts_missing_key = CanonicalField(request.body, "create_if_not_exists") == "true";
  access.written_value = CanonicalField(request.body, type == "cas" ? "to" : "value");
  return access;
}

// A read or write of a key, and the index in Schedule::actions before which it takes effect.
struct Effect {
  const KeyAccess* access = nullptr;
  size_t action_index = 0;
};

// Tracks the orders of writes that fit the replies so far. Each write takes effect as late as
// possible.
class WriteOrderSearch {
 public:
  void OnRequest(const KeyAccess* access) {
    pending_accesses_.push_back(access);
    const auto is_indeterminate = [](const KeyAccess* pending_access) {
      return !pending_access->reply_action;
    };
    if (static_cast<size_t>(std::ranges::count_if(pending_accesses_, is_indeterminate)) >
        kMaxIndeterminateWrites) {
      RemovePending(*std::ranges::find_if(pending_accesses_, is_indeterminate));
    }
    for (Candidate& candidate : candidates_) ApplyPendingReads(&candidate);
  }

  void OnReply(const KeyAccess* access) {
    std::vector<Candidate> queue = candidates_, consistent_candidates;
    std::set<std::pair<std::string, std::set<size_t>>> seen_states;
    for (const Candidate& candidate : queue) {
      seen_states.emplace(candidate.value, candidate.applied_requests);
    }
    for (size_t i = 0; i < queue.size() && consistent_candidates.size() < kMaxCandidates; ++i) {
      const Candidate candidate = queue[i];
      if (candidate.applied_requests.contains(access->request_index)) {
        consistent_candidates.push_back(candidate);
        continue;
      }
      for (const KeyAccess* const write : pending_accesses_) {
        if (!write->written_value || candidate.applied_requests.contains(write->request_index)) {
          continue;
        }
        if (!write->IsConsistentWith(candidate.value) || queue.size() >= 4 * kMaxCandidates) {
          continue;
        }
        Candidate extended_candidate{*write->written_value, candidate.applied_requests,
                                     steps_.size()};
        extended_candidate.applied_requests.insert(write->request_index);
        ApplyPendingReads(&extended_candidate);
        if (!seen_states.emplace(extended_candidate.value, extended_candidate.applied_requests)
                 .second) {
          continue;
        }
        steps_.push_back({{write, *access->reply_action}, candidate.last_step});
        queue.push_back(std::move(extended_candidate));
      }
    }
    if (!consistent_candidates.empty()) candidates_ = std::move(consistent_candidates);
    RemovePending(access);
  }

  std::vector<Effect> OrderedWrites() const {
    std::vector<Effect> writes;
    for (auto step = candidates_.front().last_step; step; step = steps_[*step].second) {
      writes.push_back(steps_[*step].first);
    }
    std::ranges::reverse(writes);
    return writes;
  }

 private:
  struct Candidate {
    std::string value;
    std::set<size_t> applied_requests;  // the pending requests that have taken effect
    std::optional<size_t> last_step;    // the index in `steps_` of the last write applied
  };

  void ApplyPendingReads(Candidate* candidate) const {
    for (const KeyAccess* const pending_access : pending_accesses_) {
      if (!pending_access->written_value && pending_access->IsConsistentWith(candidate->value)) {
        candidate->applied_requests.insert(pending_access->request_index);
      }
    }
  }

  void RemovePending(const KeyAccess* access) {
    std::erase(pending_accesses_, access);
    std::set<std::pair<std::string, std::set<size_t>>> seen_states;
    for (Candidate& candidate : std::exchange(candidates_, {})) {
      candidate.applied_requests.erase(access->request_index);
      if (seen_states.emplace(candidate.value, candidate.applied_requests).second) {
        candidates_.push_back(std::move(candidate));
      }
    }
  }

  std::vector<const KeyAccess*> pending_accesses_;
  std::vector<Candidate> candidates_ = {Candidate{}};
  // Each write of a candidate order, with the index of the write before it.
  std::vector<std::pair<Effect, std::optional<size_t>>> steps_;
};

// Returns one key's reads and writes in linearization order, each with its position in
// Schedule::actions.
std::vector<Effect> Linearize(const std::vector<KeyAccess>& accesses) {
  std::map<size_t, const KeyAccess*> access_by_action;
  for (const KeyAccess& access : accesses) {
    access_by_action[access.request_action] = &access;
    if (access.reply_action) access_by_action[*access.reply_action] = &access;
  }
  WriteOrderSearch search;
  for (const auto& [action_index, access] : access_by_action) {
    action_index == access->request_action ? search.OnRequest(access) : search.OnReply(access);
  }
  const std::vector<Effect> writes = search.OrderedWrites();
  // Sort the reads and writes by the number of writes that precede them. Each write goes after the
  // reads of the value that it replaces.
  std::multimap<std::pair<size_t, size_t>, Effect> ordered_effects;
  for (size_t i = 0; i < writes.size(); ++i) ordered_effects.insert({{i, SIZE_MAX}, writes[i]});
  for (const KeyAccess& access : accesses) {
    if (access.written_value) continue;
    // Linearize a read as late as possible, since its node may have been partitioned away earlier.
    size_t action_index = *access.reply_action;
    auto next_write = std::ranges::upper_bound(writes, action_index, {}, &Effect::action_index);
    const auto value_before_next_write = [&] {
      return next_write == writes.begin() ? "" : *std::prev(next_write)->access->written_value;
    };
    while (action_index > access.request_action &&
           !access.IsConsistentWith(value_before_next_write())) {
      action_index = next_write == writes.begin() ? 0 : (--next_write)->action_index;
    }
    const auto writes_before = static_cast<size_t>(next_write - writes.begin());
    if (action_index > access.request_action) {
      ordered_effects.insert({{writes_before, action_index}, {&access, action_index}});
    }
  }
  std::vector<Effect> effects;
  for (const auto& [order, effect] : ordered_effects) effects.push_back(effect);
  return effects;
}

// Returns the schedule's accesses grouped by key, in request order.
std::map<std::string, std::vector<KeyAccess>> AccessesByKey(const Schedule& schedule) {
  std::map<size_t, size_t> reply_action_by_request;
  for (size_t i = 0; i < schedule.actions.size(); ++i) {
    const Action& action = schedule.actions[i];
    if (action.kind == Action::Kind::kReply) reply_action_by_request[action.request_index] = i;
  }
  std::map<std::string, std::vector<KeyAccess>> accesses_by_key;
  for (size_t i = 0; i < schedule.actions.size(); ++i) {
    const Action& action = schedule.actions[i];
    if (action.kind != Action::Kind::kRequest) continue;
    const RecordedRequest& request = schedule.requests[action.request_index];
    std::optional<KeyAccess> access = AccessOf(request);
    if (!access || request.body.Find("key") == nullptr) continue;
    access->request_index = action.request_index;
    access->request_action = i;
    if (access->reply_action) access->reply_action = reply_action_by_request[action.request_index];
    accesses_by_key[CanonicalField(request.body, "key")].push_back(*std::move(access));
  }
  return accesses_by_key;
}

}  // namespace

LinearizationOrder::LinearizationOrder(const Schedule& schedule) : schedule_(schedule) {
  for (const auto& [key, accesses] : AccessesByKey(schedule)) {
    for (const Effect& effect : Linearize(accesses)) {
      if (!effect.access->reply_action) continue;
      requests_by_action_.emplace(effect.action_index, effect.access->request_index);
      ordered_requests_.insert(effect.access->request_index);
    }
    Race* race = nullptr;
    const Race* last_writing_race = nullptr;
    size_t race_end = 0;
    for (const KeyAccess& access : accesses) {
      if (!access.reply_action) continue;
      if (race == nullptr || access.request_action > race_end) {
        race = &(races_[access.request_index] = {{}, last_writing_race});
      }
      race_end = std::max(race_end, *access.reply_action);
      if (access.written_value) last_writing_race = race;
      if (ordered_requests_.contains(access.request_index)) {
        race->requests.push_back(access.request_index);
      }
      race_by_request_[access.request_index] = race;
    }
  }
}

void LinearizationOrder::AddRacingRequests(size_t request,
                                           std::set<size_t>* racing_requests) const {
  const auto found = race_by_request_.find(request);
  if (found == race_by_request_.end()) return;
  for (const Race* const race : {found->second, found->second->last_writing_race}) {
    if (race != nullptr) racing_requests->insert(race->requests.begin(), race->requests.end());
  }
}

std::vector<Action> LinearizationOrder::ReorderedActions(
    const std::set<size_t>& moved_requests) const {
  const auto is_moved = [&](size_t request) {
    return moved_requests.contains(request) && ordered_requests_.contains(request);
  };
  std::vector<Action> actions;
  auto next_request = requests_by_action_.begin();
  for (size_t i = 0; i < schedule_.actions.size(); ++i) {
    const Action& action = schedule_.actions[i];
    for (; next_request != requests_by_action_.end() && next_request->first == i; ++next_request) {
      if (!is_moved(next_request->second)) continue;
      actions.push_back({Action::Kind::kRequest, action.time_us, next_request->second});
      actions.push_back({Action::Kind::kReply, action.time_us, next_request->second});
    }
    if (action.kind == Action::Kind::kFault || !is_moved(action.request_index)) {
      actions.push_back(action);
    }
  }
  return actions;
}

}  // namespace tidemark::recording
