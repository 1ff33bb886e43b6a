// What can be done to the nodes of a cluster and to the network between them, and how a transcript
// spells it (docs/transcripts.md). FaultState says what each fault means.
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
#include "cluster/fields.h"
#include "common/base/time.h"

namespace tidemark::cluster {

using Link = std::pair<std::string, std::string>;  // from, to

// Of the messages that are sent from now on. One for all links replaces those of single links.
struct Delay {
  Duration span;
  std::vector<std::string> link = {};  // {from, to}; empty for all links
};
// Only members of the same group reach each other. All names that are in no group form one more
// group, so {{"n1"}} cuts n1 off from all others. Replaces an earlier partition, but no drop.
struct Partition {
  std::vector<std::vector<std::string>> groups;
};
struct Drop {
  std::string from;
  std::string to;
};
// See EntryHolds.
struct HoldEntries {
  std::string node;
  bool until_read = false;
};
// Ends partitions, drops and holds of entries.
struct Heal {};
// Each of these three is about {from, to}, or about all links between {node} and other nodes, or
// about all links between nodes if empty.
struct Hold {
  std::vector<std::string> link;
};
// Later messages pass, and those that are held stay so.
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
  kLag,        // they come late
  kPause,
  kKill,
  kRestart,
};

// Returns nullopt for one that only ends other faults.
std::optional<FaultKind> KindOf(const Fault& fault);

// Returns the node of a fault that is about one node; null if it is about links.
const std::string* NodeOf(const Fault& fault);
// Returns all places at which the fault names a node.
std::vector<std::string*> NamesIn(Fault* fault);

// The names of the directives that are faults.
std::vector<std::string_view> FaultDirectives();
// `name` is one of these. Members that it does not know are left in `fields`. Errors:
// InvalidArgument.
absl::StatusOr<Fault> ParseFault(std::string_view name, Fields& fields);
// Returns the directive, without a newline.
std::string FaultLine(const Fault& fault);

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_FAULT_H_
