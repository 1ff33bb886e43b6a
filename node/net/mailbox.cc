#include "node/net/mailbox.h"

#include <iterator>
#include <utility>

namespace tidemark::net {
namespace {

// The limit on queued log messages. Further ones are dropped, because clients can trigger any
// number. Messages with a `subject` (state changes, which clients cannot trigger) are never
// dropped.
constexpr size_t kMaxLogMessages = 1'000;

}  // namespace

Mailbox::Mailbox(size_t max_bytes, std::function<void()> notify)
    : max_bytes_(max_bytes), notify_(std::move(notify)) {}

void Mailbox::Put(std::vector<server::Input>* inputs, size_t bytes) {
  if (inputs->empty()) return;
  {
    const MutexLock lock(mutex_);
    bytes_ += bytes;
    if (contents_.inputs.empty()) {
      contents_.inputs.swap(*inputs);
    } else {
      std::ranges::move(*inputs, std::back_inserter(contents_.inputs));
    }
    is_empty_ = false;
  }
  inputs->clear();
  notify_();
}

void Mailbox::Put(LogMessage message) {
  {
    const MutexLock lock(mutex_);
    if (contents_.log_messages.size() < kMaxLogMessages || !message.notice.subject.empty()) {
      contents_.log_messages.push_back(std::move(message));
    } else {
      ++contents_.log_messages_dropped;
    }
    is_empty_ = false;
  }
  notify_();
}

void Mailbox::Put(Task task) {
  {
    const MutexLock lock(mutex_);
    contents_.tasks.push_back(std::move(task));
    is_empty_ = false;
  }
  notify_();
}

MailboxContents Mailbox::TakeAll() {
  MailboxContents taken;
  if (is_empty_) return taken;
  const MutexLock lock(mutex_);
  std::swap(taken, contents_);
  taken.was_full = is_full();
  bytes_ = 0;
  is_empty_ = true;
  return taken;
}

}  // namespace tidemark::net
