#include "client_cli/output/advice.h"

#include <string_view>
#include <utility>

#include "common/base/concat.h"
#include "protocol/error_phrases.h"

namespace tidemark::cli {
namespace {

using protocol::Reason;

// Advice that replaces the node's own, which is written for programs.
constexpr std::pair<Reason, std::string_view> kAdviceByReason[] = {
    {Reason::kTokenLostHistory,
     "the cluster has lost data that this session has seen; `session reset` continues with the "
     "data that it has now"},
    {Reason::kTokenOtherCluster,
     "`session reset` begins a new session, `session TOKEN` uses an earlier one of this cluster"},
    {Reason::kTokenFromFuture, "`session reset` begins a new session"},
    {Reason::kOutcomeForgotten, "`read` shows the current value"},
    {Reason::kSeqReused, "`session reset` gets a new client id"},
    {Reason::kCancelled, "you can safely repeat it"},
    {Reason::kNoQuorum, "start the voters that are down, or add --force"},
    {Reason::kIndexMismatch, "`get KEY --meta` shows the present value"},
    {Reason::kCompacted,
     "the changes are compacted: `scan` shows the present state, and `watch` without --since "
     "begins now"},
    {Reason::kDataFull,
     "delete keys, or raise the limit with the command `limit` if the nodes have enough memory"},
};

std::string_view StripNodeAdvice(std::string_view text) {
  for (const std::string_view phrase : protocol::phrases::kPhrasesBeforeAdvice) {
    const size_t offset = text.find(phrase);
    if (offset != text.npos) text = text.substr(0, offset + phrase.size() - 1);
  }
  return text;
}

// Returns the client's own advice for `error`, or an empty string to keep the node's advice.
std::string ClientAdviceFor(const protocol::Error& error, const RequestContext& context) {
  // Keep the node's text, which explains why the change may still happen.
  if (error.reason == Reason::kNoQuorum && error.code == protocol::ErrorCode::kIndefinite) {
    return "";
  }
  // Keep the node's advice if it already names the `limit` command, since the node knows its free
  // memory.
  if (error.reason == Reason::kDataFull && error.text.contains(protocol::phrases::kLimitCommand)) {
    return "";
  }
  // Do not advise a session reset if the rejected index is above the session's own. The user must
  // have typed that index.
  if (error.reason == Reason::kTokenFromFuture && error.min_index > Index(context.session_index)) {
    return Concat("this session has seen index ", context.session_index);
  }
  for (const auto& [reason, advice] : kAdviceByReason) {
    if (error.reason == reason) return std::string(advice);
  }
  if (error.code == protocol::ErrorCode::kIndefinite && error.write_id &&
      !context.is_registration) {
    const protocol::TaggedWriteName& write = *error.write_id;
    return FormatFateCommand(write.writer, write.seq, write.tag) + " shows its outcome";
  }
  if (error.code != protocol::ErrorCode::kUnavailable) return "";
  if (error.reason == Reason::kRemoved) {
    return context.is_single_command ? "" : "`use` continues with another node";
  }
  if (error.reason == Reason::kNotBootstrapped && !context.is_local_cluster) {
    return "a new cluster begins when all of its nodes run with --bootstrap and reach each other";
  }
  const bool node_advises = StripNodeAdvice(error.text).size() < error.text.size();
  if (error.retry_after_ms) {
    return node_advises ? "" : Concat("try again in ", *error.retry_after_ms, " ms");
  }
  if (!context.recovery_hint.empty()) return context.recovery_hint;
  if (context.has_third_party_nodes) return "";
  const bool lacks_leader = error.reason == Reason::kNoLeader || error.reason == Reason::kTimedOut;
  return node_advises && !lacks_leader ? "" : "`status` shows which nodes run and which one leads";
}

}  // namespace

std::string ErrorTextWithAdvice(const protocol::Error& error, const RequestContext& context) {
  const std::string advice = ClientAdviceFor(error, context);
  // Drop the node's advice if the client has its own. Also drop it if a request for a client id had
  // an unknown outcome, since the user would think that it refers to the write.
  const bool drops_node_advice =
      !advice.empty() ||
      (context.is_registration && error.code == protocol::ErrorCode::kIndefinite);
  return Concat(drops_node_advice ? StripNodeAdvice(error.text) : std::string_view(error.text),
                context.is_registration
                    ? "; nothing was written: the client had only asked for a client id so far"
                    : "",
                advice.empty() ? "" : "; ", advice);
}

std::string FormatFateCommand(uint64_t writer, uint64_t seq, uint64_t tag) {
  std::string command = Concat("`fate ", writer, " ", seq, " ");
  AppendHex(tag, 16, &command);
  return command + "`";
}

}  // namespace tidemark::cli
