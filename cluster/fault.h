// The faults that can be injected into a cluster's nodes and network, and their syntax in
// transcripts (docs/transcripts.md). FaultState defines their effects.
#ifndef TIDEMARK_CLUSTER_FAULT_H_
#define TIDEMARK_CLUSTER_FAULT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/time.h"
#include "common/json/object_reader.h"

namespace tidemark::cluster {

using Link = std::pair<std::string, std::string>;  // a directed link: (sender, receiver)

// Sets the delay of messages that are sent from now on. A delay for all links replaces the delays
// of single links.
struct Delay {
  Duration duration;
  std::vector<std::string> link = {};  // {from, to}; empty for all links
};
// Only nodes in the same group reach each other. The unlisted nodes form one more group, so
// {{"n1"}} isolates n1. Replaces an earlier Partition, but not a Drop.
struct Partition {
  std::vector<std::vector<std::string>> groups;
};
struct Drop {
  std::string from;
  std::string to;
};
// Withholds log entries from a node; see EntryHolds.
struct HoldEntries {
  std::string node;
  bool until_read = false;
};
// Ends all Partition, Drop and HoldEntries faults.
struct Heal {};
// A fault that queues messages until a Release. Here and in Overtake and Release, `link` is {from,
// to} for one link, {node} for all of that node's links, or empty for all links between nodes.
struct Hold {
  std::vector<std::string> link;
};
// A fault that lets new messages overtake those that a Hold fault has queued on the link.
struct Overtake {
  std::vector<std::string> link;
};
struct Release {
  std::vector<std::string> link;
};
struct Pause {
  std::string node;
};
struct Resume {
  std::string node;
};
struct Kill {
  std::string node;
};
struct Restart {
  std::string node;
  bool wipe = false;
};

using Fault = std::variant<Delay, Partition, Drop, HoldEntries, Heal, Hold, Overtake, Release,
                           Pause, Resume, Kill, Restart>;

enum class FaultKind : uint8_t {
  kPartition,  // messages between nodes are lost
  kLag,        // messages between nodes are delayed
  kPause,
  kKill,
  kRestart,
};

// Returns the fault's category, or nullopt for Heal, Release and Resume, which only end other
// faults.
std::optional<FaultKind> KindOf(const Fault& fault);

// Returns the node that the fault targets, or null if it targets links.
const std::string* NodeOf(const Fault& fault);
// Returns pointers to all node names in the fault.
std::vector<std::string*> NodeNamesIn(Fault* fault);

// Returns the names of the transcript directives that inject faults.
std::vector<std::string_view> FaultDirectives();
// Parses the fault directive `name`, which must be one of FaultDirectives(). Unknown JSON members
// stay unread in `fields`. Errors: InvalidArgument.
absl::StatusOr<Fault> ParseFault(std::string_view name, json::ObjectReader& fields);
// Returns the fault as a transcript directive, without a newline.
std::string FormatFault(const Fault& fault);

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_FAULT_H_
