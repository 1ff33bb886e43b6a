// Sends a command's write, starting at the current node, and sets the exit status. WriteDelivery
// determines the outcome.
#ifndef TIDEMARK_CLIENT_CLI_SESSION_WRITE_SENDER_H_
#define TIDEMARK_CLIENT_CLI_SESSION_WRITE_SENDER_H_

#include <string_view>

#include "client_cli/calls/write_delivery.h"
#include "client_cli/session/node_finder.h"
#include "client_cli/session/reply_printer.h"
#include "client_cli/session/sender.h"

namespace tidemark::cli {

class WriteSender {
 public:
  // `command_text` is the command as the user has typed it.
  WriteSender(std::string_view command_text, const Sender& sender, const NodeFinder& node_finder,
              WriteDelivery* delivery, ReplyPrinter* reply_printer)
      : command_text_(command_text),
        sender_(sender),
        node_finder_(node_finder),
        delivery_(delivery),
        reply_printer_(reply_printer) {}

  // Sends the write and prints its outcome. Returns true if the write took effect and any values
  // that it read are known.
  bool Send(const client::WriteRequest& request);
  const WriteDelivery& delivery() const { return *delivery_; }

 private:
  const std::string_view command_text_;
  const Sender& sender_;
  const NodeFinder& node_finder_;
  WriteDelivery* const delivery_;
  ReplyPrinter* const reply_printer_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SESSION_WRITE_SENDER_H_
