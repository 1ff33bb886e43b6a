// The flags that are common to all ways of running a node: storage, timeouts, limits and logging.
#ifndef TIDEMARK_NODE_FLAGS_NODE_FLAGS_H_
#define TIDEMARK_NODE_FLAGS_NODE_FLAGS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "node/host/node_starter.h"
#include "node/logging/log.h"
#include "node/recorder/options.h"
#include "node/server/options.h"
#include "node/storage/node_storage.h"
#include "protocol/limits.h"

namespace tidemark::flags {

struct NodeFlags {
  std::string data_dir;
  uint64_t segment_bytes = storage::StorageOptions().segment_bytes;
  std::optional<uint64_t> snapshot_log_bytes;  // by default it scales with the state's size
  std::string force_new_cluster;               // the cluster id; empty if none was given
  // To check if --force-new-cluster was given.
  const CLI::Option* force_new_cluster_option = nullptr;
  // Used if `snapshot_log_bytes` is not set: the minimum log size between snapshots, and the amount
  // of log kept in memory.
  uint64_t min_snapshot_log_bytes = uint64_t{16} << 20;
  std::string on_rollback = "stop";
  std::string join;  // a cluster id, or empty
  std::string readmit = "auto";
  std::vector<std::string> learners;
  std::vector<std::string> prefer_leader;
  int64_t heartbeat_ms = 50;
  std::vector<int64_t> election_timeout_ms = {250, 500};
  int64_t follower_wait_ms = 100;
  const CLI::Option* follower_wait_option = nullptr;  // to check if --follower-wait-ms was given
  int64_t request_timeout_ms = 10'000;
  size_t max_open_bytes = server::Options().max_open_bytes;
  size_t max_waiting_reads = server::Options().max_waiting_reads;
  size_t max_waiting_changes = server::Options().max_waiting_changes;
  size_t change_history_bytes = server::Options().change_history_bytes;
  // Used to check whether --change-history-bytes was given. Set by AddLimitFlags.
  const CLI::Option* change_history_option = nullptr;
  uint64_t max_line_bytes = Limits().line_bytes;
  // ToLimits computes the defaults of these three limits.
  std::optional<uint64_t> max_key_bytes;
  std::optional<uint64_t> max_value_bytes;
  std::optional<uint64_t> max_answer_bytes;
  logging::Options log;
  recorder::Options recording;
};

inline constexpr int64_t kMsPerDay = 86'400'000;

// Each of these functions adds a group of flags to `app`. None adds --data-dir, whose meaning
// depends on the command. `flags` must outlive `app`.
void AddStorageFlags(CLI::App* app, NodeFlags* flags);
void AddMemberFlags(CLI::App* app, NodeFlags* flags);
void AddTimingFlags(CLI::App* app, NodeFlags* flags);
void AddLimitFlags(CLI::App* app, NodeFlags* flags);
void AddLogFlags(CLI::App* app, logging::Options* log);
void AddRecordingFlags(CLI::App* app, NodeFlags* flags);

// Returns what is wrong with the combination of flags, and what to do, or an empty string.
std::string FindFlagConflict(const NodeFlags& flags);

server::Options ToServerOptions(const NodeFlags& flags);
host::StartOptions ToStartOptions(const NodeFlags& flags);

}  // namespace tidemark::flags

#endif  // TIDEMARK_NODE_FLAGS_NODE_FLAGS_H_
