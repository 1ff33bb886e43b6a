#include "node/storage/wal/identity.h"

#include <cstdint>
#include <memory>
#include <utility>

#include "common/base/concat.h"
#include "common/text/file_name.h"
#include "node/storage/files/bytes.h"
#include "node/storage/wal/format.h"
#include "node/storage/wal/segment.h"
#include "xxhash.h"

namespace tidemark::storage {
namespace {

constexpr std::string_view kIdentityMagic = "TMARKIDY";
constexpr size_t kIdentityVersionOffset = 8;
constexpr size_t kNodeCountOffset = 12;
constexpr size_t kIdentityIncarnationOffset = 16;
constexpr size_t kIdentityClusterOffset = 24;
constexpr size_t kNamesOffset = 28;
constexpr size_t kChecksumBytes = 8;
// The size limit for an identity file, far above any real one. A larger file is not read.
constexpr uint64_t kMaxIdentityBytes = uint64_t{64} << 20;

uint64_t Checksum(std::string_view bytes) { return XXH3_64bits(bytes.data(), bytes.size()); }

void AppendName(std::string_view name, std::string* out) {
  AppendInteger(static_cast<uint32_t>(name.size()), out);
  out->append(name);
}

// Consumes a length-prefixed name from the front of `bytes`. Returns false if it is truncated.
bool ConsumeName(std::string_view* bytes, std::string* name) {
  if (bytes->size() < sizeof(uint32_t)) return false;
  const auto size = GetInteger<uint32_t>(*bytes, 0);
  bytes->remove_prefix(sizeof(uint32_t));
  if (size > bytes->size()) return false;
  name->assign(bytes->substr(0, size));
  bytes->remove_prefix(size);
  return true;
}

absl::StatusOr<Identity> DecodeIdentity(std::string_view bytes) {
  if (bytes.size() < kNamesOffset + kChecksumBytes) return absl::DataLossError("it is cut short");
  const std::string_view body = bytes.substr(0, bytes.size() - kChecksumBytes);
  if (body.substr(0, kIdentityMagic.size()) != kIdentityMagic) {
    return absl::DataLossError("it does not begin as an identity does");
  }
  if (GetInteger<uint64_t>(bytes, body.size()) != Checksum(body)) {
    return absl::DataLossError("it does not match its checksum");
  }
  if (const auto version = GetInteger<uint32_t>(body, kIdentityVersionOffset);
      !IsReadableFormat(version)) {
    return UnsupportedFormatError(version);
  }
  Identity identity;
  identity.owner.incarnation = Incarnation(GetInteger<uint64_t>(body, kIdentityIncarnationOffset));
  identity.cluster = ClusterId(GetInteger<uint32_t>(body, kIdentityClusterOffset));
  std::string_view names = body.substr(kNamesOffset);
  bool is_complete = ConsumeName(&names, &identity.owner.id);
  const auto node_count = GetInteger<uint32_t>(body, kNodeCountOffset);
  for (uint32_t i = 0; is_complete && i < node_count; ++i) {
    is_complete = ConsumeName(&names, &identity.node_ids.emplace_back());
  }
  if (!is_complete || !names.empty()) return absl::DataLossError("it contradicts itself");
  return identity;
}

}  // namespace

std::string DirectoryName(const NodeId& node_id) { return FileNameFor(node_id); }

std::string IdentityPath(const std::string& node_dir) { return node_dir + "/identity"; }

std::string EncodeIdentity(const Identity& identity) {
  std::string bytes(kIdentityMagic);
  AppendInteger(kOldestReadableFormat, &bytes);
  AppendInteger(static_cast<uint32_t>(identity.node_ids.size()), &bytes);
  AppendInteger(identity.owner.incarnation.value(), &bytes);
  AppendInteger(identity.cluster.value(), &bytes);
  AppendName(identity.owner.id, &bytes);
  for (const NodeId& id : identity.node_ids) AppendName(id, &bytes);
  AppendInteger(Checksum(bytes), &bytes);
  return bytes;
}

absl::StatusOr<std::optional<Identity>> ReadIdentity(FileSystem* file_system,
                                                     const std::string& node_dir) {
  const std::string path = IdentityPath(node_dir);
  if (!file_system->Exists(path)) return std::optional<Identity>();
  absl::StatusOr<std::unique_ptr<File>> file = file_system->Open(path, FileSystem::OpenMode::kRead);
  if (!file.ok()) return file.status();
  absl::StatusOr<uint64_t> size = (*file)->Size();
  if (!size.ok()) return size.status();
  if (*size > kMaxIdentityBytes) {
    return StartupDamageError(path, 0, "it is too large to be an identity");
  }
  std::string bytes(*size, '\0');
  if (absl::Status status = (*file)->ReadAt(0, bytes.size(), bytes.data()); !status.ok()) {
    return status;
  }
  absl::StatusOr<Identity> identity = DecodeIdentity(bytes);
  if (absl::IsDataLoss(identity.status())) {
    return StartupDamageError(path, 0, std::string(identity.status().message()));
  }
  if (!identity.ok()) {
    return absl::FailedPreconditionError(
        Concat(path, " cannot be used: ", std::string(identity.status().message())));
  }
  return std::optional<Identity>(*std::move(identity));
}

absl::Status WriteIdentity(FileSystem* file_system, const std::string& node_dir,
                           const Identity& identity) {
  const std::string path = IdentityPath(node_dir);
  const std::string draft_path = Concat(node_dir, "/", kIdentityDraftName);
  absl::StatusOr<std::unique_ptr<File>> file =
      file_system->Open(draft_path, FileSystem::OpenMode::kCreate);
  if (!file.ok()) return file.status();
  if (absl::Status write_status = (*file)->WriteAt(0, EncodeIdentity(identity));
      !write_status.ok()) {
    return write_status;
  }
  if (absl::Status sync_status = (*file)->SyncAll(); !sync_status.ok()) {
    return sync_status;
  }
  if (absl::Status rename_status = file_system->Rename(draft_path, path); !rename_status.ok()) {
    return rename_status;
  }
  return file_system->SyncDirectory(node_dir);
}

}  // namespace tidemark::storage
