// Sends writes and reports their outcomes to the user. If no reply contains the outcome of a write,
// asks the nodes for its fate.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_DELIVERY_H_
#define TIDEMARK_CLIENT_CLI_SHELL_DELIVERY_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/client.h"
#include "client/core.h"
#include "client/describe.h"
#include "client/session_state.h"
#include "client_cli/caller.h"
#include "client_cli/exit_status.h"
#include "client_cli/output/asked.h"
#include "client_cli/shell/node_kind.h"
#include "client_cli/shell/unsettled_writes.h"
#include "common/base/time.h"

namespace tidemark::cli {

// Reports to the user; each method is called as soon as its news is known. How the client ends
// depends only on what Deliver returns: a write may take effect after a failure was reported.
class Reporter {
 public:
  virtual ~Reporter() = default;
  virtual void ReportReply(const Asked& asked, const client::Reply& reply) = 0;
  // `reason` is a short code for programs. `unsettled` is the write whose outcome is unknown, if
  // there is one.
  virtual void ReportFailure(std::string_view reason, const std::string& text,
                             const std::optional<client::WriteId>& unsettled) = 0;
};

// Lives for one command.
class Delivery {
 public:
  // `timeout`: how long to wait for a write's outcome, and after that again for its fate. All
  // pointers must outlive this object. `words` may grow.
  Delivery(Caller* caller, client::SessionState* session, Reporter* reporter,
           const client::EndpointWords* words, Duration timeout, NodeKind* kind,
           UnsettledWrites* unsettled);

  // Sends `write` to `endpoints`, in this order, and reports its outcome to the reporter. `line` is
  // what the user typed. Returns kOk if the write took effect, and what it has read is known.
  // `is_routed`: see client::AttemptsPlan. `opens_at`: see client::Call.
  ExitStatus Deliver(const std::string& line, const client::WriteRequest& write,
                     std::vector<size_t> endpoints, bool is_routed = false,
                     std::optional<size_t> opens_at = {});

  // Where the write took effect; 0 if no reply has said so.
  uint64_t commit_index() const { return commit_index_; }

  // Returns a call that sends `change`, the last write, again under the same id, and has the node
  // wait until it is carried out. The first request does not wait, so that the user learns at once
  // that the change is accepted.
  client::Call Repetition(const client::ChangeMember& change) const;

  // Reports a write that has ended before it got an id.
  ExitStatus ReportNotSent(const client::CallResult& result);

 private:
  enum class Request { kOpen, kWrite, kFate };

  ExitStatus DeliverWithoutId(const client::WriteRequest& write,
                              const std::vector<size_t>& endpoints);
  ExitStatus Conclude(const std::string& line, const client::CallResult& result,
                      std::vector<size_t> endpoints);
  void ReportUnsettled(const client::WriteId& write, const client::AttemptsResult& attempts);
  ExitStatus AskFate(const client::WriteId& write, std::vector<size_t> endpoints);
  void ReportFateNotKnown(const client::WriteId& write, const client::AttemptsResult& attempts);
  void ReportAnswer(const client::AttemptsResult& attempts, Request request = Request::kWrite);

  Caller* const caller_;
  client::SessionState* const session_;
  Reporter* const reporter_;
  const client::EndpointWords& words_;
  const Duration timeout_;
  NodeKind* const kind_;
  UnsettledWrites* const unsettled_;
  Time since_;          // when the write was typed
  std::string once_;    // its id
  bool reads_ = false;  // it is a transaction that reads
  uint64_t commit_index_ = 0;
};

// Codes for programs that say why there is no answer: "no_answer", "denied", "disconnected",
// "too_old", "unreachable", "interrupted".
std::string_view ReasonOf(const client::AttemptsResult& attempts);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_DELIVERY_H_
