// Programs that use the client library. Each runs the real client::ClientCore, exchanges lines of
// JSON with the nodes over connections that may break, and has several calls under way in each of
// its sessions.
//
// Their answers are judged by the tree of all histories, so they also run where
// Raft's safety properties do not hold. They use keys and values that the other clients do not use.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_CLIENTS_PROGRAMS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_CLIENTS_PROGRAMS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "client/core.h"
#include "client/session_state.h"
#include "common/base/random.h"
#include "protocol/requests.h"
#include "verification/safety/history_tree.h"
#include "verification/safety/safety_checker.h"
#include "verification/simulation/clients/program_counters.h"
#include "verification/simulation/event_queue.h"
#include "verification/simulation/machines/machine.h"
#include "verification/simulation/machines/network.h"
#include "verification/simulation/plan.h"
#include "verification/simulation/replicas/replica_counters.h"
#include "verification/simulation/slots.h"

namespace tidemark::simulation {

class Replicas;

// Here a `node` may also be a read replica.
class Programs {
 public:
  // What it refers to must outlive the programs.
  struct World {
    const Plan& plan;
    const std::vector<Machine>& machines;
    const Network& network;
    const int64_t& now_us;
    Random* chance;
    EventQueue* events;
    safety::HistoryTree* histories;
    safety::SafetyChecker* safety_checker;  // collects the violations
    const Replicas* replicas;               // null if the run has none
  };

  explicit Programs(const World& world);
  ~Programs();

  // Begins operation `ordinal` in some session, unless that one is busy or rests.
  void Invoke(uint32_t ordinal, Random* random);
  // Handles an EventKind::kProgram. Returns the request that arrives at `event.node`, if one does.
  std::optional<protocol::ClientRequest> Pass(const Event& event);
  // REQUIRES: IsProgram(reply.to).
  void Replied(int endpoint, const NodeId& id, const protocol::Reply& reply);
  // To be called when the node's process has ended, and with it its connections.
  void Stopped(int node);
  // From now on nodes may refuse sessions.
  void HistoryMayBeLost() { may_be_refused_ = true; }

  const ProgramCounters& counters() const { return counters_; }

 private:
  using Place = safety::HistoryTree::Place;

  struct Unsettled {
    client::WriteId id;
    std::string value;
  };
  struct Session {
    client::SessionState state;
    // All that its calls have shown. None continues another, so there are several only if the
    // session has been answered from several histories.
    std::vector<Place> seen;
    std::optional<Unsettled> unsettled;
    int in_flight = 0;
    int64_t rests_until_us = 0;
  };
  enum class Function { kWrite, kRead, kRywRead, kFate, kStatus, kChange };
  struct Pending {
    uint32_t ordinal = 0;
    Function function = Function::kStatus;
    std::shared_ptr<Session> session;
    std::vector<Place> seen;  // by the session, when the call began
    std::string key;
    std::string value;  // of a write, or of the write whose fate is asked for
  };
  struct Connection {
    bool open = false;  // at the node's end
    // When the last things arrive that were sent in each direction. Nothing overtakes them.
    int64_t at_node_us = 0;
    int64_t at_program_us = 0;
  };
  struct Program {
    Program(size_t its_number, size_t nodes) : number(its_number), core(nodes) {}

    size_t number;
    // Before `core`, whose calls refer to these sessions.
    std::vector<std::shared_ptr<Session>> sessions;
    std::map<uint64_t, Pending> pending;  // by the core's number of the call
    client::ClientCore core;
    std::array<Connection, kMaxEndpoints> connections;
    Time wakes = Time::Never();
  };

  // What is on its way.
  struct Connects {};
  struct Asks {
    uint32_t boot_id = 0;
    std::string body;
  };
  struct Wakes {};
  struct Note {
    size_t program = 0;
    std::variant<Wakes, Connects, Asks, client::Event> what;
  };

  // programs.cc: the connections
  uint32_t BootOf(size_t node) const;
  void CarryOut(Program* program);
  void ToNode(Program* program, size_t node, Note note);
  void ToProgram(Program* program, size_t node, client::Event event, int64_t late_us = 0);
  void Accept(Program* program, size_t node);
  void Break(Program* program, size_t node);
  std::optional<protocol::ClientRequest> Decode(const Program& program, const std::string& body);
  void PlanWake(Program* program);

  // program_calls.cc: what is asked, and whether the answer is right
  void Renew(std::shared_ptr<Session>* session, Random* random);
  client::Call DrawCall(Pending* pending, Random* random) const;
  client::AttemptsPlan DrawAttempts(Random* random) const;
  void Finish(Program* program, const client::CallResult& result);
  void Refused(Program* program, const Pending& pending, const protocol::Reply& reply);
  void Served(const Pending& pending, const protocol::Reply& reply);
  void CheckRead(const Pending& pending, const protocol::Reply& reply, Place place);
  void CheckWrite(const Pending& pending, uint64_t index, Place place);
  void See(Place place, std::vector<Place>* seen) const;
  void Fail(const Pending& pending, const char* check, const std::string& text) const;

  const World world_;
  std::deque<Program> programs_;
  Slots<Note> notes_;
  bool may_be_refused_ = false;
  ProgramCounters counters_;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CLIENTS_PROGRAMS_H_
