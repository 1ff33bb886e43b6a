// `write` and `get`. This is how a read at any node comes to see the session's last write:
//
// 1. The reply to a write has a `commit_index`, which is the write's place in the log.
// 2. Before the call ends, SessionState::UpdateFromReply (client/session_state.cc) keeps the
//    largest such index as the session's `last_write_index`. It also keeps the reply's session
//    token.
// 3. client::MakeCall (client/request_text.cc) copies `last_write_index` into the next `ryw_read`.
// 4. The node serves the read if it has applied that index. Otherwise it waits, or lets the leader
//    answer (node/server/reads/ryw_decision.cc).
//
// If a faulty node answers from an earlier index anyway, the client marks the answer as STALE,
// and the command fails.
#include "client_cli/commands/read_write.h"

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "client/core.h"
#include "client/request_text.h"
#include "common/base/concat.h"

namespace tidemark::cli {

// `write_sender` gives the write an id, retries it at other nodes if necessary, and prints its
// outcome.
void RunWrite(const client::WriteRequest& request, WriteSender* write_sender) {
  write_sender->Send(request);
}

void RunRead(const client::ReadRequest& request, client::SessionState* session,
             ReadSender* read_sender, ReplyPrinter* reply_printer) {
  if (const absl::Status validation_status = read_sender->Validate(request);
      !validation_status.ok()) {
    return reply_printer->out()->Fail("syntax", validation_status);
  }
  // Compute the read's minimum log index before sending, because the reply advances the session.
  const uint64_t min_index = client::MinIndexOf(request, *session);
  reply_printer->ReportResult(read_sender->Send(request, session), min_index);
}

// Asks for the outcome of a write. Nodes answer only if the request includes the write's tag, which
// is part of its id. So the command fails at once if the tag is unknown.
void RunFate(const Fate& fate, const Sender& sender, client::SessionState* session,
             ReplyPrinter* reply_printer) {
  std::optional<client::WriteId> write_id = sender.caller()->FindWriteId(fate.writer, fate.seq);
  if (fate.tag) write_id = client::WriteId{fate.writer, fate.seq, *fate.tag};
  if (!write_id) {
    return reply_printer->out()->Fail(
        "no_tag",
        Concat(
            "writer ", fate.writer,
            " is not this session's: use `fate WRITER SEQ TAG`, with the tag from the write_id"));
  }
  client::Call call = sender.WithReadPlan(client::MakeCall(client::Fate{*write_id}, session));
  reply_printer->ReportAdminChange(sender.RunAtMember(std::move(call)),
                                   "the question may still cancel the write: ask again");
}

}  // namespace tidemark::cli
