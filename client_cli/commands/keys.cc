#include "client_cli/commands/keys.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "client/core.h"
#include "client/prefix_deletion.h"
#include "client/request_text.h"
#include "client/results.h"
#include "client_cli/output/keys.h"
#include "client_cli/output/printer.h"
#include "client_cli/output/render.h"
#include "client_cli/session/pages.h"
#include "common/base/concat.h"

namespace tidemark::cli {

void RunListKeys(const ListKeys& command, const ShellOptions& options, const Sender& sender,
                 client::SessionState* session, ReplyPrinter* reply_printer) {
  Printer* const out = reply_printer->out();
  constexpr uint64_t kKeysPerPage = 10'000;
  const uint64_t limit = command.limit.value_or(UINT64_MAX);
  const bool is_bare = out->format() == OutputFormat::kBare;
  client::Scan scan = command.scan;
  scan.limit = std::min(kKeysPerPage, limit);
  uint64_t listed_count = 0;
  const auto print_page = [&](const ScanPage& page, client::Scan* next_scan) {
    listed_count += page.scan_ok.page.items.size();
    next_scan->limit = std::min(kKeysPerPage, limit - std::min(listed_count, limit));
    const bool has_more = next_scan->after && listed_count < limit;
    std::string lines;
    if (out->format() == OutputFormat::kJson) {
      lines = page.reply.ParseBody().ToMessageText();
    } else {
      for (const protocol::PageItem& item : page.scan_ok.page.items) {
        AppendLine(RenderItem(item, is_bare), &lines);
      }
    }
    if (out->format() == OutputFormat::kText && !has_more) {
      const std::string summary =
          FormatKeyCount(listed_count) + (next_scan->after ? ", and more follow" : "");
      AppendLine(RenderServed(summary, page.context, page.scan_ok.served), &lines);
    }
    if (!lines.empty()) out->PrintLine(lines);
    return has_more && IsStdoutWritable();
  };
  const bool was_listed =
      ForEachPage(scan, /*count_only=*/false, print_page, sender, session, reply_printer);
  if (!was_listed || listed_count > 0 || !options.has_prompt) return;
  reply_printer->WarnOfTrailingSemicolon();
  if (command.scan.prefix.value_or("").contains('*')) {
    out->PrintHint(
        "* is no wildcard: `keys` lists all keys, and `keys user` those that begin with user");
  }
}

void RunCountKeys(const CountKeys& command, const Sender& sender, client::SessionState* session,
                  ReplyPrinter* reply_printer) {
  uint64_t count = 0;
  std::optional<uint64_t> first_index;
  const auto count_page = [&](const ScanPage& page, client::Scan* next_scan) {
    count += page.scan_ok.page.count;
    const uint64_t index = page.scan_ok.since.index;
    if (!first_index) first_index = index;
    if (next_scan->after) return true;
    std::string text = Concat(count);
    if (reply_printer->out()->format() == OutputFormat::kText) {
      text = RenderServed(text, page.context, page.scan_ok.served);
      if (index != first_index) {
        ConcatTo(&text, "; counted in parts from index ", *first_index, " on");
      }
    }
    reply_printer->out()->PrintResult(text, {TypeField("count_ok"),
                                             {"count", json::Json::Number(count)},
                                             {"first_index", json::Json::Number(*first_index)},
                                             {"index", json::Json::Number(index)}});
    return false;
  };
  ForEachPage(command.scan, /*count_only=*/true, count_page, sender, session, reply_printer);
}

void RunBatchRead(const client::BatchRead& request, const Sender& sender,
                  client::SessionState* session, ReplyPrinter* reply_printer) {
  Printer* const out = reply_printer->out();
  const uint64_t min_index = session->min_index();
  const client::AttemptsResult attempts =
      sender.Run(sender.WithReadPlan(client::MakeCall(request, session)));
  const auto* const ok = ReplyAs<protocol::ScanOk>(attempts);
  if (ok == nullptr) return reply_printer->ReportResult(attempts, min_index);
  reply_printer->SaveSession();
  reply_printer->WarnIfStale(attempts.reply->decoded);
  const bool is_bare = out->format() == OutputFormat::kBare;
  std::string lines;
  uint64_t found_count = 0;
  for (const protocol::PageItem& item : ok->page.items) {
    const bool is_missing = item.value.empty();
    if (!is_missing) ++found_count;
    AppendLine(is_missing ? RenderJson(item.key) + (is_bare ? "" : "   does not exist")
                          : RenderItem(item, is_bare),
               &lines);
  }
  if (reply_printer->fails_on_missing() && found_count < ok->page.items.size()) {
    out->RaiseExitStatus(kFailed);
  }
  if (out->format() == OutputFormat::kJson) {
    return out->PrintLine(attempts.reply->ParseBody().ToMessageText());
  }
  const RequestContext context = reply_printer->MakeReadContext(attempts, min_index);
  if (!is_bare) AppendLine(RenderServed(FormatKeyCount(found_count), context, ok->served), &lines);
  out->PrintLine(lines);
}

void RunDeletePrefix(const DeleteByPrefix& command, const Sender& sender,
                     client::SessionState* session, ReplyPrinter* reply_printer) {
  Printer* const out = reply_printer->out();
  std::optional<size_t> last_endpoint;
  client::AttemptsResult last_attempts;
  const auto run_call = [&](client::Call call) {
    call = sender.WithPlan(
        std::move(call),
        last_endpoint ? sender.EndpointsStartingAt(*last_endpoint) : sender.EndpointsInOrder(),
        sender.timeout());
    // Once the deletion has begun, retry through elections.
    call.plan.should_retry = last_endpoint.has_value();
    client::CallResult result = sender.caller()->Run(std::move(call));
    if (result.attempts.has_final_reply) last_endpoint = result.attempts.reply->endpoint;
    last_attempts = result.attempts;
    return result;
  };
  const client::DeletePrefixResult result = client::DeleteByPages(
      command.prefix,
      [&](const client::Scan& scan) {
        return client::ToScanResult(run_call(client::MakeCall(scan, session)),
                                    sender.endpoint_names());
      },
      [&](const client::WriteRequest& write) {
        return client::ToWriteResult(run_call(client::MakeCall(write, session)),
                                     sender.endpoint_names());
      });
  if (std::holds_alternative<client::Failure>(result)) {
    return reply_printer->ReportResult(last_attempts);
  }
  reply_printer->SaveSession();
  out->MarkClusterChanged();
  if (const auto* partial = std::get_if<client::PartlyDeleted>(&result)) {
    out->RaiseExitStatus(kOutcomeUnknown);
    return out->ReportError("partly_deleted", partial->text,
                            {{"count", json::Json::Number(partial->count)}});
  }
  const uint64_t count = std::get<client::DeletePrefixOk>(result).count;
  out->PrintResult(
      out->format() == OutputFormat::kBare ? Concat(count) : "deleted " + FormatKeyCount(count),
      {TypeField("delete_prefix_ok"), {"count", json::Json::Number(count)}});
}

}  // namespace tidemark::cli
