// What a workload needs of the cluster that it runs on.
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
  Time at;
};

class Transport {
 public:
  virtual ~Transport() = default;

  virtual cluster::World& world() = 0;
  virtual const std::vector<std::string>& names() const = 0;
  virtual const Trace& trace() const = 0;
  virtual Time Now() const = 0;
  // Once this is true, no more time may pass.
  virtual bool Stopped() const = 0;

  // Returns a name that no client has.
  virtual std::string NewClient() = 0;
  // Returns the time that the trace has for it.
  virtual Time Send(const std::string& client, const std::string& node, const json::Json& body) = 0;
  // Moves messages until something happens, at most until then. Replies go to `on_reply`.
  virtual void Pass(Time until) = 0;

  std::function<void(const Reply&)> on_reply = [](const Reply&) {};
};

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_TRANSPORT_H_
