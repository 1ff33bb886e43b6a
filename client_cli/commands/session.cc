#include "client_cli/commands/session.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "client/routing/routing.h"
#include "client_cli/calls/waiting_caller.h"
#include "client_cli/output/render.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/base/time.h"

namespace tidemark::cli {
namespace {

void PrintSession(const Sender& sender, const client::SessionState& session, Printer* out,
                  std::string_view preface = "", Printer::JsonFields extra_fields = {}) {
  const std::optional<client::SessionPosition> position = session.position();
  const uint64_t index = session.last_write_index();
  const std::string token = position ? client::ToText(*position) : "";
  if (out->format() == OutputFormat::kBare) return out->PrintLine(token);
  std::string text = Concat(preface, RenderSession(position, index), "\nlast_write_index ", index,
                            ", using ", sender.current_node_name());
  const client::Router::SwitchReason reason =
      sender.IsRouted() ? sender.caller()->routing()->router().switch_reason()
                        : client::Router::SwitchReason::kFirst;
  if (reason != client::Router::SwitchReason::kFirst) {
    ConcatTo(&text, " (", DescribeSwitchReason(reason), ")");
    extra_fields.push_back(TextField("reason", std::string(client::NameOf(reason))));
  }
  const std::string partition = sender.cluster().DescribePartition();
  if (!partition.empty()) ConcatTo(&text, ", partition ", partition);
  Printer::JsonFields fields = {TypeField("session_ok"),
                                {"token", position ? json::Json::String(token) : json::Json()},
                                {"last_write_index", json::Json::Number(index)},
                                TextField("node", sender.current_node_name())};
  fields.append_range(extra_fields);
  out->PrintResult(text, std::move(fields));
}

void ContinueFromToken(const client::SessionPosition& new_position, const Sender& sender,
                       client::SessionState* session, Printer* out) {
  const bool has_advanced = session->ContinueFrom(new_position);
  PrintSession(sender, *session, out,
               has_advanced
                   ? ""
                   : "this session has already seen as much or more; use `session reset` first "
                     "to replace it\n",
               {{"taken", json::Json::Bool(has_advanced)}});
}

void ResetSessionToIndex(uint64_t index, const ShellOptions& options, const Sender& sender,
                         client::SessionState* session, Printer* out) {
  if (options.has_session_file && index > 0) {
    const std::string text = Concat(
        "a session file keeps only tokens, so the next run may not know this index: give it to "
        "that run's read, as in `get KEY --last-write-index ",
        index, "`");
    if (options.is_single_command) return out->Fail("not_possible", text);
    out->PrintHint(Concat(out->LinePrefix(), "warning: ", text));
  }
  session->ResetToIndex(index);
  PrintSession(sender, *session, out);
}

}  // namespace

void RunShowSession(const Sender& sender, const client::SessionState& session, Printer* out) {
  PrintSession(sender, session, out);
}

void RunSetSession(const SetSession& command, const ShellOptions& options, const Sender& sender,
                   client::SessionState* session, Printer* out) {
  std::visit(Overloaded{[&](const client::SessionPosition& new_position) {
                          ContinueFromToken(new_position, sender, session, out);
                        },
                        [&](uint64_t index) {
                          ResetSessionToIndex(index, options, sender, session, out);
                        }},
             command.token_or_index);
}

void RunResetSession(const Sender& sender, client::SessionState* session, Printer* out) {
  session->Reset();
  PrintSession(sender, *session, out);
}

void RunUseNode(const UseNode& use, const NodeFinder& finder, Sender* sender, Printer* out) {
  const std::optional<size_t> endpoint = finder.FindByNameOrRole(use.node);
  if (!endpoint) return;
  if (const std::string& node = sender->node_names()[*endpoint];
      !sender->cluster().IsRunning(node)) {
    return out->Fail("not_running",
                     Concat(node, " is not running: `restart ", node, "` brings it back"));
  }
  sender->UseEndpoint(*endpoint);
  WaitingCaller* const caller = sender->caller();
  // Pause briefly to notice connections that have closed since the last command.
  if (caller->is_remote()) caller->PauseUntil(caller->Now() + Duration::Millis(1));
  const auto is_unconnected = [&] {
    return caller->is_remote() && caller->ConnectedAt(*endpoint) == Time::Never();
  };
  // Send a request to test the connection. `use` succeeds either way, since the node may come back.
  const bool is_unreachable =
      is_unconnected() && finder.FetchMemberViews({*endpoint}) && is_unconnected();
  out->PrintResult(Concat("using ", sender->current_node_name(),
                          is_unreachable ? ", which cannot be reached now" : ""),
                   {TypeField("use_ok"), TextField("node", sender->current_node_name())});
}

}  // namespace tidemark::cli
