#include "verification/simulation/machines/connections.h"

#include <algorithm>
#include <utility>

#include "node/net/peers/links/server_view.h"
#include "node/wire/peer/frame.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

// After this long without an acknowledgement the system gives a connection up.
constexpr int64_t kUnacknowledgedUs = 1'500 * kMs;
constexpr int64_t kLookForCutsEveryUs = 250 * kMs;

net::Address ParsedAddressOf(int host) {
  return *net::ParseAddress(AddressOf(host), net::kPeerPort);
}

}  // namespace

Connections::Connections(const World& world) : world_(world) {}
Connections::~Connections() = default;

void Connections::Started(const Machine& machine, const std::vector<NodeId>& founders,
                          bool bootstraps) {
  net::LinkOptions options;
  options.hello.versions = {wire::kOldestPeerVersion, wire::kNewestPeerVersion};
  options.hello.node_ids = founders;
  options.hello.peer_address = options.hello.client_address = AddressOf(machine.host_number);
  options.hello.bootstraps = bootstraps;
  for (const auto& [id, host] : machine.notified_hosts) options.cluster[id] = ParsedAddressOf(host);
  ProcessOf(machine.number).links = std::make_unique<net::Links>(
      std::move(options), ClockOf(machine.number), world_.chance->Next());
  Post(kLookForCutsEveryUs, {Note::Kind::kLook, {machine.number, machine.boot_id}});
  Stepped(machine);
}

// If only the process has died, its system resets the connections. A dead machine says nothing.
void Connections::Stopped(const Machine& machine) {
  const Process ended = std::exchange(ProcessOf(machine.number), {});
  const bool silently = ChancePercent(world_.chance, 30);
  for (const auto& [id, socket] : ended.sockets) {
    if (socket.other) NotifyClosed(machine.number, *socket.other, silently);
  }
}

void Connections::Stepped(const Machine& machine) {
  ProcessOf(machine.number).links->Update(ClockOf(machine.number), net::ViewOf(*machine.server));
  CarryOut(machine.number);
}

std::vector<server::Input> Connections::TakeInputs(const Machine& machine) {
  return std::exchange(ProcessOf(machine.number).inputs, {});
}

bool Connections::IsCut(int a, int b) const {
  return world_.network.IsCut(a, b) || world_.network.IsCut(b, a);
}

bool Connections::IsOpen(const End& end) const {
  return MachineAt(end.machine).boot_id == end.boot_id &&
         processes_[static_cast<size_t>(end.machine)].sockets.contains(end.id);
}

void Connections::Post(int64_t after_us, Note note) {
  const int machine = note.to.machine;
  world_.events->Push(world_.now_us + after_us, EventKind::kConnection, machine,
                      notes_.Put(std::move(note)));
}

void Connections::Pass(const Event& event) {
  const Note note = std::move(notes_.Take(event.what));
  const int machine = note.to.machine;
  Process& process = ProcessOf(machine);
  if (MachineAt(machine).boot_id != note.to.boot_id) {
    if (note.from) NotifyClosed(machine, *note.from, /*silently=*/false);
    return;
  }
  switch (note.kind) {
    case Note::Kind::kWake:
      if (process.wakes_us == world_.now_us) process.wakes_us = -1;
      process.links->PassDeadline(ClockOf(machine));
      break;
    case Note::Kind::kLook:
      LookForCuts(note.to);
      break;
    case Note::Kind::kHello:
      Greet(note);
      break;
    case Note::Kind::kAnswer:
      TakeAnswer(note);
      break;
    case Note::Kind::kClosed:
      Break(machine, note.to.id, "Connection reset by peer");
      break;
  }
  CarryOut(machine);
}

void Connections::CarryOut(int machine) {
  Process& process = ProcessOf(machine);
  if (!process.links->output()->empty()) {
    net::LinkOutput out = std::exchange(*process.links->output(), {});
    for (net::Call& call : out.calls) Dial(machine, std::move(call));
    for (const net::ConnectionId id : out.ends) Release(machine, id);
    for (server::Input& input : out.inputs) process.inputs.push_back(std::move(input));
  }
  if (process.links->deadline() == Time::Never()) return;
  const int64_t at_us =
      std::max(world_.now_us, MachineAt(machine).clock.WhenItShows(process.links->deadline()));
  if (process.wakes_us >= 0 && process.wakes_us <= at_us) return;
  process.wakes_us = at_us;
  Post(at_us - world_.now_us, {Note::Kind::kWake, {machine, MachineAt(machine).boot_id}});
}

