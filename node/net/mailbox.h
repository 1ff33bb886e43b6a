// Carries requests and messages from the I/O threads to the core.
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

// An I/O thread's message for the log, which only the core may use. For `kind` see
// logging::Repetitions::Take.
struct LogMessage {
  logging::Notice notice;
  std::string kind;
};

// Something that is to be done between two steps, because it concerns objects of the core.
using Task = std::function<void()>;

struct MailboxContents {
  std::vector<server::Input> inputs;  // those of one thread are in the order of its calls
  std::vector<Task> tasks;
  std::vector<LogMessage> log_messages;
  size_t log_messages_dropped = 0;  // because there were too many
  bool was_full = false;            // the I/O threads have stopped reading and must be resumed
};

// Any thread may put something in, and the core takes it out. No system call is made while the
// mutex is held.
class Mailbox {
 public:
  // The mailbox is full when its inputs hold `max_bytes` bytes. Whoever has put something in
  // calls `announce`.
  Mailbox(size_t max_bytes, std::function<void()> announce);

  // Moves `inputs`, which hold `bytes` bytes of memory, into the mailbox, even if it is full: what
  // was read must not be lost.
  void Put(std::vector<server::Input>* inputs, size_t bytes);
  void Put(LogMessage message);
  void Put(Task task);
  // Whether the core has so much to do that the I/O threads should read nothing more.
  bool full() const { return bytes_.load(std::memory_order_relaxed) >= max_bytes_; }

  // Removes and returns everything.
  MailboxContents TakeAll();
  bool empty() const { return empty_; }

 private:
  const size_t max_bytes_;
  const std::function<void()> announce_;
  Mutex mutex_;
  std::atomic<size_t> bytes_ = 0;  // of the inputs
  std::atomic<bool> empty_ = true;
  MailboxContents contents_ TM_GUARDED_BY(mutex_);
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_MAILBOX_H_
