#include "client_cli/cluster_control.h"

#include <algorithm>

#include "common/base/concat.h"
#include "common/process/names.h"

namespace tidemark::cli {
namespace {

absl::Status NotHere(std::string_view command) {
  return absl::UnimplementedError(Concat("`", command, "` works only in a cluster that ",
                                         NameOf(Program::kClient),
                                         " has started itself, without --connect"));
}

}  // namespace

void ClusterControl::SetName(size_t endpoint, const std::string& name) {
  std::vector<std::string>& names = words_.names;
  if (endpoint == names.size()) return AddNode(name);
  if (std::find(names.begin(), names.end(), name) == names.end()) names.at(endpoint) = name;
}

absl::StatusOr<std::string> ClusterControl::Kill(const std::string& /*node*/) {
  return NotHere("kill");
}

absl::StatusOr<std::string> ClusterControl::Restart(const std::string& /*node*/, bool /*wipe*/) {
  return NotHere("restart");
}

absl::Status ClusterControl::Partition(const std::vector<std::vector<std::string>>& /*groups*/) {
  return NotHere("partition");
}

absl::Status ClusterControl::Lag(const std::string& /*node*/, Duration /*lag*/) {
  return NotHere("lag");
}

absl::Status ClusterControl::Hold(const std::string& /*node*/, bool /*until_read*/) {
  return NotHere("hold");
}

absl::Status ClusterControl::Heal() { return NotHere("heal"); }

absl::Status ClusterControl::Record(const std::string& /*path*/) { return NotHere("record"); }

absl::Status ClusterControl::Draw(const std::string& /*path*/) { return NotHere("diagram"); }

}  // namespace tidemark::cli
