#include "client_cli/backup/chunk_prefetcher.h"

#include <utility>

#include "protocol/request_codec.h"

namespace tidemark::cli {
namespace {

// The most backup chunks requested at once (8 MiB of replies). Queued requests cost a node nothing,
// because it reads only a few at a time, and pauses until its replies are sent.
constexpr size_t kMaxPiecesInFlight = 32;

}  // namespace

FurtherPieces::FurtherPieces(WaitingCaller* caller, size_t source, uint64_t file_bytes,
                             uint64_t piece_bytes, Duration timeout)
    : caller_(caller),
      source_(source),
      file_bytes_(file_bytes),
      piece_bytes_(piece_bytes),
      timeout_(timeout),
      window_(kMaxPiecesInFlight, timeout) {}

client::AttemptsResult FurtherPieces::Fetch(const protocol::BackupRequest& request) {
  // Discard the prefetched chunks if their offset is wrong: chunk sizes may vary.
  if (!asked_.empty() && asked_.front().offset != request.offset) CancelAll();
  if (asked_.empty()) Ask(request);
  // Do not prefetch the last chunk. The node drops the backup file after sending that chunk, so
  // earlier chunks lost on a broken connection could not be fetched again.
  while (asked_.size() < window_.size() && asked_.back().offset + 2 * piece_bytes_ < file_bytes_) {
    Ask({request.checksum, asked_.back().offset + piece_bytes_});
  }
  const Asked oldest = asked_.front();
  asked_.pop_front();
  const Time deadline = caller_->Now() + timeout_;
  client::AttemptsResult attempts =
      caller_->AwaitUntil(oldest.call, [deadline] { return deadline; }).attempts;
  window_.OnAnswer(attempts.took, oldest.in_flight);
  return attempts;
}

// Requests a chunk. The call has no deadline, since it may wait behind other chunks, or while the
// backup is written to a slow pipe.
void FurtherPieces::Ask(const protocol::BackupRequest& request) {
  client::Call call{.body = protocol::RequestText(request),
                    .plan = {.endpoints = {source_},
                             .deadline = Time::Never(),
                             .attempt_timeout = timeout_,
                             .repeat = true}};
  asked_.push_back({request.offset, caller_->Start(std::move(call)), asked_.size() + 1});
}

void FurtherPieces::CancelAll() {
  for (const Asked& asked : std::exchange(asked_, {})) {
    caller_->Cancel(asked.call);
    caller_->Await(asked.call);
  }
}

}  // namespace tidemark::cli
