#include "harness/report/service.h"

#include <string_view>

#include "common/base/concat.h"
#include "harness/report/message_summary.h"

namespace tidemark::report {
namespace {

// Returns a field's text, or an empty string if a transcript has a pattern such as "<any>" there.
std::string StatedAt(const json::Json& reply, std::string_view field) {
  const std::string text = TextAt(reply, field);
  return text.starts_with('<') ? "" : Shortened(text);
}

Service Redirect(const std::string& node, const std::string& server, const std::string& why,
                 const std::string& took) {
  const std::string to = server.empty() || server == node ? "the leader" : server;
  return {Concat("served by ", to, ": ", node, " redirected the read", why,
                 took.empty() ? "" : Concat("; the answer took ", took)),
          Concat("redirected to ", to)};
}

}  // namespace

Service ServiceOf(const json::Json& reply, const std::string& node, const std::string& took) {
  const std::string server = StatedAt(reply, "served_by");
  const std::string reason = StatedAt(reply, "reason");
  if (reason == "follower_behind_redirected_to_leader") {
    return Redirect(node, server, ", because it was behind the session", took);
  }
  if (reason == "leader_preferred") {
    return Redirect(node, server, ", because the client preferred the leader", took);
  }
  if (server.empty()) return {};
  if (server != Shortened(node)) {
    return Redirect(node, server, reason.empty() ? "" : Concat(" (", reason, ")"), took);
  }
  Service service{Concat("served by ", server), ""};
  if (reason == "served_by_leader") service.text += ", the leader";
  if (const std::string waited = StatedAt(reply, "waited_ms"); waited == "0") {
    service.text += " without waiting";
  } else if (!waited.empty()) {
    ConcatTo(&service.text, " after it had waited ", waited, " ms");
    service.label = Concat("waited ", waited, " ms");
  }
  if (reason == "proved_by_token") service.text += "; the session token proved the commit";
  return service;
}

}  // namespace tidemark::report
