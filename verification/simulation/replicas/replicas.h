// Read replicas. Each runs the real replica::Replica with a clock of its own, and reaches its
// upstreams over connections that keep their order, but may be slow, stall, hang and break.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_REPLICAS_REPLICAS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_REPLICAS_REPLICAS_H_

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "node/replica/replica.h"
#include "verification/safety/reference_executor.h"
#include "verification/safety/safety_checker.h"
#include "verification/simulation/checks/blame.h"
#include "verification/simulation/clients/call.h"
#include "verification/simulation/event_queue.h"
#include "verification/simulation/machines/machine.h"
#include "verification/simulation/plan.h"
#include "verification/simulation/recorder.h"
#include "verification/simulation/replicas/replica_counters.h"

namespace tidemark::simulation {

// Where an answer was made. It stays the same while replicas pass the answer on.
struct Origin {
  int64_t sent_us = 0;
  bool is_lost = false;  // by a replica whose copy is of a history that was replaced
};

// Returns who has served `body`, or null if it does not say so.
const protocol::Served* ServerOf(const protocol::ReplyBody& body);

// Adds replicas to some plans. It uses random numbers of its own.
void DrawReplicas(const Settings& settings, Plan* plan);

class Replicas {
 public:
  // What it refers to must outlive the replicas.
  struct World {
    const Plan& plan;
    const std::vector<Machine>& machines;
    const Network& network;
    const safety::ReferenceExecutor& reference;
    TrueTime* time;
    Random* chance;
    EventQueue* events;
    safety::SafetyChecker* safety_checker;  // collects the violations
    Recorder* recorder;                     // may be null
    // A replica's request arrives at a node.
    std::function<void(int node, protocol::ClientRequest&& request)> ask_node;
    // A replica answers a client that is no replica.
    std::function<void(int endpoint, protocol::Reply&& reply, Origin origin)> answer;
    // The process of a replica has ended.
    std::function<void(int endpoint)> stopped;
  };

  explicit Replicas(World world);
  ~Replicas();

  // Handles an EventKind::kReplica.
  void Pass(const Event& event);
  // A request arrives at the replica `endpoint`.
  void Ask(int endpoint, protocol::ClientRequest&& request);
  // `write` is about to arrive there. Some writes get a poll just before them, which must see them.
  void PollBefore(int endpoint, const Call* write);
  // A node or replica answers a replica. REQUIRES: IsFromReplica(reply.to).
  void Replied(protocol::Reply&& reply, Origin origin);
  // The process of a node or replica has ended, and with it its connections.
  void Stopped(int endpoint);
  // Counts the starts and stops of a node or replica. Returns 0 if it accepts no connections.
  uint32_t BootOf(int endpoint) const;
  // Whether the replica would answer a read with the usual bound from its copy.
  bool IsReady(int endpoint) const;

  // A fault of this kind has begun at a node. It may hit a replica too.
  void Inject(InjectionKind kind, Random* random);
  // From now on all replicas run, and their connections are perfect, except for
  // ReplicaPlan::others.
  void Heal();
  // To be called before the reference executor gets another history.
  void HistoryIsReplaced() { former_ = world_.reference.past(); }
  // The history that was replaced, if one was.
  const std::optional<safety::Past>& former() const { return former_; }

  // Returns what a replica still lacks that can reach one of the `healthy` nodes, directly or
  // through other replicas. Returns an empty text if all of these have caught up.
  std::string WhatLags(const std::array<bool, kMaxNodes>& healthy) const;
  // Checks the copies of those replicas, and that they serve them. It ends their part in the run.
  void JudgeEnd(const std::array<bool, kMaxNodes>& healthy);

  const ReplicaCounters& counters() const { return counters_; }

