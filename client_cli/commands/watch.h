// `watch`: prints the changes of keys as they happen.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_WATCH_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_WATCH_H_

#include <functional>

#include "client/session_state.h"
#include "client_cli/parse/commands.h"
#include "client_cli/session/options.h"
#include "client_cli/session/reply_printer.h"
#include "client_cli/session/sender.h"

namespace tidemark::cli {

// `print_events` is called between requests, to show late replies and node exits.
void RunWatch(const WatchKeys& watch, const ShellOptions& options, const Sender& sender,
              client::SessionState* session, ReplyPrinter* reply_printer,
              const std::function<void()>& print_events);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_WATCH_H_
