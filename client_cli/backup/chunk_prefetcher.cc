#include "client_cli/backup/chunk_prefetcher.h"

#include <utility>

#include "protocol/request_codec.h"

namespace tidemark::cli {
namespace {

// The most backup chunks requested at once (8 MiB of replies). Queued requests cost a node nothing,
// because it reads only a few at a time, and pauses until its replies are sent.
constexpr size_t kMaxChunksInFlight = 32;

}  // namespace

ChunkPrefetcher::ChunkPrefetcher(WaitingCaller* caller, size_t source_endpoint, uint64_t file_bytes,
                                 uint64_t chunk_bytes, Duration timeout)
    : caller_(caller),
      source_endpoint_(source_endpoint),
      file_bytes_(file_bytes),
      chunk_bytes_(chunk_bytes),
      timeout_(timeout),
      window_(kMaxChunksInFlight, timeout) {}

client::AttemptsResult ChunkPrefetcher::Fetch(const protocol::BackupRequest& request) {
  // Discard the prefetched chunks if their offset is wrong: chunk sizes may vary.
  if (!pending_chunks_.empty() && pending_chunks_.front().offset != request.offset) CancelAll();
  if (pending_chunks_.empty()) RequestChunk(request);
  // Do not prefetch the last chunk. The node drops the backup file after sending that chunk, so
  // earlier chunks lost on a broken connection could not be fetched again.
  while (pending_chunks_.size() < window_.size() &&
         pending_chunks_.back().offset + 2 * chunk_bytes_ < file_bytes_) {
    RequestChunk({request.checksum, pending_chunks_.back().offset + chunk_bytes_});
  }
  const PendingChunk oldest = pending_chunks_.front();
  pending_chunks_.pop_front();
  const Time deadline = caller_->Now() + timeout_;
  client::AttemptsResult attempts =
      caller_->AwaitUntil(oldest.call_id, [deadline] { return deadline; }).attempts;
  window_.OnReply(attempts.duration, oldest.in_flight_count);
  return attempts;
}

// Requests a chunk. The call has no deadline, since it may wait behind other chunks, or while the
// backup is written to a slow pipe.
void ChunkPrefetcher::RequestChunk(const protocol::BackupRequest& request) {
  client::Call call{.body = protocol::FormatRequestBody(request),
                    .plan = {.endpoints = {source_endpoint_},
                             .deadline = Time::Never(),
                             .attempt_timeout = timeout_,
                             .should_retry = true}};
  pending_chunks_.push_back(
      {request.offset, caller_->Start(std::move(call)), pending_chunks_.size() + 1});
}

void ChunkPrefetcher::CancelAll() {
  for (const PendingChunk& pending : std::exchange(pending_chunks_, {})) {
    caller_->Cancel(pending.call_id);
    caller_->Await(pending.call_id);
  }
}

}  // namespace tidemark::cli
