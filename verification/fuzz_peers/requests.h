// Draws random requests of clients.
#ifndef TIDEMARK_VERIFICATION_FUZZ_PEERS_REQUESTS_H_
#define TIDEMARK_VERIFICATION_FUZZ_PEERS_REQUESTS_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "common/base/random.h"
#include "protocol/command.h"
#include "protocol/requests.h"

namespace tidemark::fuzz_peers {

class Requests {
 public:
  explicit Requests(Random* random) : random_(random) {}

  // `applied` is roughly what the node or a peer has applied.
  protocol::ClientRequest Next(uint64_t applied);
  // Remembers the sessions, write names and writers of a reply, to use them in later requests.
  void Note(const protocol::Reply& reply);
  // Draws a write, cas, delete or txn.
  protocol::Operation Update();
  protocol::ChangeMember MemberChange();
  protocol::Scan Scan();
  protocol::Watch Watch();
  // Forgets everything, because a new cluster has begun.
  void Forget();

 private:
  std::string Key();
  std::string Value();
  protocol::Txn Transaction();
  protocol::RequestBody Write();
  protocol::RequestBody OwnRead(uint64_t applied);
  protocol::Condition Condition();
  protocol::ReadBounds Bounds();
  std::optional<protocol::Session> Token();
  int64_t Below(int64_t limit) { return random_->Between(0, limit - 1); }

  Random* const random_;
  int64_t next_msg_id_ = 1;
  std::deque<protocol::Session> sessions_;
  std::deque<protocol::TaggedWriteName> open_;
  std::deque<protocol::WriteRequest> once_;
  protocol::LogIndex client_ = 0;
  uint64_t key_ = 0;
  uint64_t next_seq_ = 1;
};

}  // namespace tidemark::fuzz_peers

#endif  // TIDEMARK_VERIFICATION_FUZZ_PEERS_REQUESTS_H_
