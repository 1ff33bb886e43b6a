// Carries out the decisions of the MemoryGuard. Adds the guard's requests to a step's inputs, and
// takes their replies. A step may restart the server, so no reference to the server is kept.
#ifndef TIDEMARK_NODE_SERVE_MEMORY_CONTROL_H_
#define TIDEMARK_NODE_SERVE_MEMORY_CONTROL_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/host/local_node.h"
#include "node/logging/log.h"
#include "node/memory/memory_guard.h"
#include "node/monitoring/metrics_observer.h"
#include "node/net/peers/links/links.h"
#include "node/serve/network_options.h"

namespace tidemark::net {

class MemoryControl {
 public:
  // The arguments must outlive this object.
  MemoryControl(const NetworkOptions* options, const SharedLimits* limits,
                monitoring::MetricsObserver* observer, logging::Log* log);

  // Adds the requests and inputs that the guard needs to `inputs`. Returns how much memory clients
  // may use, or nullopt if the guard is off.
  std::optional<uint64_t> BeforeStep(Time now, host::LocalNode* node, const Links& links,
                                     std::vector<server::Input>* inputs);
  // Returns whether `reply` answers one of those requests, and so is not for a client.
  bool HandleReply(const protocol::Reply& reply, const kv::StateMachine& state);
  // Adds advice to an error that says that the data is full.
  void AddAdvice(const kv::StateMachine& state, protocol::Error* error) const;
  void OnLimitsChanged() {
    if (guard_) guard_->UpdateCapacity();
  }

 private:
  // On a leader, prepends a request for `limit` to `inputs`, unless such a request is still
  // pending.
  void RequestLimit(Time now, const server::Server& server, std::string_view client,
                    protocol::Operation limit, std::vector<server::Input>* inputs);
  // Limits the cluster's data. A node that cannot do so warns instead.
  void LimitData(Time now, const MemoryGuard::Usage& usage, const server::Server& server,
                 std::vector<server::Input>* inputs);
  // On a leader, prepends to `inputs` requests that drop about `bytes` of the clients' stored write
  // outcomes. Drops are limited in size and rate, so fewer bytes may be freed, or none.
  void DropOutcomes(Time now, uint64_t bytes, const server::Server& server,
                    std::vector<server::Input>* inputs);
  void HandleLimitReply(const protocol::Reply& reply, const kv::StateMachine& state);
  void Log(logging::Level level, std::string text);

  const NetworkOptions& options_;
  monitoring::MetricsObserver& observer_;
  logging::Log* const logger_;
  std::optional<MemoryGuard> guard_;  // empty with --memory-guard=off
  Time next_limit_request_at_;        // when the guard may next propose a limit
  Time next_warning_at_;              // when the next memory warning may be logged
  Time next_drop_at_;                 // when a leader may next drop stored write outcomes
  Time next_drop_report_at_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_SERVE_MEMORY_CONTROL_H_
