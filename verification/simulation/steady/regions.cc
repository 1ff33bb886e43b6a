#include "verification/simulation/steady/regions.h"

#include <algorithm>
#include <optional>
#include <variant>

#include "absl/strings/numbers.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/flags/serve_options.h"
#include "node/host/node_host.h"
#include "node/kv/state_machine.h"
#include "node/log_messages/server_notices.h"
#include "node/replica/replica.h"
#include "node/server/sizes.h"
#include "verification/simulation/checks/blame.h"
#include "verification/simulation/machines/simulated_disk.h"

namespace tidemark::simulation::steady {
namespace {

constexpr Duration kLocalDelay{100};
// What JSON adds to the texts of a request or a reply.
constexpr int64_t kJsonOverheadBytes = 150;
// A replica's connection is a client with this letter and the connection's number.
constexpr char kReplicaClientPrefix = 'r';

const char* KindOfReply(const protocol::ReplyBody& body) {
  if (std::holds_alternative<protocol::FeedOk>(body)) return "feed";
  if (std::holds_alternative<protocol::RywReadOk>(body)) return "values";
  if (std::holds_alternative<protocol::ScanOk>(body)) return "pages";
  return std::holds_alternative<protocol::ChangesOk>(body) ? "changes" : "other replies";
}

}  // namespace

class Regions::Process {
 public:
  Process(Regions* regions, int number)
      : regions_(*regions),
        number_(number),
        plan_(regions->scenario_.processes[static_cast<size_t>(number)]) {}
  virtual ~Process() = default;

  virtual void Start() = 0;
  virtual void Stop() = 0;
  virtual bool IsUp() const = 0;
  virtual protocol::LogIndex AppliedIndex() const = 0;
  virtual bool IsReady() const = 0;
  virtual void DeliverRequest(protocol::ClientRequest&& request) = 0;
  virtual void OnClientLeft(server::ClientLeft&& left) = 0;

 protected:
  void LimitChangeHistory(size_t* bytes) const {
    if (const size_t limit = regions_.scenario_.change_history_bytes; limit != 0) *bytes = limit;
  }
  Time now() const { return regions_.scheduler_.now(); }
  // Only the earliest wake-up is scheduled. If the deadline has moved by then, the next one is.
  void SetDeadline(Time deadline) {
    deadline_ = std::max(deadline, now());
    if (deadline_ >= wakes_at_) return;
    regions_.scheduler_.RunAt(wakes_at_ = deadline_, [this] {
      if (wakes_at_ != now()) return;
      wakes_at_ = Time::Never();
      deadline_ <= now() ? OnDeadline() : SetDeadline(deadline_);
    });
  }
  virtual void OnDeadline() = 0;
  void CheckAndSendReply(protocol::Reply&& reply) {
    if (!regions_.violation_) regions_.violation_ = blame_check_.CheckReply(plan_.name, reply);
    regions_.SendReply(std::move(reply));
  }

  Regions& regions_;
  const int number_;
  const ProcessPlan& plan_;
  BlameCheck blame_check_;

 private:
  Time deadline_ = Time::Never();
  Time wakes_at_ = Time::Never();
};

class Regions::Voter final : public Process, private host::Ports {
 public:
  using Process::Process;

