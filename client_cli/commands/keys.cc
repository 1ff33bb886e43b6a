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
#include "client_cli/shell/pages.h"
#include "common/base/concat.h"

namespace tidemark::cli {

void RunList(const ListKeys& list, const ShellOptions& options, const Sender& sender,
             client::SessionState* session, ReplyPrinter* replies) {
  Printer* const out = replies->out();
  constexpr uint64_t kPage = 10'000;
  const uint64_t limit = list.limit.value_or(UINT64_MAX);
  const bool bare = out->format() == OutputFormat::kBare;
  client::Scan scan = list.scan;
  scan.limit = std::min(kPage, limit);
  uint64_t count = 0;
  const auto print = [&](const ScanPage& page, client::Scan* next) {
    count += page.ok.page.items.size();
    next->limit = std::min(kPage, limit - std::min(count, limit));
    const bool continues = next->after && count < limit;
    std::string lines;
    if (out->format() == OutputFormat::kJson) {
      lines = page.body.Spaced();
    } else {
      for (const protocol::PageItem& item : page.ok.page.items)
        AddLine(RenderItem(item, bare), &lines);
    }
    if (out->format() == OutputFormat::kText && !continues) {
      const std::string sum = SoManyKeys(count) + (next->after ? ", and more follow" : "");
      AddLine(RenderServed(sum, page.context, page.ok.served), &lines);
    }
    if (!lines.empty()) out->PrintLine(lines);
    return continues && StdoutHasReader();
  };
  const bool listed = ForEachPage(scan, /*counts=*/false, print, sender, session, replies);
  if (!listed || count > 0 || !options.has_prompt) return;
  replies->HintAtSemicolon();
  if (list.scan.prefix.value_or("").find('*') != std::string::npos) {
    out->Hint(
        "* is no wildcard: `keys` lists all keys, and `keys user` those that begin with user");
  }
}

void RunCount(const CountKeys& command, const Sender& sender, client::SessionState* session,
              ReplyPrinter* replies) {
  uint64_t count = 0;
  std::optional<uint64_t> first_index;
  const auto add = [&](const ScanPage& part, client::Scan* next) {
    count += part.ok.page.count;
    const uint64_t index = part.ok.since.index;
    if (!first_index) first_index = index;
    if (next->after) return true;
    std::string text = Concat(count);
    if (replies->out()->format() == OutputFormat::kText) {
      text = RenderServed(text, part.context, part.ok.served);
      if (index != first_index)
        ConcatTo(&text, "; counted in parts from index ", *first_index, " on");
    }
    replies->out()->Print(text, {TypeMember("count_ok"),
                                 {"count", json::Json::Number(count)},
                                 {"first_index", json::Json::Number(*first_index)},
                                 {"index", json::Json::Number(index)}});
    return false;
  };
  ForEachPage(command.scan, /*counts=*/true, add, sender, session, replies);
}

void RunBatchRead(const client::BatchRead& request, const Sender& sender,
                  client::SessionState* session, ReplyPrinter* replies) {
  Printer* const out = replies->out();
  const uint64_t need = session->index();
  const client::AttemptsResult attempts =
      sender.Run(sender.PlannedRead(client::CallOf(request, session)));
  const auto* const ok = ReplyAs<protocol::ScanOk>(attempts);
  if (ok == nullptr) return replies->Report(attempts, need);
  replies->SaveSession();
  replies->NoteStaleness(attempts.reply->typed);
  const bool bare = out->format() == OutputFormat::kBare;
  std::string lines;
  uint64_t found = 0;
  for (const protocol::PageItem& item : ok->page.items) {
    const bool missing = item.value.empty();
    if (!missing) ++found;
    AddLine(missing ? Shown(item.key) + (bare ? "" : "   does not exist") : RenderItem(item, bare),
            &lines);
  }
  if (replies->fails_on_missing() && found < ok->page.items.size()) out->RaiseExitStatus(kFailed);
  if (out->format() == OutputFormat::kJson) return out->PrintLine(attempts.reply->body.Spaced());
  const RequestContext context = replies->HowAsked(attempts, need);
  if (!bare) AddLine(RenderServed(SoManyKeys(found), context, ok->served), &lines);
  out->PrintLine(lines);
}

void RunDeletePrefix(const DeleteKeys& command, const Sender& sender, client::SessionState* session,
                     ReplyPrinter* replies) {
  Printer* const out = replies->out();
  std::optional<size_t> answered;
  client::AttemptsResult last;
  const auto run = [&](client::Call call) {
    call = sender.Planned(std::move(call),
                          answered ? sender.EndpointsFrom(*answered) : sender.Endpoints(),
                          sender.timeout());
    // Once the deletion has begun, retry through elections.
    call.plan.repeat = answered.has_value();
    client::CallResult result = sender.caller()->Run(std::move(call));
    if (result.attempts.decided) answered = result.attempts.reply->endpoint;
    last = result.attempts;
    return result;
  };
  const client::DeletePrefixResult result = client::DeleteByPages(
      command.prefix,
      [&](const client::Scan& scan) {
        return client::ToScanResult(run(client::CallOf(scan, session)), sender.words());
      },
      [&](const client::WriteRequest& write) {
        return client::ToWriteResult(run(client::CallOf(write, session)), sender.words());
      });
  if (std::holds_alternative<client::Failure>(result)) return replies->Report(last);
  replies->SaveSession();
  out->NoteChange();
  if (const auto* part = std::get_if<client::PartlyDeleted>(&result)) {
    out->RaiseExitStatus(kUnknown);
    return out->ReportError("partly_deleted", part->text,
                            {{"count", json::Json::Number(part->count)}});
  }
  const uint64_t count = std::get<client::DeletePrefixOk>(result).count;
  out->Print(out->format() == OutputFormat::kBare ? Concat(count) : "deleted " + SoManyKeys(count),
             {TypeMember("delete_prefix_ok"), {"count", json::Json::Number(count)}});
}

}  // namespace tidemark::cli
