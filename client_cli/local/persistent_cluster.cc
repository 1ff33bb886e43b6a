#include "client_cli/local/persistent_cluster.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <system_error>

#include "client/reply.h"
#include "client_cli/flags.h"
#include "cluster/world.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/json/object_writer.h"
#include "common/text/atomic_file.h"
#include "common/text/text_file.h"

namespace tidemark::cli {

std::vector<std::string> NodeNames(int count) {
  std::vector<std::string> names;
  names.reserve(static_cast<size_t>(count));
  for (int i = 1; i <= count; ++i) names.push_back(Concat("n", i));
  return names;
}

absl::StatusOr<KeptCluster> KeptCluster::Open(const std::string& dir, std::optional<int> founders) {
  std::error_code error;
  std::filesystem::create_directories(dir, error);
  if (error) return absl::UnavailableError(Concat("cannot make ", dir, ": ", error.message()));
  KeptCluster kept(dir);
  const absl::StatusOr<bool> described = kept.Has("cluster.json");
  if (!described.ok()) return described.status();
  if (*described) {
    if (absl::Status loaded = kept.Load(); !loaded.ok()) return loaded;
    for (const std::string& node : NodeNames(kept.founders_)) {
      const absl::StatusOr<bool> has_data = kept.Has(node);
      if (!has_data.ok()) return has_data.status();
      if (*has_data) kept.is_new_ = false;
    }
  }
  if (!kept.is_new_) {
    if (founders.value_or(kept.founders_) == kept.founders_) return kept;
    return absl::FailedPreconditionError(
        Concat("the cluster in ", dir, " was started with --nodes ", kept.founders_,
               ": leave the flag out, and use `members` to change it"));
  }
  if (!*described && kept.Has("identity").value_or(false) &&
      kept.Has("../cluster.json").value_or(false)) {
    return absl::FailedPreconditionError(
        Concat(dir, " is the directory of one node. For its cluster, give --data-dir ",
               std::filesystem::canonical(dir, error).parent_path().string()));
  }
  kept.founders_ = founders.value_or(kDefaultNodes);
  kept.joined_.clear();
  // Nodes of another program may have files of any name. Without any, their logs begin anew.
  const auto is_visible = [](const std::filesystem::directory_entry& one) {
    return !one.path().filename().string().starts_with('.');
  };
  if (std::count_if(std::filesystem::directory_iterator(dir, error), {}, is_visible) <= 1)
    kept.index_ = 0;
  for (const std::string& node : NodeNames(kept.founders_)) {
    if (absl::Status unused = kept.CheckUnused(node); !unused.ok()) return unused;
  }
  if (absl::Status saved = kept.Save(); !saved.ok()) return saved;
  return kept;
}

absl::Status KeptCluster::Join(const std::string& node) {
  if (std::ranges::count(joined_, node) > 0) return absl::OkStatus();
  if (absl::Status unused = CheckUnused(node); !unused.ok()) return unused;
  joined_.push_back(node);
  absl::Status saved = Save();
  if (!saved.ok()) joined_.pop_back();
  return saved;
}

absl::StatusOr<bool> KeptCluster::Has(const std::string& name) const {
  std::error_code error;
  const bool exists = std::filesystem::exists(Concat(dir_, "/", name), error);
  if (!error) return exists;
  return absl::UnavailableError(Concat("cannot look into ", dir_, ": ", error.message()));
}

// Fails if `name` already exists in the folder, because `restart --wipe` would delete it.
absl::Status KeptCluster::CheckUnused(const std::string& name) const {
  if (const absl::StatusOr<bool> used = Has(name); !used.value_or(false)) return used.status();
  return absl::FailedPreconditionError(
      Concat(dir_, "/", name, " exists, but is no node that ", file(), " names"));
}

absl::Status KeptCluster::Load() {
  const absl::StatusOr<std::string> text = ReadTextFile(file());
  if (!text.ok()) return text.status();
  absl::Status wrong = absl::FailedPreconditionError(
      Concat(file(), R"( does not describe a cluster, as {"founders": 3, "joined": ["n4"]} does)"));
  const absl::StatusOr<json::Json> json = json::ParseJson(*text);
  if (!json.ok()) return wrong;
  const uint64_t founders = client::UintOf(*json, "founders").value_or(0);
  const json::Json* const joined = json->Find("joined");
  if (founders < 1 || founders > kMaxFounders || joined == nullptr || !joined->is_array()) {
    return wrong;
  }
  founders_ = static_cast<int>(founders);
  index_ = client::UintOf(*json, "last_write_index").value_or(0);
  for (const json::Json& node : joined->items()) {
    if (!node.is_string() || !cluster::CheckNodeName(node.string_value()).ok()) return wrong;
    joined_.push_back(node.string_value());
  }
  return absl::OkStatus();
}

absl::Status KeptCluster::Save() const {
  std::string text;
  json::ObjectWriter writer(&text);
  writer.Integer("founders", founders_);
  writer.Strings("joined", joined_);
  if (index_ > 0) writer.Integer("last_write_index", static_cast<int64_t>(index_));
  writer.Close();
  return WriteFileAtomically(file(), text + "\n");
}

}  // namespace tidemark::cli
