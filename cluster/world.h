// A cluster of real node processes, the network between them, and their time. This class has what
// virtual time (virtual_world.h) and real time (real_world.h) have in common; most callers need
// only this interface.
//
//   cluster::RealWorld world(options);                      // three nodes, in real time
//   absl::Status status = world.StartAndInit(options.names);
//   if (status.ok()) status = world.Send("n1", R"({"src": "c1", "dest": "n1", "body": {…}})");
//   if (status.ok()) status = world.AwaitOutput(Duration::Millis(1000));
//   if (!status.ok()) return status;
//   for (const cluster::NodeOutput& output : world.TakeOutputs()) …
//
// Messages between nodes that were started here go through the network; everything else that nodes
// print is handed to the caller. A world must be used by one thread only: nodes end with the thread
// that started them.
#ifndef TIDEMARK_CLUSTER_WORLD_H_
#define TIDEMARK_CLUSTER_WORLD_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "cluster/fault_log.h"
#include "cluster/network.h"
#include "cluster/process.h"
#include "cluster/service.h"
#include "common/base/time.h"

namespace tidemark::cluster {

struct WorldOptions {
  // The names of all nodes of the cluster, as `init` lists them.
  std::vector<std::string> node_names;
  // The node's program and the arguments that every node gets.
  std::vector<std::string> command;
  // The seed from which the seed of each node's start is derived (virtual time only).
  uint64_t seed = 1;
  // How long a message takes from node to node; whole milliseconds in virtual time.
  Duration message_delay = Duration::Millis(1);
  // Passed as --data-dir to every node, unless empty. Each node keeps its files in data_dir/<name>.
  std::string data_dir;
  // Each node's stderr is appended to stderr_dir/<name>.stderr; discarded if empty.
  std::string stderr_dir;
  // How long, in real time, a node may take to answer `init` or `advance`.
  Duration timeout = Duration::Millis(10'000);
  // Mimics Maelstrom: if a node sends a message to a node that has not started yet, that message
  // and all of the sender's later messages are lost.
  bool mutes_early_senders = false;
  // Mimics Maelstrom: each message to a node gets an `id` (real time only).
  bool adds_message_ids = false;
  bool ignores_blank_lines = false;
  // If true, peers' messages to a starting node are delayed until it answers init or sends to a
  // peer, for at most Network::kMaxStartWait. Many node programs would otherwise handle them in
  // parallel with init.
  bool holds_messages_until_init = false;
  // If not empty, the nodes run in WorkFolder(scratch_dir), with a TMPDIR next to it. Both
  // directories start empty.
  std::string scratch_dir;
};

inline std::string WorkFolder(const std::string& scratch_dir) { return scratch_dir + "/work"; }

// Checks that a node's name cannot escape its directory, because the name is part of paths that are
// written and wiped. Errors: InvalidArgument.
absl::Status CheckNodeName(const std::string& name);

// A line that a node printed for a receiver outside the cluster. With set_shows_peer_messages,
// lines for other nodes are included.
struct OutputLine {
  Time time;         // when the line was printed, by World::Now()
  std::string node;  // the node that printed the line
  std::string to;    // the message's `dest`; empty if the line is not a message
  std::string text;  // without its newline
};
// Reports that a node's process ended without being killed by World::Kill.
struct NodeExit {
  Time time;
  std::string node;
  ExitStatus status;
};
using NodeOutput = std::variant<OutputLine, NodeExit>;

class World {
 public:
  enum class RestartData { kKeep, kWipe };

  virtual ~World() = default;
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // Allows starting an additional node, whose `init` lists the original nodes and itself. The other
  // nodes' `init` does not list it, because members are added by a request to the cluster.
  void AddJoiningNode(const std::string& name) { joining_nodes_.insert(name); }
  // From now on, emulates the Maelstrom service `name` for messages that nodes send to it.
  void AddService(const std::string& name);
  void AddAllServices();
  // Starts a node, with `args` appended to the common command. Errors: InvalidArgument if the name
  // is not in the cluster, FailedPrecondition if the node is already running, and those of
  // SpawnChild.
  absl::Status Start(const std::string& name, const std::vector<std::string>& args = {});
  // Sends `init` from the client "c0" to all these freshly started nodes, and then waits for each
  // init_ok. Sending all first ensures that no node hears from a peer before its `init`. The
  // replies do not appear in outputs().
  // Errors: Unavailable, which names the node and what it sent instead.
  absl::Status Init(const std::vector<std::string>& names);
  absl::Status Init(const std::string& name) { return Init(std::vector{name}); }
  // Calls Start for each node, then Init for all.
  absl::Status StartAndInit(const std::vector<std::string>& names);
  // Injects a fault. After a Restart, the caller must call Init. Errors: as the methods Kill,
  // Restart, Pause and Resume, which implement those faults.
  absl::Status Inject(const Fault& fault);
  // Heals the network, and then cuts exactly these links.
  void SetCutLinks(const std::set<Link>& links);
  const FaultLog& faults() const { return network_.faults(); }
  // Stops all nodes, without recording a fault. Messages that are still held count as lost.
  void StopAll();
  // Kills the node with SIGKILL. Its messages that are already in the network are still delivered.
  // Errors: FailedPrecondition if it is not running.
  absl::Status Kill(const std::string& name);
  // Starts the node with the arguments of its last start, after killing it if it runs. The caller
  // must call Init. kWipe removes data_dir/<name> first. Errors: FailedPrecondition if the node was
  // never started, Internal if the removal fails, and those of Start.
  absl::Status Restart(const std::string& name, RestartData data);
  // Closes the node's stdin. Its remaining output and its NodeExit still appear in outputs().
  // Errors: FailedPrecondition if the node is not running.
  virtual absl::Status CloseStdin(const std::string& name) = 0;
  // Pauses a node. A paused node is alive but silent, and gets its input when it is resumed.
  // Errors: FailedPrecondition if the node is not running.
  absl::Status Pause(const std::string& name) { return SetPaused(name, true); }
  absl::Status Resume(const std::string& name) { return SetPaused(name, false); }
  bool IsPaused(const std::string& name) const {
    return faults().state().IsInCondition(name, FaultState::NodeCondition::kPaused);
  }
  bool IsRunning(const std::string& name) const;
  bool IsAnyRunning() const;
  // Returns what the node has printed since its last newline; valid until time passes.
  std::string_view UnfinishedLine(const std::string& name) const;
  bool HasStarted(std::string_view name) const;  // whether this World has ever started the node
  // Whether the node's output is being dropped; see WorldOptions::mutes_early_senders.
  bool IsMuted(const std::string& name) const { return muted_nodes_.contains(name); }

