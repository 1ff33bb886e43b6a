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

// Messages do not name the client's request. So a message counts for all pending requests with the
// same subject, such as the reads of one key.
class BlameCheck {
 public:
  void OnRequestArrived(const protocol::ClientRequest& request);
  void BeforeStep(const auto& inputs) {
    for (const auto& input : inputs) {
      if (const auto* const request = std::get_if<protocol::ClientRequest>(&input)) {
        OnRequestArrived(*request);
      }
    }
  }
  void OnSentToPeer(const server::PeerMessage& message);
  void OnSentUpstream(const protocol::ClientRequest& request);
  std::optional<check::Violation> CheckReply(const std::string& process_name,
                                             const protocol::Reply& reply);

 private:
  struct PendingRequest {
    uint64_t arrival_number = 0;
    std::string subject;
    bool needs_read_index = false;  // so a ReadIndexRequest may stand for the request
    int copy_count = 0;             // the network may duplicate a request
  };

  bool WasSent(const PendingRequest& pending, const std::string& to,
               const std::string& subject) const;

  uint64_t arrival_count_ = 0;
  std::map<protocol::ClientRef, PendingRequest> pending_;
  // The value of `arrival_count_` at the last message, by receiver and subject.
  std::map<std::pair<std::string, std::string>, uint64_t> arrival_count_at_last_send_;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CHECKS_BLAME_H_
