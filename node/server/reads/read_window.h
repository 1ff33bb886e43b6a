// Limits the reads of one class that a follower has asked the leader to serve. The size of an
// answer is not known in advance, so the window begins small, and then follows the size of recent
// answers.
#ifndef TIDEMARK_NODE_SERVER_READS_READ_WINDOW_H_
#define TIDEMARK_NODE_SERVER_READS_READ_WINDOW_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>

namespace tidemark::server {

class ReadWindow {
 public:
  // Returns whether read `number` may be sent now, for the first time or again. Otherwise TakeNext
  // returns it when its turn has come. Before any answer, `initial` reads may be in flight.
  bool Admit(uint64_t number, size_t initial);
  void Remove(uint64_t number);
  void Answered(size_t bytes);
  std::optional<uint64_t> TakeNext();
  // Of the answers that are expected.
  size_t bytes_in_flight() const { return in_flight_.size() * answer_bytes_; }

 private:
  bool HasRoom() const;

  size_t initial_ = 0;
  size_t answers_ = 0;
  size_t answer_bytes_ = 0;  // a maximum that decays
  std::set<uint64_t> in_flight_;
  std::set<uint64_t> waiting_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_READ_WINDOW_H_
