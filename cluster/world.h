// A cluster of real node processes, the network between them, and their time. This class has what
// virtual time (virtual_world.h) and real time (real_world.h) have in common; most callers need
// only this interface.
//
//   cluster::RealWorld world(options);                      // three nodes, in real time
//   absl::Status status = world.StartAndInit(options.names);
//   if (status.ok()) status = world.Send("n1", R"({"src": "c1", "dest": "n1", "body": {…}})");
//   if (status.ok()) status = world.Poll(Duration::Millis(1000));  // until something arrives
//   if (!status.ok()) return status;
//   for (const cluster::Seen& seen : world.TakeSeen()) …
//
// Messages between nodes that were started here go through the network; everything else that nodes
// print is handed to the caller. A world must be used by one thread only: nodes end with the thread
// that started them.
#ifndef TIDEMARK_CLUSTER_WORLD_H_
#define TIDEMARK_CLUSTER_WORLD_H_

#include <cstdint>
#include <deque>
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
  std::vector<std::string> names;
  // The node's program and the arguments that every node gets.
  std::vector<std::string> command;
  // The seed from which the seed of each node's start is derived (virtual time only).
  uint64_t seed = 1;
  // How long a message takes from node to node; whole milliseconds in virtual time.
  Duration delay = Duration::Millis(1);
  // Passed as --data-dir to every node, which keeps its files in data_dir/<name>. Not passed if
  // empty.
  std::string data_dir;
  // Each node's stderr is appended to stderr_dir/<name>.stderr; discarded if empty.
  std::string stderr_dir;
  // How long, in real time, a node may take to answer the harness itself.
  Duration timeout = Duration::Millis(10'000);
  // As Maelstrom does: if a node sends a message to a node that was not started yet, that message
  // and all its later ones are lost.
  bool mutes_early_words = false;
  // As Maelstrom does: each message to a node gets an `id` (real time only).
  bool numbers_messages = false;
  bool ignores_blank_lines = false;
  // A node gets no message of a peer until it has answered init, or has spoken to a peer itself
  // (Network::BeginStart). Many nodes handle each message in a new thread, even during init.
  bool holds_until_init = false;
  // If not empty: the nodes run in WorkFolder(scratch), and have a TMPDIR beside it. Both begin
  // empty.
  std::string scratch;
};

inline std::string WorkFolder(const std::string& scratch) { return scratch + "/work"; }

// A node's name is part of paths that are written and wiped, so it must not lead out of their
// folder. Errors: InvalidArgument.
absl::Status CheckNodeName(const std::string& name);

// A line that a node printed for a receiver outside the cluster, or, after set_show_peers, for
// another node.
struct Line {
  Time at;           // world time
  std::string node;  // the node that printed it
  std::string to;    // its `dest`; empty if the line is no message
  std::string text;  // without its newline
};
// A node ended without being killed by the world.
struct Exit {
  Time at;
  std::string node;
  ExitStatus status;
};
using Seen = std::variant<Line, Exit>;

class World {
 public:
  enum class Data { kKeep, kWipe };

  virtual ~World() = default;
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // A further node can be started from now on. Its `init` names it beside the others; theirs do not
  // change, since members are added with a request to the cluster.
  void AddName(const std::string& name) { joining_.insert(name); }
  // From now on, what nodes send to `name` is answered as Maelstrom's service of that name does it.
  void AddService(const std::string& name);
  void AddAllServices();
  // Starts a node that does not run, with `args` after the command's own. Errors: InvalidArgument
  // if the name is not in the cluster, FailedPrecondition if the node runs already, and those of
  // SpawnChild.
  absl::Status Start(const std::string& name, const std::vector<std::string>& args = {});
  // Sends `init` with the names from "c0" to these nodes, which were started just now, and waits
  // for each init_ok, which is not added to what was seen. Thus none of them hears from another one
  // before its init. Errors: Unavailable, which names the node and what came instead.
  absl::Status Init(const std::vector<std::string>& names);
  absl::Status Init(const std::string& name) { return Init(std::vector{name}); }
  // Calls Start for each node, then Init for all.
  absl::Status StartAndInit(const std::vector<std::string>& names);
  // Carries out a fault. After a Restart, the caller must call Init. Errors: as Kill, Restart,
  // Pause and Resume, which do the same as their faults.
  absl::Status Inject(const Fault& fault);
  // Replaces all partitions and drops by drops of these links.
  void CutOnly(const std::set<Link>& links);
  const FaultLog& faults() const { return network_.faults(); }
  // Ends all nodes, which is no fault. What is still held counts as lost.
  void End();
  // Kills the node with SIGKILL. Messages that it has sent stay under way. Errors:
  // FailedPrecondition if it does not run.
  absl::Status Kill(const std::string& name);
  // Starts the node with the arguments of its last start, after killing it if it runs. The caller
  // must call Init. kWipe removes data_dir/<name> first. Errors: as Start.
  absl::Status Restart(const std::string& name, Data data);
  // Ends the node's input. What it still prints, and its Exit, are seen as they come. Errors:
  // FailedPrecondition if the node does not run.
  virtual absl::Status CloseStdin(const std::string& name) = 0;
  // A paused node is alive but silent, and gets its input when it is resumed. Errors:
  // FailedPrecondition if the node does not run.
  absl::Status Pause(const std::string& name) { return SetPaused(name, true); }
  absl::Status Resume(const std::string& name) { return SetPaused(name, false); }
  bool Paused(const std::string& name) const {
    return faults().state().Is(name, FaultState::Condition::kPaused);
  }
  bool Running(const std::string& name) const;
  bool AnyRuns() const;
  // Returns what the node has printed since its last newline; valid until time passes.
  std::string_view UnfinishedLine(const std::string& name) const;
  bool Owns(std::string_view name) const;  // was started here at least once
  // See WorldOptions::mutes_early_words.
  bool Muted(const std::string& name) const { return muted_.contains(name); }

