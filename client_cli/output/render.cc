#include "client_cli/output/render.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "client/reply.h"
#include "client_cli/output/advice.h"
#include "client_cli/output/explanation.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

using client::StringOf;
using wire::Json;

// Returns a member of a reply as text; "?" if the node has left it out.
std::string Text(const Json& body, std::string_view member) {
  const Json* value = body.Find(member);
  if (value == nullptr) return "?";
  return OneLine(value->is_string() ? value->string_value() : value->Spaced());
}

int64_t IntegerOr(const Json& body, std::string_view member, int64_t otherwise) {
  const Json* value = body.Find(member);
  if (value == nullptr || !value->is_number()) return otherwise;
  return value->AsInt64().value_or(otherwise);
}

bool Has(const Json& body, std::string_view member) { return body.Find(member) != nullptr; }

// A user may have typed what is not UTF-8, which JSON does not allow.
Json InUtf8(const Json& value) {
  if (!value.is_string() || wire::ParseJson(value.Spaced()).ok()) return value;
  return Json::String(OneLine(value.string_value()));
}

std::string Took(const Asked& asked) { return Concat(asked.took_ms, " ms"); }

// "(n2, 3 ms; n1 ended)"
std::string By(const Asked& asked) {
  return Concat("(", asked.node, ", ", Took(asked), asked.others.empty() ? "" : "; ", asked.others,
                ")");
}

// --- Tables ---

using Row = std::vector<std::string>;

