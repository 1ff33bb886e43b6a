#include "client_cli/backup/further_pieces.h"

#include <utility>

#include "protocol/request_codec.h"

namespace tidemark::cli {
namespace {

// Their answers have 8 MiB. A node reads only a few requests of a connection at a time, and no more
// while its answers are not sent, so the others cost it nothing.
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
  // The protocol does not promise that all pieces have the same size.
  if (!asked_.empty() && asked_.front().offset != request.offset) CancelAll();
  if (asked_.empty()) Ask(request);
  // The node drops the file when it has sent the last piece, so that one is not asked for ahead.
  // Otherwise the pieces that a broken connection has lost could not be fetched again.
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

// The call has no deadline: it may wait behind other pieces, or for the reader of a pipe.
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
