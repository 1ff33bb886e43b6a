#include "protocol/backup_download.h"

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "common/base/assert.h"
#include "xxhash.h"

namespace tidemark::protocol {

struct BackupDownload::Checksum {
  std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state{XXH3_createState(),
                                                                 XXH3_freeState};
};

BackupDownload::BackupDownload() : checksum_(std::make_unique<Checksum>()) {
  TM_ASSERT(checksum_->state != nullptr);
  XXH3_64bits_reset(checksum_->state.get());
}

BackupDownload::~BackupDownload() = default;

absl::StatusOr<std::string> BackupDownload::AcceptChunk(const BackupOk& chunk) {
  TM_ASSERT(!is_complete_);
  std::string bytes;
  const bool is_next_chunk = next_request_.checksum.value_or(chunk.checksum) == chunk.checksum &&
                             chunk.offset == next_request_.offset &&
                             absl::Base64Unescape(chunk.data, &bytes) && !bytes.empty() &&
                             chunk.offset + bytes.size() <= chunk.file_bytes;
  if (!is_next_chunk) {
    return absl::DataLossError("the node has sent what is no next piece of the backup");
  }
  XXH3_64bits_update(checksum_->state.get(), bytes.data(), bytes.size());
  next_request_ = {chunk.checksum, chunk.offset + bytes.size()};
  if (next_request_.offset < chunk.file_bytes) return bytes;
  if (XXH3_64bits_digest(checksum_->state.get()) != chunk.checksum) {
    return absl::DataLossError(
        "the backup does not match its checksum: the node's snapshot may be damaged. Use another "
        "node, and check the directory of this one");
  }
  is_complete_ = true;
  return bytes;
}

}  // namespace tidemark::protocol
