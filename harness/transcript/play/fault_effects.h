// Tracks a transcript's injected faults, to warn about those that had no effect, or another effect
// than their line says.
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
#include "harness/transcript/play/unwiped_data.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

class FaultEffects {
 public:
  // `script` and `world` must outlive this object.
  FaultEffects(const Script& script, cluster::World* world, bool is_real_time)
      : script_(script),
        world_(*world),
        is_real_time_(is_real_time),
        kept_data_(script, *world, is_real_time) {}

  // Injects the fault. `line` is null if the fault has no transcript line of its own.
  absl::Status Inject(const cluster::Fault& fault, const ScriptLine* line);
  // To be called after each line that sends something or lets time pass.
  void NoteAction() { ++actions_; }
  // Returns warnings about faults that had no effect. Call once, at the end. If the replay stopped
  // early (`is_cut_short`), omits faults that are still active, except a `hold_entries` that failed
  // to hold back a write.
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
  // A fault kind and the link that it affects. For a fault of one node, the link is (node, "").
  using Target = std::pair<Kind, cluster::Link>;

  struct Effect {
    const ScriptLine* line = nullptr;
    Kind kind = Kind::kPartition;
    size_t began = 0;  // the value of `actions_` when the fault began
    bool has_targets = false;
    bool saw_action = false;
    bool touched = false;   // whether the fault affected a message
    bool bypassed = false;  // a write reached the node in spite of this `hold_entries`
  };
  // Tracks one fault (an index into `effects_`) on one link or node. Holds that link's or node's
  // counters from when the fault began.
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
  std::string WhyMisleading(const cluster::Fault& fault) const;
  std::string WhyIdle(const Effect& effect, bool needs_message) const;

  const Script& script_;
  cluster::World& world_;
  const bool is_real_time_;
  const KeptData kept_data_;
  std::vector<Warning> misleading_;
  std::vector<Effect> effects_;
  std::map<Target, std::vector<Watch>> watches_;
  size_t actions_ = 0;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_FAULT_EFFECTS_H_
