// Reads a range of keys, page by page.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_PAGES_H_
#define TIDEMARK_CLIENT_CLI_SHELL_PAGES_H_

#include <functional>
#include <optional>
#include <string>

#include "client/session_state.h"
#include "client_cli/output/progress_bar.h"
#include "client_cli/shell/options.h"
#include "client_cli/shell/reply_printer.h"
#include "client_cli/shell/sender.h"
#include "client_cli/terminal/completion.h"

namespace tidemark::cli {

struct ScanPage {
  const protocol::ScanOk& ok;
  const json::Json& body;
  const Asked& asked;
};
// May change the request for the next page, which has no `after` if there is none. Returns false
// if it wants no more.
using PageHandler = std::function<bool(const ScanPage& page, client::Scan* next)>;

// With `counts`, a page has only the number of its keys. Returns false if a request has failed,
// which is reported in place of `bar`.
bool ForEachPage(client::Scan scan, bool counts, const PageHandler& handler, const Sender& sender,
                 client::SessionState* session, ReplyPrinter* replies, ProgressBar* bar = nullptr);

// Returns the first keys with this prefix, for the Tab key; nullopt if no node tells them soon.
std::optional<KeyPage> KeysToComplete(const std::string& prefix, const ShellOptions& options,
                                      const Sender& sender, client::SessionState* session);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_PAGES_H_
