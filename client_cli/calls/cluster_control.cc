#include "client_cli/calls/cluster_control.h"

#include <algorithm>

#include "common/base/concat.h"
#include "common/process/names.h"

namespace tidemark::cli {
namespace {

absl::Status LocalClusterOnlyError(std::string_view command) {
  return absl::UnimplementedError(Concat("`", command, "` works only in a cluster that ",
                                         NameOf(Program::kClient),
                                         " has started itself, without --connect"));
}

}  // namespace

void ClusterControl::SetNodeName(size_t endpoint, const std::string& name) {
  std::vector<std::string>& names = endpoint_names_.names;
  if (endpoint == names.size()) return AddNode(name);
  if (!std::ranges::contains(names, name)) names.at(endpoint) = name;
}

absl::StatusOr<std::string> ClusterControl::Kill(const std::string& /*node*/) {
  return LocalClusterOnlyError("kill");
}

absl::StatusOr<std::string> ClusterControl::Restart(const std::string& /*node*/, bool /*wipe*/) {
  return LocalClusterOnlyError("restart");
}

absl::Status ClusterControl::Partition(const std::vector<std::vector<std::string>>& /*groups*/) {
  return LocalClusterOnlyError("partition");
}

absl::Status ClusterControl::Lag(const std::string& /*node*/, Duration /*lag*/) {
  return LocalClusterOnlyError("lag");
}

absl::Status ClusterControl::Hold(const std::string& /*node*/, bool /*until_read*/) {
  return LocalClusterOnlyError("hold");
}

absl::Status ClusterControl::Heal() { return LocalClusterOnlyError("heal"); }

absl::StatusOr<std::string> ClusterControl::RecordTranscript(const std::string& /*path*/) {
  return LocalClusterOnlyError("record");
}

absl::Status ClusterControl::DrawDiagram(const std::string& /*path*/) {
  return LocalClusterOnlyError("diagram");
}

}  // namespace tidemark::cli
