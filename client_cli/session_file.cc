#include "client_cli/session_file.h"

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

using client::Seen;

bool IsDevice(const std::string& path) {
  std::error_code error;
  return std::filesystem::is_character_file(path, error);
}

bool HasOnlyAnIndex(const client::SessionState& session) {
  return session.index() > 0 && !session.seen();
}

// Returns nullopt if the file has an empty line, which marks a session that was reset. Returns
// NotFound if the file is missing or empty.
absl::StatusOr<std::optional<Seen>> ReadSession(const std::string& path) {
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
  const absl::StatusOr<Seen> seen = client::ParseToken(Trimmed(TextLines(*text).front().text));
  if (seen.ok()) return *seen;
  return absl::InvalidArgumentError(Concat(path, " has no session: ", MessageOf(seen.status())));
}

// Returns false if the session was reset between `before` and `after`. A reset shows as a lower
// index, or as an old token that has no successor in `after`.
bool Continues(const std::optional<Seen>& before, const std::optional<Seen>& after) {
  if (!before) return true;
  if (!after || after->index < before->index) return false;
  return std::all_of(before->tokens.begin(), before->tokens.end(), [&](const client::Token& old) {
    return std::any_of(after->tokens.begin(), after->tokens.end(), [&](const client::Token& one) {
      return one == old || client::MaySucceed(one, old);
    });
  });
}

// Writes without fsync, because a script saves its session after every command.
absl::Status WriteSession(const std::string& path, const std::optional<Seen>& seen) {
  AtomicFile file(path, 0644);
  file.Write((seen ? client::ToText(*seen) : "") + "\n");
  file.CompleteWithoutSync();
  return file.status();
}

bool IsOpenAt(int fd, const std::string& path) {
  struct stat opened = {};
  struct stat found = {};
  return fstat(fd, &opened) == 0 && stat(path.c_str(), &found) == 0 &&
         opened.st_dev == found.st_dev && opened.st_ino == found.st_ino;
}

absl::Status CannotWrite(const std::string& path) {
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
    } while (fd_ >= 0 && !IsOpenAt(fd_, path));
  }
  ~FileLock() { Release(); }
  FileLock(const FileLock&) = delete;
  FileLock& operator=(const FileLock&) = delete;

  bool holds() const { return fd_ >= 0; }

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

absl::Status SessionFile::Begin(client::SessionState* session) {
  absl::Status loaded = Load(session);
  if (!loaded.ok() || path_.empty()) return loaded;
  const FileLock lock(path_);
  return lock.holds() ? absl::OkStatus() : CannotWrite(path_);
}

absl::Status SessionFile::Load(client::SessionState* session) {
  if (path_.empty() || HasOnlyAnIndex(*session)) return absl::OkStatus();
  const absl::StatusOr<std::optional<Seen>> there = ReadSession(path_);
  // If the file was deleted, keep the session. Save recreates the file.
  if (absl::IsNotFound(there.status())) {
    known_.reset();
    return absl::OkStatus();
  }
  if (!there.ok()) return there.status();
  if (*there == known_) return absl::OkStatus();
  if (!Continues(known_, *there) || !Continues(known_, session->seen())) {
    session->Reset();
    known_.reset();
  }
  if (*there) {
    session->Merge(**there, known_);
    session->SetCaughtUp();  // it continues from a token, as with --session
  }
  known_ = *there;
  return absl::OkStatus();
}

absl::Status SessionFile::Save(client::SessionState* session) {
  if (path_.empty() || HasOnlyAnIndex(*session) || session->seen() == known_)
    return absl::OkStatus();
  const FileLock lock(path_);
  if (!lock.holds()) return CannotWrite(path_);
  absl::StatusOr<std::optional<Seen>> there = ReadSession(path_);
  // The file was deleted, and FileLock has created an empty one.
  if (absl::IsNotFound(there.status())) there = known_;
  if (!there.ok()) return there.status();
  if (session->seen()) {
    // Another client reset the session; the next Load adopts that.
    if (!Continues(known_, *there)) return absl::OkStatus();
    if (*there && Continues(known_, session->seen())) session->Merge(**there, known_);
  }
  const std::optional<Seen> own = session->seen();
  const absl::Status saved = own == *there ? absl::OkStatus() : WriteSession(path_, own);
  if (saved.ok()) known_ = own;
  return saved;
}

}  // namespace tidemark::cli
