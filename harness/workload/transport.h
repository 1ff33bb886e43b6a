// The interface through which a workload uses the cluster.
#ifndef TIDEMARK_HARNESS_WORKLOAD_TRANSPORT_H_
#define TIDEMARK_HARNESS_WORKLOAD_TRANSPORT_H_

#include <functional>
#include <string>
#include <vector>

#include "cluster/world.h"
#include "common/json/json.h"
#include "harness/workload/trace.h"

namespace tidemark::workload {

struct Reply {
  std::string client;
  std::string node;
  json::Json body;
  Time received_at;
};

class Transport {
 public:
  virtual ~Transport() = default;

  virtual cluster::World& world() = 0;
  virtual const std::vector<std::string>& node_names() const = 0;
  virtual const Trace& trace() const = 0;
  virtual Time Now() const = 0;
  // Returns whether the run must stop, after which AdvanceTime must not be called.
  virtual bool IsStopped() const = 0;

  // Returns an unused client name.
  virtual std::string NewClientName() = 0;
  // Sends a request, and returns the send time recorded in the trace.
  virtual Time Send(const std::string& client, const std::string& node, const json::Json& body) = 0;
  // Delivers messages until something happens or the time `until` is reached. Passes replies to
  // `on_reply`.
  virtual void AdvanceTime(Time until) = 0;

  std::function<void(const Reply&)> on_reply = [](const Reply&) {};
};

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_TRANSPORT_H_
