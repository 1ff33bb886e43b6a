// Sends the reads of a script before it is their turn. An answer counts only if the read could have
// got it after those before it. docs/internals/sessions.md has the schedules.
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

  // How many later reads may go with the next one.
  size_t room() const;
  // Sends reads that follow each other in a script, with no other command between them, and waits
  // for the first. REQUIRES: TakeNext has returned nullopt.
  client::AttemptsResult Run(std::vector<client::Call> reads);
  // To be called for each read when it is its turn. Returns its answer, which the session has taken
  // in; nullopt if the read is to be sent now.
  std::optional<client::AttemptsResult> TakeNext();
  // Whether TakeNext has an answer to look at without waiting.
  bool has_next() const { return !calls_.empty() && caller_->HasEnded(calls_.front()); }

 private:
  bool MayFollow(const client::AttemptsResult& attempts) const;
  void Measure(const client::AttemptsResult& attempts);
  void Forget();

  WaitingCaller* const caller_;
  client::SessionState* const session_;
  // Takes in the answers as they come. The real session must not, because they may be dropped.
  client::SessionState stand_in_;
  std::deque<uint64_t> calls_;
  size_t room_ = 0;
  size_t longest_value_ = 0;  // since the last Run
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_READ_AHEAD_H_