  void Start() override {
    server::Options options = flags::DefaultServeOptions();
    if (regions_.scenario_.prefers_leader) options.raft.preferred_leaders = {"n1"};
    LimitChangeHistory(&options.change_history_bytes);
    // The first voter founds the cluster, so that the leader is at home.
    if (number_ == 0) options.bootstrap_after = Duration();
    storage::DirectoryOwner owner{plan_.name, {}};
    for (const ProcessPlan& process : regions_.scenario_.processes) {
      if (process.is_voter()) owner.node_ids.push_back(process.name);
    }
    disk_.set_resident_log_bytes(options.snapshot_log_bytes);
    std::string problem;
    auto [parameters, recovered] = disk_.Open(owner, regions_.random_.Next(), &problem);
    TM_ASSERT(problem.empty());
    host::Ports* const ports = this;
    host_.emplace(options, parameters, std::move(recovered), now(), ports);
    DeliverInput(disk_.CheckFreeSpace());
  }
  void Stop() override {
    host_.reset();
    disk_.Crash(&regions_.random_);
    ++stop_count_;
    SetDeadline(Time::Never());
  }
  bool IsUp() const override { return host_.has_value(); }
  protocol::LogIndex AppliedIndex() const override {
    return host_->server().applied_index().value();
  }
  bool IsReady() const override {
    const NodeId leader = host_->server().raft().leader();
    return !leader.empty() && !regions_.scenario_.FindProcess(leader).is_far;
  }
  void DeliverRequest(protocol::ClientRequest&& request) override {
    DeliverInput(std::move(request));
  }
  void OnClientLeft(server::ClientLeft&& left) override { DeliverInput(std::move(left)); }
  void DeliverInput(server::Input&& input) {
    if (IsUp()) Step(std::span(&input, 1));
  }
  void set_sync_time(Duration time) { sync_time_ = time; }

 private:
  void Step(std::span<server::Input> inputs) {
    blame_check_.BeforeStep(inputs);
    host_->Step(now(), inputs);
    SetDeadline(host_->deadline());
  }
  void StepWith(std::vector<server::Input> inputs) { Step(inputs); }
  void OnDeadline() override { DeliverInput(server::DeadlinePassed{}); }

  void MaybeBeginSync() {
    if (disk_.is_idle() || disk_.is_syncing()) return;
    disk_.BeginSync();
    AfterSync([this] {
      StepWith(disk_.EndSync());
      MaybeBeginSync();
    });
  }
  void AfterSync(Action&& action) {
    regions_.scheduler_.RunAfter(
        sync_time_, [this, scheduled_stop_count = stop_count_, callback = std::move(action)] {
          if (scheduled_stop_count == stop_count_) callback();
        });
  }

  void Emit(const server::Event& event) override {
    if (regions_.listener_.on_log) {
      regions_.listener_.on_log(log_messages::NoticeFor(plan_.name, event).text);
    }
  }
  void Submit(server::Output* out) override {
    disk_.Write(out->batch_number, std::move(out->records), out->first_needed_index);
    disk_.RecordCommitIndex(out->durable_commit_index);
    MaybeBeginSync();
    if (disk_.BeginSnapshotWork(*out)) AfterSync([this] { StepWith(disk_.EndSnapshotWork()); });
  }
  std::vector<server::Input> CollectInlineResults() override { return {}; }
  void Send(server::PeerMessage message) override {
    blame_check_.OnSentToPeer(message);
    regions_.SendToPeer(number_, std::move(message));
  }
  void SendReply(protocol::Reply&& reply) override { CheckAndSendReply(std::move(reply)); }

  SimulatedDisk disk_{storage::StorageOptions().segment_bytes};
  std::optional<host::NodeHost> host_;
  Duration sync_time_ = kDefaultSyncTime;
  int stop_count_ = 0;
};

class Regions::Replica final : public Process {
 public:
  using Process::Process;

  void Start() override {
    replica::Options options{.name = plan_.name};
    LimitChangeHistory(&options.change_history_bytes);
    // Two addresses may lead to the same process.
    for (const int upstream : plan_.upstreams) {
      options.upstreams.push_back(
          Concat(regions_.scenario_.processes[static_cast<size_t>(upstream)].name, ":",
                 options.upstreams.size() + 1));
    }
    core_.emplace(std::move(options), regions_.random_.Next(), now());
    Step({});
  }
  void Stop() override {
    core_.reset();
    SetDeadline(Time::Never());
    for (const auto& [id, number] : std::exchange(connection_indexes_, {})) {
      regions_.CloseAtReplica(number);
    }
  }
  bool IsUp() const override { return core_.has_value(); }
  protocol::LogIndex AppliedIndex() const override {
    return core_->copy() != nullptr ? core_->copy()->position()->index : 0;
  }
  bool IsReady() const override {
    return !core_->NotReadyReason({replica::Options().max_staleness}, now());
  }
  void DeliverRequest(protocol::ClientRequest&& request) override {
    DeliverInput(std::move(request));
  }
  void OnClientLeft(server::ClientLeft&& left) override { DeliverInput(std::move(left)); }
  void DeliverInput(replica::Input&& input) { Step({&input, 1}); }

