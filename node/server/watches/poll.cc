#include "node/server/watches/poll.h"

#include <algorithm>
#include <iterator>

#include "node/server/reads/staleness.h"

namespace tidemark::server {

using protocol::LogIndex;

void WritesAfterPolls::OnWriteAnswered(uint64_t write_number, const protocol::ReplyBody& reply,
                                       const Token& session) {
  if (pending_writes_.empty() || pending_writes_.erase(write_number) == 0) return;
  answered_writes_.push_back(write_number);
  const auto index_of = [](const auto& ok) {
    if constexpr (requires { ok.commit_index; }) return ok.commit_index.value();
    return LogIndex{0};
  };
  const LogIndex index = std::visit(index_of, reply);
  const auto* const error = std::get_if<protocol::Error>(&reply);
  if (index == 0 && (error == nullptr || error->code != protocol::ErrorCode::kIndefinite)) return;
  const LogIndex previous_index = index == 0 ? 0 : index - 1;
  // Derive the token for the entry before the write. It has the same term, because no term begins
  // with a write.
  Token token = session && session->index == index ? session : std::nullopt;
  if (token) token->index = previous_index;
  // Long polls that arrived before this write must report it, so move their start to just before
  // the write. Go from the newest poll to the oldest. Stop at one that already starts early enough,
  // because older polls never start later.
  auto it = std::make_reverse_iterator(polls_.lower_bound(write_number));
  for (; it != polls_.rend() && it->second->index_before_writes_ > previous_index; ++it) {
    it->second->index_before_writes_ = previous_index;
    it->second->token_before_writes_ = token;
  }
}

void WritesAfterPolls::MarkAllIndeterminate() {
  while (!pending_writes_.empty()) {
    OnWriteAnswered(*pending_writes_.begin(), protocol::Error{protocol::ErrorCode::kIndefinite},
                    {});
  }
}

PollStart::PollStart(WritesAfterPolls* writes_after_polls, const StoreView* store, Index seen_index)
    : writes_after_polls_(*writes_after_polls),
      store_(*store),
      poll_entry_(writes_after_polls->polls_.emplace(writes_after_polls->last_write_number_, this)),
      seen_index_(seen_index),
      token_at_arrival_(store->session_token()) {}

// Returns an index that was committed before the poll arrived. The token saved at arrival counts
// only if still valid, because a read replica may have dropped its data since.
LogIndex PollStart::EarliestStartIndex() const {
  return std::max(seen_index_.value(),
                  IsTokenApplied(store_, token_at_arrival_) ? token_at_arrival_->index : 0);
}

LogIndex PollStart::StartBeforeWrites(LogIndex current_index) const {
  return std::min(current_index, std::max(index_before_writes_, EarliestStartIndex()));
}

bool PollStart::TryAcceptPage(const protocol::ChangePage& page, Time deadline) {
  if (has_first_page()) return false;
  first_page_start_ = page.changes.empty() ? page.since.index : page.changes.front().index - 1;
  first_page_end_ = page.since;
  last_write_number_ = writes_after_polls_.last_write_number_;
  wait_deadline_ = deadline;
  return first_page_start_ <= EarliestStartIndex() ||
         (first_page_start_ <= index_before_writes_ && !LastPendingWrite());
}

std::optional<uint64_t> PollStart::LastPendingWrite() const {
  const auto last_write = std::make_reverse_iterator(
      writes_after_polls_.pending_writes_.upper_bound(last_write_number_));
  if (last_write == writes_after_polls_.pending_writes_.rend() ||
      *last_write <= poll_entry_->first) {
    return std::nullopt;
  }
  return *last_write;
}

Token PollStart::StartPosition() const {
  const bool are_writes_answered = !LastPendingWrite();
  const LogIndex index = StartBeforeWrites(
      are_writes_answered ? first_page_start_ : std::min(first_page_start_, EarliestStartIndex()));
  for (const Token& token : {first_page_end_, token_before_writes_}) {
    if (token && token->index == index) return token;
  }
  if (const Token local_token = store_.session_token();
      local_token && index >= store_.keyspace().history().terms().front().first_index) {
    if (index <= local_token->index) return store_.keyspace().history().TokenAt(index);
    if (local_token->term == first_page_end_->term) {
      return {{first_page_end_->cluster, index, local_token->term, first_page_end_->stamp}};
    }
  }
  if (!are_writes_answered || index_before_writes_ < index) return std::nullopt;
  return first_page_end_->index <= index_before_writes_ ? first_page_end_ : token_before_writes_;
}

Poll::Poll(protocol::ClientRequest* request, WritesAfterPolls* writes_after_polls,
           const StoreView* store) {
  auto& [watch, last_write_index, max_wait, bounds] =
      std::get<protocol::ChangesRequest>(request->body);
  bounds.stale_if_error.reset();
  wait_deadline = store->now() + std::min(max_wait, kMaxWaitForChanges);
  original_since = watch.since;
  if (!watch.since && !watch.from_start) {
    start_tracker =
        std::make_unique<PollStart>(writes_after_polls, store, HighestSeenIndex(*request));
  }
}

std::optional<protocol::ChangePage> ReadLocalChanges(const protocol::Watch& watch,
                                                     const StoreView& store,
                                                     const ChangeHistory& history) {
  if (!store.has_keys()) return {};
  if (!IsTokenApplied(store, watch.since) || watch.since->index == store.applied_index().value()) {
    return {};
  }
  size_t work_bytes = 0;
  ReadAnswer answer = EvaluateQuery(&watch, store, {&history, watch.since->index}, &work_bytes);
  if (answer.changes) answer.changes->complete = false;
  return std::move(answer.changes);
}

}  // namespace tidemark::server
