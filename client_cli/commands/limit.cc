#include "client_cli/commands/limit.h"

#include "client/core.h"
#include "client_cli/output/printer.h"
#include "common/base/concat.h"

namespace tidemark::cli {

void RunLimit(const ShowOrSetLimit& limit, const Sender& sender, ReplyPrinter* reply_printer) {
  Printer* const out = reply_printer->out();

  constexpr char kStatusRequest[] = R"({"type": "status", "meta": true})";
  if (!limit.bytes) {
    const client::AttemptsResult status_attempts =
        sender.Run(sender.MakePlannedCall(kStatusRequest));
    const auto* const status = ReplyAs<protocol::StatusOk>(status_attempts);
    if (status == nullptr || !status->data_bytes || status->applied_index) {
      return reply_printer->ReportResult(status_attempts);
    }
    return out->Fail("behind", Concat(status->node.id,
                                      " has no data of the cluster yet, and does not know the "
                                      "limit: try again, or ask another node"));
  }
  const client::AttemptsResult set_attempts = sender.RunAtMember(sender.MakePlannedCall(
      Concat(R"({"type": "set_limit", "max_data_bytes": )", *limit.bytes, "}")));
  reply_printer->ReportAdminChange(set_attempts, "the limit may still be set");
  if (*limit.bytes == 0 || ReplyAs<protocol::SetLimitOk>(set_attempts) == nullptr) return;
  const client::AttemptsResult status_attempts = sender.Run(
      sender.MakePlannedCall(kStatusRequest, {set_attempts.reply->endpoint}, sender.timeout()));
  const auto* const status = ReplyAs<protocol::StatusOk>(status_attempts);
  if (status == nullptr || status->data_bytes.value_or(0) <= *limit.bytes) return;
  out->PrintHint(
      Concat(out->LinePrefix(), "warning: the data already has ", *status->data_bytes,
             " bytes, and the limit is ", *limit.bytes,
             " bytes. Writes that add data fail until you delete keys or raise the limit, as "
             "in `limit 2GiB`"));
}

}  // namespace tidemark::cli
