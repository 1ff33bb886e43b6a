// The receiving side of a backup download: tracks which chunk to request next, and verifies the
// chunks.
#ifndef TIDEMARK_PROTOCOL_BACKUP_DOWNLOAD_H_
#define TIDEMARK_PROTOCOL_BACKUP_DOWNLOAD_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "protocol/requests.h"

namespace tidemark::protocol {

class BackupDownload {
 public:
  BackupDownload();
  ~BackupDownload();

  // Returns the request for the next chunk. Send all requests to the same node. REQUIRES:
  // !is_complete().
  const BackupRequest& next_request() const { return next_request_; }
  // Consumes the reply to next_request(), and returns the next bytes of the file. The last chunk is
  // returned only if the whole file matches its checksum. Errors: DataLoss.
  absl::StatusOr<std::string> AcceptChunk(const BackupOk& chunk);
  bool is_complete() const { return is_complete_; }

 private:
  struct Checksum;

  BackupRequest next_request_;
  const std::unique_ptr<Checksum> checksum_;
  bool is_complete_ = false;
};

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_BACKUP_DOWNLOAD_H_
