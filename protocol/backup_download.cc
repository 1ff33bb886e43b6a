#include "protocol/backup_download.h"

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "common/base/assert.h"
#include "xxhash.h"

namespace tidemark::protocol {

struct BackupPieces::Checksum {
  std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state{XXH3_createState(),
                                                                 XXH3_freeState};
};

BackupPieces::BackupPieces() : checksum_(std::make_unique<Checksum>()) {
  TM_ASSERT(checksum_->state != nullptr);
  XXH3_64bits_reset(checksum_->state.get());
}

BackupPieces::~BackupPieces() = default;

absl::StatusOr<std::string> BackupPieces::Take(const BackupOk& piece) {
  TM_ASSERT(!complete_);
  std::string bytes;
  const bool is_next = request_.checksum.value_or(piece.checksum) == piece.checksum &&
                       piece.offset == request_.offset &&
                       absl::Base64Unescape(piece.data, &bytes) && !bytes.empty() &&
                       piece.offset + bytes.size() <= piece.bytes;
  if (!is_next) return absl::DataLossError("the node has sent what is no next piece of the backup");
  XXH3_64bits_update(checksum_->state.get(), bytes.data(), bytes.size());
  request_ = {piece.checksum, piece.offset + bytes.size()};
  if (request_.offset < piece.bytes) return bytes;
  if (XXH3_64bits_digest(checksum_->state.get()) != piece.checksum) {
    return absl::DataLossError(
        "the backup does not match its checksum: the node's snapshot may be damaged. Use another "
        "node, and check the directory of this one");
  }
  complete_ = true;
  return bytes;
}

}  // namespace tidemark::protocol
