#include "harness/report/service.h"

#include <string_view>

#include "common/base/concat.h"
#include "harness/report/message_summary.h"

namespace tidemark::report {
namespace {

// Returns a field's text, or an empty string if a transcript has a pattern such as "<any>" there.
std::string LiteralField(const json::Json& reply, std::string_view field) {
  const std::string text = FieldText(reply, field);
  return text.starts_with('<') ? "" : ShortenMiddle(text);
}

ReadServiceText DescribeRedirect(const std::string& node, const std::string& served_by,
                                 const std::string& reason_text, const std::string& latency_text) {
  const std::string target = served_by.empty() || served_by == node ? "the leader" : served_by;
  return {Concat("served by ", target, ": ", node, " redirected the read", reason_text,
                 latency_text.empty() ? "" : Concat("; the answer took ", latency_text)),
          Concat("redirected to ", target)};
}

}  // namespace

ReadServiceText DescribeReadService(const json::Json& reply, const std::string& node,
                                    const std::string& latency_text) {
  const std::string served_by = LiteralField(reply, "served_by");
  const std::string reason = LiteralField(reply, "reason");
  if (reason == "follower_behind_redirected_to_leader") {
    return DescribeRedirect(node, served_by, ", because it was behind the session", latency_text);
  }
  if (reason == "leader_preferred") {
    return DescribeRedirect(node, served_by, ", because the client preferred the leader",
                            latency_text);
  }
  if (served_by.empty()) return {};
  if (served_by != ShortenMiddle(node)) {
    return DescribeRedirect(node, served_by, reason.empty() ? "" : Concat(" (", reason, ")"),
                            latency_text);
  }
  ReadServiceText service{Concat("served by ", served_by), ""};
  if (reason == "served_by_leader") service.text += ", the leader";
  if (const std::string waited_ms = LiteralField(reply, "waited_ms"); waited_ms == "0") {
    service.text += " without waiting";
  } else if (!waited_ms.empty()) {
    ConcatTo(&service.text, " after it had waited ", waited_ms, " ms");
    service.label = Concat("waited ", waited_ms, " ms");
  }
  if (reason == "proved_by_token") service.text += "; the session token proved the commit";
  return service;
}

}  // namespace tidemark::report
