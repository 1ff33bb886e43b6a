#include "node/server/watches/poll.h"

#include <algorithm>
#include <iterator>

#include "node/server/reads/staleness.h"

namespace tidemark::server {

using protocol::LogIndex;

void LaterWrites::Answered(uint64_t write, const protocol::ReplyBody& reply, const Token& session) {
  if (open_.empty() || open_.erase(write) == 0) return;
  answered_.push_back(write);
  const auto index_of = [](const auto& ok) {
    if constexpr (requires { ok.commit_index; }) return ok.commit_index.value();
    return LogIndex{0};
  };
  const LogIndex index = std::visit(index_of, reply);
  const auto* const error = std::get_if<protocol::Error>(&reply);
  if (index == 0 && (error == nullptr || error->code != protocol::ErrorCode::kIndefinite)) return;
  const LogIndex before = index == 0 ? 0 : index - 1;
  // Derive the token for the entry before the write. It has the same term, because no term begins
  // with a write.
  Token token = session && session->index == index ? session : std::nullopt;
  if (token) token->index = before;
  // Long polls that arrived before this write must report it, so move their start to just before
  // the write. Go from the newest poll to the oldest. Stop at one that already starts early enough,
  // because older polls never start later.
  auto at = std::make_reverse_iterator(polls_.lower_bound(write));
  for (; at != polls_.rend() && at->second->before_writes_ > before; ++at) {
    at->second->before_writes_ = before;
    at->second->token_before_writes_ = token;
  }
}

void LaterWrites::LoseTrack() {
  while (!open_.empty())
    Answered(*open_.begin(), protocol::Error{protocol::ErrorCode::kIndefinite}, {});
}

PollStart::PollStart(LaterWrites* writes, const StoreView* state, Index seen)
    : writes_(*writes),
      state_(*state),
      place_(writes->polls_.emplace(writes->last_, this)),
      seen_(seen),
      at_arrival_(state->session()) {}

// Returns an index that was committed before the poll arrived. The token saved at arrival counts
// only if still valid, because a read replica may have dropped its data since.
LogIndex PollStart::Earliest() const {
  return std::max(seen_.value(), HasApplied(state_, at_arrival_) ? at_arrival_->index : 0);
}

LogIndex PollStart::BeforeWrites(LogIndex present) const {
  return std::min(present, std::max(before_writes_, Earliest()));
}

bool PollStart::Accepts(const protocol::ChangePage& page, Time until) {
  if (has_present()) return false;
  present_ = page.changes.empty() ? page.since.index : page.changes.front().index - 1;
  page_end_ = page.since;
  last_write_ = writes_.last_;
  until_ = until;
  return present_ <= Earliest() || (present_ <= before_writes_ && !LastOpenWrite());
}

std::optional<uint64_t> PollStart::LastOpenWrite() const {
  const auto last = std::make_reverse_iterator(writes_.open_.upper_bound(last_write_));
  if (last == writes_.open_.rend() || *last <= place_->first) return std::nullopt;
  return *last;
}

Token PollStart::Position() const {
  const bool knows_writes = !LastOpenWrite();
  const LogIndex index = BeforeWrites(knows_writes ? present_ : std::min(present_, Earliest()));
  for (const Token& token : {page_end_, token_before_writes_}) {
    if (token && token->index == index) return token;
  }
  if (const Token own = state_.session();
      own && index >= state_.keyspace().history().terms().front().first) {
    if (index <= own->index) return state_.keyspace().history().At(index);
    if (own->term == page_end_->term)
      return {{page_end_->cluster, index, own->term, page_end_->stamp}};
  }
  if (!knows_writes || before_writes_ < index) return std::nullopt;
  return page_end_->index <= before_writes_ ? page_end_ : token_before_writes_;
}

Poll::Poll(protocol::ClientRequest* request, LaterWrites* writes, const StoreView* state) {
  auto& [watch, last_write_index, max_wait, bounds] =
      std::get<protocol::ChangesRequest>(request->body);
  bounds.stale_if_error.reset();
  wait_for_change_ends = state->now() + std::min(max_wait, kMaxWaitForChanges);
  clients_since = watch.since;
  if (!watch.since && !watch.from_start)
    start = std::make_unique<PollStart>(writes, state, SeenBy(*request));
}

std::optional<protocol::ChangePage> KnownChanges(const protocol::Watch& watch,
                                                 const StoreView& state,
                                                 const ChangeHistory& history) {
  if (!state.has_keys()) return {};
  if (!HasApplied(state, watch.since) || watch.since->index == state.applied().value()) return {};
  size_t work = 0;
  ReadServed found = Evaluate(&watch, state, {&history, watch.since->index}, &work);
  if (found.changes) found.changes->complete = false;
  return std::move(found.changes);
}

}  // namespace tidemark::server
