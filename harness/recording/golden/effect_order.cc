#include "harness/recording/golden/effect_order.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "harness/recording/message_text.h"

namespace tidemark::recording {
namespace {

constexpr int64_t kNoSuchKey = 20, kOtherValue = 22;
// Bound the search. Writes whose outcome is unknown would stay candidates for ever.
constexpr size_t kMaxWorlds = 256;
constexpr size_t kMaxUnknown = 6;

// What a request and its answer say about a key. Values are canonical texts; empty: no such key.
struct Access {
  size_t request = 0;
  size_t asked = 0;                // the index of its action
  std::optional<size_t> answered;  // the same, if its outcome is known
  std::optional<std::string> saw;  // none: any value
  bool saw_another = false;        // it saw any value but that
  bool or_nothing = false;         // or no key
  std::optional<std::string> wrote;

  bool Fits(const std::string& value) const {
    if (!saw || (or_nothing && value.empty())) return true;
    return saw_another ? !value.empty() && value != *saw : value == *saw;
  }
};

std::string ValueAt(const json::Json& body, std::string_view name) {
  const json::Json* const value = body.Find(name);
  return value == nullptr || value->is_null() ? "" : value->Canonical();
}

// Returns nothing for a request of another kind, or one that shows nothing and changes nothing.
std::optional<Access> AccessOf(const Asked& request) {
  const std::string type = TextAt(request.body, "type");
  const std::optional<int64_t> code =
      request.answer ? IntegerAt(*request.answer, "code") : std::nullopt;
  const bool ok = request.answer && !code;
  const bool reads = type == "read" || type == "ryw_read";
  Access access;
  if (ok || code == kNoSuchKey || code == kOtherValue) access.answered = 0;
  if (code == kNoSuchKey || (reads && ok)) {
    access.saw = ValueAt(*request.answer, "value");
    return access;
  }
  if (type == "cas") access.saw = ValueAt(request.body, "from");
  access.saw_another = code == kOtherValue;
  if (access.saw_another) return access;
  if (type != "write" && type != "cas" && type != "delete") return std::nullopt;
  access.or_nothing = ValueAt(request.body, "create_if_not_exists") == "true";
  access.wrote = ValueAt(request.body, type == "cas" ? "to" : "value");
  return access;
}

// A change, and the action before which it has taken effect.
struct Change {
  const Access* access = nullptr;
  size_t at = 0;
};

// Follows all orders that fit the answers so far. Each request takes effect as late as it can.
class ChangeSearch {
 public:
  void Ask(const Access* access) {
    open_.push_back(access);
    const auto unknown = [](const Access* one) { return !one->answered; };
    if (static_cast<size_t>(std::ranges::count_if(open_, unknown)) > kMaxUnknown) {
      Close(*std::ranges::find_if(open_, unknown));
    }
    for (World& world : worlds_) Look(&world);
  }

  void Answer(const Access* access) {
    std::vector<World> queue = worlds_, fitting;
    std::set<std::pair<std::string, std::set<size_t>>> known;
    for (const World& world : queue) known.emplace(world.value, world.done);
    for (size_t i = 0; i < queue.size() && fitting.size() < kMaxWorlds; ++i) {
      const World world = queue[i];
      if (world.done.contains(access->request)) {
        fitting.push_back(world);
        continue;
      }
      for (const Access* const change : open_) {
        if (!change->wrote || world.done.contains(change->request)) continue;
        if (!change->Fits(world.value) || queue.size() >= 4 * kMaxWorlds) continue;
        World next{*change->wrote, world.done, steps_.size()};
        next.done.insert(change->request);
        Look(&next);
        if (!known.emplace(next.value, next.done).second) continue;
        steps_.push_back({{change, *access->answered}, world.last});
        queue.push_back(std::move(next));
      }
    }
    if (!fitting.empty()) worlds_ = std::move(fitting);
    Close(access);
  }

  std::vector<Change> Changes() const {
    std::vector<Change> changes;
    for (auto step = worlds_.front().last; step; step = steps_[*step].second) {
      changes.push_back(steps_[*step].first);
    }
    std::ranges::reverse(changes);
    return changes;
  }

 private:
  struct World {
    std::string value;
    std::set<size_t> done;       // the open requests that have taken effect
    std::optional<size_t> last;  // in steps_
  };

  void Look(World* world) const {
    for (const Access* const one : open_) {
      if (!one->wrote && one->Fits(world->value)) world->done.insert(one->request);
    }
  }

  void Close(const Access* access) {
    std::erase(open_, access);
    std::set<std::pair<std::string, std::set<size_t>>> known;
    for (World& world : std::exchange(worlds_, {})) {
      world.done.erase(access->request);
      if (known.emplace(world.value, world.done).second) worlds_.push_back(std::move(world));
    }
  }

