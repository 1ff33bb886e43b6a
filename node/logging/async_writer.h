// Writes lines to a file descriptor without ever waiting for its reader.
#ifndef TIDEMARK_NODE_LOGGING_ASYNC_WRITER_H_
#define TIDEMARK_NODE_LOGGING_ASYNC_WRITER_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace tidemark::logging {

// Puts lines into a queue, from which a separate thread writes them. Lines that do not fit into the
// queue or cannot be written are dropped and counted. Their number is written as soon as lines can
// be written again.
//
// The flags of the descriptor are not changed: a terminal or other processes may share them.
class AsyncWriter {
 public:
  struct Options {
    size_t max_queued_bytes = size_t{256} << 10;
    // After a write error, how long to wait before retrying if no new line arrives.
    std::chrono::milliseconds retry_interval = std::chrono::seconds(20);
  };
  // Returns the newline-terminated line that reports how many lines were dropped. Called from
  // Write() or from the writer thread.
  using DroppedLineFormatter = std::function<std::string(uint64_t dropped)>;

  // Throws std::system_error if no thread can be created.
  AsyncWriter(int fd, const Options& options, DroppedLineFormatter format_dropped);
  // Lines that have not been written are lost, unless Finish was called before.
  ~AsyncWriter();
  AsyncWriter(const AsyncWriter&) = delete;
  AsyncWriter& operator=(const AsyncWriter&) = delete;

  // Queues `line` without blocking. Lines longer than PIPE_BUF may interleave with other processes'
  // output.
  void Write(std::string line);
  // Waits up to `timeout` until all lines are written or dropped. Returns false on timeout.
  bool Finish(std::chrono::milliseconds timeout);
  // Like Finish(), but safe in a dying process, whatever locks its threads hold. Does not allocate.
  void FlushBeforeExit(std::chrono::milliseconds timeout);

 private:
  struct SharedState;

  // Shared with the thread. If the thread is blocked in a write, it cannot be joined, so it may
  // outlive this object.
  const std::shared_ptr<SharedState> state_;
};

}  // namespace tidemark::logging

#endif  // TIDEMARK_NODE_LOGGING_ASYNC_WRITER_H_
