// Runs the nodes under test, assuming nothing about their behaviour. Anything that prevents testing
// is described in `trouble()`.
#ifndef TIDEMARK_HARNESS_RUN_TESTBED_H_
#define TIDEMARK_HARNESS_RUN_TESTBED_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/real_world.h"
#include "common/base/random.h"
#include "common/json/json.h"
#include "harness/run/options.h"
#include "harness/workload/transport.h"

namespace tidemark::run {

using workload::Trace;

struct Place {
  std::string scratch;        // an empty folder
  std::string logs;           // if not empty, a node's stderr goes to `logs` + its name + ".log"
  bool own_folder = true;     // nodes run in a folder below `scratch`
  bool shares_files = false;  // the nodes seem to find the data of earlier clusters
};

// Returns an error text that says why a line printed by `node` is not a valid message. Returns an
// empty string if the line is valid.
std::string BadLineTrouble(const std::string& node, std::string_view line);

class Testbed final : public workload::Transport, private cluster::Network::Observer {
 public:
  // `options` must outlive this object.
  Testbed(const Options& options, Place place);
  ~Testbed() override;

  cluster::World& world() override { return world_; }
  const std::vector<std::string>& names() const override { return names_; }
  Time Now() const override { return world_.Now(); }
  const Trace& trace() const override { return trace_; }
  bool Stopped() const override;
  // Why the run cannot go on, safe to print; empty if it can.
  const std::string& trouble() const { return trouble_; }
  bool some_node_ended() const { return some_node_ended_; }
  void Fail(std::string why);
  // With Options::like_maelstrom, called for behaviour that Maelstrom would reject. The run
  // continues.
  std::function<void(const std::string& topic, const std::string& text)> complain;

  // Starts the node and sends its init.
  void Launch(const std::string& name);
  bool Running(const std::string& name) const { return world_.Running(name); }
  bool AwaitsInit() const;

  std::string NewClient() override;
  // Returns a client's name that an earlier cluster has hardly used, even if it is not yet known
  // that the clusters share files.
  std::string NewStranger();
  Time Send(const std::string& client, const std::string& node, const json::Json& body) override;
  void Pass(Time until) override;

  // Returns the number of messages sent between nodes so far.
  uint64_t between() const { return between_; }
  // Returns the Maelstrom services that the nodes have sent a message to.
  const std::set<std::string>& services_used() const { return services_used_; }

 private:
  struct Node {
    std::string init_client;  // the client awaiting init_ok; empty once the node has replied
    Time init_due;
    bool ignored = false;
    // With like_maelstrom: messages that arrived while it was down.
    std::vector<std::string> missed;
  };
  struct DelayedMessage {
    Time sent;
    cluster::Network::Delivery delivery;
  };

  void Sent(uint64_t number, Time now) override;
  void Arrived(uint64_t number, const cluster::Network::Delivery& delivery, Time now) override;
  void Lost(uint64_t number, const cluster::Network::Delivery& delivery, Time now) override;

  void Arrive(DelayedMessage delayed);
  void Deliver(const DelayedMessage& delayed);
  void Write(const std::string& name, std::string_view line);

  void Hear(const cluster::Line& line);
  std::string Violation(const cluster::Line& line) const;
  void HandleInitReply(const std::string& name, const json::Json& body);
  void NoteExit(const cluster::Exit& exit);
  void CheckInits();
  std::string FatalMessage(const std::string& name) const;

  const Options& options_;
  const Place place_;
  const std::vector<std::string> names_;
  // A node may remember its clients' requests. So if it finds an earlier cluster's data, the
  // clients get new names.
  int64_t last_client_;
  cluster::RealWorld world_;
  Random random_;
  Trace trace_;
  std::string trouble_;
  bool some_node_ended_ = false;
  std::map<std::string, Node> nodes_;  // the nodes launched so far
  std::set<std::string> clients_;
  std::set<std::string> services_used_;
  std::map<uint64_t, Time> sent_;  // the send time of each message in flight
  Time last_sent_;                 // the send time of the message that just arrived
  std::multimap<Time, DelayedMessage> delayed_;
  uint64_t between_ = 0;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_TESTBED_H_
