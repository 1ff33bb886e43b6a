#include "node/monitoring/probes.h"

#include "common/base/concat.h"
#include "common/json/json.h"
#include "node/monitoring/metrics.h"
#include "node/monitoring/page_files.h"
#include "node/net/http/problem.h"
#include "node/net/http/url.h"
#include "protocol/replica_tree/replica_tree.h"

namespace tidemark::monitoring {
namespace {

http::Route FileRoute(std::string_view path, std::string_view content_type,
                      std::string_view content) {
  return {"GET", path, net::Access::kNone, {}, [content_type, content](http::Exchange* exchange) {
            exchange->headers()->append(
                "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
                "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
                "frame-ancestors 'none'\r\n");
            exchange->Respond(200, content_type, content);
          }};
}

void ServeReplicas(const ProbeHandlers& handlers, http::Exchange* exchange) {
  // Require read access to all keys: the replicas' key prefixes reveal other applications' keys.
  if (!exchange->rights().Allows(net::Access::kRead, "")) {
    return exchange->Fail({403,
                           {.code = protocol::ErrorCode::kNotSupported,
                            .text = "the replicas are shown only to clients that may read all keys",
                            .reason = protocol::Reason::kAccessDenied},
                           "insufficient_scope"});
  }
  exchange->MarkLongRunning();
  handlers.core_mailbox->Put([collect = handlers.collect_reports, resume = exchange->Suspend()] {
    collect([resume](const std::shared_ptr<const CollectedReports>& collected) {
      resume([collected](http::Exchange* resumed) {
        const json::Json body = json::Json::Object(protocol::ReplicasAsJson(
            protocol::BuildReplicaTree(collected->reports), collected->unanswered_members));
        resumed->Respond(200, http::kJsonContentType, body.ToMessageText() + "\n");
      });
    });
  });
}

void StartReadinessProbe(const ProbeHandlers& handlers, http::Exchange* exchange) {
  const std::string* const member = exchange->FindParameter("member");
  if (member == nullptr || *member == "false" || *member == "0") {
    return handlers.serve_readiness(exchange, ReadinessKind::kServesReads);
  }
  if (*member == "true" || *member == "1" || !exchange->parameters().front().has_value) {
    return handlers.serve_readiness(exchange, ReadinessKind::kIsMember);
  }
  exchange->Fail(http::Malformed("the parameter member must be true or false"));
}

}  // namespace

std::string JsonString(std::string_view text) {
  std::string quoted;
  json::AppendQuoted(text, &quoted);
  return quoted;
}

void SetClusterHeaders(ClusterId cluster, const NodeId& leader, http::Exchange* exchange) {
  if (!cluster) return;
  std::string* const headers = exchange->headers();
  headers->append("Tidemark-Cluster: ");
  AppendHex(cluster.value(), 8, headers);
  if (!leader.empty()) headers->append("\r\nTidemark-Leader: ");
  http::AppendPercentEncoded(leader, headers);
  headers->append("\r\n");
}

void RespondHealthy(std::string_view status, http::Exchange* exchange) {
  exchange->Respond(200, http::kJsonContentType,
                    Concat(R"({"status": ")", status, R"(", "node": )",
                           JsonString(exchange->http_config().node), "}\n"));
}

void AddProbeRoutes(const ProbeHandlers& handlers, std::vector<http::Route>* routes) {
  using net::Access;
  // /livez responds through the server's step loop, which proves that the loop is running.
  const auto serve_liveness = [core = handlers.core_mailbox](http::Exchange* exchange) {
    core->Put([resume = exchange->Suspend()] {
      resume([](http::Exchange* resumed) { RespondHealthy("alive", resumed); });
    });
  };
  const auto serve_metrics = [handlers](http::Exchange* exchange) {
    handlers.core_mailbox->Put([handlers, resume = exchange->Suspend()] {
      resume([handlers, core = handlers.core_metrics()](http::Exchange* resumed) {
        Exposition machine_metrics(Exposition::Form::kFull);
        ExposeMachine(handlers.data_dir, *handlers.security, &machine_metrics);
        resumed->Respond(200, "text/plain; version=0.0.4; charset=utf-8",
                         core + machine_metrics.TakeText());
      });
    });
  };
  const auto serve_replicas = [handlers](http::Exchange* exchange) {
    ServeReplicas(handlers, exchange);
  };
  const auto serve_readiness = [handlers](http::Exchange* exchange) {
    StartReadinessProbe(handlers, exchange);
  };
  constexpr auto kMonitoring = net::AdmissionClass::kMonitoring;
  constexpr http::RouteTraits kLiveness{.allows_any_host = true, .admission = kMonitoring};
  constexpr http::RouteTraits kReadiness{.allows_any_host = true,
                                         .admission = net::AdmissionClass::kReadiness};
  routes->insert(routes->end(),
                 {{"GET", "/livez", Access::kNone, {}, serve_liveness, kLiveness},
                  {"GET", "/readyz", Access::kNone, {"member"}, serve_readiness, kReadiness},
                  // haproxy probes with OPTIONS unless it is given a method, and at / unless it is
                  // given a path.
                  {"OPTIONS", "/livez", Access::kNone, {}, serve_liveness, kLiveness},
                  {"OPTIONS", "/readyz", Access::kNone, {"member"}, serve_readiness, kReadiness},
                  {"OPTIONS", "/", Access::kNone, {}, serve_readiness, kReadiness},
                  {"GET", "/metrics", Access::kRead, {}, serve_metrics, {.admission = kMonitoring}},
                  {"GET", "/v1/replicas", Access::kRead, {}, serve_replicas},
                  {"GET", "/live.json", Access::kRead, {}, handlers.serve_page_data},
                  FileRoute("/", "text/html; charset=utf-8", kLiveHtml),
                  FileRoute("/live.css", "text/css; charset=utf-8", kLiveCss),
                  FileRoute("/live.js", "text/javascript; charset=utf-8", kLiveJs)});
}

}  // namespace tidemark::monitoring
