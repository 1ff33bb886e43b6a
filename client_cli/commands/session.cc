#include "client_cli/commands/session.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "client/routing/routing.h"
#include "client_cli/output/render.h"
#include "client_cli/waiting_caller.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/base/time.h"

namespace tidemark::cli {
namespace {

void PrintSession(const Sender& sender, const client::SessionState& session, Printer* out,
                  std::string_view first = "", Printer::Members more = {}) {
  const std::optional<client::Seen> seen = session.seen();
  const uint64_t index = session.last_write_index();
  const std::string token = seen ? client::ToText(*seen) : "";
  if (out->format() == OutputFormat::kBare) return out->PrintLine(token);
  std::string text = Concat(first, RenderSession(seen, index), "\nlast_write_index ", index,
                            ", using ", sender.in_use());
  const client::Router::Reason reason = sender.IsRouted()
                                            ? sender.caller()->routing()->router().reason()
                                            : client::Router::Reason::kFirst;
  if (reason != client::Router::Reason::kFirst) {
    ConcatTo(&text, " (", WhyRouted(reason), ")");
    more.push_back(TextMember("reason", std::string(client::NameOf(reason))));
  }
  const std::string partition = sender.cluster().partition();
  if (!partition.empty()) ConcatTo(&text, ", partition ", partition);
  Printer::Members own = {TypeMember("session_ok"),
                          {"token", seen ? json::Json::String(token) : json::Json()},
                          {"last_write_index", json::Json::Number(index)},
                          TextMember("node", sender.in_use())};
  own.insert(own.end(), more.begin(), more.end());
  out->Print(text, std::move(own));
}

void TakeOverSession(const client::Seen& other, const Sender& sender, client::SessionState* session,
                     Printer* out) {
  const bool taken = session->TakeOver(other);
  PrintSession(sender, *session, out,
               taken ? ""
                     : "this session has already seen as much or more; use `session reset` first "
                       "to replace it\n",
               {{"taken", json::Json::Bool(taken)}});
}

void SetIndex(uint64_t index, const ShellOptions& options, const Sender& sender,
              client::SessionState* session, Printer* out) {
  if (options.has_session_file && index > 0) {
    const std::string text = Concat(
        "a session file keeps only tokens, so the next run may not know this index: give it to "
        "that run's read, as in `get KEY --last-write-index ",
        index, "`");
    if (options.one_command) return out->Fail("not_possible", text);
    out->Hint(Concat(out->Where(), "warning: ", text));
  }
  session->SetIndex(index);
  PrintSession(sender, *session, out);
}

}  // namespace

void RunShowSession(const Sender& sender, const client::SessionState& session, Printer* out) {
  PrintSession(sender, session, out);
}

void RunSetSession(const SetSession& command, const ShellOptions& options, const Sender& sender,
                   client::SessionState* session, Printer* out) {
  std::visit(
      Overloaded{[&](const client::Seen& other) { TakeOverSession(other, sender, session, out); },
                 [&](uint64_t index) { SetIndex(index, options, sender, session, out); }},
      command.to);
}

void RunResetSession(const Sender& sender, client::SessionState* session, Printer* out) {
  session->Reset();
  PrintSession(sender, *session, out);
}

void RunUse(const Use& use, const NodeFinder& finder, Sender* sender, Printer* out) {
  const std::optional<size_t> endpoint = finder.FindByNameOrRole(use.node);
  if (!endpoint) return;
  if (const std::string& node = sender->nodes()[*endpoint]; !sender->cluster().Runs(node)) {
    return out->Fail("not_running",
                     Concat(node, " is not running: `restart ", node, "` brings it back"));
  }
  sender->Use(*endpoint);
  WaitingCaller* const caller = sender->caller();
  // Pause briefly to notice connections that have closed since the last command.
  if (caller->is_remote()) caller->PauseUntil(caller->Now() + Duration::Millis(1));
  const auto is_unconnected = [&] {
    return caller->is_remote() && caller->ConnectedAt(*endpoint) == Time::Never();
  };
  // Send a request to test the connection. `use` succeeds either way, since the node may come back.
  const bool is_unreachable =
      is_unconnected() && finder.AskForViews({*endpoint}) && is_unconnected();
  out->Print(
      Concat("using ", sender->in_use(), is_unreachable ? ", which cannot be reached now" : ""),
      {TypeMember("use_ok"), TextMember("node", sender->in_use())});
}

}  // namespace tidemark::cli
