#include "harness/recording/golden/linearization_order.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "harness/recording/message_text.h"

namespace tidemark::recording {
namespace {

constexpr int64_t kNoSuchKey = 20, kOtherValue = 22;
// The search keeps at most kMaxWorlds candidate orders, and kMaxUnknown writes with an unknown
// outcome, which would otherwise stay candidates forever.
constexpr size_t kMaxWorlds = 256;
constexpr size_t kMaxUnknown = 6;

// What one request read from and wrote to a key. Values are canonical JSON; empty means a missing
// key.
struct Access {
  size_t request = 0;
  size_t asked = 0;                // the request's index in Schedule::actions
  std::optional<size_t> answered;  // the reply's action index, if the outcome is known
  std::optional<std::string> saw;  // the value observed; nullopt: any
  bool saw_another = false;        // the request saw some value other than `saw`
  bool or_nothing = false;         // the request also succeeds if the key is missing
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

// Returns the request's effect on its key; nullopt for other request types, or if it neither
// reveals nor changes anything.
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

// A read or write of a key, and the index in Schedule::actions before which it takes effect.
struct Change {
  const Access* access = nullptr;
  size_t at = 0;
};

// Tracks the orders of writes that fit the replies so far. Each write takes effect as late as
// possible.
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
    std::optional<size_t> last;  // the index in `steps_` of the last write applied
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
  // Each write of a candidate order, with the index of the write before it.
  std::vector<std::pair<Change, std::optional<size_t>>> steps_;
};

// Returns one key's reads and writes in linearization order, each with its position in
// Schedule::actions.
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
  // Sort the reads and writes by the number of writes that precede them. Each write goes after the
  // reads of the value that it replaces.
  std::multimap<std::pair<size_t, size_t>, Change> ordered;
  for (size_t i = 0; i < changes.size(); ++i) ordered.insert({{i, SIZE_MAX}, changes[i]});
  for (const Access& access : accesses) {
    if (access.wrote) continue;
    // Linearize a read as late as possible, since its node may have been partitioned away earlier.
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

// Returns the schedule's accesses grouped by key, in request order.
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
