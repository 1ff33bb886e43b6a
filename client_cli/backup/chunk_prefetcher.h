// Downloads a backup's remaining chunks after the first, several at a time.
#ifndef TIDEMARK_CLIENT_CLI_BACKUP_CHUNK_PREFETCHER_H_
#define TIDEMARK_CLIENT_CLI_BACKUP_CHUNK_PREFETCHER_H_

#include <cstddef>
#include <cstdint>
#include <deque>

#include "client/attempts.h"
#include "client_cli/calls/request_window.h"
#include "client_cli/calls/waiting_caller.h"
#include "common/base/time.h"
#include "protocol/requests.h"

namespace tidemark::cli {

class ChunkPrefetcher {
 public:
  // `source_endpoint` is the endpoint that sent the first chunk, and the only one that has the
  // file. `timeout` applies to each chunk, counted from the previous one.
  ChunkPrefetcher(WaitingCaller* caller, size_t source_endpoint, uint64_t file_bytes,
                  uint64_t chunk_bytes, Duration timeout);
  ~ChunkPrefetcher() { CancelAll(); }
  ChunkPrefetcher(const ChunkPrefetcher&) = delete;
  ChunkPrefetcher& operator=(const ChunkPrefetcher&) = delete;

  // Returns the reply to `request`, and prefetches the following chunks.
  client::AttemptsResult Fetch(const protocol::BackupRequest& request);

 private:
  struct PendingChunk {
    uint64_t offset = 0;
    uint64_t call_id = 0;
    size_t in_flight_count = 0;  // requests in flight just after this one was sent
  };

  void RequestChunk(const protocol::BackupRequest& request);
  void CancelAll();

  WaitingCaller* const caller_;
  const size_t source_endpoint_;
  const uint64_t file_bytes_;
  const uint64_t chunk_bytes_;
  const Duration timeout_;
  RequestWindow window_;
  std::deque<PendingChunk> pending_chunks_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_BACKUP_CHUNK_PREFETCHER_H_
