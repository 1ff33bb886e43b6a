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

http::Route FileRoute(std::string_view path, std::string_view type, std::string_view text) {
  return {"GET", path, net::Access::kNone, {}, [type, text](http::Exchange* exchange) {
            exchange->headers()->append(
                "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
                "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
                "frame-ancestors 'none'\r\n");
            exchange->Respond(200, type, text);
          }};
}

void ServeReplicas(const Probes& probes, http::Exchange* exchange) {
  // Require read access to all keys: the replicas' key prefixes reveal other applications' keys.
  if (!exchange->rights().Allows(net::Access::kRead, "")) {
    return exchange->Fail({403,
                           {.code = protocol::ErrorCode::kNotSupported,
                            .text = "the replicas are shown only to clients that may read all keys",
                            .reason = protocol::Reason::kAccessDenied},
                           "insufficient_scope"});
  }
  exchange->MayWaitLong();
  probes.core->Put([collect = probes.collect_reports, resume = exchange->Suspend()] {
    collect([resume](const std::shared_ptr<const CollectedReports>& all) {
      resume([all](http::Exchange* resumed) {
        const json::Json body = json::Json::Object(
            protocol::ReplicasAsJson(protocol::ArrangeReplicas(all->reports), all->unanswered));
        resumed->Respond(200, http::kJson, body.Spaced() + "\n");
      });
    });
  });
}

void StartReadinessProbe(const Probes& probes, http::Exchange* exchange) {
  const std::string* const member = exchange->Find("member");
  if (member == nullptr || *member == "false" || *member == "0") {
    return probes.serve_readiness(exchange, Readiness::kServes);
  }
  if (*member == "true" || *member == "1" || !exchange->parameters().front().has_value) {
    return probes.serve_readiness(exchange, Readiness::kMember);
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
  http::AppendEscaped(leader, headers);
  headers->append("\r\n");
}

void RespondWith(std::string_view status, http::Exchange* exchange) {
  exchange->Respond(200, http::kJson,
                    Concat(R"({"status": ")", status, R"(", "node": )",
                           JsonString(exchange->site().node), "}\n"));
}

void AddProbeRoutes(const Probes& probes, std::vector<http::Route>* routes) {
  using net::Access;
  // /livez responds through the server's step loop, which proves that the loop is running.
  const auto liveness = [core = probes.core](http::Exchange* exchange) {
    core->Put([resume = exchange->Suspend()] {
      resume([](http::Exchange* resumed) { RespondWith("alive", resumed); });
    });
  };
  const auto metrics = [probes](http::Exchange* exchange) {
    probes.core->Put([probes, resume = exchange->Suspend()] {
      resume([probes, core = probes.metrics_of_core()](http::Exchange* resumed) {
        Exposition machine(Exposition::Form::kFull);
        ExposeMachine(probes.directory, *probes.security, &machine);
        resumed->Respond(200, "text/plain; version=0.0.4; charset=utf-8", core + machine.Take());
      });
    });
  };
  const auto replicas = [probes](http::Exchange* exchange) { ServeReplicas(probes, exchange); };
  const auto readiness = [probes](http::Exchange* exchange) {
    StartReadinessProbe(probes, exchange);
  };
  constexpr auto kMonitoring = net::AdmissionClass::kMonitoring;
  constexpr http::RouteTraits kLiveness{.any_host = true, .admission = kMonitoring};
  constexpr http::RouteTraits kReadiness{.any_host = true,
                                         .admission = net::AdmissionClass::kReadiness};
  routes->insert(routes->end(),
                 {{"GET", "/livez", Access::kNone, {}, liveness, kLiveness},
                  {"GET", "/readyz", Access::kNone, {"member"}, readiness, kReadiness},
                  // haproxy probes with OPTIONS unless it is given a method, and at / unless it is
                  // given a path.
                  {"OPTIONS", "/livez", Access::kNone, {}, liveness, kLiveness},
                  {"OPTIONS", "/readyz", Access::kNone, {"member"}, readiness, kReadiness},
                  {"OPTIONS", "/", Access::kNone, {}, readiness, kReadiness},
                  {"GET", "/metrics", Access::kRead, {}, metrics, {.admission = kMonitoring}},
                  {"GET", "/v1/replicas", Access::kRead, {}, replicas},
                  {"GET", "/live.json", Access::kRead, {}, probes.serve_page_data},
                  FileRoute("/", "text/html; charset=utf-8", kLiveHtml),
                  FileRoute("/live.css", "text/css; charset=utf-8", kLiveCss),
                  FileRoute("/live.js", "text/javascript; charset=utf-8", kLiveJs)});
}

}  // namespace tidemark::monitoring
