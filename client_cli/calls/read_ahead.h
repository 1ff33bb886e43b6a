// Pipelines a script's reads. A prefetched reply is used only if it could also have been returned
// in sequential order. See docs/internals/sessions.md.
#ifndef TIDEMARK_CLIENT_CLI_CALLS_READ_AHEAD_H_
#define TIDEMARK_CLIENT_CLI_CALLS_READ_AHEAD_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/core.h"
#include "client/session_state.h"
#include "client_cli/calls/waiting_caller.h"
#include "client_cli/parse/line.h"

namespace tidemark::cli {

class ReadAhead {
 public:
  ReadAhead(WaitingCaller* caller, client::SessionState* session)
      : caller_(caller), session_(session) {}
  ~ReadAhead() { DiscardPrefetched(); }
  ReadAhead(const ReadAhead&) = delete;
  ReadAhead& operator=(const ReadAhead&) = delete;

  // Returns how many later reads may be sent along with the next one.
  size_t max_reads_ahead() const;
  // Sends consecutive reads of a script at once, and waits for the first. REQUIRES: TakeNextReply
  // has returned nullopt.
  client::AttemptsResult SendReads(std::vector<client::Call> reads);
  // Call this for each read in order. Returns its prefetched reply and advances the session, or
  // returns nullopt if the read must be sent now.
  std::optional<client::AttemptsResult> TakeNextReply();
  // Whether the next prefetched call has finished, so that TakeNextReply would not wait.
  bool is_next_reply_ready() const {
    return !prefetched_call_ids_.empty() && caller_->HasEnded(prefetched_call_ids_.front());
  }

  // Parses the next of the script's later lines, and keeps the result for TakeParsedLine.
  const ParsedLine& ParseAhead(const std::string& text, ClusterMode mode) {
    return lines_ahead_.emplace_back(text, ParseLine(text, mode)).parsed;
  }
  // Like ParseLine, but does not repeat the work of ParseAhead.
  ParsedLine TakeParsedLine(std::string_view text, ClusterMode mode);

 private:
  struct LineAhead {
    std::string text;
    ParsedLine parsed;
  };

  bool IsRecentEnough(const client::AttemptsResult& attempts) const;
  void RecordValueSize(const client::AttemptsResult& attempts);
  void DiscardPrefetched();

  WaitingCaller* const caller_;
  client::SessionState* const session_;
  // A scratch session for prefetched replies, which may be discarded and so must not advance the
  // real one.
  client::SessionState scratch_session_;
  std::deque<uint64_t> prefetched_call_ids_;
  std::deque<LineAhead> lines_ahead_;
  size_t window_size_ = 0;
  size_t max_value_bytes_ = 0;  // the largest value read since the last SendReads
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CALLS_READ_AHEAD_H_