  const WorldOptions& options() const { return options_; }
  Network& network() { return network_; }

  // Passes `line` (without a newline; it need not be JSON) to a node at once, bypassing the
  // network. In virtual time, the node's immediate output is collected before this returns. Errors:
  // FailedPrecondition if the node is not running; in virtual time, Unavailable if it violates the
  // clock protocol.
  virtual absl::Status Send(const std::string& name, std::string_view line) = 0;

  // Lets time pass until there is something in `outputs()`, but at most for `duration`.
  absl::Status AwaitOutput(Duration duration);
  // Runs the cluster for the whole of `duration`.
  absl::Status AdvanceTime(Duration duration);
  // Carries out the next event and returns true. If that is due after `limit`, lets time pass until
  // `limit` and returns false.
  virtual absl::StatusOr<bool> Step(Time limit) = 0;
  // Returns the real or virtual time since this World was created.
  virtual Time Now() const = 0;
  // Returns whether any node has answered an `advance` message of the virtual clock. Always false
  // in real time.
  virtual bool follows_clock() const { return false; }

  // The nodes' output lines and exits that the caller has not taken yet, oldest first.
  std::deque<NodeOutput>& outputs() { return outputs_; }
  std::vector<NodeOutput> TakeOutputs();
  // If `show` is true, messages between nodes also appear in outputs(), when they are sent.
  void set_shows_peer_messages(bool show) { shows_peer_messages_ = show; }
  // Called with each message of a node that outputs() leaves out, when it is sent. May be null.
  std::function<void(std::string_view line)> on_hidden_message;

 protected:
  struct Node {
    std::string name;
    std::vector<std::string> args;
    int start_count = 0;
    Time started_at;
    std::unique_ptr<Process> process;  // null if the node is not running
    // The following fields are for virtual time only. Times are in milliseconds since the node's
    // start.
    int64_t now_ms = 0;
    int64_t next_timer_ms = -1;  // the node's next timer deadline; -1 if none
    int64_t last_msg_id = 0;
    std::vector<std::string> queued_input;  // input lines that arrived while the node was paused
  };

  World(WorldOptions options, Duration init_timeout);

  // Pauses or resumes the node's process to match IsPaused().
  virtual absl::Status ApplyPause(Node& node) = 0;
  // Returns the extra command-line arguments that select the node's clock.
  virtual std::vector<std::string> ClockArguments(const Node& node) const = 0;

  absl::StatusOr<Node*> FindRunning(const std::string& name);
  // If the message is addressed to an emulated Maelstrom service, answers it and returns true.
  bool DeliverToService(const Network::Delivery& delivery);
  // Hands a line that a node has printed to the network or to the caller.
  void RouteLine(const Node& node, std::string_view to, std::string_view line);
  // To be called when a node's output has ended, which means that it is dead or about to be.
  void RecordExit(Node& node) { RecordExit(node, node.process->Reap(options_.timeout)); }
  void RecordExit(Node& node, ExitStatus status);

  const WorldOptions options_;
  std::map<std::string, Node> nodes_;
  Network network_;
  std::deque<NodeOutput> outputs_;

 private:
  absl::Status SetPaused(const std::string& name, bool paused);
  SpawnOptions MakeSpawnOptions(const Node& node) const;
  // Returns the node ids to list in this node's `init`.
  std::vector<std::string> InitNodeIds(const std::string& name) const;
  absl::Status AwaitInitOk(const std::string& name, size_t first_output_index, Time limit);
  bool TakeInitOk(const std::string& name, size_t first_output_index, absl::Status* status);

  const Duration init_timeout_;
  bool shows_peer_messages_ = false;
  std::set<std::string> muted_nodes_;
  std::map<std::string, Service> services_;  // by name
  std::set<std::string> joining_nodes_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_WORLD_H_
