#include "client_cli/commands/limit.h"

#include "client/core.h"
#include "client_cli/output/printer.h"
#include "common/base/concat.h"

namespace tidemark::cli {

void RunLimit(const DataLimit& limit, const Sender& sender, ReplyPrinter* replies) {
  Printer* const out = replies->out();

  constexpr char kStatus[] = R"({"type": "status", "meta": true})";
  if (!limit.bytes) {
    const client::AttemptsResult asked = sender.Run(sender.CallFor(kStatus));
    const auto* const status = ReplyAs<protocol::StatusOk>(asked);
    if (status == nullptr || !status->data_bytes || status->applied_index)
      return replies->Report(asked);
    return out->Fail("behind", Concat(status->node.id,
                                      " has no data of the cluster yet, and does not know the "
                                      "limit: try again, or ask another node"));
  }
  const client::AttemptsResult set = sender.RunAtMember(
      sender.CallFor(Concat(R"({"type": "set_limit", "max_data_bytes": )", *limit.bytes, "}")));
  replies->ReportChange(set, "the limit may still be set");
  if (*limit.bytes == 0 || ReplyAs<protocol::SetLimitOk>(set) == nullptr) return;
  const client::AttemptsResult asked =
      sender.Run(sender.CallFor(kStatus, {set.reply->endpoint}, sender.timeout()));
  const auto* const status = ReplyAs<protocol::StatusOk>(asked);
  if (status == nullptr || status->data_bytes.value_or(0) <= *limit.bytes) return;
  out->Hint(Concat(out->Where(), "warning: the data already has ", *status->data_bytes,
                   " bytes, and the limit is ", *limit.bytes,
                   " bytes. Writes that add data fail until you delete keys or raise the limit, as "
                   "in `limit 2GiB`"));
}

}  // namespace tidemark::cli
