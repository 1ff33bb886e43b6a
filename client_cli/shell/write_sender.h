// Sends a command's write, starting at the current node, and sets the exit status. Delivery
// determines the outcome.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_WRITE_SENDER_H_
#define TIDEMARK_CLIENT_CLI_SHELL_WRITE_SENDER_H_

#include <string_view>

#include "client_cli/shell/node_finder.h"
#include "client_cli/shell/reply_printer.h"
#include "client_cli/shell/sender.h"
#include "client_cli/shell/write_delivery.h"

namespace tidemark::cli {

class WriteSender {
 public:
  // `typed` is the command as the user has typed it.
  WriteSender(std::string_view typed, const Sender& sender, const NodeFinder& finder,
              Delivery* delivery, ReplyPrinter* replies)
      : typed_(typed), sender_(sender), finder_(finder), delivery_(delivery), replies_(replies) {}

  // Sends the write and prints its outcome. Returns true if the write took effect and any values
  // that it read are known.
  bool Send(const client::WriteRequest& request);
  const Delivery& delivery() const { return *delivery_; }

 private:
  const std::string_view typed_;
  const Sender& sender_;
  const NodeFinder& finder_;
  Delivery* const delivery_;
  ReplyPrinter* const replies_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_WRITE_SENDER_H_
