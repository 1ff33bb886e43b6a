#include "node/serve/empty_node.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/process/names.h"
#include "common/text/shell_word.h"
#include "node/flags/timestamp.h"
#include "node/net/hello/hello.h"

namespace tidemark::net {
namespace {

constexpr Duration kWaitingReportInterval = Duration::Millis(10'000);

std::string BootstrapAdvice(const NetworkOptions& options) {
  if (options.has_other_data) return "If this is to be a new cluster, name another --data-dir";
  if (!options.bootstrap_until) {
    return "If this is to be a new cluster, start each of its nodes once with --bootstrap";
  }
  return Concat(
      "If this is to be a new or restored cluster, start each of its nodes with --bootstrap-until ",
      flags::TimestampInAnHour());
}

std::string NotAMemberText(const NetworkOptions& options) {
  const std::string& address = options.server.raft.peer_address;
  return Concat(options.id, " has found a running cluster, but is not a member yet: add it with `",
                NameOf(Program::kClient), " members add ", ShellWord(options.id), " ",
                address.empty() ? "HOST:PORT" : ShellWord(address), "`");
}

// Returns the log text that says which leader a node without data waits for, and why.
std::string AwaitedLeaderText(const NetworkOptions& options) {
  if (!options.start.cluster_to_join) {
    return Concat("does not bootstrap a cluster: it waits for the leader of an existing one. ",
                  BootstrapAdvice(options));
  }
  return Concat("was started with --join: it waits for the leader of cluster ",
                FormatClusterId(*options.start.cluster_to_join));
}

// Returns whether this node is the first voter by name, which founds the cluster.
bool IsFounder(const NetworkOptions& options) {
  for (const auto& [name, address] : options.cluster) {
    if (std::ranges::count(options.server.raft.learners, name) == 0) return name == options.id;
  }
  return false;
}

std::string BootstrapAbandonedText(const NetworkOptions& options, const NodeId& sender,
                                   ClusterId existing_cluster) {
  const std::string cluster = FormatClusterId(existing_cluster);
  return Concat(options.id, " has stopped bootstrapping, because ", sender,
                " has contacted it as a node of the existing cluster ", cluster,
                ". It waits for the leader of that cluster. If this is to be a new or restored "
                "cluster, stop all nodes of cluster ",
                cluster, ", and then restart ", options.id, " with ",
                options.bootstrap_until ? "--bootstrap-until" : "--bootstrap");
}

}  // namespace

server::Options EmptyNode::OnStorageOpened(bool is_empty, bool had_former_data) {
  server::Options server_options = options_.server;
  bootstrap_deadline_.Update();  // checked this late, because loading a restored backup takes time
  if (bootstrap_deadline_.has_passed()) {
    server_options.raft.may_bootstrap = false;
    server_options.bootstrap_after.reset();
  }
  is_bootstrapping_ = server_options.raft.may_bootstrap && !had_former_data;
  if (is_empty && bootstrap_deadline_.has_passed()) {
    Log(logging::Level::kWarning,
        Concat(options_.id, " has no data, and the time in --bootstrap-until has passed"));
  }
  if (is_empty && !is_bootstrapping_) {
    Log(logging::Level::kInfo,
        Concat(options_.id, " has no data and ", AwaitedLeaderText(options_)));
  }
  should_report_ = is_empty && !options_.start.cluster_to_join && !had_former_data;
  return server_options;
}

void EmptyNode::OnServerStarted(Time now) {
  started_at_ = now;
  if (should_report_) next_report_at_ = now + kWaitingReportInterval;
}

void EmptyNode::BeforeStep(const raft::Raft& raft, const Links& links,
                           std::vector<server::Input>* inputs) {
  const auto warn = [this](std::string text) {
    logger_->Emit(Now(), {logging::Level::kWarning, std::move(text), "leader"});
  };
  const bool was_reported = is_unlisted_;
  is_unlisted_ = raft.leader().empty() && links.IsUnlisted();
  if (is_unlisted_ && !was_reported) warn(NotAMemberText(options_));
  bootstrap_deadline_.Update();
  bootstrap_deadline_.DropBootstrapMessages(inputs);
  for (const server::Input& input : *inputs) {
    const auto* const message = std::get_if<server::PeerMessage>(&input);
    if (message != nullptr && message->header.cluster) {
      last_contacting_member_ = message->header.from.id;
    }
  }
  if (bootstrap_deadline_.has_passed() && std::exchange(is_bootstrapping_, false) &&
      !is_unlisted_) {
    warn(Concat("the time in --bootstrap-until has passed, so ", options_.id, " ",
                AwaitedLeaderText(options_)));
  }
}

void EmptyNode::ReportWaiting(Time now, const raft::Raft& raft, const Links& links) {
  if (HasGivenUpBootstrap(raft)) {
    next_report_at_ = now + kWaitingReportInterval;
    return Log(logging::Level::kWarning,
               BootstrapAbandonedText(options_, last_contacting_member_, raft.cluster()));
  }
  if (!raft.log().empty() || is_unlisted_) {
    next_report_at_ = Time::Never();
    return;
  }
  if (!is_bootstrapping_) {
    next_report_at_ = Time::Never();
    if (raft.cluster()) return;
    return Log(logging::Level::kWarning,
               Concat(options_.id, " has no data, and no leader has called it. ",
                      BootstrapAdvice(options_), "; otherwise add it to the members"));
  }
  next_report_at_ = now + kWaitingReportInterval;
  const std::string missing_peers = links.DescribeMissingPeers(now);
  if (missing_peers.empty()) return;
  Log(logging::Level::kWarning,
      Concat(options_.id, " has waited for ", (now - started_at_).ToMillis() / 1'000,
             " s to bootstrap the cluster, and lacks ", missing_peers,
             ": start all nodes in --cluster with --bootstrap, and check their addresses"));
}

bool EmptyNode::HasGivenUpBootstrap(const raft::Raft& raft) const {
  return is_bootstrapping_ && IsFounder(options_) && raft.log().empty() && raft.cluster() &&
         raft.leader().empty() && !raft.is_receiving_snapshot();
}

bool EmptyNode::ShouldSuppress(const server::Event& event) const {
  const bool awaits_votes =
      std::get_if<raft::WaitingForBootstrap>(std::get_if<raft::Event>(&event)) != nullptr;
  return awaits_votes && (is_unlisted_ || bootstrap_deadline_.has_passed());
}

void EmptyNode::AddAdvice(const raft::Raft& raft, bool had_former_data,
                          protocol::Error* error) const {
  if (error->code != protocol::ErrorCode::kUnavailable || !raft.log().empty()) return;
  if (is_unlisted_) {
    error->text = NotAMemberText(options_);
  } else if (raft.needs_bootstrap() && !options_.start.cluster_to_join && !had_former_data) {
    ConcatTo(&error->text, ". ", BootstrapAdvice(options_));
  }
}

void EmptyNode::Log(logging::Level level, std::string text) {
  logger_->Emit(Now(), {level, std::move(text)});
}

}  // namespace tidemark::net
