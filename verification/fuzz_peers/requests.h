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

class RequestGenerator {
 public:
  explicit RequestGenerator(Random* random) : random_(random) {}

  // `applied_index` is roughly what the node or a peer has applied.
  protocol::ClientRequest DrawRequest(uint64_t applied_index);
  // Remembers the sessions, write names and writers of a reply, to use them in later requests.
  void RememberReply(const protocol::Reply& reply);
  // Draws a write, cas, delete or txn.
  protocol::Operation DrawUpdate();
  protocol::ChangeMember DrawMemberChange();
  protocol::Scan DrawScan();
  protocol::Watch DrawWatch();
  // Forgets the writes and the writer id of the old cluster, but keeps the sessions.
  void ResetForNewCluster();

 private:
  std::string DrawKey();
  std::string DrawValue();
  protocol::Txn DrawTxn();
  protocol::RequestBody DrawWriteRequest();
  protocol::RequestBody DrawSessionRead(uint64_t applied_index);
  protocol::Condition DrawCondition();
  protocol::ReadBounds DrawBounds();
  std::optional<protocol::Session> DrawToken();
  int64_t RandomBelow(int64_t limit) { return random_->Between(0, limit - 1); }

  Random* const random_;
  int64_t next_msg_id_ = 1;
  std::deque<protocol::Session> sessions_;
  std::deque<protocol::TaggedWriteName> indeterminate_writes_;
  std::deque<protocol::WriteRequest> writes_with_id_;
  protocol::LogIndex writer_id_ = 0;
  uint64_t writer_secret_ = 0;
  uint64_t next_seq_ = 1;
};

}  // namespace tidemark::fuzz_peers

#endif  // TIDEMARK_VERIFICATION_FUZZ_PEERS_REQUESTS_H_
