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
struct ReplyOrigin {
  int64_t sent_us = 0;
  bool from_lost_history = false;  // by a replica whose copy is of a history that was replaced
};

// Returns who has served `body`, or null if it does not say so.
const protocol::ServedByNode* ServedFieldOf(const protocol::ReplyBody& body);

// Adds replicas to some plans. It uses random numbers of its own.
void DrawReplicas(const Settings& settings, Plan* plan);

class Replicas {
 public:
  // What it refers to must outlive the replicas.
  struct Context {
    const Plan& plan;
    const std::vector<Machine>& machines;
    const Network& network;
    const safety::ReferenceExecutor& reference;
    TrueTime* true_time;
    Random* random_stream;
    EventQueue* events;
    safety::SafetyChecker* safety_checker;  // collects the violations
    Recorder* recorder;                     // may be null
    // A replica's request arrives at a node.
    std::function<void(int node, protocol::ClientRequest&& request)> deliver_to_node;
    // A replica answers a client that is no replica.
    std::function<void(int endpoint, protocol::Reply&& reply, ReplyOrigin origin)> reply_to_client;
    // The process of a replica has ended.
    std::function<void(int endpoint)> on_stopped;
  };

  explicit Replicas(Context context);
  ~Replicas();

  // Handles an EventKind::kReplicaEvent.
  void HandleEvent(const Event& event);
  // A request arrives at the replica `endpoint`.
  void DeliverRequest(int endpoint, protocol::ClientRequest&& request);
  // `write` is about to arrive there. Some writes get a poll just before them, which must see them.
  void MaybePollBeforeWrite(int endpoint, const Call* write);
  // A node or replica answers a replica. REQUIRES: IsFromReplica(reply.to).
  void OnUpstreamReply(protocol::Reply&& reply, ReplyOrigin origin);
  // The process of a node or replica has ended, and with it its connections.
  void OnEndpointStopped(int endpoint);
  // Counts the starts and stops of a node or replica. Returns 0 if it accepts no connections.
  uint32_t BootIdOf(int endpoint) const;
  // Whether the replica would answer a read with the usual bound from its copy.
  bool IsReady(int endpoint) const;

  // A fault of this kind has begun at a node. It may hit a replica too.
  void Inject(InjectionKind kind, Random* random);
  // From now on all replicas run, and their connections are perfect, except for
  // ReplicaPlan::other_upstreams.
  void Heal();
  // To be called before the reference executor gets another history.
  void BeforeHistoryReplaced() { replaced_history_ = context_.reference.term_history(); }
  // The history that was replaced, if one was.
  const std::optional<safety::TermHistory>& replaced_history() const { return replaced_history_; }

  // Returns what a replica still lacks that can reach one of the `is_healthy` nodes, directly or
  // through other replicas. Returns an empty text if all of these have caught up.
  std::string DescribeLag(const std::array<bool, kMaxNodes>& is_healthy) const;
  // Checks the copies of those replicas, and that they serve them. It ends their part in the run.
  void CheckFinalState(const std::array<bool, kMaxNodes>& is_healthy);

  const ReplicaCounters& counters() const { return counters_; }

 private:
  struct QueuedInput {
    replica::Input input;
    ReplyOrigin origin;
  };
  // A long poll without a position, which is sent when a fault begins.
  struct LongPoll {
    int64_t begun_by_us = 0;
    std::optional<uint64_t> begun_by_index;  // the last index at that time
  };
  struct Host {
    int endpoint = 0;
    const ReplicaPlan* plan = nullptr;
    std::string name;
    std::unique_ptr<replica::Replica> core;  // null while it is down
    uint32_t boot_id = 0;
    Clock clock;
    std::vector<QueuedInput> inbox;
    std::map<replica::ConnectionId, uint32_t> link_ids;  // that it has not closed
    Time deadline = Time::Never();
    int64_t scheduled_wake_us = -1;
    int64_t paused_until_us = 0;
    int64_t cut_off_until_us = 0;
    uint64_t large_change_index = 0;  // see ReplicaPlan::large_change_from_index
    std::optional<LongPoll> long_poll;
    // Without the requests of feeds and the checks of upstreams, which need never end. Each has the
    // time from which it counts as left waiting.
    std::map<protocol::ClientRef, int64_t> reply_deadlines;
    BlameCheck blame_check;

