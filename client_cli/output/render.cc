#include "client_cli/output/render.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include "client/reply.h"
#include "client_cli/output/advice.h"
#include "client_cli/output/explanation.h"
#include "client_cli/output/keys.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "protocol/reply_names.h"
#include "protocol/txn_codec.h"

namespace tidemark::cli {
namespace {

using json::Json;

// Escapes invalid UTF-8 in a string, which a user may type but JSON does not allow.
Json InUtf8(const Json& value) {
  if (!value.is_string() || json::ParseJson(value.Spaced()).ok()) return value;
  return Json::String(OneLine(value.string_value()));
}

std::string Took(const Asked& asked) { return Concat(asked.took_ms, " ms"); }

// Returns the node, latency and earlier failures, as in "(n2, 3 ms; n1 ended)".
std::string By(const Asked& asked) {
  return OneLine(Concat("(", asked.node, ", ", Took(asked), asked.others.empty() ? "" : "; ",
                        asked.others, ")"));
}

// --- Tables ---

using Row = std::vector<std::string>;

// Returns the column widths. Ignores each row's last cell, which is not padded.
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
    line += OneLine(row[i]);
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

std::string ServedBy(const Asked& asked, const protocol::ServedByFollower& follower) {
  const Index applied = follower.follower_applied_index;
  std::string text =
      Concat("served by ", follower.served_by.empty() ? asked.node : follower.served_by,
             " at index ", follower.proved_index.value_or(applied).value());
  if (follower.proved_index && follower.waited_ms == 0 && !asked.is_stale) {
    return text + ", from its log: your session token proves that this entry is committed";
  }
  ConcatTo(&text, ", waited ", follower.waited_ms, " ms");
  if (follower.waited_ms > 0 && asked.need > 0 && !asked.bounds_staleness && !asked.is_stale)
    ConcatTo(&text, " until it had index ", asked.need);
  return text;
}

std::string ServedBy(const Asked& asked, const protocol::ServedByLeader& leader) {
  if (leader.served_by.empty()) return Concat("asked ", asked.node, ", ", Took(asked));
  if (asked.role_is_unknown) return Concat("served by ", leader.served_by, ", ", Took(asked));
  std::string text = Concat("served by ", leader.served_by, " (the leader)");
  if (asked.need > 0) ConcatTo(&text, " at index ", asked.need, " or later");
  if (leader.reason == protocol::Reason::kFollowerBehind) {
    ConcatTo(&text, ": ", asked.node, " was behind and forwarded the read");
  } else if (leader.reason == protocol::Reason::kLeaderPreferred) {
    ConcatTo(&text, ": ", asked.node, " was asked to let the leader answer");
  }
  return Concat(text, ", ", Took(asked));
}

// Returns the value, followed by where it came from.
std::string WithOrigin(std::string_view value, std::string_view from) {
  return Concat(value, "   ", OneLine(from));
}

std::string WithServer(std::string_view value, const Asked& asked, const protocol::Served& served) {
  return WithOrigin(value,
                    std::visit([&](const auto& one) { return ServedBy(asked, one); }, served));
}

std::string WithMeta(std::string_view value, const std::optional<protocol::KeyMeta>& meta) {
  return meta ? WithOrigin(Shown(value), RenderMeta(*meta)) : Shown(value);
}

std::string Render(const Asked& asked, const protocol::ReadOk& ok) {
  return WithOrigin(WithMeta(ok.value, ok.meta),
                    Concat("linearizable, asked ", asked.node, ", ", Took(asked)));
}

std::string Render(const Asked& asked, const protocol::RywReadOk& ok) {
  return WithServer(WithMeta(ok.value, ok.meta), asked, ok.served);
}

// --- Writes ---

std::string OkAt(Index index, const Asked& asked) {
  if (!index) return "ok, but without an index, so `get` may miss it " + By(asked);
  return Concat("ok at index ", index.value(), " ", By(asked));
}

std::string Render(const Asked& asked, const protocol::WriteOk& ok) {
  return OkAt(ok.commit_index, asked);
}
std::string Render(const Asked& asked, const protocol::CasOk& ok) {
  return OkAt(ok.commit_index, asked);
}
std::string Render(const Asked& asked, const protocol::DeleteOk& ok) {
  return OkAt(ok.commit_index, asked);
}

std::string RenderOperation(const protocol::TxnOp& operation) {
  switch (operation.kind) {
    case protocol::TxnOp::Kind::kRead:
      return Concat("r ", Shown(operation.key), " = ", Shown(operation.value));
    case protocol::TxnOp::Kind::kWrite:
      return Concat("w ", Shown(operation.key), " ", Shown(operation.value));
    case protocol::TxnOp::Kind::kAppend:
      return Concat("append ", Shown(operation.key), " ", Shown(operation.value));
    case protocol::TxnOp::Kind::kIfIndex:
      return Concat("if_index ", Shown(operation.key), " ", Shown(operation.value));
    case protocol::TxnOp::Kind::kAdd:
      return Concat("add ", Shown(operation.key), " = ", Shown(operation.value));
    case protocol::TxnOp::Kind::kDelete:
      return Concat("delete ", Shown(operation.key),
                    operation.value.empty() ? ": missing" : " = " + Shown(operation.value));
    case protocol::TxnOp::Kind::kSetTtl:
    case protocol::TxnOp::Kind::kSetTtlIfNone:
      if (operation.value.empty()) return Concat("ttl of ", Shown(operation.key), ": missing");
      return Concat("ttl of ", Shown(operation.key), " = ", operation.value, " ms");
  }
  return "";
}

std::string Render(const Asked& asked, const protocol::TxnOk& ok) {
  std::string text;
  for (const protocol::TxnOp& operation : ok.ops) {
    ConcatTo(&text, text.empty() ? "" : ", ", RenderOperation(operation));
  }
  return WithOrigin(text, OkAt(ok.commit_index, asked));
}

// --- Outcomes of writes ---

// Renders the error with which a write was rejected.
std::string Refusal(protocol::Fated::Refusal refusal) {
  // kNone means that a newer release gave a reason that this client does not know.
  if (refusal == protocol::Fated::Refusal::kNone) return "";
  const protocol::Error error = protocol::ErrorOf(refusal);
  const bool no_key = error.code == protocol::ErrorCode::kKeyMissing;
  return Concat(": error ", static_cast<int>(error.code), ", ",
                error.reason ? protocol::EnumName(*error.reason)
                : no_key     ? "the key did not exist"
                             : "the value was different");
}

struct Fared {
  std::string_view word;  // the outcome in one word, for scripts
  std::string text;
};

Fared HowItFared(const protocol::Fated& fate) {
  switch (fate.kind) {
    case protocol::Fated::Kind::kCommitted:
      return {"committed", Concat("it was committed at index ", fate.commit_index)};
    case protocol::Fated::Kind::kRefused:
      return {"refused", "it was refused" + Refusal(fate.refusal)};
    case protocol::Fated::Kind::kCancelled:
      return {"cancelled",
              "it did not happen and never will (cancelled): you can safely repeat it"};
    case protocol::Fated::Kind::kUnknown:
      break;
  }
  return {"unknown",
          "its outcome is no longer known: it may have happened; `read` shows the current value"};
}

std::string Render(const Asked& asked, const protocol::FateOk& ok) {
  return Concat(HowItFared(ok.fate).text, " ", By(asked));
}

// --- Members ---

std::string Render(const Asked& asked, const protocol::ChangeMemberOk& ok) {
  if (asked.completes) return Concat("accepted at index ", ok.commit_index.value(), " ", By(asked));
  return Concat(OkAt(ok.commit_index, asked), "; `members` shows when it is done");
}

std::string Render(const Asked& asked, const protocol::TransferOk& ok) {
  return Concat(OneLine(ok.leader), " leads now ", By(asked));
}

std::string Render(const Asked& asked, const protocol::SetLimitOk& ok) {
  return OkAt(ok.commit_index, asked);
}

// Renders the reply for the `limit` command.
std::string Render(const Asked& asked, const protocol::StatusOk& ok) {
  if (!ok.data_bytes) return Concat("this release has no limit for the data ", By(asked));
  const std::string limit = ok.max_data_bytes == 0 ? "none" : Concat(ok.max_data_bytes);
  return Concat("the data has ", *ok.data_bytes, " bytes; limit: ", limit, " ", By(asked));
}

// Returns, for example, "learner, becomes a voter".
std::string RoleAndChange(const protocol::MemberState& member) {
  if (member.wanted == member.role) return RenderRole(member.role);
  if (!member.wanted) return Concat(RenderRole(member.role), ", leaves");
  if (!member.role) return Concat("joins as a ", RenderRole(member.wanted));
  return Concat(RenderRole(member.role), ", becomes a ", RenderRole(member.wanted));
}

std::string Render(const Asked& asked, const protocol::MembersOk& ok) {
  std::vector<Row> rows;
  for (const protocol::MemberState& member : ok.members) {
    Row row = {member.node, RoleAndChange(member)};
    if (!member.peer_address.empty()) row.push_back("nodes " + member.peer_address);
    if (!member.client_address.empty()) row.push_back("clients " + member.client_address);
    if (member.node == ok.leader) row.emplace_back("leads");
    rows.push_back(std::move(row));
  }
  // An empty list may only mean that this node has not joined the cluster yet.
  return rows.empty() ? Concat(asked.node, " knows no members yet") : InRows(rows);
}

// --- Errors ---

std::string Render(const Asked& asked, const protocol::Error& error) {
  const std::string text =
      Concat("error ", static_cast<int>(error.code), ": ", OneLine(WithAdvice(error, asked)));
  return error.served ? WithServer(text, asked, *error.served) : Concat(text, " ", By(asked));
}

// Renders the reply types that no command prints directly.
std::string Unexpected(const Asked& asked) { return "an unexpected answer " + By(asked); }
std::string Render(const Asked& asked, const protocol::EchoOk&) { return Unexpected(asked); }
std::string Render(const Asked& asked, const protocol::OpenOk&) { return Unexpected(asked); }
std::string Render(const Asked& asked, const protocol::ScanOk&) { return Unexpected(asked); }
std::string Render(const Asked& asked, const protocol::ChangesOk&) { return Unexpected(asked); }
std::string Render(const Asked& asked, const protocol::FeedOk&) { return Unexpected(asked); }
std::string Render(const Asked& asked, const protocol::FreshnessOk&) { return Unexpected(asked); }
std::string Render(const Asked& asked, const protocol::BackupOk&) { return Unexpected(asked); }

// --- Status ---

std::string Follows(const protocol::StatusOk& status) {
  if (status.role != protocol::Role::kLeader) {
    return status.leader.empty() ? "knows no leader" : "leader " + status.leader;
  }
  std::string text;
  for (const protocol::PeerProgress& peer : status.peers) {
    ConcatTo(&text, text.empty() ? "peers " : ", ", peer.peer.id, " at ", peer.match_index.value(),
             peer.rolled_back ? " (its disk was rolled back)"
             : peer.counts    ? ""
                              : " (no vote)");
  }
  return text;
}

std::string UpSince(int64_t ms) {
  constexpr int64_t kMinute = 60'000;
  constexpr int64_t kHour = 60 * kMinute;
  constexpr int64_t kDay = 24 * kHour;
  if (ms < 2 * kMinute) return Concat("up ", ms / 1000, ".", ms / 100 % 10, " s");
  if (ms < 2 * kHour) return Concat("up ", ms / kMinute, " min");
  return ms < 2 * kDay ? Concat("up ", ms / kHour, " h") : Concat("up ", ms / kDay, " days");
}

// Whether the nodes run different releases, for example during an upgrade.
bool HaveDifferentVersions(const std::vector<NodeStatus>& rows) {
  std::set<std::string> versions;
  for (const NodeStatus& row : rows) {
    const auto* status = row.reply ? std::get_if<protocol::StatusOk>(&row.reply->body) : nullptr;
    if (status != nullptr && !status->version.empty()) versions.insert(status->version);
  }
  return versions.size() > 1;
}

Row ToRow(const NodeStatus& node, bool with_version) {
  if (!node.reply) return {node.node, node.instead};
  const auto* status = std::get_if<protocol::StatusOk>(&node.reply->body);
  if (status == nullptr) return {node.node, RenderReply({node.node}, *node.reply)};
  Row row = {node.node,
             std::string(status->unlisted ? "unlisted" : protocol::EnumName(status->role)),
             Concat("term ", status->term.value()),
             Concat("last ", status->last_index.value()),
             Concat("commit ", status->commit_index.value()),
             Concat("applied ", status->applied_index.value()),
             UpSince(status->uptime_ms)};
  if (with_version) row.push_back("version " + (status->version.empty() ? "?" : status->version));
  row.push_back(Follows(*status));
  return row;
}

bool HasRead(const protocol::TxnOk& ok) {
  return std::any_of(ok.ops.begin(), ok.ops.end(),
                     [](const protocol::TxnOp& one) { return protocol::HasResult(one.kind); });
}

}  // namespace

std::string RenderReply(const Asked& asked, const protocol::Reply& reply) {
  std::string text = std::visit([&](const auto& one) { return Render(asked, one); }, reply.body);
  if (asked.is_stale) ConcatTo(&text, "; STALE: the read asked for index ", asked.need);
  if (const auto& why = reply.explanation) {
    ConcatTo(&text, "\n",
             asked.explained_by_replica ? RenderReplicaExplanation(*why)
                                        : RenderExplanation(*why, asked));
  }
  return text;
}

std::optional<uint64_t> IndexOfStaleRead(const Asked& asked, const Json& body) {
  const std::optional<uint64_t> applied = client::UintOf(body, "follower_applied_index");
  if (!applied) return std::nullopt;
  // If a follower forwarded the read, the reply may still have that follower's applied index. A low
  // index then does not mean a stale read.
  const std::string reason = client::StringOf(body, "reason");
  const bool was_forwarded = reason == protocol::EnumName(protocol::Reason::kFollowerBehind) ||
                             reason == protocol::EnumName(protocol::Reason::kLeaderPreferred);
  if (was_forwarded && client::StringOf(body, "served_by") != asked.node) return std::nullopt;
  const uint64_t index = std::max(*applied, client::UintOf(body, "proved_index").value_or(0));
  return index < asked.need ? std::optional(index) : std::nullopt;
}

std::string RenderBare(const Asked& asked, const protocol::Reply& reply, const std::string& token) {
  if (const auto* read = std::get_if<protocol::ReadOk>(&reply.body)) {
    return RenderBareValue(read->value, read->meta);
  }
  if (const auto* read = std::get_if<protocol::RywReadOk>(&reply.body)) {
    return RenderBareValue(read->value, read->meta);
  }
  if (const auto* txn = std::get_if<protocol::TxnOk>(&reply.body);
      txn != nullptr && HasRead(*txn)) {
    std::string operations;
    protocol::AppendTxnOps(txn->ops, &operations);
    return OneLineOfJson(operations);
  }
  const auto* fate = std::get_if<protocol::FateOk>(&reply.body);
  if (fate != nullptr && !asked.of_write) return std::string(HowItFared(fate->fate).word);
  if (const auto* ok = std::get_if<protocol::TransferOk>(&reply.body)) return OneLine(ok->leader);
  return client::CommitIndexIn(reply) > 0 ? token : RenderReply(asked, reply);
}

std::string RenderServed(std::string_view text, const Asked& asked,
                         const protocol::Served& served) {
  return WithServer(text, asked, served);
}

std::string RenderCommitted(std::string_view text, const Asked& asked, Index index) {
  return WithOrigin(text, OkAt(index, asked));
}

std::string RenderTable(const std::vector<Row>& rows) { return InRows(rows); }

std::string RenderRole(std::optional<MemberRole> role) {
  if (!role) return "none";
  return *role == MemberRole::kVoter ? "voter" : "learner";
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
