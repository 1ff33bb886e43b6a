#include "client_cli/local/persistent_cluster.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <system_error>

#include "client/reply.h"
#include "client_cli/flags/flags.h"
#include "cluster/world.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/object_writer.h"
#include "common/text/atomic_file.h"
#include "common/text/text_file.h"

namespace tidemark::cli {

std::vector<std::string> DefaultNodeNames(int count) {
  std::vector<std::string> names;
  names.reserve(static_cast<size_t>(count));
  for (int i = 1; i <= count; ++i) names.push_back(Concat("n", i));
  return names;
}

absl::StatusOr<PersistentCluster> PersistentCluster::Open(const std::string& dir,
                                                          std::optional<int> initial_node_count) {
  std::error_code error;
  std::filesystem::create_directories(dir, error);
  if (error) return absl::UnavailableError(Concat("cannot make ", dir, ": ", error.message()));
  PersistentCluster cluster(dir);
  const absl::StatusOr<bool> has_manifest = cluster.PathExists("cluster.json");
  if (!has_manifest.ok()) return has_manifest.status();
  if (*has_manifest) {
    if (absl::Status load_status = cluster.Load(); !load_status.ok()) return load_status;
    for (const std::string& node : DefaultNodeNames(cluster.initial_node_count_)) {
      const absl::StatusOr<bool> has_data = cluster.PathExists(node);
      if (!has_data.ok()) return has_data.status();
      if (*has_data) cluster.is_new_ = false;
    }
  }
  if (!cluster.is_new_) {
    if (initial_node_count.value_or(cluster.initial_node_count_) == cluster.initial_node_count_) {
      return cluster;
    }
    return absl::FailedPreconditionError(
        Concat("the cluster in ", dir, " was started with --nodes ", cluster.initial_node_count_,
               ": leave the flag out, and use `members` to change it"));
  }
  if (!*has_manifest && cluster.PathExists("identity").value_or(false) &&
      cluster.PathExists("../cluster.json").value_or(false)) {
    return absl::FailedPreconditionError(
        Concat(dir, " is the directory of one node. For its cluster, give --data-dir ",
               std::filesystem::canonical(dir, error).parent_path().string()));
  }
  cluster.initial_node_count_ = initial_node_count.value_or(kDefaultNodeCount);
  cluster.joined_nodes_.clear();
  // Nodes of another program may have files of any name. Without any, their logs begin anew.
  const auto is_visible = [](const std::filesystem::directory_entry& entry) {
    return !entry.path().filename().string().starts_with('.');
  };
  if (std::count_if(std::filesystem::directory_iterator(dir, error), {}, is_visible) <= 1) {
    cluster.session_index_ = 0;
  }
  for (const std::string& node : DefaultNodeNames(cluster.initial_node_count_)) {
    if (absl::Status name_status = cluster.CheckNameIsUnused(node); !name_status.ok()) {
      return name_status;
    }
  }
  if (absl::Status save_status = cluster.Save(); !save_status.ok()) return save_status;
  return cluster;
}

absl::Status PersistentCluster::AddJoinedNode(const std::string& node) {
  if (std::ranges::count(joined_nodes_, node) > 0) return absl::OkStatus();
  if (absl::Status name_status = CheckNameIsUnused(node); !name_status.ok()) return name_status;
  joined_nodes_.push_back(node);
  absl::Status save_status = Save();
  if (!save_status.ok()) joined_nodes_.pop_back();
  return save_status;
}

absl::StatusOr<bool> PersistentCluster::PathExists(const std::string& name) const {
  std::error_code error;
  const bool exists = std::filesystem::exists(Concat(dir_, "/", name), error);
  if (!error) return exists;
  return absl::UnavailableError(Concat("cannot look into ", dir_, ": ", error.message()));
}

// Fails if `name` already exists in the folder, because `restart --wipe` would delete it.
absl::Status PersistentCluster::CheckNameIsUnused(const std::string& name) const {
  if (const absl::StatusOr<bool> exists = PathExists(name); !exists.value_or(false)) {
    return exists.status();
  }
  return absl::FailedPreconditionError(
      Concat(dir_, "/", name, " exists, but is no node that ", manifest_path(), " names"));
}

absl::Status PersistentCluster::Load() {
  const absl::StatusOr<std::string> text = ReadTextFile(manifest_path());
  if (!text.ok()) return text.status();
  absl::Status malformed_error = absl::FailedPreconditionError(
      Concat(manifest_path(),
             R"( does not describe a cluster, as {"founders": 3, "joined": ["n4"]} does)"));
  const absl::StatusOr<json::Json> json = json::ParseJson(*text);
  if (!json.ok()) return malformed_error;
  const uint64_t initial_node_count = client::UintField(*json, "founders").value_or(0);
  const json::Json* const joined_list = json->Find("joined");
  if (initial_node_count < 1 || initial_node_count > kMaxInitialNodes || joined_list == nullptr ||
      !joined_list->is_array()) {
    return malformed_error;
  }
  initial_node_count_ = static_cast<int>(initial_node_count);
  session_index_ = client::UintField(*json, "last_write_index").value_or(0);
  for (const json::Json& node : joined_list->items()) {
    if (!node.is_string() || !cluster::CheckNodeName(node.string_value()).ok()) {
      return malformed_error;
    }
    joined_nodes_.push_back(node.string_value());
  }
  return absl::OkStatus();
}

absl::Status PersistentCluster::Save() const {
  std::string text;
  json::ObjectWriter writer(&text);
  writer.Integer("founders", initial_node_count_);
  writer.Strings("joined", joined_nodes_);
  if (session_index_ > 0) writer.Integer("last_write_index", static_cast<int64_t>(session_index_));
  writer.Close();
  return WriteFileAtomically(manifest_path(), text + "\n");
}

}  // namespace tidemark::cli