// The hello follows TCP's own handshake. Where nobody listens, some hosts refuse the call, and
// others are silent.
void Connections::Dial(int machine, net::Call call) {
  const End own{machine, MachineAt(machine).boot_id, call.id};
  ProcessOf(machine).sockets[call.id] = {.calls = true, .caller = call.hello.node};
  const std::string address = net::ToString(call.address);
  const int64_t delay_us = world_.network.Delay(world_.chance).us;
  for (const Machine& callee : world_.machines) {
    if (!callee.up() || AddressOf(callee.host_number) != address) continue;
    if (IsCut(machine, callee.number)) return;
    return Post(3 * delay_us,
                {Note::Kind::kHello, {callee.number, callee.boot_id}, own, std::move(call.hello)});
  }
  if (call.address.host.back() % 2 == 0) Post(2 * delay_us, {Note::Kind::kClosed, own});
}

void Connections::Greet(const Note& note) {
  const int machine = note.to.machine;
  Process& process = ProcessOf(machine);
  net::Greeting greeting = process.links->Greeted(ClockOf(machine), note.hello);
  if (greeting.id) {
    process.sockets[greeting.id] = {.other = note.from, .whole_at_us = world_.now_us};
  }
  Post(world_.network.Delay(world_.chance).us,
       {Note::Kind::kAnswer, *note.from, End{machine, note.to.boot_id, greeting.id},
        std::move(greeting.answer)});
}

void Connections::TakeAnswer(const Note& note) {
  const int machine = note.to.machine;
  if (!IsOpen(note.to)) return NotifyClosed(machine, *note.from, /*silently=*/false);
  Process& process = ProcessOf(machine);
  Socket& socket = process.sockets.at(note.to.id);
  socket.other = note.from;
  socket.whole_at_us = world_.now_us;
  process.links->Answered(ClockOf(machine), note.to.id, note.hello);
}

void Connections::Break(int machine, net::ConnectionId id, const std::string& reason) {
  Release(machine, id);
  ProcessOf(machine).links->Closed(ClockOf(machine), id, reason);
}

void Connections::Release(int machine, net::ConnectionId id) {
  const auto socket = ProcessOf(machine).sockets.extract(id);
  if (socket.empty() || !socket.mapped().other) return;
  NotifyClosed(machine, *socket.mapped().other, /*silently=*/false);
}

void Connections::NotifyClosed(int machine, const End& other, bool silently) {
  if (!IsOpen(other)) return;
  const bool unheard = silently || IsCut(machine, other.machine);
  Post(unheard ? kUnacknowledgedUs : world_.network.Delay(world_.chance).us,
       {Note::Kind::kClosed, other});
}

void Connections::LookForCuts(const End& process) {
  std::vector<net::ConnectionId> given_up;
  for (auto& [id, socket] : ProcessOf(process.machine).sockets) {
    if (!socket.other) continue;
    if (!IsCut(process.machine, socket.other->machine)) socket.whole_at_us = world_.now_us;
    if (world_.now_us - socket.whole_at_us >= kUnacknowledgedUs) given_up.push_back(id);
  }
  for (const net::ConnectionId id : given_up) Break(process.machine, id, "Connection timed out");
  Post(kLookForCutsEveryUs, {Note::Kind::kLook, process});
}

std::optional<int> Connections::Route(const Machine& from, const server::PeerMessage& message) {
  Process& process = ProcessOf(from.number);
  const std::optional<net::Route> route = process.links->RouteOf(message);
  if (!route) return std::nullopt;
  const Socket& socket = process.sockets.at(route->id);
  if (!socket.other || !IsOpen(*socket.other)) return std::nullopt;
  if (net::ReasonToClose(socket.caller, message.header, /*join=*/std::nullopt).empty()) {
    return socket.other->machine;
  }
  NotifyClosed(from.number, *socket.other, /*silently=*/false);
  return std::nullopt;
}

bool Connections::Reaches(const Machine& from, const Machine& to) const {
  const auto& sockets = processes_[static_cast<size_t>(from.number)].sockets;
  return std::any_of(sockets.begin(), sockets.end(), [&](const auto& one) {
    const Socket& socket = one.second;
    return socket.calls && socket.other && socket.other->machine == to.number &&
           IsOpen(*socket.other);
  });
}

}  // namespace tidemark::simulation
