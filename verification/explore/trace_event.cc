// Describes steps in words.
#include <cstddef>
#include <cstdint>
#include <string>

#include "common/base/concat.h"
#include "verification/explore/commands.h"
#include "verification/explore/event.h"
#include "verification/explore/world.h"

namespace tidemark::explore {

namespace {

const char* TimingClauseOf(Action action) {
  if (action == Action::kDeliverAfterSilence) return ", whose leader has been silent";
  if (action == Action::kDeliverTooLate) return ", just before the leader must step down";
  return "";
}

std::string NamesOf(uint32_t node_mask) {
  std::string names;
  for (size_t n = 0; node_mask >> n != 0; ++n) {
    if ((node_mask >> n & 1) != 0) ConcatTo(&names, names.empty() ? "" : " and ", NodeNameOf(n));
  }
  return names;
}

}  // namespace

std::string WorldStore::TextOf(const TraceEvent& trace_event) const {
  const std::string name = NodeNameOf(trace_event.node);
  const char* sync_suffix = trace_event.was_synced ? "; its disk finishes" : "";
  switch (trace_event.event.action) {
    case Action::kDeliver:
    case Action::kDeliverAfterSilence:
    case Action::kDeliverTooLate:
      return Concat(MessageText(trace_event), sync_suffix);
    case Action::kSync:
    case Action::kSyncAll:
      return Concat(name, "'s disk finishes a step");
    case Action::kTimeOut:
      return Concat(name, " times out", sync_suffix);
    case Action::kHeartbeat:
      return Concat(name, " sends a heartbeat", sync_suffix);
    case Action::kPropose:
      return Concat(name, " gets a write", sync_suffix);
    case Action::kChangeMembers:
      return Concat(name, " is asked to ",
                    explore::TextOf(model_.options().member_changes[trace_event.event.argument]),
                    sync_suffix);
    case Action::kRead:
      return Concat(name, " is asked for a read index", sync_suffix);
    case Action::kAskLeader:
      return Concat(name, " gets a read, and asks its leader", sync_suffix);
    case Action::kAnswerFollower:
      return Concat(name, " gets that question", sync_suffix);
    case Action::kCrash:
      return Concat(name, " crashes and restarts; of the records that its disk was storing, ",
                    trace_event.event.argument, " survive", sync_suffix);
    case Action::kWipe:
      return Concat(name, " crashes and comes back with an empty disk", sync_suffix);
    case Action::kCampaign:
      return Concat(name, " stands for election", sync_suffix);
    case Action::kElect:
      return Concat(name, " stands for election and is elected by ",
                    NamesOf(trace_event.event.argument));
    case Action::kBootstrap:
      return Concat(name, " gets a request that needs a leader", sync_suffix);
    case Action::kTransfer:
      return Concat(name, " hands its leadership over to ", NodeNameOf(trace_event.event.argument),
                    sync_suffix);
  }
  return "";
}

std::string WorldStore::MessageText(const TraceEvent& trace_event) const {
  const char* verb = trace_event.was_dropped      ? "lose "
                     : trace_event.was_duplicated ? "duplicate "
                                                  : "deliver ";
  return Concat(verb, explore::TextOf(model_.message(trace_event.event.argument).message),
                TimingClauseOf(trace_event.event.action));
}

}  // namespace tidemark::explore
