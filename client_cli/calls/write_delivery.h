// Sends writes and reports their outcomes. If no reply gives a write's outcome, asks the nodes for
// it with a `fate` request.
#ifndef TIDEMARK_CLIENT_CLI_CALLS_WRITE_DELIVERY_H_
#define TIDEMARK_CLIENT_CLI_CALLS_WRITE_DELIVERY_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/client.h"
#include "client/core.h"
#include "client/describe.h"
#include "client/session_state.h"
#include "client_cli/calls/caller.h"
#include "client_cli/calls/node_implementation.h"
#include "client_cli/calls/unsettled_writes.h"
#include "client_cli/output/exit_status.h"
#include "client_cli/output/request_context.h"
#include "common/base/time.h"

namespace tidemark::cli {

// Shows replies and failures to the user as they happen. The exit status depends only on Deliver's
// result, because a write may still take effect after a reported failure.
class OutcomeReporter {
 public:
  virtual ~OutcomeReporter() = default;
  virtual void ReportReply(const RequestContext& context, const client::Reply& reply) = 0;
  // `reason` is a short code for programs. `unsettled_write` is the write whose outcome is unknown,
  // if there is one.
  virtual void ReportFailure(std::string_view reason, const std::string& text,
                             const std::optional<client::WriteId>& unsettled_write) = 0;
};

// Sends the write of one command, and is destroyed with that command.
class WriteDelivery {
 public:
  using CallRunner = std::function<client::CallResult(client::Call)>;

  // `timeout` applies to the write, and again to the query for its outcome. All pointers must
  // outlive this object. Endpoints may be added to `endpoint_names` meanwhile.
  WriteDelivery(Caller* caller, client::SessionState* session, OutcomeReporter* reporter,
                const client::EndpointNames* endpoint_names, Duration timeout,
                NodeImplementation* node_implementation, UnsettledWrites* unsettled_writes);

  // Sends `write` to `endpoints` in order, and reports its outcome. `command_line` is what the user
  // typed. Returns kOk if the write took effect and any values that it read are known. For
  // `is_routed` see client::AttemptsPlan, and for `registration_endpoint` client::Call. If
  // `run_call` is given, it runs the write's call.
  ExitStatus Deliver(const std::string& command_line, const client::WriteRequest& write,
                     std::vector<size_t> endpoints, bool is_routed = false,
                     std::optional<size_t> registration_endpoint = {},
                     const CallRunner& run_call = nullptr);

  // The write's commit index, or 0 if no reply has given it.
  uint64_t commit_index() const { return commit_index_; }
  // Whether the write was refused because its key did not exist.
  bool was_key_missing() const { return was_key_missing_; }

  // Returns a call that resends the membership change `change` with the same write id. The node
  // replies to it only when the change is complete. The original request does not wait, so that the
  // user sees the acceptance at once.
  client::Call MakeCompletionWaitCall(const client::ChangeMember& change) const;

  // Reports a write that failed before it was sent.
  ExitStatus ReportNotSent(const client::CallResult& result);

 private:
  enum class RequestKind { kRegistration, kWrite, kFate };

  ExitStatus DeliverWithoutId(const client::WriteRequest& write,
                              const std::vector<size_t>& endpoints);
  ExitStatus ReportOutcome(const std::string& command_line, const client::CallResult& result,
                           std::vector<size_t> endpoints);
  void ReportUnsettled(const client::WriteId& write_id, const client::AttemptsResult& attempts);
  ExitStatus QueryFate(const client::WriteId& write_id, std::vector<size_t> endpoints);
  void ReportFateNotKnown(const client::WriteId& write_id, const client::AttemptsResult& attempts);
  void ReportReply(const client::AttemptsResult& attempts,
                   RequestKind request_kind = RequestKind::kWrite);

  Caller* const caller_;
  client::SessionState* const session_;
  OutcomeReporter* const reporter_;
  const client::EndpointNames& endpoint_names_;
  const Duration timeout_;
  NodeImplementation* const node_implementation_;
  UnsettledWrites* const unsettled_writes_;
  Time started_at_;             // when sending the write began
  std::string write_id_json_;   // the write's deduplication id
  bool txn_has_reads_ = false;  // whether the write is a transaction that also reads
  uint64_t commit_index_ = 0;
  bool was_key_missing_ = false;
};

// Whether the reply to a write, or to the query for its outcome, says that its key did not exist.
bool SaysKeyWasMissing(const protocol::Reply& reply);

// Returns a machine-readable code for why no reply came: "no_answer", "denied", "disconnected",
// "unreachable" or "interrupted".
std::string_view NoReplyReason(const client::AttemptsResult& attempts);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CALLS_WRITE_DELIVERY_H_
