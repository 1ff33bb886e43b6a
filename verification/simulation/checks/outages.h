// Checks that a node serves a stale answer only after it has asked for a read index in vain. The
// check sees only what goes into the process and what comes out.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CHECKS_OUTAGES_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CHECKS_OUTAGES_H_

#include <optional>
#include <span>

#include "common/base/time.h"
#include "harness/check/violation.h"
#include "node/server/io.h"
#include "node/server/server.h"

namespace tidemark::simulation {

class OutageCheck {
 public:
  void BeforeStep(const server::Server& node, std::span<const server::Input> inputs);
  // `now` is the time of the step on the node's own clock.
  std::optional<check::Violation> AfterStep(const server::Server& node, const server::Output& out,
                                            Time now, Duration election_timeout);

 private:
  bool step_has_read_index_ = false;
  std::optional<Time> last_read_index_at_;
  // Whether the node has asked since its last read index, or had no other node to ask.
  bool has_requested_again_ = true;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CHECKS_OUTAGES_H_
