#include "node/net/mailbox.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <iterator>
#include <system_error>
#include <utility>

#include "common/base/assert.h"

namespace tidemark::net {
namespace {

// Clients can cause log messages, and each is kept until the core thread has finished its step.
// They cannot cause those about states, which are never dropped.
constexpr size_t kMaxLogMessages = 1'000;

}  // namespace

Mailbox::Mailbox(size_t max_bytes)
    : max_bytes_(max_bytes), wake_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  if (wake_fd_ < 0) {
    throw std::system_error(errno, std::generic_category(), "no descriptor for the core thread");
  }
}

Mailbox::~Mailbox() { close(wake_fd_); }

void Mailbox::Put(std::vector<server::Input>* inputs, size_t bytes) {
  if (inputs->empty()) return;
  bool wakes = false;
  {
    const std::lock_guard lock(mutex_);
    bytes_ += bytes;
    if (contents_.inputs.empty()) {
      contents_.inputs.swap(*inputs);
    } else {
      std::move(inputs->begin(), inputs->end(), std::back_inserter(contents_.inputs));
    }
    wakes = !std::exchange(awake_, true);
  }
  inputs->clear();
  if (wakes) Wake();
}

void Mailbox::Put(LogMessage message) {
  bool wakes = false;
  {
    const std::lock_guard lock(mutex_);
    if (contents_.log_messages.size() < kMaxLogMessages || !message.notice.subject.empty()) {
      contents_.log_messages.push_back(std::move(message));
    } else {
      ++contents_.log_messages_dropped;
    }
    wakes = !std::exchange(awake_, true);
  }
  if (wakes) Wake();
}

void Mailbox::Put(Errand errand) {
  bool wakes = false;
  {
    const std::lock_guard lock(mutex_);
    contents_.errands.push_back(std::move(errand));
    wakes = !std::exchange(awake_, true);
  }
  if (wakes) Wake();
}

void Mailbox::Wake() {
  const uint64_t one = 1;
  const ssize_t written = write(wake_fd_, &one, sizeof one);
  TM_ASSERT(written == sizeof one);
}

// The descriptor is reset before the contents are taken. So a thread that finds `awake_` set, and
// does not write, has put its inputs in before they are taken here. A thread that has set `awake_`
// may write after this; then the core thread wakes up once in vain.
MailboxContents Mailbox::TakeAll() {
  uint64_t count = 0;
  const ssize_t got = read(wake_fd_, &count, sizeof count);
  TM_ASSERT(got == sizeof count || errno == EAGAIN);
  MailboxContents taken;
  const std::lock_guard lock(mutex_);
  std::swap(taken, contents_);
  taken.was_full = full();
  bytes_ = 0;
  awake_ = false;
  return taken;
}

}  // namespace tidemark::net
