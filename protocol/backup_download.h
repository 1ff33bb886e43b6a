// The receiving side of a backup download: tracks which chunk to request next, and verifies the
// chunks.
#ifndef TIDEMARK_PROTOCOL_BACKUP_DOWNLOAD_H_
#define TIDEMARK_PROTOCOL_BACKUP_DOWNLOAD_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "protocol/requests.h"

namespace tidemark::protocol {

class BackupPieces {
 public:
  BackupPieces();
  ~BackupPieces();

  // Returns the request for the next chunk. Send all requests to the same node. REQUIRES:
  // !complete().
  const BackupRequest& request() const { return request_; }
  // Consumes the reply to request(), and returns the next bytes of the file. The last chunk is
  // returned only if the whole file matches its checksum. Errors: DataLoss.
  absl::StatusOr<std::string> Take(const BackupOk& piece);
  bool complete() const { return complete_; }

 private:
  struct Checksum;

  BackupRequest request_;
  const std::unique_ptr<Checksum> checksum_;
  bool complete_ = false;
};

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_BACKUP_DOWNLOAD_H_
