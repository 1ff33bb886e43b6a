// Follows what the faults of a transcript do, to warn of those that touch nothing.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_PLAY_FAULT_EFFECTS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_PLAY_FAULT_EFFECTS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "cluster/fault.h"
#include "cluster/world.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

class FaultEffects {
 public:
  // Both arguments must outlive this object.
  FaultEffects(const Script& script, cluster::World* world) : script_(script), world_(*world) {}

  // Carries out the fault. `line` is null for a fault that the transcript does not name.
  absl::Status Inject(const cluster::Fault& fault, const ScriptLine* line);
  // To be called after each line that sends something or lets time pass.
  void NoteAction() { ++actions_; }
  // To be called once, at the end. If the replay `is_cut_short`, a fault that still lasts might
  // have touched something later, and gets a warning only if a write has passed it.
  std::vector<Warning> Finish(bool is_cut_short);

 private:
  enum class Kind : uint8_t {
    kPartition,
    kDrop,
    kHold,
    kOvertake,
    kDelay,
    kEntries,
    kPause,
    kKill
  };
  // What a fault applies to. For a fault of one node, the link has only its first name.
  using Target = std::pair<Kind, cluster::Link>;

  struct Effect {
    const ScriptLine* line = nullptr;
    Kind kind = Kind::kPartition;
    size_t began = 0;  // `actions_` at that time
    bool has_targets = false;
    bool saw_action = false;
    bool touched = false;   // a message
    bool bypassed = false;  // a write was replicated past this `hold_entries`
  };
  // An effect that applies to a target, and the target's counts when it began.
  struct Watch {
    size_t effect = 0;
    uint64_t count = 0;
    uint64_t bypasses = 0;
  };

  static std::optional<Kind> KindToFollow(const cluster::Fault& fault);
  std::vector<Target> TargetsOf(Kind kind, const cluster::Fault& fault) const;
  bool InForce(const Target& target) const;
  uint64_t Count(const Target& target) const;
  uint64_t Bypasses(const Target& target) const;
  void EndWatches(const std::function<bool(const Target&)>& has_ended);
  std::string WhyIdle(const Effect& effect, bool needs_message) const;

  const Script& script_;
  cluster::World& world_;
  std::vector<Effect> effects_;
  std::map<Target, std::vector<Watch>> watches_;
  size_t actions_ = 0;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_FAULT_EFFECTS_H_
