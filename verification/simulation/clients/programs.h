// Programs that use the client library. Each runs the real client::ClientCore, exchanges lines of
// JSON with the nodes over connections that may break, and has several calls under way in each of
// its sessions.
//
// Their answers are checked against the tree of all histories, so they also run where Raft's safety
// properties do not hold. They use keys and values that the other clients do not use.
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
  struct Context {
    const Plan& plan;
    const std::vector<Machine>& machines;
    const Network& network;
    const int64_t& now_us;
    Random* random_stream;
    EventQueue* events;
    safety::HistoryTree* history_tree;
    safety::SafetyChecker* safety_checker;  // collects the violations
    const Replicas* replicas;               // null if the run has none
  };

  explicit Programs(const Context& context);
  ~Programs();

  // Begins operation `ordinal` in some session, unless that one is busy or rests.
  void Invoke(uint32_t ordinal, Random* random);
  // Handles an EventKind::kProgramEvent. Returns the request that arrives at `event.node`, if one
  // does.
  std::optional<protocol::ClientRequest> HandleEvent(const Event& event);
  // REQUIRES: IsProgram(reply.to).
  void OnReply(int endpoint, const NodeId& id, const protocol::Reply& reply);
  // To be called when the node's process has ended, and with it its connections.
  void OnEndpointStopped(int node);
  // From now on nodes may refuse sessions.
  void AllowSessionRefusals() { allows_session_refusals_ = true; }

  const ProgramCounters& counters() const { return counters_; }

 private:
  using Position = safety::HistoryTree::Position;

  struct UnsettledWrite {
    client::WriteId id;
    std::string value;
  };
  struct Session {
    client::SessionState state;
    // All that its calls have shown. None continues another, so there are several only if the
    // session has been answered from several histories.
    std::vector<Position> seen_positions;
    std::optional<UnsettledWrite> unsettled_write;
    int calls_in_flight = 0;
    int64_t idle_until_us = 0;
  };
  enum class Function { kWrite, kRead, kRywRead, kFate, kStatus, kChangeMember };
  struct PendingCall {
    uint32_t ordinal = 0;
    Function function = Function::kStatus;
    std::shared_ptr<Session> session;
    std::vector<Position> seen_positions;  // by the session, when the call began
    std::string key;
    std::string value;  // of a write, or of the write whose fate is asked for
  };
  struct Connection {
    bool is_open = false;  // at the node's end
    // When the last things arrive that were sent in each direction. Nothing overtakes them.
    int64_t last_arrival_at_node_us = 0;
    int64_t last_arrival_at_program_us = 0;
  };
  struct Program {
    Program(size_t its_number, size_t endpoint_count) : number(its_number), core(endpoint_count) {}

    size_t number;
    // Before `core`, whose calls refer to these sessions.
    std::vector<std::shared_ptr<Session>> sessions;
    std::map<uint64_t, PendingCall> pending_calls;  // by the core's number of the call
    client::ClientCore core;
    std::array<Connection, kMaxEndpoints> connections;
    Time wake_at = Time::Never();
  };

  // What is on its way.
  struct ConnectEvent {};
  struct RequestEvent {
    uint32_t boot_id = 0;
    std::string body;
  };
  struct WakeEvent {};
  struct ScheduledEvent {
    size_t program = 0;
    std::variant<WakeEvent, ConnectEvent, RequestEvent, client::Event> payload;
  };

  // programs.cc: the connections
  uint32_t BootIdOf(size_t node) const;
  void ProcessOutput(Program* program);
  void SendToNode(Program* program, size_t node, ScheduledEvent scheduled);
  void SendToProgram(Program* program, size_t node, client::Event event, int64_t late_us = 0);
  void AcceptConnection(Program* program, size_t node);
  void BreakConnection(Program* program, size_t node);
  std::optional<protocol::ClientRequest> DecodeRequest(const Program& program,
                                                       const std::string& body);
  void ScheduleWake(Program* program);

  // program_calls.cc: what is asked, and whether the answer is right
  void RenewSession(std::shared_ptr<Session>* session, Random* random);
  client::Call DrawCall(PendingCall* pending, Random* random) const;
  client::AttemptsPlan DrawAttempts(Random* random) const;
  void FinishCall(Program* program, const client::CallResult& result);
  void OnSessionRefused(Program* program, const PendingCall& pending, const protocol::Reply& reply);
  void OnServed(const PendingCall& pending, const protocol::Reply& reply);
  void CheckRead(const PendingCall& pending, const protocol::Reply& reply, Position position);
  void CheckWrite(const PendingCall& pending, uint64_t index, Position position);
  void AddSeenPosition(Position position, std::vector<Position>* seen_positions) const;
  void Fail(const PendingCall& pending, const char* check, const std::string& description) const;

  const Context context_;
  std::deque<Program> programs_;
  Slots<ScheduledEvent> scheduled_events_;
  bool allows_session_refusals_ = false;
  ProgramCounters counters_;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_CLIENTS_PROGRAMS_H_
