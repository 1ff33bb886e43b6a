// Sends a command's read together with the reads on the script's next lines. ReadAhead stores their
// replies.
//
// Replies are matched to lines by position, so a line whose read was sent early must not be
// rejected later. The next line would then print the wrong key's value. Put any checks into
// Validate, which also runs before a read is sent early.
#ifndef TIDEMARK_CLIENT_CLI_SESSION_READ_SENDER_H_
#define TIDEMARK_CLIENT_CLI_SESSION_READ_SENDER_H_

#include <vector>

#include "absl/status/status.h"
#include "client/core.h"
#include "client/session_state.h"
#include "client_cli/calls/read_ahead.h"
#include "client_cli/output/printer.h"
#include "client_cli/session/options.h"
#include "client_cli/session/sender.h"
#include "client_cli/terminal/input.h"

namespace tidemark::cli {

class ReadSender {
 public:
  // `input` has the next lines. If it is null, the read is sent alone.
  ReadSender(const LineSource* input, const ShellOptions& options, const Sender& sender,
             ReadAhead* read_ahead, Printer* out)
      : input_(input), options_(options), sender_(sender), read_ahead_(read_ahead), out_(out) {}

  // Returns an error if the read must not be sent.
  absl::Status Validate(const client::ReadRequest& request) const;
  // Sends the read with the token of `session`, and advances `session` with the reply.
  client::AttemptsResult Send(const client::ReadRequest& request, client::SessionState* session);

 private:
  // Returns the calls for this read, and for the following reads that can be pipelined with it.
  std::vector<client::Call> MakePipelinedCalls(const client::ReadRequest& request,
                                               client::SessionState* session) const;

  const LineSource* const input_;
  const ShellOptions& options_;
  const Sender& sender_;
  ReadAhead* const read_ahead_;
  Printer* const out_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SESSION_READ_SENDER_H_
