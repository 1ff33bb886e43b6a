// The HTTP routes for scans and for changes (as a long poll or as server-sent events).
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/net/http/cursor.h"
#include "node/net/http/headers.h"
#include "node/net/http/reply_json.h"
#include "node/net/http/store.h"
#include "node/net/http/translation.h"
#include "node/net/http/url.h"
#include "protocol/key_order.h"

namespace tidemark::http {
namespace {

// The longest URL for a Link header, because proxies and clients refuse responses with long
// headers.
constexpr size_t kMaxLinkBytes = 2'000;
constexpr Duration kDefaultKeepAlive = Duration::Millis(5'000);
constexpr Duration kMinKeepAlive = Duration::Millis(100);

// --- Scans --------------------------------------------------------------------------------------

bool IsPaginationParameter(const Parameter& parameter) {
  return parameter.name == "after" || parameter.name == "after_json" || parameter.name == "cursor";
}

// Returns the scan's URL for the next page, with `name`=`last_key` as its starting point.
std::string NextPageUrl(std::string_view name, std::string_view last_key,
                        const Exchange& exchange) {
  std::string url = Concat(ProxyPrefix(exchange.request()), "/v1/keys?");
  for (const Parameter& parameter : exchange.parameters()) {
    if (IsPaginationParameter(parameter)) continue;
    ConcatTo(&url, parameter.name, parameter.has_value ? "=" : "");
    AppendPercentEncoded(parameter.value, &url);
    url.push_back('&');
  }
  ConcatTo(&url, name, "=");
  AppendPercentEncoded(last_key, &url);
  return url;
}

std::string NextPageUrlAfterKey(const std::string& key, const Exchange& exchange) {
  if (!protocol::IsStringKey(key)) return NextPageUrl("after_json", key, exchange);
  const std::optional<json::JsonScan> scan = json::ScanJson(key, /*max_depth=*/1);
  TM_ASSERT(scan.has_value());
  return NextPageUrl("after", scan->root().string_value(), exchange);
}

struct NextPage {
  std::string url;     // empty if there is no next page
  std::string cursor;  // empty if `url` contains the whole last key
};

NextPage NextPageAfter(const std::string& key, const Exchange& exchange) {
  if (key.empty()) return {};
  std::string url = NextPageUrlAfterKey(key, exchange);
  if (url.size() <= kMaxLinkBytes) return {std::move(url), ""};
  const std::string* const prefix = exchange.FindParameter("prefix");
  const std::optional<std::string> cursor = MakeCursor(key, prefix == nullptr ? "" : *prefix);
  if (!cursor) return {std::move(url), ""};
  return {NextPageUrl("cursor", *cursor, exchange), *cursor};
}

void RespondToScan(bool count_only, protocol::Reply reply, Exchange* exchange) {
  if (RespondIfError(&reply, exchange)) return;
  const auto& ok = std::get<protocol::ScanOk>(reply.body);
  SetSessionHeader(reply, exchange, ok.since.index);
  SetServedHeaders(ok.served, exchange);
  SetStaleHeader(ok.bounds, exchange);
  const NextPage next_page = NextPageAfter(ok.page.next_key, *exchange);
  const std::string& url = next_page.url;
  if (!url.empty() && url.size() <= kMaxLinkBytes) {
    ConcatTo(exchange->headers(), "Link: <", url, ">; rel=\"next\"\r\n");
  }
  const auto write_fields = [&](ReplyJson& fields) {
    if (!count_only) fields.List("items", ok.page.items);
    fields.Count("count", ok.page.count);
    fields.Bool("more", !url.empty());
    DescribeAddedValue(fields, "next", ok.page.next_key);
    fields.Count("index", ok.since.index);
    fields.Object("since", ok.since);
    fields.Name("served_by", ServingNodeOf(ok.served));
    fields.OptionalText("next_url", url);
    fields.OptionalText("cursor", next_page.cursor);
    DescribeStale(fields, ok.bounds);
  };
  RespondWithJson(BuildJsonObject(write_fields), exchange);
}

// --- Changes ------------------------------------------------------------------------------------

void RespondToPoll(protocol::Reply&& reply, Exchange* exchange) {
  if (RespondIfError(&reply, exchange)) return;
  const auto& ok = std::get<protocol::ChangesOk>(reply.body);
  SetSessionHeader(reply, exchange, ok.page.since.index);
  SetServedHeaders(ok.served, exchange);
  const auto write_fields = [&ok](ReplyJson& fields) {
    Describe(fields, ok.page);
    fields.Name("served_by", ServingNodeOf(ok.served));
  };
  RespondWithJson(BuildJsonObject(write_fields), exchange);
}

// Implements server-sent events as a series of long polls. So the server needs no notion of
// streams, and holds nothing for a client that stops reading.
class EventStream : public std::enable_shared_from_this<EventStream> {
 public:
  EventStream(protocol::ClientRequest request, bool has_max_wait) : request_(std::move(request)) {
    protocol::ChangesRequest& changes = next_poll();
    keep_alive_interval_ =
        has_max_wait ? std::max(changes.max_wait, kMinKeepAlive) : kDefaultKeepAlive;
    // Poll without waiting until the stream has caught up, so that the client gets the HTTP status
    // and the first keep-alive at once.
    changes.max_wait = Duration();
    // Always request metadata, because each event's id is the position of its log entry.
    wants_meta_ = std::exchange(changes.watch.meta, true);
  }

  void Poll(Exchange* exchange) {
    exchange->Submit(request_,
                     [self = shared_from_this()](protocol::Reply&& reply, Exchange* resumed) {
                       self->HandlePollReply(std::move(reply), resumed);
                     });
  }

 private:
  protocol::ChangesRequest& next_poll() {
    return std::get<protocol::ChangesRequest>(request_.body);
  }

  void HandlePollReply(protocol::Reply reply, Exchange* exchange) {
    if (RespondIfError(&reply, exchange)) return;
    auto& ok = std::get<protocol::ChangesOk>(reply.body);
    if (!exchange->is_streaming_body()) {
      SetSessionHeader(reply, exchange, ok.page.since.index);
      SetServedHeaders(ok.served, exchange);
      if (!exchange->BeginEvents()) return;
    }
    exchange->MarkLongPoll();
    const bool has_caught_up = next_poll().max_wait == keep_alive_interval_;
    std::string events = FormatEvents(&ok.page.changes);
    if (ok.page.complete && (events.empty() || !has_caught_up)) {
      AppendEvent(ok.page.since, {}, &events);
      next_poll().max_wait = keep_alive_interval_;
    } else if (events.empty()) {
      // There are no events, but the stream has not caught up, which a keep-alive would imply. Send
      // only an id line. It applies to the next event, probably an error.
      events = "id: ";
      protocol::AppendSessionText(ok.page.since, &events);
      events += '\n';
    }
    exchange->WriteEvents(events);
    next_poll().watch.since = ok.page.since;
    if (reply.session) request_.session = reply.session;
    exchange->WhenWritable([self = shared_from_this()](Exchange* resumed) { self->Poll(resumed); });
  }

  std::string FormatEvents(std::vector<protocol::Change>* changes) const {
    std::string events;
    std::vector<protocol::Change> entry_changes;
    for (auto change = changes->begin(); change != changes->end();) {
      TM_ASSERT(change->since.has_value());
      const protocol::Session position = *change->since;
      entry_changes.clear();
      for (const protocol::LogIndex index = change->index;
           change != changes->end() && change->index == index; ++change) {
        if (!wants_meta_) change->since.reset();
        entry_changes.push_back(std::move(*change));
      }
      AppendEvent(position, entry_changes, &events);
    }
    return events;
  }

  // Appends one event. If `changes` is empty, the event is a keep-alive.
  static void AppendEvent(const protocol::Session& position,
                          const std::vector<protocol::Change>& changes, std::string* events) {
    events->append("id: ");
    protocol::AppendSessionText(position, events);
    const auto write_fields = [&](ReplyJson& fields) {
      if (!changes.empty()) fields.List("changes", changes);
      fields.Object("since", position);
    };
    ConcatTo(events, changes.empty() ? "\nevent: keep-alive" : "",
             "\ndata: ", BuildJsonObject(write_fields), "\n\n");
  }

  protocol::ClientRequest request_;
  Duration keep_alive_interval_;
  bool wants_meta_ = false;
};

}  // namespace

void GetKeys(Exchange* exchange) {
  if (std::ranges::count_if(exchange->parameters(), IsPaginationParameter) > 1) {
    return exchange->Fail(Malformed("a scan takes only one of after, after_json and cursor"));
  }
  std::optional<protocol::ClientRequest> request;
  if (const std::string* const text = exchange->FindParameter("after_json"); text == nullptr) {
    request = TranslateRequest(exchange, "scan");
  } else if (const std::optional<json::JsonScan> after =
                 ParseJsonOrFail(exchange, "after_json", *text)) {
    request = TranslateRequest(exchange, "scan", {{"after", after->root()}});
  }
  if (!request) return;
  const bool count_only =
      std::get<protocol::Scan>(std::get<protocol::ScanRequest>(request->body).selection).count_only;
  const auto on_reply = [count_only](protocol::Reply&& reply, Exchange* resumed) {
    RespondToScan(count_only, std::move(reply), resumed);
  };
  const std::string* const cursor = exchange->FindParameter("cursor");
  if (cursor == nullptr) return exchange->Submit(*std::move(request), on_reply);
  ScanAfterCursor(*cursor, *std::move(request), on_reply, exchange);
}

void GetChanges(Exchange* exchange) {
  const std::string_view last_id =
      exchange->request().FindHeader(Header::kLastEventId).value_or("");
  if (!last_id.empty() && (!IsPrintable(last_id) || !protocol::ParseSessionText(last_id).ok())) {
    return exchange->Fail(Malformed(
        Concat("Last-Event-ID: expected the id of an event, got ", QuotedExcerpt(last_id))));
  }
  std::optional<protocol::ClientRequest> request =
      last_id.empty() ? TranslateRequest(exchange, "changes")
                      : TranslateRequest(exchange, "changes", {{"since", JsonStringView(last_id)}});
  if (!request) return;
  if (exchange->wants_events()) {
    const bool has_max_wait = exchange->FindParameter("max_wait_ms") != nullptr;
    return std::make_shared<EventStream>(*std::move(request), has_max_wait)->Poll(exchange);
  }
  if (std::get<protocol::ChangesRequest>(request->body).max_wait.us > 0) exchange->MarkLongPoll();
  exchange->Submit(*std::move(request), RespondToPoll);
}

}  // namespace tidemark::http
