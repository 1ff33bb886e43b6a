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
  // What it refers to must outlive the connections.
  struct World {
    const std::vector<Machine>& machines;
    const Network& network;
    const int64_t& now_us;
    Random* chance;
    EventQueue* events;
  };

  explicit Connections(const World& world);
  ~Connections();

  // To be called when `machine` has a new node, before its first step. If that may bootstrap a
  // cluster, then one of `founders`.
  void Started(const Machine& machine, const std::vector<NodeId>& founders, bool bootstraps);
  void Stopped(const Machine& machine);
  // To be called after each step of its node.
  void Stepped(const Machine& machine);
  // Handles an EventKind::kConnection. It concerns the machine `event.node`.
  void Pass(const Event& event);
  // Returns what its node is to be told since the last call.
  std::vector<server::Input> TakeInputs(const Machine& machine);

  // Returns the number of the machine that gets the message; nullopt if none does.
  std::optional<int> Route(const Machine& from, const server::PeerMessage& message);
  // Returns whether `from` has a connection to `to` that both have accepted.
  bool Reaches(const Machine& from, const Machine& to) const;

 private:
  // A process's end of a connection.
  struct End {
    int machine = 0;
    uint32_t boot_id = 0;
    net::ConnectionId id;
  };
  struct Socket {
    std::optional<End> other;  // nullopt until a call is answered
    bool calls = false;        // this end has made the connection
    Member caller;
    int64_t whole_at_us = 0;  // when it was last seen not to be cut
  };
  struct Process {
    std::unique_ptr<net::Links> links;  // null while the machine is down
    std::map<net::ConnectionId, Socket> sockets;
    std::vector<server::Input> inputs;
    int64_t wakes_us = -1;
  };
  // What is on its way to a process.
  struct Note {
    enum class Kind { kWake, kLook, kHello, kAnswer, kClosed };
    Kind kind = Kind::kWake;
    End to;
    std::optional<End> from = {};
    net::Hello hello = {};
  };

  Process& ProcessOf(int machine) { return processes_[static_cast<size_t>(machine)]; }
  const Machine& MachineAt(int number) const {
    return world_.machines[static_cast<size_t>(number)];
  }
  Time ClockOf(int machine) const { return MachineAt(machine).clock.Read(world_.now_us); }
  bool IsCut(int a, int b) const;
  bool IsOpen(const End& end) const;
  void Post(int64_t after_us, Note note);
  void CarryOut(int machine);
  void Dial(int machine, net::Call call);
  void Greet(const Note& note);
  void TakeAnswer(const Note& note);
  // Ends the socket, tells its process, and lets the other end find out.
  void Break(int machine, net::ConnectionId id, const std::string& reason);
  void Release(int machine, net::ConnectionId id);
  void NotifyClosed(int machine, const End& other, bool silently);
  void LookForCuts(const End& process);

  const World world_;
  std::array<Process, kMaxNodes> processes_;
  Slots<Note> notes_;
};

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_MACHINES_CONNECTIONS_H_
