#include "client_cli/calls/read_ahead.h"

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

bool WasReadServed(const client::AttemptsResult& attempts) {
  return attempts.has_final_reply && client::WasEvaluated(attempts.reply->decoded);
}

}  // namespace

size_t ReadAhead::max_reads_ahead() const {
  // Prefetch only if the session has exactly one token, to which the replies can be compared.
  const std::optional<client::SessionPosition> position = session_->position();
  if (!position || position->tokens.size() > 1) return 0;
  return std::min(window_size_, kMaxBytesAhead / std::max<size_t>(max_value_bytes_, 1));
}

client::AttemptsResult ReadAhead::SendReads(std::vector<client::Call> reads) {
  TM_ASSERT(prefetched_call_ids_.empty());
  scratch_session_.Reset();
  if (const std::optional<client::SessionPosition> position = session_->position()) {
    scratch_session_.ContinueFrom(*position);
  }
  for (size_t i = 1; i < reads.size(); ++i) reads[i].session = &scratch_session_;
  const std::vector<uint64_t> call_ids = caller_->StartAll(std::move(reads));
  prefetched_call_ids_.assign(call_ids.begin() + 1, call_ids.end());
  client::AttemptsResult attempts = caller_->Await(call_ids.front()).attempts;
  max_value_bytes_ = 0;
  RecordValueSize(attempts);
  window_size_ = std::min(kMaxReadsAhead, 2 * window_size_ + 1);
  if (!WasReadServed(attempts)) DiscardPrefetched();
  return attempts;
}

std::optional<client::AttemptsResult> ReadAhead::TakeNextReply() {
  if (prefetched_call_ids_.empty()) return std::nullopt;
  client::AttemptsResult attempts = caller_->Await(prefetched_call_ids_.front()).attempts;
  prefetched_call_ids_.pop_front();
  if (!IsRecentEnough(attempts)) {
    DiscardPrefetched();
    return std::nullopt;
  }
  session_->UpdateFromReply(attempts.reply->decoded, std::nullopt);
  RecordValueSize(attempts);
  return attempts;
}

ParsedLine ReadAhead::TakeParsedLine(std::string_view text, ClusterMode mode) {
  if (lines_ahead_.empty() || lines_ahead_.front().text != text) {
    lines_ahead_.clear();
    return ParseLine(text, mode);
  }
  ParsedLine parsed = std::move(lines_ahead_.front().parsed);
  lines_ahead_.pop_front();
  return parsed;
}

// Whether the prefetched reply is at least as recent as all that the session has seen. Returns
// false if their terms differ, because their indexes are then not comparable.
bool ReadAhead::IsRecentEnough(const client::AttemptsResult& attempts) const {
  if (!WasReadServed(attempts)) return false;
  const std::optional<client::Token>& reply_token = attempts.reply->decoded.session;
  const std::optional<client::SessionPosition> position = session_->position();
  return reply_token && position && position->tokens.size() == 1 &&
         client::AreFromSameTerm(*reply_token, position->tokens.front()) &&
         reply_token->index >= position->index;
}

void ReadAhead::RecordValueSize(const client::AttemptsResult& attempts) {
  if (const auto* const ok = ReplyAs<protocol::RywReadOk>(attempts)) {
    max_value_bytes_ = std::max(max_value_bytes_, ok->value.size());
  }
  if (const auto* const ok = ReplyAs<protocol::ReadOk>(attempts)) {
    max_value_bytes_ = std::max(max_value_bytes_, ok->value.size());
  }
}

void ReadAhead::DiscardPrefetched() {
  for (const uint64_t call_id : std::exchange(prefetched_call_ids_, {})) {
    caller_->Cancel(call_id);
    caller_->Await(call_id);
  }
  lines_ahead_.clear();
  window_size_ = 0;
}

}  // namespace tidemark::cli
