// Downloads a backup's remaining chunks after the first, several at a time.
#ifndef TIDEMARK_CLIENT_CLI_BACKUP_CHUNK_PREFETCHER_H_
#define TIDEMARK_CLIENT_CLI_BACKUP_CHUNK_PREFETCHER_H_

#include <cstddef>
#include <cstdint>
#include <deque>

#include "client/attempts.h"
#include "client_cli/request_window.h"
#include "client_cli/waiting_caller.h"
#include "common/base/time.h"
#include "protocol/requests.h"

namespace tidemark::cli {

class FurtherPieces {
 public:
  // `source` is the endpoint that sent the first chunk, and the only one that has the file.
  // `timeout` applies to each chunk, counted from the previous one.
  FurtherPieces(WaitingCaller* caller, size_t source, uint64_t file_bytes, uint64_t piece_bytes,
                Duration timeout);
  ~FurtherPieces() { CancelAll(); }
  FurtherPieces(const FurtherPieces&) = delete;
  FurtherPieces& operator=(const FurtherPieces&) = delete;

  // Returns the reply to `request`, and prefetches the following chunks.
  client::AttemptsResult Fetch(const protocol::BackupRequest& request);

 private:
  struct Asked {
    uint64_t offset = 0;
    uint64_t call = 0;
    size_t in_flight = 0;  // requests in flight just after this one was sent
  };

  void Ask(const protocol::BackupRequest& request);
  void CancelAll();

  WaitingCaller* const caller_;
  const size_t source_;
  const uint64_t file_bytes_;
  const uint64_t piece_bytes_;
  const Duration timeout_;
  Window window_;
  std::deque<Asked> asked_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_BACKUP_CHUNK_PREFETCHER_H_
