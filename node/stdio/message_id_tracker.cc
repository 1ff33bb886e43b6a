#include "node/stdio/message_id_tracker.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "absl/status/status.h"
#include "common/base/assert.h"
#include "common/base/concat.h"

namespace tidemark::stdio {

absl::StatusOr<std::unique_ptr<MessageIdTracker>> MessageIdTracker::Open(const std::string& path) {
  const auto errno_error = [&](const char* action) {
    return absl::ErrnoToStatus(errno, Concat("cannot ", action, " ", path));
  };
  const int fd = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
  if (fd < 0) return errno_error("open");
  absl::Status status;
  void* mapped = MAP_FAILED;
  // Allocate the disk space up front: on a full disk, a write to the mapping would raise SIGBUS.
  errno = posix_fallocate(fd, 0, sizeof(MappedState));
  if (errno != 0) {
    status = errno_error("make room for");
  } else {
    mapped = mmap(nullptr, sizeof(MappedState), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (mapped == MAP_FAILED) status = errno_error("map");
  }
  close(fd);
  if (!status.ok()) return status;
  return std::unique_ptr<MessageIdTracker>(new MessageIdTracker(static_cast<MappedState*>(mapped)));
}

MessageIdTracker::~MessageIdTracker() { munmap(state_, sizeof(MappedState)); }

uint64_t MessageIdTracker::OnInit(uint64_t id, size_t node_count) {
  TM_ASSERT(node_count > 0);
  const bool is_new_test =
      state_->test_number == 0 || id < 2 * node_count || id <= state_->largest_id;
  if (is_new_test) {
    ++state_->test_number;
    state_->largest_id = 0;
  }
  RecordId(id);
  return state_->test_number;
}

void MessageIdTracker::RecordId(uint64_t id) {
  state_->largest_id = std::max(state_->largest_id, id);
}

}  // namespace tidemark::stdio
