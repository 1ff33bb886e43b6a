// Runs the client's calls and keeps the results of those that have ended.
#ifndef TIDEMARK_CLIENT_CLI_CALLS_CALL_DRIVER_H_
#define TIDEMARK_CLIENT_CLI_CALLS_CALL_DRIVER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "client/block_cache.h"
#include "client/core.h"
#include "client_cli/calls/node_links.h"
#include "client_cli/terminal/background_work.h"

namespace tidemark::cli {

class CallDriver final : public BackgroundWork {
 public:
  CallDriver(NodeLinks* node_links, size_t node_count)
      : node_links_(node_links), core_(node_count, /*accepts_restored=*/node_links->is_remote()) {}

  // A callback for each request sent and each line received, except the router's health probes.
  using Tracer = std::function<void(size_t endpoint, bool is_request, std::string_view json)>;
  void set_tracer(Tracer tracer) { tracer_ = std::move(tracer); }

  // Adds an endpoint for a new node.
  void AddNode() { core_.AddEndpoint(); }
  uint64_t Start(client::Call call);
  // Starts all the calls before processing any reply.
  std::vector<uint64_t> StartAll(std::vector<client::Call> calls);
  void Cancel(uint64_t call_id);
  bool HasEnded(uint64_t call_id) const { return results_by_call_id_.contains(call_id); }
  // Returns the time at which the endpoint connected, or Time::Never() if it is not connected.
  Time ConnectedAt(size_t endpoint) const;
  // Returns a finished call's result, only once. Returns nullopt while the call is in progress.
  std::optional<client::CallResult> TakeResult(uint64_t call_id);
  std::vector<client::LateReply> TakeLateReplies() { return std::exchange(late_replies_, {}); }
  NodeLinks* node_links() { return node_links_; }
  const client::ClientCore& core() const { return core_; }
  client::ClientCore& core() { return core_; }

  Time Now() const override { return node_links_->Now(); }
  void AppendPollFds(std::vector<pollfd>* fds) const override { node_links_->AppendPollFds(fds); }
  Time NextDeadline() const override;
  bool DoPendingWork() override;

 private:
  void ExecuteOutput();
  void Trace(size_t link, bool is_request, std::string_view json) const;

  NodeLinks* const node_links_;
  client::ClientCore core_;
  Tracer tracer_;  // may be null
  client::BlockCache block_cache_;
  std::pmr::unordered_map<uint64_t, client::CallResult> results_by_call_id_{&block_cache_};
  std::vector<client::LateReply> late_replies_;
  std::map<size_t, Time> connect_times_by_endpoint_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CALLS_CALL_DRIVER_H_
