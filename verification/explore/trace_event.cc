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

const char* WhenOf(Action action) {
  if (action == Action::kDeliverAfterSilence) return ", whose leader has been silent";
  if (action == Action::kDeliverTooLate) return ", just before the leader must step down";
  return "";
}

std::string NamesOf(uint32_t nodes) {
  std::string names;
  for (size_t n = 0; nodes >> n != 0; ++n) {
    if ((nodes >> n & 1) != 0) ConcatTo(&names, names.empty() ? "" : " and ", NameOf(n));
  }
  return names;
}

}  // namespace

std::string WorldStore::TextOf(const TraceEvent& trace_event) const {
  const std::string name = NameOf(trace_event.node);
  const char* then = trace_event.synced ? "; its disk finishes" : "";
  switch (trace_event.event.action) {
    case Action::kDeliver:
    case Action::kDeliverAfterSilence:
    case Action::kDeliverTooLate:
      return Concat(MessageText(trace_event), then);
    case Action::kSync:
    case Action::kSyncAll:
      return Concat(name, "'s disk finishes a step");
    case Action::kTimeOut:
      return Concat(name, " times out", then);
    case Action::kHeartbeat:
      return Concat(name, " sends a heartbeat", then);
    case Action::kPropose:
      return Concat(name, " gets a write", then);
    case Action::kChange:
      return Concat(name, " is asked to ",
                    explore::TextOf(model_.options().changes[trace_event.event.argument]), then);
    case Action::kRead:
      return Concat(name, " is asked for a read index", then);
    case Action::kAsk:
      return Concat(name, " gets a read, and asks its leader", then);
    case Action::kAnswer:
      return Concat(name, " gets that question", then);
    case Action::kCrash:
      return Concat(name, " crashes and restarts; of the records that its disk was storing, ",
                    trace_event.event.argument, " survive", then);
    case Action::kWipe:
      return Concat(name, " crashes and comes back with an empty disk", then);
    case Action::kCampaign:
      return Concat(name, " stands for election", then);
    case Action::kElect:
      return Concat(name, " stands for election and is elected by ",
                    NamesOf(trace_event.event.argument));
    case Action::kBootstrap:
      return Concat(name, " gets a request that needs a leader", then);
    case Action::kTransfer:
      return Concat(name, " hands its leadership over to ", NameOf(trace_event.event.argument),
                    then);
  }
  return "";
}

std::string WorldStore::MessageText(const TraceEvent& trace_event) const {
  const char* verb = trace_event.dropped      ? "lose "
                     : trace_event.duplicated ? "duplicate "
                                              : "deliver ";
  return Concat(verb, explore::TextOf(model_.message(trace_event.event.argument).message),
                WhenOf(trace_event.event.action));
}

}  // namespace tidemark::explore
