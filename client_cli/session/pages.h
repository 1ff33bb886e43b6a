// Reads a range of keys, page by page.
#ifndef TIDEMARK_CLIENT_CLI_SESSION_PAGES_H_
#define TIDEMARK_CLIENT_CLI_SESSION_PAGES_H_

#include <functional>
#include <optional>
#include <string>

#include "client/session_state.h"
#include "client_cli/output/progress_bar.h"
#include "client_cli/parse/completion.h"
#include "client_cli/session/options.h"
#include "client_cli/session/reply_printer.h"
#include "client_cli/session/sender.h"

namespace tidemark::cli {

struct ScanPage {
  const protocol::ScanOk& scan_ok;
  const client::Reply& reply;
  const RequestContext& context;
};
// Handles one page, and may modify `next_scan`, whose `after` is unset on the last page.
// Returns false to stop.
using PageHandler = std::function<bool(const ScanPage& page, client::Scan* next_scan)>;

// Calls `handler` for each page of a scan. With `count_only`, pages contain only key counts. On
// failure, erases `progress_bar`, prints the error and returns false.
bool ForEachPage(client::Scan scan, bool count_only, const PageHandler& handler,
                 const Sender& sender, client::SessionState* session, ReplyPrinter* reply_printer,
                 ProgressBar* progress_bar = nullptr);

// Returns the first keys with this prefix, for Tab completion, or nullopt if no node returns them
// quickly.
std::optional<KeyPage> FetchKeysForCompletion(const std::string& prefix,
                                              const ShellOptions& options, const Sender& sender,
                                              client::SessionState* session);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SESSION_PAGES_H_
