// The receiver's side of a backup: which piece to ask for, and whether the pieces are its file.
#ifndef TIDEMARK_PROTOCOL_BACKUP_PIECES_H_
#define TIDEMARK_PROTOCOL_BACKUP_PIECES_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "protocol/requests.h"

namespace tidemark::protocol {

class BackupPieces {
 public:
  BackupPieces();
  ~BackupPieces();

  // All requests must go to one node. REQUIRES: not complete().
  const BackupRequest& request() const { return request_; }
  // Takes the reply to request(), and returns the next bytes of the file. The last ones are
  // returned only if the whole file has its checksum. Errors: DataLoss.
  absl::StatusOr<std::string> Take(const BackupOk& piece);
  bool complete() const { return complete_; }

 private:
  struct Checksum;

  BackupRequest request_;
  const std::unique_ptr<Checksum> checksum_;
  bool complete_ = false;
};

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_BACKUP_PIECES_H_
