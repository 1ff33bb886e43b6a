#include "client_cli/shell/read_ahead.h"

#include <algorithm>
#include <utility>

#include "client/reply.h"
#include "client/token.h"
#include "common/base/assert.h"

namespace tidemark::cli {
namespace {

constexpr size_t kMaxReadsAhead = 255;
// Limits the total size of prefetched values, as estimated from recently read ones.
constexpr size_t kMaxBytesAhead = size_t{1} << 20;

bool HasRead(const client::AttemptsResult& attempts) {
  return attempts.decided && client::HasSeenTheState(attempts.reply->typed);
}

}  // namespace

size_t ReadAhead::room() const {
  // Prefetch only if the session has exactly one token, to which the replies can be compared.
  const std::optional<client::Seen> seen = session_->seen();
  if (!seen || seen->tokens.size() > 1) return 0;
  return std::min(room_, kMaxBytesAhead / std::max<size_t>(longest_value_, 1));
}

client::AttemptsResult ReadAhead::Run(std::vector<client::Call> reads) {
  TM_ASSERT(calls_.empty());
  stand_in_.Reset();
  if (const std::optional<client::Seen> seen = session_->seen()) stand_in_.TakeOver(*seen);
  for (size_t i = 1; i < reads.size(); ++i) reads[i].session = &stand_in_;
  const std::vector<uint64_t> calls = caller_->StartAll(std::move(reads));
  calls_.assign(calls.begin() + 1, calls.end());
  client::AttemptsResult attempts = caller_->Await(calls.front()).attempts;
  longest_value_ = 0;
  Measure(attempts);
  room_ = std::min(kMaxReadsAhead, 2 * room_ + 1);
  if (!HasRead(attempts)) Forget();
  return attempts;
}

std::optional<client::AttemptsResult> ReadAhead::TakeNext() {
  if (calls_.empty()) return std::nullopt;
  client::AttemptsResult attempts = caller_->Await(calls_.front()).attempts;
  calls_.pop_front();
  if (!MayFollow(attempts)) {
    Forget();
    return std::nullopt;
  }
  session_->Observe(attempts.reply->typed, std::nullopt);
  Measure(attempts);
  return attempts;
}

// Whether the prefetched reply is at least as recent as all that the session has seen. Returns
// false if their terms differ, because their indexes are then not comparable.
bool ReadAhead::MayFollow(const client::AttemptsResult& attempts) const {
  if (!HasRead(attempts)) return false;
  const std::optional<client::Token>& shown = attempts.reply->typed.session;
  const std::optional<client::Seen> seen = session_->seen();
  return shown && seen && seen->tokens.size() == 1 &&
         client::AreOfOneTerm(*shown, seen->tokens.front()) && shown->index >= seen->index;
}

void ReadAhead::Measure(const client::AttemptsResult& attempts) {
  if (const auto* const ok = ReplyAs<protocol::RywReadOk>(attempts)) {
    longest_value_ = std::max(longest_value_, ok->value.size());
  }
  if (const auto* const ok = ReplyAs<protocol::ReadOk>(attempts)) {
    longest_value_ = std::max(longest_value_, ok->value.size());
  }
}

void ReadAhead::Forget() {
  for (const uint64_t call : std::exchange(calls_, {})) {
    caller_->Cancel(call);
    caller_->Await(call);
  }
  room_ = 0;
}

}  // namespace tidemark::cli
