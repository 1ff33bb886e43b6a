#include "client_cli/output/advice.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "client/reply.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

using client::StringOf;
using client::UintOf;
using wire::Json;

std::string_view ByReason(const std::string& reason) {
  static const auto& advice = *new std::map<std::string_view, std::string_view>{
      {"token_lost_history",
       "the cluster has lost data that this session has seen; `session reset` continues with the "
       "data that it has now"},
      {"token_other_cluster",
       "`session reset` begins a new session, `session TOKEN` uses an earlier one of this cluster"},
      {"token_from_future", "`session reset` begins a new session"},
      {"outcome_forgotten", "`read` shows the current value"},
      {"seq_reused", "`session reset` gets a new client id"},
      {"cancelled", "you can safely repeat it"},
      {"membership_refused", "`members` shows the present ones"},
      {"no_quorum", "here that is the flag --force"},
      {"removed", "`use` continues with another node"},
      {"not_bootstrapped",
       "a new cluster cannot start until all of its nodes run and reach each other: use `restart` "
       "and `heal`"},
  };
  auto found = advice.find(reason);
  return found == advice.end() ? "" : found->second;
}

std::string OnUnavailable(const Json& error, const std::string& remedy) {
  if (const std::optional<uint64_t> ms = UintOf(error, "retry_after_ms")) {
    return Concat("try again in ", *ms, " ms");
  }
  return remedy.empty() ? "`status` shows which nodes run and which one leads" : remedy;
}

std::string OnOpenOutcome(const Json& error) {
  const Json* write_id = error.Find("write_id");
  if (write_id == nullptr) return "";
  return Concat("`fate ", UintOf(*write_id, "writer").value_or(0), " ",
                UintOf(*write_id, "seq").value_or(0), " ", StringOf(*write_id, "tag"),
                "` shows its outcome");
}

}  // namespace

std::string Advice(const Json& error, const std::string& remedy) {
  const std::string_view by_reason = ByReason(StringOf(error, "reason"));
  if (!by_reason.empty()) return std::string(by_reason);
  switch (client::CodeOf(error)) {
    case 11:
      return OnUnavailable(error, remedy);
    case 13:
      return OnOpenOutcome(error);
    default:
      return "";
  }
}

}  // namespace tidemark::cli
