#include "client_cli/output/advice.h"

#include <string_view>
#include <utility>

#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

using protocol::Reason;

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
    {Reason::kMembershipRefused, "`members` shows the present ones"},
    {Reason::kNoQuorum, "here that is the flag --force"},
    {Reason::kRemoved, "`use` continues with another node"},
    {Reason::kIndexMismatch, "`get KEY --meta` shows the present value"},
    {Reason::kCompacted,
     "the changes are compacted: `scan` shows the present state, and `watch` without --since "
     "begins now"},
    {Reason::kDataFull, "here that is the command `limit`"},
    {Reason::kLevelTooLow, "`status` shows the nodes' versions"},
    {Reason::kNotBootstrapped,
     "a new cluster cannot start until all of its nodes run and reach each other: use `restart` "
     "and `heal`"},
};

}  // namespace

std::string Advice(const protocol::Error& error, const std::string& recovery_hint) {
  for (const auto& [reason, advice] : kAdviceByReason) {
    if (error.reason == reason) return std::string(advice);
  }
  if (error.code == protocol::ErrorCode::kIndefinite && error.write_id) {
    const protocol::TaggedWriteName& write = *error.write_id;
    return FateCommand(write.writer, write.seq, write.tag) + " shows its outcome";
  }
  if (error.code != protocol::ErrorCode::kUnavailable) return "";
  if (error.retry_after_ms) return Concat("try again in ", *error.retry_after_ms, " ms");
  return recovery_hint.empty() ? "`status` shows which nodes run and which one leads"
                               : recovery_hint;
}

std::string FateCommand(uint64_t writer, uint64_t seq, uint64_t tag) {
  std::string command = Concat("`fate ", writer, " ", seq, " ");
  AppendHex(tag, 16, &command);
  return command + "`";
}

}  // namespace tidemark::cli
