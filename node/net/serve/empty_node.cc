#include "node/net/serve/empty_node.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/process/names.h"
#include "common/text/shell_word.h"
#include "node/flags/timestamp.h"
#include "node/net/peers/hello.h"

namespace tidemark::net {
namespace {

constexpr Duration kMissingReportInterval = Duration::Millis(10'000);

std::string BootstrapAdvice(const NetworkOptions& options) {
  if (options.has_other_data) return "If this is to be a new cluster, name another --data-dir";
  if (!options.bootstrap_until) {
    return "If this is to be a new cluster, start each of its nodes once with --bootstrap";
  }
  return Concat(
      "If this is to be a new or restored cluster, start each of its nodes with --bootstrap-until ",
      flags::TimestampInAnHour());
}

std::string NotAddedText(const NetworkOptions& options) {
  const std::string& address = options.server.raft.peer_address;
  return Concat(options.id, " has found a running cluster, but is not a member yet: add it with `",
                NameOf(Program::kClient), " members add ", ShellWord(options.id), " ",
                address.empty() ? "HOST:PORT" : ShellWord(address), "`");
}

// Returns the log text that says which leader a node without data waits for, and why.
std::string AwaitedLeader(const NetworkOptions& options) {
  if (!options.start.join) {
    return Concat("does not bootstrap a cluster: it waits for the leader of an existing one. ",
                  BootstrapAdvice(options));
  }
  return Concat("was started with --join: it waits for the leader of cluster ",
                HexOf(*options.start.join));
}

// Returns whether this node is the first voter by name, which founds the cluster.
bool IsFounder(const NetworkOptions& options) {
  for (const auto& [name, address] : options.cluster) {
    if (std::ranges::count(options.server.raft.learners, name) == 0) return name == options.id;
  }
  return false;
}

std::string GivenUpText(const NetworkOptions& options, const NodeId& sender, ClusterId existing) {
  const std::string cluster = HexOf(existing);
  return Concat(options.id, " has stopped bootstrapping, because ", sender,
                " has contacted it as a node of the existing cluster ", cluster,
                ". It waits for the leader of that cluster. If this is to be a new or restored "
                "cluster, stop all nodes of cluster ",
                cluster, ", and then restart ", options.id, " with ",
                options.bootstrap_until ? "--bootstrap-until" : "--bootstrap");
}

}  // namespace

server::Options EmptyNode::Opened(bool is_empty, bool had_data) {
  server::Options server = options_.server;
  deadline_.Update();  // checked this late, because loading a restored backup takes time
  if (deadline_.passed()) {
    server.raft.may_bootstrap = false;
    server.bootstrap_after.reset();
  }
  bootstraps_ = server.raft.may_bootstrap && !had_data;
  if (is_empty && deadline_.passed()) {
    Log(logging::Level::kWarning,
        Concat(options_.id, " has no data, and the time in --bootstrap-until has passed"));
  }
  if (is_empty && !bootstraps_) {
    Log(logging::Level::kInfo, Concat(options_.id, " has no data and ", AwaitedLeader(options_)));
  }
  reports_ = is_empty && !options_.start.join && !had_data;
  return server;
}

void EmptyNode::Started(Time now) {
  started_at_ = now;
  if (reports_) report_at_ = now + kMissingReportInterval;
}

void EmptyNode::BeforeStep(const raft::Raft& raft, const Links& links,
                           std::vector<server::Input>* inputs) {
  const auto warn = [this](std::string text) {
    log_->Emit(Now(), {logging::Level::kWarning, std::move(text), "leader"});
  };
  const bool was_reported = not_added_;
  not_added_ = raft.leader().empty() && links.IsUnlisted();
  if (not_added_ && !was_reported) warn(NotAddedText(options_));
  deadline_.Update();
  deadline_.RemoveBlocked(inputs);
  for (const server::Input& input : *inputs) {
    const auto* const message = std::get_if<server::PeerMessage>(&input);
    if (message != nullptr && message->header.cluster) heard_member_ = message->header.from.id;
  }
  if (deadline_.passed() && std::exchange(bootstraps_, false) && !not_added_) {
    warn(Concat("the time in --bootstrap-until has passed, so ", options_.id, " ",
                AwaitedLeader(options_)));
  }
}

void EmptyNode::Report(Time now, const raft::Raft& raft, const Links& links) {
  if (HasGivenUpBootstrap(raft)) {
    report_at_ = now + kMissingReportInterval;
    return Log(logging::Level::kWarning, GivenUpText(options_, heard_member_, raft.cluster()));
  }
  if (!raft.log().empty() || not_added_) {
    report_at_ = Time::Never();
    return;
  }
  if (!bootstraps_) {
    report_at_ = Time::Never();
    if (raft.cluster()) return;
    return Log(logging::Level::kWarning,
               Concat(options_.id, " has no data, and no leader has called it. ",
                      BootstrapAdvice(options_), "; otherwise add it to the members"));
  }
  report_at_ = now + kMissingReportInterval;
  const std::string missing = links.DescribeMissing(now);
  if (missing.empty()) return;
  Log(logging::Level::kWarning,
      Concat(options_.id, " has waited for ", (now - started_at_).ToMillis() / 1'000,
             " s to bootstrap the cluster, and lacks ", missing,
             ": start all nodes in --cluster with --bootstrap, and check their addresses"));
}

bool EmptyNode::HasGivenUpBootstrap(const raft::Raft& raft) const {
  return bootstraps_ && IsFounder(options_) && raft.log().empty() && raft.cluster() &&
         raft.leader().empty() && !raft.receives_snapshot();
}

bool EmptyNode::Hides(const server::Event& event) const {
  const bool awaits_votes =
      std::get_if<raft::AwaitsBootstrap>(std::get_if<raft::Event>(&event)) != nullptr;
  return awaits_votes && (not_added_ || deadline_.passed());
}

void EmptyNode::Advise(const raft::Raft& raft, bool had_data, protocol::Error* error) const {
  if (error->code != protocol::ErrorCode::kUnavailable || !raft.log().empty()) return;
  if (not_added_) {
    error->text = NotAddedText(options_);
  } else if (raft.unbootstrapped() && !options_.start.join && !had_data) {
    ConcatTo(&error->text, ". ", BootstrapAdvice(options_));
  }
}

void EmptyNode::Log(logging::Level level, std::string text) {
  log_->Emit(Now(), {level, std::move(text)});
}

}  // namespace tidemark::net
