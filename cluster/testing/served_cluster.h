// Runs real `node serve` processes on the loopback interface, and sends requests to them.
#ifndef TIDEMARK_CLUSTER_TESTING_SERVED_CLUSTER_H_
#define TIDEMARK_CLUSTER_TESTING_SERVED_CLUSTER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cluster/process.h"
#include "cluster/temp_dir.h"
#include "common/base/time.h"
#include "common/json/json.h"
#include "common/testing/client.h"
#include "common/tls/tls.h"

namespace tidemark::cluster {

// Reserves a port until this process ends, so that the system gives it to no other process. A
// process that we start can still listen there, because both sockets have SO_REUSEADDR and this one
// does not listen.
class ReservedPort {
 public:
  ReservedPort();
  ~ReservedPort();
  ReservedPort(const ReservedPort&) = delete;
  ReservedPort& operator=(const ReservedPort&) = delete;

  uint16_t number() const { return number_; }

 private:
  const int fd_;
  uint16_t number_ = 0;
};

class ServedCluster {
 public:
  // How long the functions below wait for a condition.
  static constexpr Duration kTimeout = Duration::Millis(60'000);

  // `names` are those of all nodes in --cluster. Their data are in a temporary directory, which is
  // created in `base_dir`. If that is empty, they are in memory if possible.
  explicit ServedCluster(const std::vector<std::string>& names, const std::string& base_dir = "");
  ~ServedCluster();
  ServedCluster(const ServedCluster&) = delete;
  ServedCluster& operator=(const ServedCluster&) = delete;

  // Returns the value of --cluster for these nodes.
  std::string ClusterFlagFor(const std::vector<std::string>& names) const;
  // Starts a node with `args`. Unless these contain --cluster, it is that of all nodes, and unless
  // they contain --data-dir, it is data_dir().
  void Start(const std::string& name, const std::vector<std::string>& args = {});
  void StartAll(const std::vector<std::string>& args = {});
  // Adds a second machine for the node `name`, with ports and a directory of its own. The other
  // functions know it as `machine`.
  void AddMachine(const std::string& machine, const std::string& name);
  // Removes the data of a node that does not run.
  void Wipe(const std::string& name);
  // Gives a node that does not run another port for its peers.
  void ChangePeerPort(const std::string& name);
  // Makes the clients use TLS from now on. `tls` must outlive this object.
  void UseTls(const net::Tls* tls) { tls_ = tls; }
  cluster::Process& process(const std::string& name) { return *nodes_.at(name).process; }
  // What the node has written to stderr since its first start.
  std::string LogOf(const std::string& name) const;
  // Waits until the node has written a line with `text` there. Returns the line from `text` on.
  absl::StatusOr<std::string> AwaitInLog(const std::string& name, const std::string& text,
                                         Duration timeout = kTimeout) const;

  // Sends a request on a new connection and returns the reply's body. `body` is that of the request
  // without a msg_id and without its braces. Waits until the node listens. Returns Unavailable if
  // there is no reply within thirty seconds.
  absl::StatusOr<json::Json> Ask(const std::string& name, const std::string& body);
  // Repeats a request, as Ask describes it, until `condition` is true for the reply.
  absl::Status AwaitReply(const std::string& name, const std::string& body,
                          absl::FunctionRef<bool(const json::Json& reply)> condition);
  // Waits until `names`, which are in ascending order, are the members, all of them with a vote,
  // and no change is under way.
  absl::Status AwaitMembers(const std::vector<std::string>& names);
  // Waits until a node that was started without data is a member again, and no change is under way.
  absl::Status AwaitReadmission(const std::string& name);
  // Waits until one of the nodes `names` reports that it leads, and returns its name.
  absl::StatusOr<std::string> AwaitLeader(const std::vector<std::string>& names);

  uint16_t client_port(const std::string& name) const {
    return nodes_.at(name).port_for_clients->number();
  }
  // Returns where clients reach these nodes.
  std::vector<std::string> EndpointsOf(const std::vector<std::string>& names) const;
  const std::string& data_dir() const { return data_dir_; }

 private:
  struct Node {
    std::string id;
    std::string data_dir;
    std::unique_ptr<ReservedPort> port_for_clients;
    std::unique_ptr<ReservedPort> port_for_peers;
    std::unique_ptr<cluster::Process> process;  // null before the first start
  };

  cluster::TempDir dir_;
  const std::string data_dir_;
  const std::string program_;
  const net::Tls* tls_ = nullptr;
  std::map<std::string, Node> nodes_;
};

// Returns a member that is a string, or an empty string.
std::string StringMember(const json::Json& object, const std::string& member);

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_TESTING_SERVED_CLUSTER_H_
