// Prints a command's replies, or why none came, in the requested output format.
#ifndef TIDEMARK_CLIENT_CLI_SESSION_REPLY_PRINTER_H_
#define TIDEMARK_CLIENT_CLI_SESSION_REPLY_PRINTER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/core.h"
#include "client/session_state.h"
#include "client_cli/calls/cluster_control.h"
#include "client_cli/calls/node_implementation.h"
#include "client_cli/calls/write_delivery.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/line.h"
#include "client_cli/session/options.h"
#include "client_cli/session/sender.h"

namespace tidemark::cli {

class ReplyPrinter final : public OutcomeReporter {
 public:
  // REQUIRES: `line` has a command.
  ReplyPrinter(const ParsedLine& line, const ShellOptions& options,
               const NodeImplementation& node_implementation, const Sender& sender,
               const client::SessionState& session, Printer* out)
      : line_(line),
        options_(options),
        node_implementation_(node_implementation),
        sender_(sender),
        session_(session),
        out_(out) {}

  // These three functions print a result, and raise the exit status on failure. `min_index` is a
  // read's minimum index.
  void ReportResult(const client::AttemptsResult& attempts, uint64_t min_index = 0);
  // Reports a request that changes the cluster but is not a key write. `text_if_uncertain` is
  // printed if its outcome is unknown.
  void ReportAdminChange(const client::AttemptsResult& attempts,
                         const std::string& text_if_uncertain);
  void ReportNoReply(const client::AttemptsResult& attempts,
                     std::string_view text_if_uncertain = "");

  void ReportReply(const RequestContext& context, const client::Reply& reply) override;
  void ReportFailure(std::string_view reason, const std::string& text,
                     const std::optional<client::WriteId>& unsettled_write) override;

  // --- For commands that print a result in their own way ---

  Printer* out() const { return out_; }
  // Saves the session. Call this before printing a result, because a program that reads the result
  // may start another client at once.
  void SaveSession() const { options_.on_reply(); }
  // Warns if a reply is stale, but only once.
  void WarnIfStale(const protocol::Reply& reply);
  // At a prompt, warns if a trailing semicolon has become part of a key or value.
  void WarnOfTrailingSemicolon() const;
  // Returns the context for printing a multi-key read's reply. REQUIRES: `attempts` has a reply.
  RequestContext MakeReadContext(const client::AttemptsResult& attempts, uint64_t min_index) const;
  bool fails_on_missing() const { return options_.fail_on_missing || line_.fail_on_missing; }
  // A script that deletes several keys goes on if one has expired already.
  bool may_delete_missing_key() const { return !options_.is_single_command && !fails_on_missing(); }

 private:
  // After a read has failed that had to see all earlier writes, says how to read old data.
  void SuggestStaleRead() const;
  // Adds the details of the command and the session that are needed to render the reply.
  RequestContext CompleteContext(RequestContext context, const client::Reply& reply) const;
  void ReportStaleRead(uint64_t served_index, uint64_t min_index);
  void PrintAsText(const RequestContext& context, const client::Reply& reply, bool is_stale);
  std::string RenderText(const RequestContext& context, const client::Reply& reply,
                         bool is_stale) const;
  std::string PositionText(const client::Reply& reply) const;
  void ReportSingleKeyTxn(const RequestContext& context, const protocol::TxnOk& ok,
                          const client::Reply& reply);

  const ParsedLine& line_;
  const ShellOptions& options_;
  const NodeImplementation& node_implementation_;
  const Sender& sender_;
  const client::SessionState& session_;
  Printer* const out_;
  bool has_warned_of_staleness_ = false;
};

// Returns, for example, "; no answer came to the request `open`"; may be empty.
std::string UnansweredRequestsSuffix(const ClusterControl& cluster);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SESSION_REPLY_PRINTER_H_
