#include "client_cli/session/session_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/status/statusor.h"
#include "client/token.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/atomic_file.h"
#include "common/text/text_file.h"
#include "common/text/trimmed.h"
#include "common/text/whole_file.h"

namespace tidemark::cli {
namespace {

using client::SessionPosition;

bool IsDevice(const std::string& path) {
  std::error_code error;
  return std::filesystem::is_character_file(path, error);
}

bool HasOnlyAnIndex(const client::SessionState& session) {
  return session.min_index() > 0 && !session.position();
}

// Returns nullopt if the file has an empty line, which marks a session that was reset. Returns
// NotFound if the file is missing or empty.
absl::StatusOr<std::optional<SessionPosition>> ReadSessionFile(const std::string& path) {
  std::error_code error;
  if (std::filesystem::is_fifo(path, error)) {  // opening a pipe can block forever
    return absl::InvalidArgumentError(Concat(path, " is a pipe, which cannot keep a session"));
  }
  const absl::StatusOr<std::string> bytes = ReadWholeFile(path);
  if (!bytes.ok()) return bytes.status();
  const absl::StatusOr<std::string> text = CleanText(*bytes);
  if (!text.ok()) return absl::InvalidArgumentError(Concat(path, ":", MessageOf(text.status())));
  if (text->empty()) {
    if (bytes->find_first_of("\r\n") != std::string::npos) return std::nullopt;
    return absl::NotFoundError(Concat(path, " is empty"));
  }
  const absl::StatusOr<SessionPosition> position =
      client::ParseToken(Trimmed(TextLines(*text).front().text));
  if (position.ok()) return *position;
  return absl::InvalidArgumentError(
      Concat(path, " has no session: ", MessageOf(position.status())));
}

// Returns false if the session was reset between `before` and `after`. A reset shows as a lower
// index, or as an old token that has no successor in `after`.
bool IsContinuation(const std::optional<SessionPosition>& before,
                    const std::optional<SessionPosition>& after) {
  if (!before) return true;
  if (!after || after->index < before->index) return false;
  return std::ranges::all_of(before->tokens, [&](const client::Token& old_token) {
    return std::ranges::any_of(after->tokens, [&](const client::Token& token) {
      return token == old_token || client::MaySupersede(token, old_token);
    });
  });
}

// Writes without fsync, because a script saves its session after every command.
absl::Status WriteSessionFile(const std::string& path,
                              const std::optional<SessionPosition>& position) {
  AtomicFile file(path, 0644);
  file.Write((position ? client::ToText(*position) : "") + "\n");
  file.CompleteWithoutSync();
  return file.status();
}

bool IsSameFile(int fd, const std::string& path) {
  struct stat fd_stat = {};
  struct stat path_stat = {};
  return fstat(fd, &fd_stat) == 0 && stat(path.c_str(), &path_stat) == 0 &&
         fd_stat.st_dev == path_stat.st_dev && fd_stat.st_ino == path_stat.st_ino;
}

absl::Status WriteError(const std::string& path) {
  return absl::ErrnoToStatus(errno, Concat("cannot write ", path));
}

// Locks the file against other clients until destruction. Creates the file if necessary.
class FileLock {
 public:
  explicit FileLock(const std::string& path) {
    // Retry if another client replaced the file while this one waited for the lock.
    do {
      Release();
      fd_ = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0666);
      while (fd_ >= 0 && flock(fd_, LOCK_EX) != 0 && errno == EINTR) {
      }
    } while (fd_ >= 0 && !IsSameFile(fd_, path));
  }
  ~FileLock() { Release(); }
  FileLock(const FileLock&) = delete;
  FileLock& operator=(const FileLock&) = delete;

  bool is_held() const { return fd_ >= 0; }

 private:
  void Release() const {
    if (fd_ >= 0) close(fd_);
  }

  int fd_ = -1;
};

}  // namespace

// Treats `-` as a file name and not as a stream, because the file is read and written repeatedly.
SessionFile::SessionFile(std::string path)
    : path_(path == "-"      ? "./-"
            : IsDevice(path) ? ""
                             : std::move(path)) {}

absl::Status SessionFile::LoadAndCheckWritable(client::SessionState* session) {
  absl::Status load_status = Load(session);
  if (!load_status.ok() || path_.empty()) return load_status;
  const FileLock lock(path_);
  return lock.is_held() ? absl::OkStatus() : WriteError(path_);
}

absl::Status SessionFile::Load(client::SessionState* session) {
  if (path_.empty() || HasOnlyAnIndex(*session)) return absl::OkStatus();
  const absl::StatusOr<std::optional<SessionPosition>> file_position = ReadSessionFile(path_);
  // If the file was deleted, keep the session. Save recreates the file.
  if (absl::IsNotFound(file_position.status())) {
    last_synced_position_.reset();
    return absl::OkStatus();
  }
  if (!file_position.ok()) return file_position.status();
  if (*file_position == last_synced_position_) return absl::OkStatus();
  if (!IsContinuation(last_synced_position_, *file_position) ||
      !IsContinuation(last_synced_position_, session->position())) {
    session->Reset();
    last_synced_position_.reset();
  }
  if (*file_position) {
    session->Merge(**file_position, last_synced_position_);
    session->SetCaughtUp();  // it continues from a token, as with --session
  }
  last_synced_position_ = *file_position;
  return absl::OkStatus();
}

absl::Status SessionFile::Save(client::SessionState* session) {
  if (path_.empty() || HasOnlyAnIndex(*session) || session->position() == last_synced_position_) {
    return absl::OkStatus();
  }
  const FileLock lock(path_);
  if (!lock.is_held()) return WriteError(path_);
  absl::StatusOr<std::optional<SessionPosition>> file_position = ReadSessionFile(path_);
  // The file was deleted, and FileLock has created an empty one.
  if (absl::IsNotFound(file_position.status())) file_position = last_synced_position_;
  if (!file_position.ok()) return file_position.status();
  if (session->position()) {
    // Another client reset the session; the next Load adopts that.
    if (!IsContinuation(last_synced_position_, *file_position)) return absl::OkStatus();
    if (*file_position && IsContinuation(last_synced_position_, session->position())) {
      session->Merge(**file_position, last_synced_position_);
    }
  }
  const std::optional<SessionPosition> our_position = session->position();
  const absl::Status save_status =
      our_position == *file_position ? absl::OkStatus() : WriteSessionFile(path_, our_position);
  if (save_status.ok()) last_synced_position_ = our_position;
  return save_status;
}

}  // namespace tidemark::cli