// The last cell of a row needs no width, so it may be of any length.
std::vector<size_t> Widths(const std::vector<Row>& rows) {
  std::vector<size_t> widths;
  for (const Row& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (size_t i = 0; i + 1 < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  return widths;
}

std::string InColumns(const Row& row, const std::vector<size_t>& widths) {
  std::string line;
  for (size_t i = 0; i < row.size(); ++i) {
    line += row[i];
    if (i + 1 < row.size()) line.append(widths[i] - row[i].size() + 2, ' ');
  }
  return line;
}

std::string InRows(const std::vector<Row>& rows) {
  const std::vector<size_t> widths = Widths(rows);
  std::string text;
  for (const Row& row : rows) ConcatTo(&text, text.empty() ? "" : "\n", InColumns(row, widths));
  return text;
}

// --- Reads ---

std::string ServedByProof(const Json& body) {
  return Concat(
      "served by ", Text(body, "served_by"), " at index ", Text(body, "proved_index"),
      ", which the session's token proves; applied so far: ", Text(body, "follower_applied_index"));
}

std::string ServedByFollower(const Asked& asked, const Json& body) {
  const bool proved = Has(body, "proved_index");
  const bool waited = IntegerOr(body, "waited_ms", 0) > 0;
  if (proved && !waited) return ServedByProof(body);
  std::string text = Concat("served by ", Text(body, "served_by"), " at index ",
                            Text(body, proved ? "proved_index" : "follower_applied_index"),
                            ", waited ", Text(body, "waited_ms"), " ms");
  if (waited) ConcatTo(&text, " until it had index ", asked.need);
  if (!proved && Has(body, "reason")) ConcatTo(&text, " (", Text(body, "reason"), ")");
  return text;
}

// Explains why the leader answered and not the node that was asked.
std::string LeadersReason(const Asked& asked, const Json& body) {
  const std::string reason = StringOf(body, "reason");
  if (reason == "served_by_leader") return "";
  if (reason == "follower_behind_redirected_to_leader") {
    return Concat(": ", asked.node, " was behind and forwarded the read");
  }
  if (reason == "leader_preferred") {
    return Concat(": ", asked.node, " was asked to let the leader answer");
  }
  return reason.empty() ? "" : Concat(": ", reason);
}

std::string ServedByLeader(const Asked& asked, const Json& body) {
  std::string text = Concat("served by ", Text(body, "served_by"), " (the leader)");
  if (asked.need > 0) {
    ConcatTo(&text, " at index ", asked.need, " or later");
  }
  return Concat(text, LeadersReason(asked, body), ", ", Took(asked));
}

std::string Served(const Asked& asked, const Json& body) {
  return Has(body, "follower_applied_index") ? ServedByFollower(asked, body)
                                             : ServedByLeader(asked, body);
}

// Puts the value first and its origin after it.
std::string WithOrigin(std::string_view value, std::string_view from) {
  return Concat(value, "   ", from);
}

std::string Value(const Json& body) {
  const Json* value = body.Find("value");
  return value == nullptr ? "?" : OneLineOfJson(value->Spaced());
}

std::string RenderReadOk(const Asked& asked, const Json& body) {
  return WithOrigin(Value(body), Concat("linearizable, asked ", asked.node, ", ", Took(asked)));
}

std::string RenderRywReadOk(const Asked& asked, const Json& body) {
  return WithOrigin(Value(body), Served(asked, body));
}

// --- Writes ---

std::string OkAtIndex(const Asked& asked, const Json& body) {
  return Concat("ok at index ", Text(body, "commit_index"), " ", By(asked));
}

std::string RenderOperation(const Json& operation) {
  if (!operation.is_array() || operation.items().size() != 3) return operation.Spaced();
  const std::vector<Json>& parts = operation.items();
  const std::string f = parts[0].is_string() ? parts[0].string_value() : parts[0].Spaced();
  const std::string_view is = f == "r" ? " = " : " ";
  return Concat(f, " ", OneLineOfJson(parts[1].Spaced()), is, OneLineOfJson(parts[2].Spaced()));
}

std::string RenderTxnOk(const Asked& asked, const Json& body) {
  std::string text;
  const Json* operations = body.Find("txn");
  if (operations != nullptr && operations->is_array()) {
    for (const Json& operation : operations->items()) {
      ConcatTo(&text, text.empty() ? "" : ", ", RenderOperation(operation));
    }
  }
  return WithOrigin(text, OkAtIndex(asked, body));
}

// --- The fates of writes ---

// Renders a refusal as the client was told about it, or would have been.
std::string Refusal(const Json& body) {
  const std::string reason = StringOf(body, "reason");
  const std::string error = Concat("error ", Text(body, "code"));
  if (!reason.empty()) return Concat(error, ", ", reason);
  return Concat(
      error, Text(body, "code") == "20" ? ", the key did not exist" : ", the value was different");
}

std::string Fared(const Json& body) {
  const std::string outcome = StringOf(body, "outcome");
  if (outcome == "committed") return "it was committed at index " + Text(body, "commit_index");
  if (outcome == "refused") return Concat("it was refused: ", Refusal(body));
  if (outcome == "cancelled") {
    return "it did not happen and never will (cancelled): you can safely repeat it";
  }
  if (outcome == "unknown") {
    return "its outcome is no longer known: it may have happened; `read` shows the current value";
  }
  return body.Spaced();
}

std::string RenderFateOk(const Asked& asked, const Json& body) {
  return Concat(Fared(body), " ", By(asked));
}

// --- Members ---

std::string RenderChangeOk(const Asked& asked, const Json& body) {
  if (!asked.completes) {
    return Concat(OkAtIndex(asked, body), "; `members` shows when it is done");
  }
  return Concat("accepted at index ", Text(body, "commit_index"), " ", By(asked));
}

std::string RenderTransferOk(const Asked& asked, const Json& body) {
  return Concat(Text(body, "leader"), " leads now ", By(asked));
}

// Returns, for example, "learner, becomes a voter".
std::string RoleAndChange(const Json& member) {
  std::string role = Text(member, "role");
  if (!Has(member, "wanted")) return role;
  const std::string wanted = Text(member, "wanted");
  if (wanted == "none") return Concat(role, ", leaves");
  return role == "none" ? Concat("joins as a ", wanted) : Concat(role, ", becomes a ", wanted);
}

std::string RenderMembersOk(const Asked& asked, const Json& body) {
  std::vector<Row> rows;
  const std::string leader = StringOf(body, "leader");
  const Json* members = body.Find("members");
  if (members == nullptr || !members->is_array()) return body.Spaced();
  for (const Json& member : members->items()) {
    Row row = {Text(member, "node"), RoleAndChange(member)};
    if (Has(member, "peer")) row.push_back(Concat("nodes ", Text(member, "peer")));
    if (Has(member, "client")) row.push_back(Concat("clients ", Text(member, "client")));
    if (StringOf(member, "node") == leader) row.emplace_back("leads");
    rows.push_back(std::move(row));
  }
  // There may be a cluster that the node has not joined.
  return rows.empty() ? Concat(asked.node, " knows no members yet") : InRows(rows);
}

// --- Errors ---

std::string RenderError(const Asked& asked, const Json& body) {
  std::string text = Concat("error ", Text(body, "code"), ": ", Text(body, "text"));
  const std::string advice = Advice(body, asked.remedy);
  if (asked.opening) {
    text += "; nothing was written: the client had only asked for a client id so far";
  } else if (!advice.empty()) {
    ConcatTo(&text, "; ", advice);
  }
  if (Has(body, "served_by")) return WithOrigin(text, Served(asked, body));
  return Concat(text, " ", By(asked));
}

using Renderer = std::string (*)(const Asked& asked, const Json& body);

// --- Status ---

std::string Peers(const Json& reply) {
  std::string text;
  const Json* peers = reply.Find("peers");
  if (peers == nullptr || !peers->is_array()) return text;
  for (const Json& peer : peers->items()) {
    const Json* counts = peer.Find("counts");
    const bool no_vote = counts != nullptr && counts->is_bool() && !counts->bool_value();
    const bool rolled_back = peer.Find("rolled_back") != nullptr;
    ConcatTo(&text, text.empty() ? "peers " : ", ", Text(peer, "node_id"), " at ",
             Text(peer, "match_index"),
             rolled_back ? " (its disk was rolled back)"
             : no_vote   ? " (no vote)"
                         : "");
  }
  return text;
}

std::string Follows(const Json& reply) {
  if (Text(reply, "role") == "leader") return Peers(reply);
  const std::string leader = StringOf(reply, "leader");
  return leader.empty() ? "knows no leader" : Concat("leader ", OneLine(leader));
}

std::string RoleOf(const Json& reply) {
  const Json* unlisted = reply.Find("unlisted");
  const bool learns = unlisted != nullptr && unlisted->is_bool() && unlisted->bool_value();
  return learns ? "unlisted" : Text(reply, "role");
}

std::string UpSince(const Json& reply) {
  constexpr int64_t kMinute = 60'000;
  constexpr int64_t kHour = 60 * kMinute;
  constexpr int64_t kDay = 24 * kHour;
  const int64_t ms = IntegerOr(reply, "uptime_ms", 0);
  if (ms < 2 * kMinute) return Concat("up ", ms / 1000, ".", ms / 100 % 10, " s");
  if (ms < 2 * kHour) return Concat("up ", ms / kMinute, " min");
  return ms < 2 * kDay ? Concat("up ", ms / kHour, " h") : Concat("up ", ms / kDay, " days");
}

// The nodes run different programs, for example because they are being updated.
bool HaveDifferentVersions(const std::vector<NodeStatus>& rows) {
  std::set<std::string> versions;
  for (const NodeStatus& row : rows) {
    if (row.reply && Has(*row.reply, "version")) versions.insert(Text(*row.reply, "version"));
  }
  return versions.size() > 1;
}

Row ToRow(const NodeStatus& status, bool with_version) {
  if (!status.reply) return {status.node, status.instead};
  const Json& reply = *status.reply;
  if (Text(reply, "type") != "status_ok") return {status.node, RenderError({status.node}, reply)};
  Row row = {status.node,
             RoleOf(reply),
             Concat("term ", Text(reply, "term")),
             Concat("last ", Text(reply, "last_index")),
             Concat("commit ", Text(reply, "commit_index")),
             Concat("applied ", Text(reply, "applied_index")),
             UpSince(reply)};
  if (with_version) row.push_back(Concat("version ", Text(reply, "version")));
  row.push_back(Follows(reply));
  return row;
}

// Returns whether a transaction of these operations has read something.
bool HasRead(const Json& operations) {
  return operations.is_array() &&
         std::any_of(operations.items().begin(), operations.items().end(), [](const Json& one) {
           return one.is_array() && !one.items().empty() && one.items().front().is_string() &&
                  one.items().front().string_value() == "r";
         });
}

}  // namespace

std::string RenderReply(const Asked& asked, const Json& body) {
  static const auto& renderers = *new std::map<std::string, Renderer>{
      {"write_ok", OkAtIndex},
      {"cas_ok", OkAtIndex},
      {"delete_ok", OkAtIndex},
      {"txn_ok", RenderTxnOk},
      {"read_ok", RenderReadOk},
      {"ryw_read_ok", RenderRywReadOk},
      {"error", RenderError},
      {"fate_ok", RenderFateOk},
      {"members_ok", RenderMembersOk},
      {"add_member_ok", RenderChangeOk},
      {"remove_member_ok", RenderChangeOk},
      {"replace_member_ok", RenderChangeOk},
      {"promote_ok", RenderChangeOk},
      {"demote_ok", RenderChangeOk},
      {"transfer_leader_ok", RenderTransferOk},
  };
  auto renderer = renderers.find(Text(body, "type"));
  if (renderer == renderers.end()) return body.Spaced();
  const std::string text = renderer->second(asked, body);
  const Json* explain = body.Find("explain");
  return explain == nullptr ? text : Concat(text, "\n", RenderExplanation(*explain));
}

std::string RenderBare(const Asked& asked, const Json& body, const std::string& token) {
  if (const Json* value = body.Find("value")) return OneLineOfJson(value->Spaced());
  const Json* operations = body.Find("txn");
  if (operations != nullptr && HasRead(*operations)) return OneLineOfJson(operations->Spaced());
  std::string outcome = StringOf(body, "outcome");
  if (!outcome.empty() && !asked.of_write) return outcome;
  if (StringOf(body, "type") == "transfer_leader_ok") return StringOf(body, "leader");
  return client::UintOf(body, "commit_index") ? token : RenderReply(asked, body);
}

std::string RenderSession(const std::optional<client::Seen>& seen, uint64_t index) {
  if (seen) {
    std::string origin = "cluster ";
    AppendHex(seen->tokens.back().cluster, 8, &origin);
    ConcatTo(&origin, " up to index ", seen->index, ", term ", seen->tokens.back().term);
    if (seen->tokens.size() > 1) origin += "; the next request has a node compare these tokens";
    return WithOrigin(client::ToText(*seen), origin);
  }
  if (index == 0) return "no token yet: the first answer contains one";
  return "no token, only an index: reads see everything up to it, but do not notice if the cluster "
         "has lost it";
}

std::string RenderStatus(const std::vector<NodeStatus>& rows) {
  std::vector<Row> cells;
  cells.reserve(rows.size());
  const bool with_version = HaveDifferentVersions(rows);
  for (const NodeStatus& row : rows) cells.push_back(ToRow(row, with_version));
  return InRows(cells);
}

Json ToJson(const std::vector<std::vector<std::string>>& groups) {
  std::vector<Json> all;
  for (const auto& group : groups) {
    std::vector<Json> names;
    names.reserve(group.size());
    for (const std::string& name : group) names.push_back(Json::String(name));
    all.push_back(Json::Array(std::move(names)));
  }
  return Json::Array(std::move(all));
}

std::string RenderGroups(const std::vector<std::vector<std::string>>& groups) {
  std::string text;
  for (const auto& group : groups) {
    if (!text.empty()) text += " |";
    for (const std::string& node : group) ConcatTo(&text, text.empty() ? "" : " ", node);
  }
  return text;
}

std::string RenderOwn(std::vector<Json::Member> members) {
  for (auto& [name, value] : members) value = InUtf8(value);
  return Json::Object(std::move(members)).Spaced();
}

}  // namespace tidemark::cli
