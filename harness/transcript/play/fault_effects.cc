#include "harness/transcript/play/fault_effects.h"

#include <algorithm>
#include <set>
#include <variant>

#include "cluster/hold_bypass_detector.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/script/directive.h"

namespace tidemark::transcript {
namespace {

constexpr std::string_view kNoMessage =
    "no message used its links while it lasted. Check its nodes and their order (from, to), or "
    R"(write {"advance_ms": 1000} below it)";

// Returns whether the transcript waits for or causes elections. Such a transcript blocks links as a
// precaution, so some of its faults may affect no message.
bool SteersElections(const Script& script) {
  return std::ranges::any_of(script.lines, [](const ScriptLine& line) {
    const Step& step = line.step;
    const auto* const roles = std::get_if<Roles>(&step);
    return (roles != nullptr && !roles->among.empty()) || std::holds_alternative<Await>(step) ||
           std::holds_alternative<AwaitLeader>(step) || std::holds_alternative<SplitVote>(step) ||
           std::holds_alternative<Elect>(step);
  });
}

}  // namespace

// Returns the kind of fault to track. Returns nullopt for `heal`, `release`, `resume` and
// `restart`, and for a delay no longer than the default.
std::optional<FaultEffects::Kind> FaultEffects::KindToFollow(const cluster::Fault& fault) {
  using Followed = std::optional<Kind>;
  return std::visit(Overloaded{
                        [](const cluster::Delay& delay) {
                          return delay.span > cluster::WorldOptions().delay ? Followed(Kind::kDelay)
                                                                            : Followed();
                        },
                        [](const cluster::Partition&) { return Followed(Kind::kPartition); },
                        [](const cluster::Drop&) { return Followed(Kind::kDrop); },
                        [](const cluster::HoldEntries&) { return Followed(Kind::kEntries); },
                        [](const cluster::Heal&) { return Followed(); },
                        [](const cluster::Hold&) { return Followed(Kind::kHold); },
                        [](const cluster::Overtake&) { return Followed(Kind::kOvertake); },
                        [](const cluster::Release&) { return Followed(); },
                        [](const cluster::Pause&) { return Followed(Kind::kPause); },
                        [](const cluster::Resume&) { return Followed(); },
                        [](const cluster::Kill&) { return Followed(Kind::kKill); },
                        [](const cluster::Restart&) { return Followed(); },
                    },
                    fault);
}

absl::Status FaultEffects::Inject(const cluster::Fault& fault, const ScriptLine* line) {
  if (const std::string why = line == nullptr ? "" : WhyMisleading(fault); !why.empty())
    misleading_.push_back({WarningKind::kIdleFault, line->number, why});
  const auto has_ended = [this](const Target& target) { return !InForce(target); };
  // First stop tracking expired faults: a `hold_entries` fault can end by itself after a read.
  EndWatches(has_ended);
  const auto* const delay = std::get_if<cluster::Delay>(&fault);
  EndWatches([&](const Target& target) {  // Stop tracking the faults that the new fault replaces.
    const auto& [kind, link] = target;
    if (kind == Kind::kPartition) return std::holds_alternative<cluster::Partition>(fault);
    return kind == Kind::kDelay && delay != nullptr &&
           (delay->link.empty() || link == cluster::Link(delay->link[0], delay->link[1]));
  });
  if (absl::Status status = world_.Inject(fault); !status.ok()) return status;
  if (std::holds_alternative<cluster::Restart>(fault)) NoteAction();
  EndWatches(has_ended);

  const std::optional<Kind> kind = KindToFollow(fault);
  if (line == nullptr || !kind) return absl::OkStatus();
  const std::vector<Target> targets = TargetsOf(*kind, fault);
  for (const Target& target : targets)
    watches_[target].push_back({effects_.size(), Count(target), Bypasses(target)});
  effects_.push_back({line, *kind, actions_, !targets.empty()});
  return absl::OkStatus();
}

std::vector<FaultEffects::Target> FaultEffects::TargetsOf(Kind kind,
                                                          const cluster::Fault& fault) const {
  if (const std::string* const node = cluster::NodeOf(fault))
    return {Target(kind, cluster::Link(*node, ""))};
  // Apply the fault to an empty state, to find out which links it affects.
  cluster::FaultState alone(Duration{0});
  std::set<std::string> names = script_.run;
  for (const std::string& service : world_.faults().state().services()) {
    alone.AddService(service);
    names.insert(service);
  }
  const auto* const overtake = std::get_if<cluster::Overtake>(&fault);
  alone.Apply(overtake != nullptr ? cluster::Fault(cluster::Hold{overtake->link}) : fault);
  std::vector<Target> targets;
  for (const std::string& from : names) {
    for (const std::string& to : names) {
      const cluster::Link link = {from, to};
      const bool meant = alone.IsCut(link) || alone.DelayOf(link) > Duration{0} ||
                         alone.HoldStateOf(link) != cluster::FaultState::HoldState::kNone;
      if (meant && InForce({kind, link})) targets.emplace_back(kind, link);
    }
  }
  return targets;
}

bool FaultEffects::InForce(const Target& target) const {
  using HoldState = cluster::FaultState::HoldState;
  const auto& [kind, link] = target;
  const cluster::FaultState& state = world_.faults().state();
  switch (kind) {
    case Kind::kPartition:
    case Kind::kDrop:
      return state.IsCut(link);
    case Kind::kHold:  // a hold lasts through an `overtake`, which frees only newer messages
      return state.HoldStateOf(link) != HoldState::kNone;
    case Kind::kOvertake:
      return state.HoldStateOf(link) == HoldState::kOvertaken;
    case Kind::kEntries:
      return state.entry_holds().contains(link.first);
    case Kind::kPause:
      return world_.Paused(link.first);
    case Kind::kKill:
      return !world_.Running(link.first);
    case Kind::kDelay:
      break;
  }
  return true;
}

uint64_t FaultEffects::Count(const Target& target) const {
  const auto& [kind, link] = target;
  cluster::Network& network = world_.network();
  return kind == Kind::kEntries ? network.entry_holds().Kept(link.first) : network.Traffic(link);
}

uint64_t FaultEffects::Bypasses(const Target& target) const {
  const auto& [kind, link] = target;
  return kind == Kind::kEntries ? world_.network().entry_holds().bypasses().Count(link.first) : 0;
}

void FaultEffects::EndWatches(const std::function<bool(const Target&)>& has_ended) {
  std::erase_if(watches_, [&](const auto& watched) {
    if (!has_ended(watched.first)) return false;
    for (const Watch& watch : watched.second) {
      Effect& effect = effects_[watch.effect];
      effect.touched |= Count(watched.first) > watch.count;
      effect.bypassed |= Bypasses(watched.first) > watch.bypasses;
      effect.saw_action |= actions_ > effect.began;
    }
    return true;
  });
}

// Returns why the fault will not do what its line says, and how to fix that. Otherwise returns "".
std::string FaultEffects::WhyMisleading(const cluster::Fault& fault) const {
  if (const auto* restart = std::get_if<cluster::Restart>(&fault);
      restart != nullptr && restart->wipe) {
    const std::string place = kept_data_.PlaceOf(restart->node);
    if (place.empty()) return "";
    return Concat(R"(this "wipe" does not remove )", place, ", so ", restart->node,
                  " may keep its data. Use the virtual clock, and store data only in DIR/",
                  restart->node, R"( if the harness passes --data-dir DIR. Or remove "wipe". )",
                  "If that is only a log, let the node print it to stderr");
  }
  const auto* const partition = std::get_if<cluster::Partition>(&fault);
  if (partition == nullptr) return "";
  std::set<std::string> earlier;
  for (const std::vector<std::string>& group : partition->groups) {
    for (const std::string& node : group) {
      if (!earlier.contains(node)) continue;
      return Concat(node, R"( is in several groups of this "partition", and only the last one )",
                    R"(counts. Name each node once, and cut single links with "drop")");
    }
    earlier.insert(group.begin(), group.end());
  }
  return "";
}

// Returns why the fault had no effect, and how to fix that. Returns "" if no warning is needed.
std::string FaultEffects::WhyIdle(const Effect& effect, bool needs_message) const {
  if (effect.touched) return "";
  if (effect.bypassed) return std::string(cluster::kBypassAdvice);
  if (!effect.has_targets && effect.kind == Kind::kOvertake)
    return R"(no message is held there. Write a "hold" above it)";
  if (!effect.has_targets)
    return "it concerns no link between two started nodes. Put a started node on each side";
  if (!effect.saw_action) {
    return "nothing is sent and no time passes while it lasts. "
           R"(Write a request or {"advance_ms": 1000} below it)";
  }
  if (effect.kind == Kind::kEntries) {
    const bool knows_list = world_.network().entry_holds().bypasses().has_seen_entries();
    return Concat(R"(no message to this node had log entries in a list named "entries". )",
                  "Hold a follower before a write",
                  knows_list ? "" : ", and rename that list if your node has another name for it");
  }
  if (!needs_message || effect.kind == Kind::kPause || effect.kind == Kind::kKill) return "";
  return std::string(kNoMessage);
}

std::vector<Warning> FaultEffects::Finish(bool is_cut_short) {
  std::set<const Effect*> lasting;
  for (const auto& [target, watches] : watches_) {
    if (!is_cut_short || !InForce(target)) continue;
    for (const Watch& watch : watches) lasting.insert(&effects_[watch.effect]);
  }
  EndWatches([](const Target&) { return true; });
  // Cuts that begin together count as one fault, because isolating a node takes several. If one of
  // them affected a message, the others need not.
  const auto is_cut = [](const Effect& effect) {
    return effect.kind == Kind::kPartition || effect.kind == Kind::kDrop ||
           effect.kind == Kind::kHold;
  };
  std::set<size_t> effective_cuts;
  for (const Effect& effect : effects_) {
    if (is_cut(effect) && (effect.touched || lasting.contains(&effect)))
      effective_cuts.insert(effect.began);
  }
  const bool steers = SteersElections(script_);
  const bool expects_silence = std::ranges::any_of(script_.lines, [](const ScriptLine& line) {
    return std::holds_alternative<Unanswered>(line.step);
  });
  std::vector<Warning> warnings = misleading_;
  for (const Effect& effect : effects_) {
    // The kill may be what left a request unanswered, so do not warn.
    if (effect.kind == Kind::kKill && expects_silence) continue;
    if (lasting.contains(&effect) && !effect.bypassed) continue;
    const std::string why =
        WhyIdle(effect, !steers && !(is_cut(effect) && effective_cuts.contains(effect.began)));
    if (why.empty()) continue;
    const std::string name(DirectiveIn(ParseLines({effect.line->text})[0]));
    // Followers rarely talk to each other, and with the real clock any link may be quiet for a
    // while.
    const bool is_quiet = effect.kind == Kind::kDelay || (why == kNoMessage && is_real_time_);
    warnings.push_back({is_quiet ? WarningKind::kQuietLink : WarningKind::kIdleFault,
                        effect.line->number, Concat("this \"", name, "\" touched nothing: ", why)});
  }
  return warnings;
}

}  // namespace tidemark::transcript
