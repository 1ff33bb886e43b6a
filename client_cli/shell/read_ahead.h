// Pipelines a script's reads. A prefetched reply is used only if it could also have been returned
// in sequential order. See docs/internals/sessions.md.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_READ_AHEAD_H_
#define TIDEMARK_CLIENT_CLI_SHELL_READ_AHEAD_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "client/core.h"
#include "client/session_state.h"
#include "client_cli/waiting_caller.h"

namespace tidemark::cli {

class ReadAhead {
 public:
  ReadAhead(WaitingCaller* caller, client::SessionState* session)
      : caller_(caller), session_(session) {}
  ~ReadAhead() { Forget(); }
  ReadAhead(const ReadAhead&) = delete;
  ReadAhead& operator=(const ReadAhead&) = delete;

  // Returns how many later reads may be sent along with the next one.
  size_t room() const;
  // Sends consecutive reads of a script at once, and waits for the first. REQUIRES: TakeNext has
  // returned nullopt.
  client::AttemptsResult Run(std::vector<client::Call> reads);
  // Call this for each read in order. Returns its prefetched reply and advances the session, or
  // returns nullopt if the read must be sent now.
  std::optional<client::AttemptsResult> TakeNext();
  // Whether the next prefetched call has finished, so that TakeNext would not wait.
  bool has_next() const { return !calls_.empty() && caller_->HasEnded(calls_.front()); }

 private:
  bool MayFollow(const client::AttemptsResult& attempts) const;
  void Measure(const client::AttemptsResult& attempts);
  void Forget();

  WaitingCaller* const caller_;
  client::SessionState* const session_;
  // A scratch session for prefetched replies, which may be discarded and so must not advance the
  // real one.
  client::SessionState stand_in_;
  std::deque<uint64_t> calls_;
  size_t room_ = 0;
  size_t longest_value_ = 0;  // the largest value read since the last Run, in bytes
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_READ_AHEAD_H_
