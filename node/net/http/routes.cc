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
void SubmitAndRespond(std::string_view type, Exchange* exchange) {
  std::optional<protocol::ClientRequest> request = TranslateRequest(exchange, type);
  if (!request) return;
  if (auto* const status = std::get_if<protocol::StatusRequest>(&request->body)) {
    status->meta = true;
  }
  exchange->Submit(*std::move(request), [](protocol::Reply&& reply, Exchange* resumed) {
    if (RespondIfError(&reply, resumed)) return;
    const Ok& ok = std::get<Ok>(reply.body);
    RespondWithJson(BuildJsonObject([&ok](ReplyJson& fields) { Describe(fields, ok); }), resumed);
  });
}

// Takes the key from the query parameter `key`. Proxies and clients normalize paths (`//`, `/../`,
// `.`), but not queries.
template <void (*Handler)(Exchange*)>
void WithKeyParameter(Exchange* exchange) {
  if (exchange->TakeKeyFromParameter("key")) return Handler(exchange);
  exchange->Fail(Malformed("the parameter key is missing; the empty key is ?key="));
}

void GetOpenApi(Exchange* exchange) {
  const std::string prefix = ProxyPrefix(exchange->request());
  if (prefix.empty()) return exchange->Respond(200, kJsonContentType, kOpenApiJson);
  exchange->Respond(200, kJsonContentType,
                    Concat(R"({"servers": [{"url": ")", prefix, R"("}],)", kOpenApiJson.substr(1)));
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
       {.admission = net::AdmissionClass::kWatch, .supports_events = true}},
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
       [](Exchange* exchange) { SubmitAndRespond<protocol::StatusOk>("status", exchange); }},
      {"GET",
       "/v1/members",
       Access::kRead,
       {},
       [](Exchange* exchange) { SubmitAndRespond<protocol::MembersOk>("members", exchange); }},
      {"PUT", "/v1/limit", Access::kAdmin, {}, PutLimit},
      {"GET", "/v1/backup", Access::kAdmin, {}, GetBackup},
      {"GET", "/v1/openapi.json", Access::kNone, {}, GetOpenApi},
  };
}

}  // namespace tidemark::http
