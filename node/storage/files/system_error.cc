#include "node/storage/files/system_error.h"

#include <cerrno>
#include <system_error>

#include "absl/strings/cord.h"
#include "common/base/concat.h"
#include "node/storage/files/file_system.h"

namespace tidemark::storage {
namespace {

constexpr char kInUsePayloadUrl[] = "tidemark/in-use";

const char* AdviceForErrno(int error) {
  switch (error) {
    case ENOSPC:
    case EDQUOT:
      return ". Make room there, then start the node again";
    case EFBIG:
      return ". Raise the limit of file size (ulimit -f), then start the node again";
    case EMFILE:
      return ". Raise the limit of open files (ulimit -n), then start the node again";
    case EIO:
      return ". Look for disk errors (dmesg) before you start the node again";
    case EACCES:
    case EPERM:
      return ". The node's user must own this directory; change its owner or choose another "
             "directory";
    case EBUSY:
      return ". If it is a mount point, move what is in it away yourself, then start the node "
             "again";
    case EROFS:
      return ". Mount the file system writable, or choose another directory";
    case ENOTDIR:
      return ". Something in this path is a file; choose another directory";
    case EISDIR:
      return ". A node makes no directory there: find out who did, and move it away";
    case ENOENT:
    case ELOOP:
      return ". Something in this path is missing, or is a symbolic link that leads nowhere: "
             "perhaps a file system is not mounted";
    default:
      return "";
  }
}

absl::StatusCode StatusCodeForErrno(int error) {
  if (error == ENOSPC || error == EDQUOT) return absl::StatusCode::kResourceExhausted;
  const absl::StatusCode code = absl::ErrnoToStatusCode(error);
  return code == absl::StatusCode::kResourceExhausted ? absl::StatusCode::kInternal : code;
}

}  // namespace

absl::Status SystemError(int error, const std::string& action, const std::string& path) {
  return absl::Status(StatusCodeForErrno(error),
                      Concat("cannot ", action, " ", path, ": ",
                             std::generic_category().message(error), AdviceForErrno(error)));
}

absl::Status InUseError(const std::string& lock_path) {
  const std::string directory = lock_path.substr(0, lock_path.rfind('/'));
  absl::Status status = absl::FailedPreconditionError(
      Concat(directory, " is in use by another process, which holds the lock on ", lock_path,
             ". Stop that process (fuser ", lock_path,
             " names it), or give this node another directory. Do not delete the lock"));
  status.SetPayload(kInUsePayloadUrl, absl::Cord());
  return status;
}

bool IsInUseError(const absl::Status& status) {
  return status.GetPayload(kInUsePayloadUrl).has_value();
}

}  // namespace tidemark::storage
