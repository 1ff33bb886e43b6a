#include "harness/recording/launch.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/concat.h"

namespace tidemark::recording {
namespace {

// Flags that are left out of a transcript, because the harness sets them itself or they affect only
// files and logs. Each takes a value.
constexpr std::array<std::string_view, 7> kOmittedFlags = {
    "--clock", "--seed", "--data-dir", "--record", "--record-bytes", "--log-level", "--log-format"};

}  // namespace

// The defaults below must match node/flags, or a flag would be wrongly omitted or added.
LaunchOptions ToLaunchOptions(const server::Options& options, bool maelstrom_fields_only) {
  std::vector<std::string> args;
  const auto add_number_flag = [&](const char* flag, uint64_t value, uint64_t default_value) {
    if (value != default_value) args.insert(args.end(), {flag, Concat(value)});
  };
  const auto add_duration_flag = [&](const char* flag, Duration value, uint64_t default_ms) {
    add_number_flag(flag, static_cast<uint64_t>(value.ToMillis()), default_ms);
  };
  const bool is_maelstrom = IsUnderMaelstrom(options);
  if (is_maelstrom) args.emplace_back("--maelstrom");
  if (maelstrom_fields_only != is_maelstrom) {
    args.emplace_back(maelstrom_fields_only ? "--stock-replies" : "--stock-replies=false");
  }
  const raft::Options& raft = options.raft;
  add_duration_flag("--heartbeat-ms", raft.heartbeat, 50);
  const int64_t min_election_ms = raft.election_timeout_min.ToMillis();
  const int64_t max_election_ms = raft.election_timeout_max.ToMillis();
  if (min_election_ms != 250 || max_election_ms != 500) {
    args.insert(args.end(),
                {"--election-timeout-ms", Concat(min_election_ms), Concat(max_election_ms)});
  }
  add_duration_flag("--follower-wait-ms", options.follower_wait, 100);
  add_duration_flag("--request-timeout-ms", options.request_timeout, is_maelstrom ? 900 : 10'000);
  add_duration_flag("--bootstrap-delay-ms", options.bootstrap_delay, is_maelstrom ? 250 : 50);
  add_number_flag("--snapshot-log-bytes", options.snapshot_log_bytes, uint64_t{16} << 20);
  if (!raft.readmit) args.insert(args.end(), {"--readmit", "ask"});
  if (!raft.learners.empty()) {
    args.insert(args.end(), {"--learners", absl::StrJoin(raft.learners, ",")});
  }
  if (raft.fast_reads) args.emplace_back("--fast-reads");
  if (options.wait_from_reply) args.emplace_back("--wait-from-reply");
  if (!raft.preferred_leaders.empty()) {
    args.insert(args.end(), {"--prefer-leader", absl::StrJoin(raft.preferred_leaders, ",")});
  }
  const server::Options default_value;
  add_number_flag("--max-open-bytes", options.max_open_bytes, default_value.max_open_bytes);
  add_number_flag("--max-waiting-reads", options.max_waiting_reads,
                  default_value.max_waiting_reads);
  add_number_flag("--max-waiting-changes", options.max_waiting_changes,
                  default_value.max_waiting_changes);
  add_number_flag("--change-history-bytes", options.change_history_bytes,
                  default_value.change_history_bytes);
  const Limits& limits = raft.limits;
  add_number_flag("--max-line-bytes", limits.line_bytes, Limits().line_bytes);
  add_number_flag("--max-key-bytes", limits.key_bytes,
                  std::max(Limits().key_bytes, limits.line_bytes));
  add_number_flag("--max-value-bytes", limits.value_bytes,
                  std::max(Limits().value_bytes, limits.line_bytes));
  add_number_flag("--max-answer-bytes", limits.answer_bytes,
                  std::max(Limits().answer_bytes, 2 * limits.line_bytes));
  return {.is_tidemark = true, .args = std::move(args)};
}

LaunchOptions ToLaunchOptions(const std::string& command) {
  LaunchOptions launch{.command = command};
  const std::vector<std::string> words = absl::StrSplit(command, ' ', absl::SkipEmpty());
  // If the command is a wrapper that starts the node, the node's flags are unknown.
  launch.is_tidemark = words.size() == 1 || (words.size() > 1 && words[1].starts_with("--"));
  launch.is_in_memory = launch.is_tidemark;
  for (size_t i = 1; launch.is_tidemark && i < words.size(); ++i) {
    const std::string flag = words[i].substr(0, words[i].find('='));
    if (flag == "--data-dir" || flag == "--maelstrom") launch.is_in_memory = false;
    if (std::ranges::count(kOmittedFlags, flag) == 0) {
      launch.args.push_back(words[i]);
    } else if (flag == words[i]) {
      ++i;
    }
  }
  return launch;
}

}  // namespace tidemark::recording