 private:
  struct Arrived {
    replica::Input input;
    Origin origin;
  };
  // A long poll without a position, which is sent when a fault begins.
  struct Poll {
    int64_t begun_by_us = 0;
    std::optional<uint64_t> begun_by;  // the last index at that time
  };
  struct Host {
    int endpoint = 0;
    const ReplicaPlan* plan = nullptr;
    std::string name;
    std::unique_ptr<replica::Replica> core;  // null while it is down
    uint32_t boot_id = 0;
    Clock clock;
    std::vector<Arrived> inbox;
    std::map<replica::ConnectionId, uint32_t> links;  // that it has not closed
    Time deadline = Time::Never();
    int64_t wake_planned_us = -1;
    int64_t paused_until_us = 0;
    int64_t cut_off_until_us = 0;
    uint64_t large_index = 0;  // see ReplicaPlan::large_from
    std::optional<Poll> poll;
    // Without the requests of feeds and the checks of upstreams, which need never end. Each has the
    // time from which it counts as left waiting.
    std::map<protocol::ClientRef, int64_t> unanswered;
    BlameCheck blame;

    bool StaysBad(int upstream) const {
      return plan->others != ReplicaPlan::Others::kWork && upstream != plan->upstreams.back();
    }
  };

  struct Ended {};
  struct Message {
    int64_t arrives_us = 0;
    std::variant<protocol::ClientRequest, protocol::Reply, Ended> what;
    Origin origin;
    int64_t begins_us = 0;  // when its first byte arrives
  };
  // One direction of a connection.
  struct Lane {
    std::deque<Message> messages;
    int64_t planned_us = -1;  // the next delivery
    int64_t stalled_until_us = 0;
    int64_t busy_until_us = 0;
  };
  struct Link {
    int from = 0;  // the replica
    replica::ConnectionId connection = 0;
    int to = 0;
    uint32_t boot_id = 0;  // of the upstream
    bool open = true;      // requests that are under way arrive even if it is not
    Lane up, down;
    bool hangs = false;  // it carries nothing any more, and nobody is told
  };
  // An event's `what` is a number times kHappenings, plus one of these.
  enum class Happening : uint32_t { kStart, kWake, kUp, kDown, kPollHasBegun };
  static constexpr uint32_t kHappenings = 5;
  static constexpr char kPoller[] = "long poll";
  static constexpr char kPollerBeforeWrite[] = "watcher";

  int64_t now_us() const { return world_.time->now_us; }
  Host& HostAt(int endpoint) { return hosts_[static_cast<size_t>(endpoint - kMaxNodes)]; }
  const Host& HostAt(int endpoint) const {
    return hosts_[static_cast<size_t>(endpoint - kMaxNodes)];
  }

  // replicas.cc: the processes
  void PlanEvent(int64_t at_us, Happening happening, uint32_t number);
  void Start(Host* host);
  void Stop(Host* host);
  void Give(Host* host, replica::Input&& input, Origin origin = {});
  void PlanWake(Host* host, int64_t at_us);
  void Wake(Host* host);
  void Step(Host* host, std::span<replica::Input> inputs, Origin of_forwarded);
  bool HasLostCopy(const Host& host) const;
  void Note(const std::string& text) const;

  // replica_links.cc: their connections
  void Open(Host* host, const replica::Connect& connect);
  void Close(Host* host, replica::ConnectionId connection);
  void Send(Host* host, replica::UpstreamRequest&& request);
  void Put(uint32_t number, Happening direction, Message&& message);
  void PlanDelivery(uint32_t number, Happening direction, int64_t at_us);
  void Hang(const Host& host, Random* random);
  static int64_t BytesOf(const Message& message, Host* host);
  void Break(uint32_t number);
  void Deliver(uint32_t number, Happening direction);
  void Arrive(uint32_t number, Message&& message);
  bool IsCut(int from, int to) const;
  void CheckCodec(const Message& message) const;

  // replica_checks.cc
  std::vector<int> Connected(const std::array<bool, kMaxNodes>& healthy) const;
  std::string FaultOfCopy(const Host& host) const;
  void BeginPoll(Host* host);
  void PollHasBegun(Host* host) const;
  void JudgePoll(Host* host, const protocol::Reply& reply) const;
  void JudgePollBeforeWrite(const Host& host, const protocol::Reply& reply) const;
  bool ServesAtOnce(Host* host) const;

  const World world_;
  std::vector<Host> hosts_;
  std::map<uint32_t, Link> links_;
  std::vector<const Call*> polled_writes_;  // by the numbers of their polls
  uint32_t next_link_ = 1;
  bool healed_ = false;
  std::optional<safety::Past> former_;
  ReplicaCounters counters_;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_REPLICAS_REPLICAS_H_
