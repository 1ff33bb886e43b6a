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
Json EscapeInvalidUtf8(const Json& value) {
  if (!value.is_string() || json::ParseJson(value.ToMessageText()).ok()) return value;
  return Json::String(OneLine(value.string_value()));
}

std::string FormatLatency(const RequestContext& context) {
  return Concat(context.duration_ms, " ms");
}

// Returns the node, latency and earlier failures, as in "(n2, 3 ms; n1 ended)".
std::string FormatAnsweredBy(const RequestContext& context) {
  return OneLine(Concat("(", context.node, ", ", FormatLatency(context),
                        context.earlier_failures.empty() ? "" : "; ", context.earlier_failures,
                        ")"));
}

// --- Tables ---

using Row = std::vector<std::string>;

// Returns the column widths. Ignores each row's last cell, which is not padded.
std::vector<size_t> ColumnWidths(const std::vector<Row>& rows) {
  std::vector<size_t> widths;
  for (const Row& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (size_t i = 0; i + 1 < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  return widths;
}

std::string FormatRow(const Row& row, const std::vector<size_t>& widths) {
  std::string line;
  for (size_t i = 0; i < row.size(); ++i) {
    line += OneLine(row[i]);
    if (i + 1 < row.size()) line.append(widths[i] - row[i].size() + 2, ' ');
  }
  return line;
}

std::string FormatRows(const std::vector<Row>& rows) {
  const std::vector<size_t> widths = ColumnWidths(rows);
  std::string text;
  for (const Row& row : rows) ConcatTo(&text, text.empty() ? "" : "\n", FormatRow(row, widths));
  return text;
}

// --- Reads ---

std::string FormatServedBy(const RequestContext& context,
                           const protocol::ServedByFollower& follower) {
  const Index applied_index = follower.follower_applied_index;
  std::string text =
      Concat("served by ", follower.served_by.empty() ? context.node : follower.served_by,
             " at index ", follower.proved_index.value_or(applied_index).value());
  if (follower.proved_index && follower.waited_ms == 0 && !context.is_stale) {
    return text + ", from its log: your session token proves that this entry is committed";
  }
  ConcatTo(&text, ", waited ", follower.waited_ms, " ms");
  if (follower.waited_ms > 0 && context.min_index > 0 && !context.has_staleness_bound &&
      !context.is_stale) {
    ConcatTo(&text, " until it had index ", context.min_index);
  }
  return text;
}

std::string FormatServedBy(const RequestContext& context, const protocol::ServedByLeader& leader) {
  if (leader.served_by.empty()) return Concat("asked ", context.node, ", ", FormatLatency(context));
  if (context.is_role_unknown) {
    return Concat("served by ", leader.served_by, ", ", FormatLatency(context));
  }
  std::string text = Concat("served by ", leader.served_by, " (the leader)");
  if (context.min_index > 0) ConcatTo(&text, " at index ", context.min_index, " or later");
  if (leader.reason == protocol::Reason::kFollowerBehind) {
    ConcatTo(&text, ": ", context.node, " was behind and forwarded the read");
  } else if (leader.reason == protocol::Reason::kLeaderPreferred) {
    ConcatTo(&text, ": ", context.node, " was asked to let the leader answer");
  }
  return Concat(text, ", ", FormatLatency(context));
}

// Returns the value, followed by where it came from.
std::string WithOrigin(std::string_view value, std::string_view origin) {
  return Concat(value, "   ", OneLine(origin));
}

std::string WithServedBy(std::string_view value, const RequestContext& context,
                         const protocol::ServedByNode& served_by_node) {
  return WithOrigin(
      value, std::visit([&](const auto& served_by) { return FormatServedBy(context, served_by); },
                        served_by_node));
}

std::string WithMeta(std::string_view value, const std::optional<protocol::KeyMeta>& meta) {
  return meta ? WithOrigin(RenderJson(value), RenderMeta(*meta)) : RenderJson(value);
}

std::string Render(const RequestContext& context, const protocol::ReadOk& ok) {
  return WithOrigin(WithMeta(ok.value, ok.meta),
                    Concat("linearizable, asked ", context.node, ", ", FormatLatency(context)));
}

std::string Render(const RequestContext& context, const protocol::RywReadOk& ok) {
  return WithServedBy(WithMeta(ok.value, ok.meta), context, ok.served);
}

// --- Writes ---

std::string FormatOkAtIndex(Index index, const RequestContext& context) {
  if (!index) return "ok, but without an index, so `get` may miss it " + FormatAnsweredBy(context);
  return Concat("ok at index ", index.value(), " ", FormatAnsweredBy(context));
}

std::string Render(const RequestContext& context, const protocol::WriteOk& ok) {
  return FormatOkAtIndex(ok.commit_index, context);
}
std::string Render(const RequestContext& context, const protocol::CasOk& ok) {
  return FormatOkAtIndex(ok.commit_index, context);
}
std::string Render(const RequestContext& context, const protocol::DeleteOk& ok) {
  return FormatOkAtIndex(ok.commit_index, context);
}

std::string RenderOperation(const protocol::TxnOp& operation) {
  switch (operation.kind) {
    case protocol::TxnOp::Kind::kRead:
      return Concat("r ", RenderJson(operation.key), " = ", RenderJson(operation.value));
    case protocol::TxnOp::Kind::kWrite:
      return Concat("w ", RenderJson(operation.key), " ", RenderJson(operation.value));
    case protocol::TxnOp::Kind::kWriteKeepTtl:
      return Concat("w_keep_ttl ", RenderJson(operation.key), " ", RenderJson(operation.value));
    case protocol::TxnOp::Kind::kAppend:
      return Concat("append ", RenderJson(operation.key), " ", RenderJson(operation.value));
    case protocol::TxnOp::Kind::kIfIndex:
      return Concat("if_index ", RenderJson(operation.key), " ", RenderJson(operation.value));
    case protocol::TxnOp::Kind::kAdd:
      return Concat("add ", RenderJson(operation.key), " = ", RenderJson(operation.value));
    case protocol::TxnOp::Kind::kDelete:
      return Concat("delete ", RenderJson(operation.key),
                    operation.value.empty() ? ": missing" : " = " + RenderJson(operation.value));
    case protocol::TxnOp::Kind::kSetTtl:
    case protocol::TxnOp::Kind::kSetTtlIfNone:
      if (operation.value.empty()) return Concat("ttl of ", RenderJson(operation.key), ": missing");
      return Concat("ttl of ", RenderJson(operation.key), " = ", operation.value, " ms");
  }
  return "";
}

std::string Render(const RequestContext& context, const protocol::TxnOk& ok) {
  std::string text;
  for (const protocol::TxnOp& operation : ok.ops) {
    ConcatTo(&text, text.empty() ? "" : ", ", RenderOperation(operation));
  }
  return WithOrigin(text, FormatOkAtIndex(ok.commit_index, context));
}

// --- Outcomes of writes ---

// Renders the error with which a write was rejected.
std::string FormatRefusal(protocol::WriteFate::Refusal refusal) {
  // kNone means that a newer release gave a reason that this client does not know.
  if (refusal == protocol::WriteFate::Refusal::kNone) return "";
  const protocol::Error error = protocol::ErrorForRefusal(refusal);
  const bool is_key_missing = error.code == protocol::ErrorCode::kKeyMissing;
  return Concat(": error ", static_cast<int>(error.code), ", ",
                error.reason     ? protocol::EnumName(*error.reason)
                : is_key_missing ? "the key did not exist"
                                 : "the value was different");
}

struct FateDescription {
  std::string_view word;  // the outcome in one word, for scripts
  std::string text;
};

FateDescription DescribeFate(const protocol::WriteFate& fate) {
  switch (fate.kind) {
    case protocol::WriteFate::Kind::kCommitted:
      return {"committed", Concat("it was committed at index ", fate.commit_index)};
    case protocol::WriteFate::Kind::kRefused:
      return {"refused", "it was refused" + FormatRefusal(fate.refusal)};
    case protocol::WriteFate::Kind::kCancelled:
      return {"cancelled",
              "it did not happen and never will (cancelled): you can safely repeat it"};
    case protocol::WriteFate::Kind::kUnknown:
      break;
  }
  return {"unknown",
          "its outcome is no longer known: it may have happened; `read` shows the current value"};
}

std::string Render(const RequestContext& context, const protocol::FateOk& ok) {
  return Concat(DescribeFate(ok.fate).text, " ", FormatAnsweredBy(context));
}

// --- Members ---

std::string Render(const RequestContext& context, const protocol::ChangeMemberOk& ok) {
  if (context.awaits_membership_change) {
    return Concat("accepted at index ", ok.commit_index.value(), " ", FormatAnsweredBy(context));
  }
  return Concat(FormatOkAtIndex(ok.commit_index, context), "; `members` shows when it is done");
}

std::string Render(const RequestContext& context, const protocol::TransferOk& ok) {
  return Concat(OneLine(ok.leader), " leads now ", FormatAnsweredBy(context));
}

std::string Render(const RequestContext& context, const protocol::SetLimitOk& ok) {
  return FormatOkAtIndex(ok.commit_index, context);
}

// Renders the reply for the `limit` command.
std::string Render(const RequestContext& context, const protocol::StatusOk& ok) {
  if (!ok.data_bytes) {
    return Concat("the node does not report its data size ", FormatAnsweredBy(context));
  }
  const std::string limit = ok.max_data_bytes == 0 ? "none" : Concat(ok.max_data_bytes);
  return Concat("the data has ", *ok.data_bytes, " bytes; limit: ", limit, " ",
                FormatAnsweredBy(context));
}

// Returns, for example, "learner, becomes a voter".
std::string DescribeRoleChange(const protocol::MemberState& member) {
  if (member.target_role == member.role) return RenderRole(member.role);
  if (!member.target_role) return Concat(RenderRole(member.role), ", leaves");
  if (!member.role) return Concat("joins as a ", RenderRole(member.target_role));
  return Concat(RenderRole(member.role), ", becomes a ", RenderRole(member.target_role));
}

std::string Render(const RequestContext& context, const protocol::MembersOk& ok) {
  std::vector<Row> rows;
  for (const protocol::MemberState& member : ok.members) {
    Row row = {member.node, DescribeRoleChange(member)};
    if (!member.peer_address.empty()) row.push_back("nodes " + member.peer_address);
    if (!member.client_address.empty()) row.push_back("clients " + member.client_address);
    if (member.node == ok.leader) row.emplace_back("leads");
    rows.push_back(std::move(row));
  }
  // An empty list may only mean that this node has not joined the cluster yet.
  return rows.empty() ? Concat(context.node, " knows no members yet") : FormatRows(rows);
}

// --- Errors ---

std::string Render(const RequestContext& context, const protocol::Error& error) {
  const std::string text = Concat("error ", static_cast<int>(error.code), ": ",
                                  OneLine(ErrorTextWithAdvice(error, context)));
  return error.served ? WithServedBy(text, context, *error.served)
                      : Concat(text, " ", FormatAnsweredBy(context));
}

// Renders the reply types that no command prints directly.
std::string RenderUnexpectedReply(const RequestContext& context) {
  return "an unexpected answer " + FormatAnsweredBy(context);
}
std::string Render(const RequestContext& context, const protocol::EchoOk&) {
  return RenderUnexpectedReply(context);
}
std::string Render(const RequestContext& context, const protocol::OpenOk&) {
  return RenderUnexpectedReply(context);
}
std::string Render(const RequestContext& context, const protocol::ScanOk&) {
  return RenderUnexpectedReply(context);
}
std::string Render(const RequestContext& context, const protocol::ChangesOk&) {
  return RenderUnexpectedReply(context);
}
std::string Render(const RequestContext& context, const protocol::FeedOk&) {
  return RenderUnexpectedReply(context);
}
std::string Render(const RequestContext& context, const protocol::FreshnessOk&) {
  return RenderUnexpectedReply(context);
}
std::string Render(const RequestContext& context, const protocol::BackupOk&) {
  return RenderUnexpectedReply(context);
}

// --- Status ---

std::string DescribeLeaderOrPeers(const protocol::StatusOk& status) {
  if (status.role != protocol::Role::kLeader) {
    return status.leader.empty() ? "knows no leader" : "leader " + status.leader;
  }
  std::string text;
  for (const protocol::PeerProgress& peer : status.peers) {
    ConcatTo(&text, text.empty() ? "peers " : ", ", peer.peer.id, " at ", peer.match_index.value(),
             peer.rolled_back         ? " (its disk was rolled back)"
             : peer.counts_for_commit ? ""
                                      : " (no vote)");
  }
  return text;
}

std::string FormatUptime(int64_t ms) {
  constexpr int64_t kMinuteMs = 60'000;
  constexpr int64_t kHourMs = 60 * kMinuteMs;
  constexpr int64_t kDayMs = 24 * kHourMs;
  if (ms < 2 * kMinuteMs) return Concat("up ", ms / 1000, ".", ms / 100 % 10, " s");
  if (ms < 2 * kHourMs) return Concat("up ", ms / kMinuteMs, " min");
  return ms < 2 * kDayMs ? Concat("up ", ms / kHourMs, " h") : Concat("up ", ms / kDayMs, " days");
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
  if (!node.reply) return {node.node, node.no_reply_reason};
  const auto* status = std::get_if<protocol::StatusOk>(&node.reply->body);
  if (status == nullptr) return {node.node, RenderReply({node.node}, *node.reply)};
  Row row = {node.node,
             std::string(status->is_unlisted ? "unlisted" : protocol::EnumName(status->role)),
             Concat("term ", status->term.value()),
             Concat("last ", status->last_index.value()),
             Concat("commit ", status->commit_index.value()),
             Concat("applied ", status->applied_index.value()),
             FormatUptime(status->uptime_ms)};
  if (with_version) row.push_back("version " + status->version);
  row.push_back(DescribeLeaderOrPeers(*status));
  return row;
}

bool HasReadResults(const protocol::TxnOk& ok) {
  return std::ranges::any_of(
      ok.ops, [](const protocol::TxnOp& op) { return protocol::HasResult(op.kind); });
}

}  // namespace

std::string RenderReply(const RequestContext& context, const protocol::Reply& reply) {
  std::string text =
      std::visit([&](const auto& body) { return Render(context, body); }, reply.body);
  if (context.is_stale) ConcatTo(&text, "; STALE: the read asked for index ", context.min_index);
  if (const auto& explanation = reply.explanation) {
    ConcatTo(&text, "\n",
             context.is_explained_by_replica ? RenderReplicaExplanation(*explanation)
                                             : RenderExplanation(*explanation, context));
  }
  return text;
}

std::optional<uint64_t> IndexOfStaleRead(const RequestContext& context, const Json& body) {
  const std::optional<uint64_t> applied_index = client::UintField(body, "follower_applied_index");
  if (!applied_index) return std::nullopt;
  // If a follower forwarded the read, the reply may still have that follower's applied index. A low
  // index then does not mean a stale read.
  const std::string reason = client::StringField(body, "reason");
  const bool was_forwarded = reason == protocol::EnumName(protocol::Reason::kFollowerBehind) ||
                             reason == protocol::EnumName(protocol::Reason::kLeaderPreferred);
  if (was_forwarded && client::StringField(body, "served_by") != context.node) return std::nullopt;
  const uint64_t index =
      std::max(*applied_index, client::UintField(body, "proved_index").value_or(0));
  return index < context.min_index ? std::optional(index) : std::nullopt;
}

std::string RenderBare(const RequestContext& context, const protocol::Reply& reply,
                       const std::string& token) {
  if (const auto* read = std::get_if<protocol::ReadOk>(&reply.body)) {
    return RenderBareValue(read->value, read->meta);
  }
  if (const auto* read = std::get_if<protocol::RywReadOk>(&reply.body)) {
    return RenderBareValue(read->value, read->meta);
  }
  if (const auto* txn = std::get_if<protocol::TxnOk>(&reply.body);
      txn != nullptr && HasReadResults(*txn)) {
    std::string operations;
    protocol::AppendTxnOps(txn->ops, &operations);
    return OneLineOfJson(operations);
  }
  const auto* fate = std::get_if<protocol::FateOk>(&reply.body);
  if (fate != nullptr && !context.is_automatic_fate_query) {
    return std::string(DescribeFate(fate->fate).word);
  }
  if (const auto* ok = std::get_if<protocol::TransferOk>(&reply.body)) {
    return OneLine(ok->leader);
  }
  return client::CommitIndexOf(reply) > 0 ? token : RenderReply(context, reply);
}

std::string RenderServed(std::string_view text, const RequestContext& context,
                         const protocol::ServedByNode& served_by_node) {
  return WithServedBy(text, context, served_by_node);
}

std::string RenderCommitted(std::string_view text, const RequestContext& context, Index index) {
  return WithOrigin(text, FormatOkAtIndex(index, context));
}

std::string RenderTable(const std::vector<Row>& rows) { return FormatRows(rows); }

std::string RenderRole(std::optional<MemberRole> role) {
  if (!role) return "none";
  return *role == MemberRole::kVoter ? "voter" : "learner";
}

std::string RenderSession(const std::optional<client::SessionPosition>& position, uint64_t index) {
  if (position) {
    std::string origin = "cluster ";
    AppendHex(position->tokens.back().cluster, 8, &origin);
    ConcatTo(&origin, " up to index ", position->index, ", term ", position->tokens.back().term);
    if (position->tokens.size() > 1) origin += "; the next request has a node compare these tokens";
    return WithOrigin(client::ToText(*position), origin);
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
  return FormatRows(cells);
}

Json ToJson(const std::vector<std::vector<std::string>>& groups) {
  std::vector<Json> json_groups;
  for (const auto& group : groups) {
    std::vector<Json> names;
    names.reserve(group.size());
    for (const std::string& name : group) names.push_back(Json::String(name));
    json_groups.push_back(Json::Array(std::move(names)));
  }
  return Json::Array(std::move(json_groups));
}

std::string RenderGroups(const std::vector<std::vector<std::string>>& groups) {
  std::string text;
  for (const auto& group : groups) {
    if (!text.empty()) text += " |";
    for (const std::string& node : group) ConcatTo(&text, text.empty() ? "" : " ", node);
  }
  return text;
}

std::string RenderClientJson(std::vector<Json::Member> fields) {
  for (auto& [name, value] : fields) value = EscapeInvalidUtf8(value);
  return Json::Object(std::move(fields)).ToMessageText();
}

}  // namespace tidemark::cli