  Network& network() { return network_; }

  // Passes `line` (without a newline; it need not be JSON) to a node at once, bypassing the
  // network. In virtual time everything that the node says in return has been seen when this
  // returns. Errors: FailedPrecondition if the node does not run; in virtual time, Unavailable if
  // it breaks the clock's protocol.
  virtual absl::Status Send(const std::string& name, std::string_view line) = 0;

  // Lets time pass until there is something in `seen()`, but at most for `span`.
  absl::Status Poll(Duration span);
  // Lets all of `span` pass.
  absl::Status Pass(Duration span);
  // Carries out the next event and returns true. If that is due after `limit`, lets time pass until
  // `limit` and returns false.
  virtual absl::StatusOr<bool> Step(Time limit) = 0;
  // World time, from 0.
  virtual Time Now() const = 0;
  // Returns true if some node has answered an `advance`; always false in real time, where none are
  // sent.
  virtual bool follows_clock() const { return false; }

  // What was seen and not taken yet, oldest first.
  std::deque<Seen>& seen() { return seen_; }
  std::vector<Seen> TakeSeen();
  // If `show` is true, messages between the world's nodes are seen too, at the moment when they are
  // sent.
  void set_show_peers(bool show) { show_peers_ = show; }

 protected:
  struct Node {
    std::string name;
    std::vector<std::string> args;
    int starts = 0;
    Time started_at;
    std::unique_ptr<Process> process;  // null: it does not run
    // The rest is for virtual time only, in milliseconds since the start.
    int64_t now_ms = 0;
    int64_t next_ms = -1;  // the next deadline; -1: none
    int64_t last_msg_id = 0;
    std::vector<std::string> unread;  // the lines that came during a pause
  };

  World(WorldOptions options, Duration init_timeout);

  // Makes the process follow Paused.
  virtual absl::Status ApplyPause(Node& node) = 0;
  // Returns further arguments for this start.
  virtual std::vector<std::string> ClockArguments(const Node& node) const = 0;

  absl::StatusOr<Node*> FindRunning(const std::string& name);
  // Lets a service answer a message that has arrived. Returns false if it is for none.
  bool Serve(const Network::Delivery& delivery);
  // Hands a line that a node has printed to the network or to the caller.
  void Route(const Node& node, std::string_view to, std::string_view line);
  // To be called when a node's output has ended, which means that it is dead or about to be.
  void NoteExit(Node& node) { NoteExit(node, node.process->Reap(options_.timeout)); }
  void NoteExit(Node& node, ExitStatus status);

  const WorldOptions options_;
  std::map<std::string, Node> nodes_;
  Network network_;
  std::deque<Seen> seen_;

 private:
  absl::Status SetPaused(const std::string& name, bool paused);
  SpawnOptions HowToSpawn(const Node& node) const;
  // The names that the `init` of this node contains.
  std::vector<std::string> NamesFor(const std::string& name) const;
  absl::Status AwaitInitOk(const std::string& name, size_t from, Time limit);
  bool TakeInitOk(const std::string& name, size_t from, absl::Status* status);

  const Duration init_timeout_;
  bool show_peers_ = false;
  std::set<std::string> muted_;
  std::map<std::string, Service> services_;  // by their names
  std::set<std::string> joining_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_WORLD_H_
