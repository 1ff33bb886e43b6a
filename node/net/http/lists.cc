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
constexpr size_t kMaxLink = 2'000;
constexpr Duration kDefaultKeepAlive = Duration::Millis(5'000);
constexpr Duration kShortestKeepAlive = Duration::Millis(100);

// --- Scans --------------------------------------------------------------------------------------

bool NamesLastKey(const Parameter& parameter) {
  return parameter.name == "after" || parameter.name == "after_json" || parameter.name == "cursor";
}

// Returns the scan's URL for the next page, with `name`=`last` as its starting point.
std::string UrlWith(std::string_view name, std::string_view last, const Exchange& exchange) {
  std::string url = Concat(ProxyPrefix(exchange.request()), "/v1/keys?");
  for (const Parameter& parameter : exchange.parameters()) {
    if (NamesLastKey(parameter)) continue;
    ConcatTo(&url, parameter.name, parameter.has_value ? "=" : "");
    AppendEscaped(parameter.value, &url);
    url.push_back('&');
  }
  ConcatTo(&url, name, "=");
  AppendEscaped(last, &url);
  return url;
}

std::string UrlAfter(const std::string& key, const Exchange& exchange) {
  if (!protocol::IsStringKey(key)) return UrlWith("after_json", key, exchange);
  const std::optional<json::JsonScan> scan = json::ScanJson(key, /*max_depth=*/1);
  TM_ASSERT(scan.has_value());
  return UrlWith("after", scan->root().string_value(), exchange);
}

struct NextPage {
  std::string url;     // empty if there is no next page
  std::string cursor;  // empty if `url` contains the whole last key
};

NextPage PageAfter(const std::string& key, const Exchange& exchange) {
  if (key.empty()) return {};
  std::string url = UrlAfter(key, exchange);
  if (url.size() <= kMaxLink) return {std::move(url), ""};
  const std::string* const prefix = exchange.Find("prefix");
  const std::optional<std::string> cursor = CursorFor(key, prefix == nullptr ? "" : *prefix);
  if (!cursor) return {std::move(url), ""};
  return {UrlWith("cursor", *cursor, exchange), *cursor};
}

void AnswerScan(bool count_only, protocol::Reply reply, Exchange* exchange) {
  if (RespondIfError(&reply, exchange)) return;
  const auto& ok = std::get<protocol::ScanOk>(reply.body);
  SetSessionHeader(reply, exchange, ok.since.index);
  SetServedHeaders(ok.served, exchange);
  SetStaleHeader(ok.bounds, exchange);
  const NextPage next = PageAfter(ok.page.next, *exchange);
  const std::string& url = next.url;
  if (!url.empty() && url.size() <= kMaxLink) {
    ConcatTo(exchange->headers(), "Link: <", url, ">; rel=\"next\"\r\n");
  }
  const auto write = [&](ReplyJson& fields) {
    if (!count_only) fields.List("items", ok.page.items);
    fields.Count("count", ok.page.count);
    fields.Bool("more", !url.empty());
    DescribeAddedValue(fields, "next", ok.page.next);
    fields.Count("index", ok.since.index);
    fields.Object("since", ok.since);
    fields.Name("served_by", NodeOf(ok.served));
    fields.OptionalText("next_url", url);
    fields.OptionalText("cursor", next.cursor);
    DescribeStale(fields, ok.bounds);
  };
  RespondWithJson(JsonObject(write), exchange);
}

// --- Changes ------------------------------------------------------------------------------------

void AnswerPoll(protocol::Reply&& reply, Exchange* exchange) {
  if (RespondIfError(&reply, exchange)) return;
  const auto& ok = std::get<protocol::ChangesOk>(reply.body);
  SetSessionHeader(reply, exchange, ok.page.since.index);
  SetServedHeaders(ok.served, exchange);
  const auto write = [&ok](ReplyJson& fields) {
    Describe(fields, ok.page);
    fields.Name("served_by", NodeOf(ok.served));
  };
  RespondWithJson(JsonObject(write), exchange);
}

// Implements server-sent events as a series of long polls. So the server needs no notion of
// streams, and holds nothing for a client that stops reading.
class EventStream : public std::enable_shared_from_this<EventStream> {
 public:
  EventStream(protocol::ClientRequest request, bool names_wait) : request_(std::move(request)) {
    protocol::ChangesRequest& changes = next();
    keep_alive_ = names_wait ? std::max(changes.max_wait, kShortestKeepAlive) : kDefaultKeepAlive;
    // Poll without waiting until the stream has caught up, so that the client gets the HTTP status
    // and the first keep-alive at once.
    changes.max_wait = Duration();
    // Always request metadata, because each event's id is the position of its log entry.
    wants_meta_ = std::exchange(changes.watch.meta, true);
  }

  void Poll(Exchange* exchange) {
    exchange->Ask(request_, [self = shared_from_this()](protocol::Reply&& reply, Exchange* again) {
      self->Answer(std::move(reply), again);
    });
  }

 private:
  protocol::ChangesRequest& next() { return std::get<protocol::ChangesRequest>(request_.body); }

  void Answer(protocol::Reply reply, Exchange* exchange) {
    if (RespondIfError(&reply, exchange)) return;
    auto& ok = std::get<protocol::ChangesOk>(reply.body);
    if (!exchange->in_body()) {
      SetSessionHeader(reply, exchange, ok.page.since.index);
      SetServedHeaders(ok.served, exchange);
      if (!exchange->BeginEvents()) return;
    }
    exchange->MayWaitSilently();
    const bool has_caught_up = next().max_wait == keep_alive_;
    std::string events = EventsOf(&ok.page.changes);
    if (ok.page.complete && (events.empty() || !has_caught_up)) {
      AppendEvent(ok.page.since, {}, &events);
      next().max_wait = keep_alive_;
    } else if (events.empty()) {
      // There are no events, but the stream has not caught up, which a keep-alive would imply. Send
      // only an id line. It applies to the next event, probably an error.
      events = "id: ";
      protocol::AppendSessionText(ok.page.since, &events);
      events += '\n';
    }
    exchange->WriteEvents(events);
    next().watch.since = ok.page.since;
    if (reply.session) request_.session = reply.session;
    exchange->WhenSent([self = shared_from_this()](Exchange* again) { self->Poll(again); });
  }

  std::string EventsOf(std::vector<protocol::Change>* changes) const {
    std::string events;
    std::vector<protocol::Change> entry;
    for (auto at = changes->begin(); at != changes->end();) {
      TM_ASSERT(at->since.has_value());
      const protocol::Session position = *at->since;
      entry.clear();
      for (const protocol::LogIndex index = at->index; at != changes->end() && at->index == index;
           ++at) {
        if (!wants_meta_) at->since.reset();
        entry.push_back(std::move(*at));
      }
      AppendEvent(position, entry, &events);
    }
    return events;
  }

  // Appends one event. If `changes` is empty, the event is a keep-alive.
  static void AppendEvent(const protocol::Session& position,
                          const std::vector<protocol::Change>& changes, std::string* events) {
    events->append("id: ");
    protocol::AppendSessionText(position, events);
    const auto write = [&](ReplyJson& fields) {
      if (!changes.empty()) fields.List("changes", changes);
      fields.Object("since", position);
    };
    ConcatTo(events, changes.empty() ? "\nevent: keep-alive" : "", "\ndata: ", JsonObject(write),
             "\n\n");
  }

  protocol::ClientRequest request_;
  Duration keep_alive_;
  bool wants_meta_ = false;
};

}  // namespace