    bool IsBrokenUpstream(int upstream) const {
      return plan->other_upstreams != ReplicaPlan::OtherUpstreams::kHealthy &&
             upstream != plan->upstreams.back();
    }
  };

  struct EndOfStream {};
  struct Message {
    int64_t arrives_us = 0;
    std::variant<protocol::ClientRequest, protocol::Reply, EndOfStream> payload;
    ReplyOrigin origin;
    int64_t first_byte_us = 0;
  };
  // One direction of a connection.
  struct HalfLink {
    std::deque<Message> messages;
    int64_t next_delivery_us = -1;
    int64_t stalled_until_us = 0;
    int64_t busy_until_us = 0;
  };
  struct Link {
    int replica_endpoint = 0;
    replica::ConnectionId connection = 0;
    int upstream_endpoint = 0;
    uint32_t upstream_boot_id = 0;
    bool is_open = true;  // requests that are under way arrive even if it is not
    HalfLink up, down;
    bool is_hung = false;  // it carries nothing any more, and nobody is told
  };
  // An event's `argument` is a number times kEventKindCount, plus one of these.
  enum class ReplicaEventKind : uint32_t { kStart, kWake, kDeliverUp, kDeliverDown, kPollBegun };
  static constexpr uint32_t kEventKindCount = 5;
  static constexpr char kLongPollClient[] = "long poll";
  static constexpr char kPollBeforeWriteClient[] = "watcher";

  int64_t now_us() const { return context_.true_time->now_us; }
  Host& HostAt(int endpoint) { return hosts_[static_cast<size_t>(endpoint - kMaxNodes)]; }
  const Host& HostAt(int endpoint) const {
    return hosts_[static_cast<size_t>(endpoint - kMaxNodes)];
  }

  // replicas.cc: the processes
  void ScheduleEvent(int64_t at_us, ReplicaEventKind kind, uint32_t number);
  void Start(Host* host);
  void Stop(Host* host);
  void QueueInput(Host* host, replica::Input&& input, ReplyOrigin origin = {});
  void ScheduleWake(Host* host, int64_t at_us);
  void Wake(Host* host);
  void Step(Host* host, std::span<replica::Input> inputs, ReplyOrigin forwarded_origin);
  bool HasLostHistory(const Host& host) const;
  void RecordNote(const std::string& text) const;

  // replica_links.cc: their connections
  void OpenLink(Host* host, const replica::Connect& connect);
  void CloseLink(Host* host, replica::ConnectionId connection);
  void SendUpstream(Host* host, replica::UpstreamRequest&& request);
  void QueueMessage(uint32_t link_id, ReplicaEventKind direction, Message&& message);
  void ScheduleDelivery(uint32_t link_id, ReplicaEventKind direction, int64_t at_us);
  void HangLinks(const Host& host, Random* random);
  static int64_t BytesOf(const Message& message, Host* host);
  void BreakLink(uint32_t link_id);
  void DeliverDueMessages(uint32_t link_id, ReplicaEventKind direction);
  void OnMessageArrived(uint32_t link_id, Message&& message);
  bool IsCut(int from, int to) const;
  void CheckCodec(const Message& message) const;

  // replica_checks.cc
  std::vector<int> ReplicasWithHealthyUpstream(const std::array<bool, kMaxNodes>& is_healthy) const;
  std::string FindCopyError(const Host& host) const;
  void BeginLongPoll(Host* host);
  void OnLongPollBegun(Host* host) const;
  void CheckLongPoll(Host* host, const protocol::Reply& reply) const;
  void CheckPollBeforeWrite(const Host& host, const protocol::Reply& reply) const;
  bool ServesNewestTokenLocally(Host* host) const;

  const Context context_;
  std::vector<Host> hosts_;
  std::map<uint32_t, Link> links_;
  std::vector<const Call*> polled_writes_;  // by the numbers of their polls
  uint32_t next_link_id_ = 1;
  bool is_healed_ = false;
  std::optional<safety::TermHistory> replaced_history_;
  ReplicaCounters counters_;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_REPLICAS_REPLICAS_H_
