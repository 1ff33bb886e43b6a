#include "client_cli/session/pages.h"

#include <cstddef>
#include <cstdint>
#include <utility>

#include "client/core.h"
#include "client/request_text.h"
#include "common/base/time.h"

namespace tidemark::cli {
namespace {

// Like FetchKeysForCompletion, but only within the prefixes that the access token allows, as listed
// in `refusal`.
std::optional<KeyPage> FetchKeysInAllowedPrefixes(const std::string& prefix,
                                                  const json::Json& refusal,
                                                  const ShellOptions& options, const Sender& sender,
                                                  client::SessionState* session) {
  const json::Json* const allowed_prefixes = refusal.Find("prefixes");
  if (allowed_prefixes == nullptr || !allowed_prefixes->is_array()) return std::nullopt;
  KeyPage merged_page;
  for (const json::Json& item : allowed_prefixes->items()) {
    const std::string allowed_prefix(item.is_string() ? item.string_value() : "");
    if (allowed_prefix.size() <= prefix.size() || !allowed_prefix.starts_with(prefix)) continue;
    const std::optional<KeyPage> page =
        FetchKeysForCompletion(allowed_prefix, options, sender, session);
    if (!page) return std::nullopt;
    merged_page.keys.append_range(page->keys);
    merged_page.has_more = page->has_more;
    if (merged_page.has_more) break;
  }
  return merged_page;
}

}  // namespace

// Each page advances the session, so the next page is at least as recent, whichever node serves it.
bool ForEachPage(client::Scan scan, bool count_only, const PageHandler& handler,
                 const Sender& sender, client::SessionState* session, ReplyPrinter* reply_printer,
                 ProgressBar* progress_bar) {
  std::optional<size_t> last_endpoint;
  do {
    const uint64_t min_index = session->min_index();
    client::Call call = sender.WithReadPlan(count_only ? client::MakeCountCall(scan, session)
                                                       : client::MakeCall(scan, session));
    if (last_endpoint && call.plan.endpoints.size() > 1) {
      call.plan.endpoints = sender.EndpointsStartingAt(*last_endpoint);
    }
    // Once the scan has begun, retry through elections.
    call.plan.should_retry = last_endpoint.has_value();
    const client::AttemptsResult attempts = sender.Run(std::move(call));
    const auto* const scan_ok = ReplyAs<protocol::ScanOk>(attempts);
    if (scan_ok == nullptr) {
      if (progress_bar != nullptr) progress_bar->Erase();
      reply_printer->ReportResult(attempts, min_index);
      return false;
    }
    reply_printer->SaveSession();
    reply_printer->WarnIfStale(attempts.reply->decoded);
    last_endpoint = attempts.reply->endpoint;
    scan.after.reset();
    if (!scan_ok->page.next_key.empty()) {
      scan.after = client::Json::FromText(scan_ok->page.next_key);
    }
    const RequestContext context = reply_printer->MakeReadContext(attempts, min_index);
    if (!handler({*scan_ok, *attempts.reply, context}, &scan)) break;
  } while (scan.after);
  return true;
}

std::optional<KeyPage> FetchKeysForCompletion(const std::string& prefix,
                                              const ShellOptions& options, const Sender& sender,
                                              client::SessionState* session) {
  // Just below the time at which a slow call is reported.
  constexpr Duration kCompletionTimeout = Duration::Millis(900);
  const client::Scan scan{.prefix = prefix, .limit = 100, .keys_only = true};
  const client::AttemptsResult attempts =
      sender.Run(sender.WithReadPlan(client::MakeCall(scan, session), kCompletionTimeout));
  const auto* const scan_ok = ReplyAs<protocol::ScanOk>(attempts);
  if (scan_ok == nullptr) {
    return attempts.reply ? FetchKeysInAllowedPrefixes(prefix, attempts.reply->ParseBody(), options,
                                                       sender, session)
                          : std::nullopt;
  }
  options.on_reply();
  KeyPage page{.has_more = !scan_ok->page.next_key.empty()};
  for (const protocol::PageItem& item : scan_ok->page.items) {
    if (auto key = client::Json::FromText(item.key).AsString()) {
      page.keys.push_back(*std::move(key));
    }
  }
  return page;
}

}  // namespace tidemark::cli
