#include "client_cli/shell/pages.h"

#include <cstddef>
#include <cstdint>
#include <utility>

#include "client/core.h"
#include "client/request_text.h"
#include "common/base/time.h"

namespace tidemark::cli {
namespace {

// Like KeysToComplete, but only within the prefixes that the access token allows, as listed in
// `refusal`.
std::optional<KeyPage> AllowedKeysWith(const std::string& prefix, const json::Json& refusal,
                                       const ShellOptions& options, const Sender& sender,
                                       client::SessionState* session) {
  const json::Json* const allowed = refusal.Find("prefixes");
  if (allowed == nullptr || !allowed->is_array()) return std::nullopt;
  KeyPage all;
  for (const json::Json& one : allowed->items()) {
    const std::string longer(one.is_string() ? one.string_value() : "");
    if (longer.size() <= prefix.size() || !longer.starts_with(prefix)) continue;
    const std::optional<KeyPage> page = KeysToComplete(longer, options, sender, session);
    if (!page) return std::nullopt;
    all.keys.insert(all.keys.end(), page->keys.begin(), page->keys.end());
    all.more = page->more;
    if (all.more) break;
  }
  return all;
}

}  // namespace

// Each page advances the session, so the next page is at least as recent, whichever node serves it.
bool ForEachPage(client::Scan scan, bool counts, const PageHandler& handler, const Sender& sender,
                 client::SessionState* session, ReplyPrinter* replies, ProgressBar* bar) {
  std::optional<size_t> answered;
  do {
    const uint64_t need = session->index();
    client::Call call = sender.PlannedRead(counts ? client::CountingCallOf(scan, session)
                                                  : client::CallOf(scan, session));
    if (answered && call.plan.endpoints.size() > 1)
      call.plan.endpoints = sender.EndpointsFrom(*answered);
    call.plan.repeat = answered.has_value();  // once the scan has begun, retry through elections
    const client::AttemptsResult attempts = sender.Run(std::move(call));
    const auto* const ok = ReplyAs<protocol::ScanOk>(attempts);
    if (ok == nullptr) {
      if (bar != nullptr) bar->Erase();
      replies->Report(attempts, need);
      return false;
    }
    replies->SaveSession();
    replies->NoteStaleness(attempts.reply->typed);
    answered = attempts.reply->endpoint;
    scan.after.reset();
    if (!ok->page.next.empty()) scan.after = client::Json::FromText(ok->page.next);
    const RequestContext context = replies->HowAsked(attempts, need);
    if (!handler({*ok, attempts.reply->body, context}, &scan)) break;
  } while (scan.after);
  return true;
}

std::optional<KeyPage> KeysToComplete(const std::string& prefix, const ShellOptions& options,
                                      const Sender& sender, client::SessionState* session) {
  // Just below the time at which a slow call is reported.
  constexpr Duration kMax = Duration::Millis(900);
  const client::Scan scan{.prefix = prefix, .limit = 100, .keys_only = true};
  const client::AttemptsResult attempts =
      sender.Run(sender.PlannedRead(client::CallOf(scan, session), kMax));
  const auto* const ok = ReplyAs<protocol::ScanOk>(attempts);
  if (ok == nullptr) {
    return attempts.reply ? AllowedKeysWith(prefix, attempts.reply->body, options, sender, session)
                          : std::nullopt;
  }
  options.on_answer();
  KeyPage page{.more = !ok->page.next.empty()};
  for (const protocol::PageItem& item : ok->page.items) {
    if (auto key = client::Json::FromText(item.key).AsString())
      page.keys.push_back(*std::move(key));
  }
  return page;
}

}  // namespace tidemark::cli
