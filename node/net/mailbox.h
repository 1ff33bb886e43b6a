// Carries requests and messages from the I/O threads to the core thread.
#ifndef TIDEMARK_NODE_NET_MAILBOX_H_
#define TIDEMARK_NODE_NET_MAILBOX_H_

#include <atomic>
#include <cstddef>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "node/log/notice.h"
#include "node/server/io.h"

namespace tidemark::net {

// An I/O thread's message for the log, which only the core thread may use. For `kind` see
// log::Repetitions::Take.
struct LogMessage {
  log::Notice notice;
  std::string kind;
};

// Something that the core thread is to do, because it concerns objects of that thread.
using Errand = std::function<void()>;

struct MailboxContents {
  std::vector<server::Input> inputs;  // those of one thread are in the order of its calls
  std::vector<Errand> errands;
  std::vector<LogMessage> log_messages;
  size_t log_messages_dropped = 0;  // because there were too many
  bool was_full = false;            // the I/O threads have stopped reading and must be resumed
};

// Any thread may put something in; one thread takes it out. No system call is made while the mutex
// is held.
class Mailbox {
 public:
  // The mailbox is full when its inputs hold `max_bytes` bytes. Throws std::system_error if there
  // is no free descriptor.
  explicit Mailbox(size_t max_bytes);
  ~Mailbox();
  Mailbox(const Mailbox&) = delete;
  Mailbox& operator=(const Mailbox&) = delete;

  // Moves `inputs`, which hold `bytes` bytes of memory, into the mailbox, even if it is full: what
  // was read must not be lost.
  void Put(std::vector<server::Input>* inputs, size_t bytes);
  void Put(LogMessage message);
  void Put(Errand errand);
  // Whether the core thread has so much to do that the I/O threads should read nothing more.
  bool full() const { return bytes_.load(std::memory_order_relaxed) >= max_bytes_; }

  // Removes and returns everything.
  MailboxContents TakeAll();
  // This descriptor is readable while there is something to take.
  int wake_fd() const { return wake_fd_; }

 private:
  void Wake();

  const size_t max_bytes_;
  const int wake_fd_;
  std::atomic<size_t> bytes_ = 0;  // of the inputs; changed under the mutex
  std::mutex mutex_;
  MailboxContents contents_;
  bool awake_ = false;  // wake_fd_ is readable or will be at once
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_MAILBOX_H_