void GetKeys(Exchange* exchange) {
  if (std::ranges::count_if(exchange->parameters(), NamesLastKey) > 1) {
    return exchange->Fail(Malformed("a scan takes only one of after, after_json and cursor"));
  }
  std::optional<protocol::ClientRequest> request;
  if (const std::string* const text = exchange->Find("after_json"); text == nullptr) {
    request = Translate(exchange, "scan");
  } else if (const std::optional<json::JsonScan> after = ReadJson(exchange, "after_json", *text)) {
    request = Translate(exchange, "scan", {{"after", after->root()}});
  }
  if (!request) return;
  const bool count_only =
      std::get<protocol::Scan>(std::get<protocol::ScanRequest>(request->body).scan).count_only;
  const auto answer = [count_only](protocol::Reply&& reply, Exchange* again) {
    AnswerScan(count_only, std::move(reply), again);
  };
  const std::string* const cursor = exchange->Find("cursor");
  if (cursor == nullptr) return exchange->Ask(*std::move(request), answer);
  AskAfterCursor(*cursor, *std::move(request), answer, exchange);
}

void GetChanges(Exchange* exchange) {
  const std::string_view last_id = exchange->request().Find(Header::kLastEventId).value_or("");
  if (!last_id.empty() && (!IsPrintable(last_id) || !protocol::ParseSessionText(last_id).ok())) {
    return exchange->Fail(
        Malformed(Concat("Last-Event-ID: expected the id of an event, got ", Excerpt(last_id))));
  }
  std::optional<protocol::ClientRequest> request =
      last_id.empty() ? Translate(exchange, "changes")
                      : Translate(exchange, "changes", {{"since", TextView(last_id)}});
  if (!request) return;
  if (exchange->wants_events()) {
    const bool names_wait = exchange->Find("max_wait_ms") != nullptr;
    return std::make_shared<EventStream>(*std::move(request), names_wait)->Poll(exchange);
  }
  if (std::get<protocol::ChangesRequest>(request->body).max_wait.us > 0)
    exchange->MayWaitSilently();
  exchange->Ask(*std::move(request), AnswerPoll);
}

}  // namespace tidemark::http