  std::vector<const Access*> open_;
  std::vector<World> worlds_ = {World{}};
  std::vector<std::pair<Change, std::optional<size_t>>> steps_;  // each with the one before it
};

// Returns the accesses of one key in the order of their effects, with the actions before which
// these are.
std::vector<Change> EffectsOf(const std::vector<Access>& accesses) {
  std::map<size_t, const Access*> by_action;
  for (const Access& access : accesses) {
    by_action[access.asked] = &access;
    if (access.answered) by_action[*access.answered] = &access;
  }
  ChangeSearch search;
  for (const auto& [at, access] : by_action) {
    at == access->asked ? search.Ask(access) : search.Answer(access);
  }
  const std::vector<Change> changes = search.Changes();
  // By the number of changes before them; a change comes after those that look at the former value.
  std::multimap<std::pair<size_t, size_t>, Change> ordered;
  for (size_t i = 0; i < changes.size(); ++i) ordered.insert({{i, SIZE_MAX}, changes[i]});
  for (const Access& access : accesses) {
    if (access.wrote) continue;
    // As late as possible, since its node may have been cut off before.
    size_t at = *access.answered;
    auto next = std::ranges::upper_bound(changes, at, {}, &Change::at);
    const auto value = [&] {
      return next == changes.begin() ? "" : *std::prev(next)->access->wrote;
    };
    while (at > access.asked && !access.Fits(value())) {
      at = next == changes.begin() ? 0 : (--next)->at;
    }
    const auto before = static_cast<size_t>(next - changes.begin());
    if (at > access.asked) ordered.insert({{before, at}, {&access, at}});
  }
  std::vector<Change> effects;
  for (const auto& [place, effect] : ordered) effects.push_back(effect);
  return effects;
}

// Returns them by key, in the order of their requests.
std::map<std::string, std::vector<Access>> AccessesIn(const Schedule& schedule) {
  std::map<size_t, size_t> answers;
  for (size_t i = 0; i < schedule.actions.size(); ++i) {
    const Action& action = schedule.actions[i];
    if (action.kind == Action::Kind::kAnswer) answers[action.request] = i;
  }
  std::map<std::string, std::vector<Access>> keys;
  for (size_t i = 0; i < schedule.actions.size(); ++i) {
    const Action& action = schedule.actions[i];
    if (action.kind != Action::Kind::kRequest) continue;
    const Asked& request = schedule.requests[action.request];
    std::optional<Access> access = AccessOf(request);
    if (!access || request.body.Find("key") == nullptr) continue;
    access->request = action.request;
    access->asked = i;
    if (access->answered) access->answered = answers[action.request];
    keys[ValueAt(request.body, "key")].push_back(*std::move(access));
  }
  return keys;
}

}  // namespace

EffectOrder::EffectOrder(const Schedule& schedule) : schedule_(schedule) {
  for (const auto& [key, accesses] : AccessesIn(schedule)) {
    for (const Change& effect : EffectsOf(accesses)) {
      if (!effect.access->answered) continue;
      effects_.emplace(effect.at, effect.access->request);
      placed_.insert(effect.access->request);
    }
    Race* race = nullptr;
    const Race* last_change = nullptr;
    size_t until = 0;
    for (const Access& access : accesses) {
      if (!access.answered) continue;
      if (race == nullptr || access.asked > until) {
        race = &(races_[access.request] = {{}, last_change});
      }
      until = std::max(until, *access.answered);
      if (access.wrote) last_change = race;
      if (placed_.contains(access.request)) race->requests.push_back(access.request);
      race_of_[access.request] = race;
    }
  }
}

void EffectOrder::AddRivalsOf(size_t request, std::set<size_t>* rivals) const {
  const auto found = race_of_.find(request);
  if (found == race_of_.end()) return;
  for (const Race* const race : {found->second, found->second->last_change}) {
    if (race != nullptr) rivals->insert(race->requests.begin(), race->requests.end());
  }
}

std::vector<Action> EffectOrder::Actions(const std::set<size_t>& moved) const {
  const auto moves = [&](size_t one) { return moved.contains(one) && placed_.contains(one); };
  std::vector<Action> actions;
  auto effect = effects_.begin();
  for (size_t i = 0; i < schedule_.actions.size(); ++i) {
    const Action& action = schedule_.actions[i];
    for (; effect != effects_.end() && effect->first == i; ++effect) {
      if (!moves(effect->second)) continue;
      actions.push_back({Action::Kind::kRequest, action.us, effect->second});
      actions.push_back({Action::Kind::kAnswer, action.us, effect->second});
    }
    if (action.kind == Action::Kind::kFault || !moves(action.request)) actions.push_back(action);
  }
  return actions;
}

}  // namespace tidemark::recording