 private:
  void OnDeadline() override { Step({}); }

  void Step(std::span<replica::Input> inputs) {
    blame_check_.BeforeStep(inputs);
    replica::Output& out = core_->Step(now(), inputs);
    for (const replica::Connect& connect : out.connects) {
      connection_indexes_[connect.connection] =
          regions_.Connect(number_, plan_.upstreams[connect.upstream_index], connect.connection);
    }
    for (auto& [id, request] : out.requests) {
      blame_check_.OnSentUpstream(request);
      const auto it = connection_indexes_.find(id);
      if (it != connection_indexes_.end()) {
        regions_.SendRequest(it->second, std::move(request));
      }
    }
    for (const replica::ConnectionId id : out.closes) {
      if (const auto closed = connection_indexes_.extract(id)) {
        regions_.CloseAtReplica(closed.mapped());
      }
    }
    for (protocol::Reply& reply : out.replies) CheckAndSendReply(std::move(reply));
    for (const replica::Event& event : out.events) {
      if (regions_.listener_.on_log) {
        regions_.listener_.on_log(Concat(plan_.name, ": ", event.text));
      }
    }
    SetDeadline(out.deadline);
  }

  std::optional<replica::Replica> core_;
  std::map<replica::ConnectionId, size_t> connection_indexes_;
};

Regions::Regions(const Scenario* scenario, uint64_t seed, Scheduler* scheduler, Listener listener)
    : scenario_(*scenario),
      scheduler_(*scheduler),
      listener_(std::move(listener)),
      random_(seed),
      local_wire_(scheduler, kLocalDelay, 0),
      outbound_wire_(scheduler, scenario->round_trip / 2, scenario->bytes_per_second),
      inbound_wire_(scheduler, scenario->round_trip / 2, scenario->bytes_per_second) {
  for (const ProcessPlan& process : scenario_.processes) {
    const int number = static_cast<int>(processes_.size());
    if (!process.is_voter()) {
      processes_.push_back(std::make_unique<Replica>(this, number));
      continue;
    }
    auto voter = std::make_unique<Voter>(this, number);
    const auto deliver = [to = voter.get()](server::PeerMessage&& message) {
      to->DeliverInput(std::move(message));
    };
    for (int from = 0; from < std::ssize(scenario_.processes); ++from) {
      if (from == number || !scenario_.processes[static_cast<size_t>(from)].is_voter()) continue;
      peer_connections_.try_emplace({from, process.name}, WireBetween(from, number), deliver);
    }
    processes_.push_back(std::move(voter));
  }
}

Regions::~Regions() = default;

void Regions::Start(int process) { ProcessAt(process).Start(); }

void Regions::Stop(int process) {
  ProcessAt(process).Stop();
  for (size_t number = 0; number < connections_.size(); ++number) {
    if (connections_[number].upstream == process) CloseAtUpstream(number);
  }
}

bool Regions::IsReady(int process) const {
  return ProcessAt(process).IsUp() && ProcessAt(process).IsReady();
}

protocol::LogIndex Regions::AppliedIndex(int process) const {
  return ProcessAt(process).IsUp() ? ProcessAt(process).AppliedIndex() : 0;
}

void Regions::SetSyncTime(int voter, Duration time) {
  dynamic_cast<Voter&>(ProcessAt(voter)).set_sync_time(time);
}

bool Regions::DeliverRequest(int process, protocol::ClientRequest&& request) {
  if (!ProcessAt(process).IsUp()) return false;
  ProcessAt(process).DeliverRequest(std::move(request));
  return true;
}

Wire* Regions::WireBetween(int from, int to) {
  const bool is_sender_far = scenario_.processes[static_cast<size_t>(from)].is_far;
  if (is_sender_far == scenario_.processes[static_cast<size_t>(to)].is_far) return &local_wire_;
  return is_sender_far ? &inbound_wire_ : &outbound_wire_;
}

void Regions::SendToPeer(int from, server::PeerMessage&& message) {
  const ProcessPlan& to = scenario_.FindProcess(message.header.to.id);
  if (!ProcessAt(static_cast<int>(&to - scenario_.processes.data())).IsUp()) return;
  peer_connections_.at({from, to.name}).Send(std::move(message));
}

void Regions::SendReply(protocol::Reply&& reply) {
  if (!reply.to.client.starts_with(kReplicaClientPrefix)) {
    return listener_.on_reply(std::move(reply));
  }
  size_t connection_index = 0;
  TM_ASSERT(absl::SimpleAtoi(reply.to.client.substr(1), &connection_index));
  const Connection* const connection = &connections_[connection_index];
  if (!connection->open_at_upstream) return;
  const int64_t bytes = kJsonOverheadBytes + static_cast<int64_t>(server::ReplyBytes(reply.body));
  const char* const kind = KindOfReply(reply.body);
  connection->down->Send(kind, bytes, [this, connection, sent = std::move(reply)]() mutable {
    DeliverToReplica(*connection, replica::UpstreamReply{connection->id, std::move(sent)});
  });
}

size_t Regions::Connect(int replica, int upstream, replica::ConnectionId id) {
  Wire* const up = WireBetween(replica, upstream);
  Wire* const down = WireBetween(upstream, replica);
  const size_t connection_index = connections_.size();
  const Connection* const connection = &connections_.emplace_back(
      Connection{replica, upstream, id, up->NewStream(), down->NewStream()});
  connection->up->Stall(up->delay() * 2);  // TCP's handshake
  connection->down->on_partial_arrival = [this, connection] {
    DeliverToReplica(*connection, replica::BytesArrived{connection->id});
  };
  if (!ProcessAt(upstream).IsUp()) CloseAtUpstream(connection_index);
  return connection_index;
}

void Regions::SendRequest(size_t connection_index, protocol::ClientRequest&& request) {
  const Connection* const connection = &connections_[connection_index];
  request.from.client = Concat(std::string(1, kReplicaClientPrefix), connection_index);
  const int64_t bytes = kJsonOverheadBytes + static_cast<int64_t>(server::MemoryBytes(request));
  connection->up->Send("requests", bytes, [this, connection, sent = std::move(request)]() mutable {
    if (connection->open_at_upstream) {
      ProcessAt(connection->upstream).DeliverRequest(std::move(sent));
    }
  });
}

// The upstream goes on sending until it learns of that.
void Regions::CloseAtReplica(size_t connection_index) {
  Connection* const connection = &connections_[connection_index];
  connection->open_at_replica = false;
  connection->up->Send("close", 1, [this, connection, connection_index] {
    if (!std::exchange(connection->open_at_upstream, false)) return;
    connection->down->Clear();
    ProcessAt(connection->upstream)
        .OnClientLeft({Concat(std::string(1, kReplicaClientPrefix), connection_index)});
  });
}

void Regions::CloseAtUpstream(size_t connection_index) {
  Connection* const connection = &connections_[connection_index];
  if (!std::exchange(connection->open_at_upstream, false)) return;
  connection->down->Clear();
  connection->down->Send("close", 1, [this, connection] {
    DeliverToReplica(*connection,
                     replica::ConnectionLost{connection->id, "it has closed the connection"});
  });
}

void Regions::DeliverToReplica(const Connection& connection, replica::Input&& input) {
  if (!connection.open_at_replica) return;
  static_cast<Replica&>(ProcessAt(connection.replica)).DeliverInput(std::move(input));
}

}  // namespace tidemark::simulation::steady
