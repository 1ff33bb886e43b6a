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
constexpr std::array<std::string_view, 7> kNotKept = {
    "--clock", "--seed", "--data-dir", "--record", "--record-bytes", "--log-level", "--log-format"};

}  // namespace

// The defaults below must match node/flags, or a flag would be wrongly omitted or added.
Launch LaunchOf(const server::Options& options, bool stock_replies) {
  std::vector<std::string> args;
  const auto number = [&](const char* flag, uint64_t value, uint64_t usual) {
    if (value != usual) args.insert(args.end(), {flag, Concat(value)});
  };
  const auto time = [&](const char* flag, Duration value, uint64_t usual_ms) {
    number(flag, static_cast<uint64_t>(value.ToMillis()), usual_ms);
  };
  const bool maelstrom = UnderMaelstrom(options);
  if (maelstrom) args.emplace_back("--maelstrom");
  if (stock_replies != maelstrom) {
    args.emplace_back(stock_replies ? "--stock-replies" : "--stock-replies=false");
  }
  const raft::Options& raft = options.raft;
  time("--heartbeat-ms", raft.heartbeat, 50);
  const int64_t min = raft.election_timeout_min.ToMillis();
  const int64_t max = raft.election_timeout_max.ToMillis();
  if (min != 250 || max != 500) {
    args.insert(args.end(), {"--election-timeout-ms", Concat(min), Concat(max)});
  }
  time("--follower-wait-ms", options.follower_wait, 100);
  time("--request-timeout-ms", options.request_timeout, maelstrom ? 900 : 10'000);
  time("--bootstrap-delay-ms", options.bootstrap_delay, maelstrom ? 250 : 50);
  number("--snapshot-log-bytes", options.snapshot_log_bytes, uint64_t{16} << 20);
  if (!raft.readmit) args.insert(args.end(), {"--readmit", "ask"});
  if (!raft.learners.empty()) {
    args.insert(args.end(), {"--learners", absl::StrJoin(raft.learners, ",")});
  }
  if (raft.fast_reads) args.emplace_back("--fast-reads");
  if (options.wait_from_reply) args.emplace_back("--wait-from-reply");
  if (!raft.preferred_leaders.empty()) {
    args.insert(args.end(), {"--prefer-leader", absl::StrJoin(raft.preferred_leaders, ",")});
  }
  const server::Options usual;
  number("--max-open-bytes", options.max_open_bytes, usual.max_open_bytes);
  number("--max-waiting-reads", options.max_waiting_reads, usual.max_waiting_reads);
  number("--max-waiting-changes", options.max_waiting_changes, usual.max_waiting_changes);
  number("--change-history-bytes", options.change_history_bytes, usual.change_history_bytes);
  const Limits& limits = raft.limits;
  number("--max-line-bytes", limits.line, Limits().line);
  number("--max-key-bytes", limits.key, std::max(Limits().key, limits.line));
  number("--max-value-bytes", limits.value, std::max(Limits().value, limits.line));
  number("--max-answer-bytes", limits.answer, std::max(Limits().answer, 2 * limits.line));
  return {.own = true, .args = std::move(args)};
}

Launch LaunchOf(const std::string& command) {
  Launch launch{.command = command};
  const std::vector<std::string> words = absl::StrSplit(command, ' ', absl::SkipEmpty());
  // If the command is a wrapper that starts the node, the node's flags are unknown.
  launch.own = words.size() == 1 || (words.size() > 1 && words[1].starts_with("--"));
  launch.in_memory = launch.own;
  for (size_t i = 1; launch.own && i < words.size(); ++i) {
    const std::string flag = words[i].substr(0, words[i].find('='));
    if (flag == "--data-dir" || flag == "--maelstrom") launch.in_memory = false;
    if (std::ranges::count(kNotKept, flag) == 0) {
      launch.args.push_back(words[i]);
    } else if (flag == words[i]) {
      ++i;
    }
  }
  return launch;
}

}  // namespace tidemark::recording
