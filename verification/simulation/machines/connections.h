// The connections between nodes, in runs where nodes have addresses. Each process runs the rules
// that `node serve` runs (net::Links); this class stands for the sockets.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_MACHINES_CONNECTIONS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_MACHINES_CONNECTIONS_H_

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "node/net/peers/links/links.h"
#include "verification/simulation/event_queue.h"
#include "verification/simulation/machines/machine.h"
#include "verification/simulation/machines/network.h"
#include "verification/simulation/slots.h"

namespace tidemark::simulation {

class Connections {
 public:
  // The referenced objects must outlive the Connections object.
  struct Context {
    const std::vector<Machine>& machines;
    const Network& network;
    const int64_t& now_us;
    Random* random_stream;
    EventQueue* events;
  };

  explicit Connections(const Context& context);
  ~Connections();

  // Call this after the node on `machine` starts and before its first step. If `may_bootstrap` is
  // true, the node may bootstrap a cluster whose members are `founders`.
  void OnNodeStarted(const Machine& machine, const std::vector<NodeId>& founders,
                     bool may_bootstrap);
  void OnNodeStopped(const Machine& machine);
  // Call this after each step of the node on `machine`.
  void AfterStep(const Machine& machine);
  // Handles an EventKind::kConnectionEvent. It concerns the machine `event.node`.
  void HandleEvent(const Event& event);
  // Returns the inputs that were queued for the node on `machine` since the last call.
  std::vector<server::Input> TakeInputs(const Machine& machine);

  // Returns the number of the machine that gets the message, or nullopt if none does.
  std::optional<int> Route(const Machine& from, const server::PeerMessage& message);
  // Returns whether `from` has a connection to `to` that both have accepted.
  bool HasConnection(const Machine& from, const Machine& to) const;

 private:
  // This identifies one process's end of a connection.
  struct SocketEnd {
    int machine = 0;
    uint32_t boot_id = 0;
    net::ConnectionId id;
  };
  struct Socket {
    std::optional<SocketEnd> remote_end;  // This is nullopt until the dial is answered.
    bool is_outgoing = false;
    Member caller;
    int64_t last_reachable_us = 0;  // The link was last seen intact at this time.
  };
  struct Process {
    std::unique_ptr<net::Links> links;  // This is null while the machine is down.
    std::map<net::ConnectionId, Socket> sockets;
    std::vector<server::Input> inputs;
    int64_t scheduled_wake_us = -1;
  };
  // This is a timer or a packet that will reach a process later.
  struct ScheduledEvent {
    enum class Kind { kWake, kCheckCuts, kHello, kHelloReply, kClosed };
    Kind kind = Kind::kWake;
    SocketEnd to;
    std::optional<SocketEnd> from = {};
    net::Hello hello = {};
  };

  Process& ProcessOf(int machine) { return processes_[static_cast<size_t>(machine)]; }
  const Machine& MachineAt(int number) const {
    return context_.machines[static_cast<size_t>(number)];
  }
  Time LocalTimeOf(int machine) const { return MachineAt(machine).clock.Read(context_.now_us); }
  bool IsCut(int a, int b) const;
  bool IsOpen(const SocketEnd& end) const;
  void ScheduleEvent(int64_t delay_us, ScheduledEvent scheduled);
  void ProcessOutput(int machine);
  void Dial(int machine, net::DialRequest dial);
  void OnHello(const ScheduledEvent& scheduled);
  void OnHelloReply(const ScheduledEvent& scheduled);
  // Ends the socket, tells its process, and lets the other end find out.
  void BreakSocket(int machine, net::ConnectionId id, const std::string& reason);
  void ReleaseSocket(int machine, net::ConnectionId id);
  void NotifyClosed(int machine, const SocketEnd& remote_end, bool silently);
  void TimeOutCutSockets(const SocketEnd& process);

  const Context context_;
  std::array<Process, kMaxNodes> processes_;
  Slots<ScheduledEvent> scheduled_events_;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_MACHINES_CONNECTIONS_H_
