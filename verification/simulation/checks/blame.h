// Checks that a node or a read replica says that another process did not answer only if the request
// was sent there. The check sees only what goes into the process and what comes out.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CHECKS_BLAME_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CHECKS_BLAME_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "harness/check/violation.h"
#include "node/server/peer_messages.h"
#include "protocol/requests.h"

namespace tidemark::simulation {

// Messages do not name the client's request. So a message counts for all open requests with the
// same subject, such as the reads of one key.
class BlameCheck {
 public:
  void Arrived(const protocol::ClientRequest& request);
  void BeforeStep(const auto& inputs) {
    for (const auto& input : inputs) {
      if (const auto* const request = std::get_if<protocol::ClientRequest>(&input))
        Arrived(*request);
    }
  }
  void SentToPeer(const server::PeerMessage& message);
  void SentUpstream(const protocol::ClientRequest& request);
  std::optional<check::Violation> Replied(const std::string& self, const protocol::Reply& reply);

 private:
  struct Open {
    uint64_t number = 0;
    std::string subject;
    bool needs_read_index = false;  // so a ReadIndexRequest may stand for the request
    int copies = 0;                 // the network may duplicate a request
  };

  bool WasSent(const Open& open, const std::string& to, const std::string& subject) const;

  uint64_t arrivals_ = 0;
  std::map<protocol::ClientRef, Open> open_;
  // The value of `arrivals_` at the last message, by receiver and subject.
  std::map<std::pair<std::string, std::string>, uint64_t> sent_;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CHECKS_BLAME_H_
