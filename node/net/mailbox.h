// Carries requests and messages from the I/O threads to the step loop.
#ifndef TIDEMARK_NODE_NET_MAILBOX_H_
#define TIDEMARK_NODE_NET_MAILBOX_H_

#include <atomic>
#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "common/base/mutex.h"
#include "node/logging/notice.h"
#include "node/server/io.h"

namespace tidemark::net {

// A log message from an I/O thread. Only the step loop may use the log directly. For `kind` see
// logging::RepetitionLimiter::Submit.
struct LogMessage {
  logging::Notice notice;
  std::string kind;
};

// A callback that runs in the step loop between two steps, because it accesses that loop's objects.
using Task = std::function<void()>;

struct MailboxContents {
  std::vector<server::Input> inputs;  // each thread's inputs stay in order
  std::vector<Task> tasks;
  std::vector<LogMessage> log_messages;
  size_t log_messages_dropped = 0;  // dropped because too many were queued
  bool was_full = false;            // the I/O threads have stopped reading and must be resumed
};

// A queue with many producer threads and one consumer, the step loop. No system call is made while
// the mutex is held.
class Mailbox {
 public:
  // The mailbox is full when its inputs use `max_bytes` bytes. Put() calls `notify` in the
  // producer's thread after adding something.
  Mailbox(size_t max_bytes, std::function<void()> notify);

  // Moves `inputs`, which use `bytes` bytes of memory, into the mailbox. Succeeds even if the
  // mailbox is full, because data that was already read must not be lost.
  void Put(std::vector<server::Input>* inputs, size_t bytes);
  void Put(LogMessage message);
  void Put(Task task);
  // Returns whether the I/O threads should stop reading until the mailbox is drained.
  bool is_full() const { return bytes_.load(std::memory_order_relaxed) >= max_bytes_; }

  // Removes and returns the mailbox's whole contents.
  MailboxContents TakeAll();
  bool empty() const { return is_empty_; }

 private:
  const size_t max_bytes_;
  const std::function<void()> notify_;
  Mutex mutex_;
  std::atomic<size_t> bytes_ = 0;  // memory used by the queued inputs
  std::atomic<bool> is_empty_ = true;
  MailboxContents contents_ TM_GUARDED_BY(mutex_);
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_MAILBOX_H_
