#include "node/net/replica/replica_driver.h"

#include <string_view>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/text/one_line.h"
#include "node/host/node_start.h"
#include "node/monitoring/replica_monitor.h"

namespace tidemark::net {
namespace {

// The kind is that by which the log limits repetitions.
std::pair<logging::Level, std::string_view> LevelAndKindOf(replica::Event::Kind kind) {
  using Kind = replica::Event::Kind;
  switch (kind) {
    case Kind::kFollows:
      return {logging::Level::kInfo, "follows"};
    case Kind::kLoaded:
      return {logging::Level::kInfo, "loaded"};
    case Kind::kUpstreamLost:
      return {logging::Level::kWarning, "upstream lost"};
    case Kind::kCopyDropped:
      return {logging::Level::kWarning, "copy dropped"};
    case Kind::kMisconfigured:
      break;
  }
  return {logging::Level::kError, "misconfigured"};
}

}  // namespace

ReplicaDriver::ReplicaDriver(const ReplicaOptions& options, Signals* signals, logging::Log* log)
    : Driver(options, Limits(), signals, log),
      upstream_options_(options.upstreams),
      replica_(options.replica, host::SystemEntropy(), Now()) {}

ReplicaDriver::~ReplicaDriver() { StopThreads(); }

absl::Status ReplicaDriver::StartCore() {
  absl::StatusOr<std::unique_ptr<Tls>> tls = std::unique_ptr<Tls>();
  if (!upstream_options_.tls.ca.empty()) tls = Tls::Load(upstream_options_.tls);
  if (!tls.ok()) return host::EndsWith(host::kExitUsage, tls.status());
  const absl::StatusOr<Ports> ports =
      OpenPorts(side_, nullptr, *security_, threads_[0]->loop(), signals_, Warner());
  if (!ports.ok()) return ports.status();
  log_->set_node(side_.id);
  Unpack(mailbox_.TakeAll());  // the warnings, so that they stand before the news of the start
  const auto deliver = [this](std::vector<replica::Input> arrived) {
    mailbox_.Put([this, arrived = std::move(arrived)]() mutable {
      for (replica::Input& input : arrived) inputs_.push_back(std::move(input));
    });
  };
  upstreams_ = std::make_unique<UpstreamPort>(upstream_options_, *std::move(tls),
                                              AdmitThreads().back(), deliver);
  ServeClients(*ports);
  monitoring::AddReplicaRoutes({side_.id, &replica_, clients_.get(), security_.get(), &mailbox_},
                               &site_.routes);
  ServeHttp(*ports);
  return absl::OkStatus();
}

void ReplicaDriver::Step() {
  MailboxContents contents = mailbox_.TakeAll();
  for (Task& task : contents.tasks) task();
  Unpack(std::move(contents));
  RefillRequests();
  std::vector<server::Input> requests;
  TakeRequests(&requests);
  for (server::Input& request : requests) {
    inputs_.emplace_back(std::get<protocol::ClientRequest>(std::move(request)));
  }
  if (phase() == Phase::kFinishing) inputs_.emplace_back(replica::Draining{});
  if (phase() == Phase::kGivingUp) inputs_.emplace_back(replica::Stopping{});
  const Time begun_at = Now();
  log_->PassDeadline(begun_at);
  CarryOut(&replica_.Step(begun_at, inputs_));
  inputs_.clear();
  EndStep(Now() - begun_at);
}

void ReplicaDriver::CarryOut(replica::Output* out) {
  deadline_ = out->deadline;
  if (const replica::Copy* const copy = replica_.copy()) limits_.Set(copy->limits());
  for (protocol::Reply& reply : out->replies) SendToClient(std::move(reply));
  clients_->HandOver();
  upstreams_->CarryOut(out);
  for (const replica::Event& event : out->events) {
    const auto [level, kind] = LevelAndKindOf(event.kind);
    log_->Emit(Now(), {level, Concat(side_.id, ": ", OneLine(event.text, 1'000))}, kind);
  }
  if (!out->discarded.empty())
    threads_.back()->loop()->Post([copies = std::move(out->discarded)] {});
}

}  // namespace tidemark::net
