// `limit`: shows or sets the limit for the size of the cluster's data.
#ifndef TIDEMARK_CLIENT_CLI_COMMANDS_LIMIT_H_
#define TIDEMARK_CLIENT_CLI_COMMANDS_LIMIT_H_

#include "client_cli/parse/commands.h"
#include "client_cli/session/reply_printer.h"
#include "client_cli/session/sender.h"

namespace tidemark::cli {

void RunLimit(const ShowOrSetLimit& limit, const Sender& sender, ReplyPrinter* reply_printer);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_COMMANDS_LIMIT_H_
