#include "node/net/http/routes.h"

#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "node/net/http/exchange.h"
#include "node/net/http/headers.h"
#include "node/net/http/openapi.h"
#include "node/net/http/reply_json.h"
#include "node/net/http/store.h"
#include "node/net/http/translation.h"

namespace tidemark::http {
namespace {

template <typename Ok>
void AskFor(std::string_view type, Exchange* exchange) {
  std::optional<protocol::ClientRequest> request = Translate(exchange, type);
  if (!request) return;
  if (auto* const status = std::get_if<protocol::StatusRequest>(&request->body))
    status->meta = true;
  exchange->Ask(*std::move(request), [](protocol::Reply&& reply, Exchange* again) {
    if (RespondIfError(&reply, again)) return;
    const Ok& ok = std::get<Ok>(reply.body);
    RespondWithJson(JsonObject([&ok](ReplyJson& fields) { Describe(fields, ok); }), again);
  });
}

// Takes the key from the query parameter `key`. Proxies and clients normalize paths (`//`, `/../`,
// `.`), but not queries.
template <void (*Start)(Exchange*)>
void WithKeyParameter(Exchange* exchange) {
  if (exchange->TakeKeyFrom("key")) return Start(exchange);
  exchange->Fail(Malformed("the parameter key is missing; the empty key is ?key="));
}

void GetDescription(Exchange* exchange) {
  const std::string prefix = ProxyPrefix(exchange->request());
  if (prefix.empty()) return exchange->Respond(200, kJson, kOpenApi);
  exchange->Respond(200, kJson,
                    Concat(R"({"servers": [{"url": ")", prefix, R"("}],)", kOpenApi.substr(1)));
}

}  // namespace

std::vector<Route> StoreRoutes() {
  using net::Access;
  return {
      {"GET",
       "/v1/keys/{key}",
       Access::kRead,
       {"max_staleness_ms", "stale_if_error_ms", "if_behind", "max_wait_ms", "prefer_follower",
        "linearizable"},
       GetKey},
      {"PUT", "/v1/keys/{key}", Access::kWrite, {"ttl_ms", "if_index"}, PutKey},
      {"DELETE", "/v1/keys/{key}", Access::kWrite, {"if_index"}, DeleteKey},
      {"GET",
       "/v1/key",
       Access::kRead,
       {"key", "max_staleness_ms", "stale_if_error_ms", "if_behind", "max_wait_ms",
        "prefer_follower", "linearizable"},
       WithKeyParameter<GetKey>},
      {"PUT", "/v1/key", Access::kWrite, {"key", "ttl_ms", "if_index"}, WithKeyParameter<PutKey>},
      {"DELETE", "/v1/key", Access::kWrite, {"key", "if_index"}, WithKeyParameter<DeleteKey>},
      {"GET",
       "/v1/keys",
       Access::kRead,
       {"prefix", "start", "end", "after", "after_json", "cursor", "limit", "reverse", "keys_only",
        "count_only", "meta", "max_staleness_ms", "stale_if_error_ms", "if_behind", "max_wait_ms",
        "prefer_follower", "linearizable"},
       GetKeys,
       {.has_links = true}},
      {"GET",
       "/v1/changes",
       Access::kRead,
       {"key", "prefix", "since", "limit", "keys_only", "meta", "max_staleness_ms",
        "stale_if_error_ms", "if_behind", "max_wait_ms"},
       GetChanges,
       {.admission = net::AdmissionClass::kWatch, .has_events = true}},
      {"POST",
       "/v1/batch-read",
       Access::kRead,
       {"meta", "max_staleness_ms", "stale_if_error_ms", "if_behind", "max_wait_ms",
        "prefer_follower", "linearizable"},
       PostBatchRead},
      {"POST", "/v1/txn", Access::kWrite, {}, PostTxn},
      {"POST", "/v1/clients", Access::kWrite, {}, PostClient},
      {"GET",
       "/v1/status",
       Access::kRead,
       {},
       [](Exchange* exchange) { AskFor<protocol::StatusOk>("status", exchange); }},
      {"GET",
       "/v1/members",
       Access::kRead,
       {},
       [](Exchange* exchange) { AskFor<protocol::MembersOk>("members", exchange); }},
      {"PUT", "/v1/limit", Access::kAdmin, {}, PutLimit},
      {"GET", "/v1/backup", Access::kAdmin, {}, GetBackup},
      {"GET", "/v1/openapi.json", Access::kNone, {}, GetDescription},
  };
}

}  // namespace tidemark::http
