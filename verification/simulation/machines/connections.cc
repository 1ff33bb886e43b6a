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
constexpr int64_t kTcpTimeoutUs = 1'500 * kMillisecondUs;
constexpr int64_t kCutCheckIntervalUs = 250 * kMillisecondUs;

net::Address ParsedAddressOf(int address_number) {
  return *net::ParseAddress(AddressOf(address_number), net::kPeerPort);
}

}  // namespace

Connections::Connections(const Context& context) : context_(context) {}
Connections::~Connections() = default;

void Connections::OnNodeStarted(const Machine& machine, const std::vector<NodeId>& founders,
                                bool may_bootstrap) {
  net::LinkOptions options;
  options.hello.versions = {wire::kOldestPeerVersion, wire::kNewestPeerVersion};
  options.hello.node_ids = founders;
  options.hello.peer_address = options.hello.client_address = AddressOf(machine.address_number);
  options.hello.may_bootstrap = may_bootstrap;
  options.wall_clock = [this, number = machine.number] {
    return MachineAt(number).TimeOfDayUs(context_.now_us);
  };
  for (const auto& [id, address_number] : machine.known_addresses) {
    options.cluster[id] = ParsedAddressOf(address_number);
  }
  ProcessOf(machine.number).links = std::make_unique<net::Links>(
      std::move(options), LocalTimeOf(machine.number), context_.random_stream->Next());
  ScheduleEvent(kCutCheckIntervalUs,
                {ScheduledEvent::Kind::kCheckCuts, {machine.number, machine.boot_id}});
  AfterStep(machine);
}

// If only the process has died, its system resets the connections. A dead machine says nothing.
void Connections::OnNodeStopped(const Machine& machine) {
  const Process stopped_process = std::exchange(ProcessOf(machine.number), {});
  const bool silently = ChancePercent(context_.random_stream, 30);
  for (const auto& [id, socket] : stopped_process.sockets) {
    if (socket.remote_end) NotifyClosed(machine.number, *socket.remote_end, silently);
  }
}

void Connections::AfterStep(const Machine& machine) {
  ProcessOf(machine.number)
      .links->Update(LocalTimeOf(machine.number), net::ServerViewOf(*machine.server));
  ProcessOutput(machine.number);
}

std::vector<server::Input> Connections::TakeInputs(const Machine& machine) {
  return std::exchange(ProcessOf(machine.number).inputs, {});
}

bool Connections::IsCut(int a, int b) const {
  return context_.network.IsCut(a, b) || context_.network.IsCut(b, a);
}

bool Connections::IsOpen(const SocketEnd& end) const {
  return MachineAt(end.machine).boot_id == end.boot_id &&
         processes_[static_cast<size_t>(end.machine)].sockets.contains(end.id);
}

void Connections::ScheduleEvent(int64_t delay_us, ScheduledEvent scheduled) {
  const int machine = scheduled.to.machine;
  context_.events->Push(context_.now_us + delay_us, EventKind::kConnectionEvent, machine,
                        scheduled_events_.Put(std::move(scheduled)));
}

void Connections::HandleEvent(const Event& event) {
  const ScheduledEvent scheduled = std::move(scheduled_events_.Take(event.argument));
  const int machine = scheduled.to.machine;
  Process& process = ProcessOf(machine);
  if (MachineAt(machine).boot_id != scheduled.to.boot_id) {
    if (scheduled.from) NotifyClosed(machine, *scheduled.from, /*silently=*/false);
    return;
  }
  switch (scheduled.kind) {
    case ScheduledEvent::Kind::kWake:
      if (process.scheduled_wake_us == context_.now_us) process.scheduled_wake_us = -1;
      process.links->ProcessTimeouts(LocalTimeOf(machine));
      break;
    case ScheduledEvent::Kind::kCheckCuts:
      TimeOutCutSockets(scheduled.to);
      break;
    case ScheduledEvent::Kind::kHello:
      OnHello(scheduled);
      break;
    case ScheduledEvent::Kind::kHelloReply:
      OnHelloReply(scheduled);
      break;
    case ScheduledEvent::Kind::kClosed:
      BreakSocket(machine, scheduled.to.id, "Connection reset by peer");
      break;
  }
  ProcessOutput(machine);
}

void Connections::ProcessOutput(int machine) {
  Process& process = ProcessOf(machine);
  if (!process.links->output()->empty()) {
    net::LinkOutput out = std::exchange(*process.links->output(), {});
    for (net::DialRequest& dial : out.dials) Dial(machine, std::move(dial));
    for (const net::ConnectionId id : out.closes) ReleaseSocket(machine, id);
    for (server::Input& input : out.inputs) process.inputs.push_back(std::move(input));
  }
  if (process.links->deadline() == Time::Never()) return;
  const int64_t at_us =
      std::max(context_.now_us, MachineAt(machine).clock.TrueTimeOf(process.links->deadline()));
  if (process.scheduled_wake_us >= 0 && process.scheduled_wake_us <= at_us) return;
  process.scheduled_wake_us = at_us;
  ScheduleEvent(at_us - context_.now_us,
                {ScheduledEvent::Kind::kWake, {machine, MachineAt(machine).boot_id}});
}

// The hello follows TCP's own handshake. Where nobody listens, some hosts refuse the call, and
// others are silent.
void Connections::Dial(int machine, net::DialRequest dial) {
  const SocketEnd caller_end{machine, MachineAt(machine).boot_id, dial.id};
  ProcessOf(machine).sockets[dial.id] = {.is_outgoing = true, .caller = dial.hello.node};
  const std::string address = net::ToString(dial.address);
  const int64_t delay_us = context_.network.DrawPeerDelay(context_.random_stream).us;
  for (const Machine& callee : context_.machines) {
    if (!callee.is_up() || AddressOf(callee.address_number) != address) continue;
    if (IsCut(machine, callee.number)) return;
    return ScheduleEvent(3 * delay_us, {ScheduledEvent::Kind::kHello,
                                        {callee.number, callee.boot_id},
                                        caller_end,
                                        std::move(dial.hello)});
  }
  if (dial.address.host.back() % 2 == 0) {
    ScheduleEvent(2 * delay_us, {ScheduledEvent::Kind::kClosed, caller_end});
  }
}

void Connections::OnHello(const ScheduledEvent& scheduled) {
  const int machine = scheduled.to.machine;
  Process& process = ProcessOf(machine);
  net::HelloReply hello_reply =
      process.links->OnIncomingHello(LocalTimeOf(machine), scheduled.hello);
  if (hello_reply.id) {
    process.sockets[hello_reply.id] = {.remote_end = scheduled.from,
                                       .last_reachable_us = context_.now_us};
  }
  ScheduleEvent(
      context_.network.DrawPeerDelay(context_.random_stream).us,
      {ScheduledEvent::Kind::kHelloReply, *scheduled.from,
       SocketEnd{machine, scheduled.to.boot_id, hello_reply.id}, std::move(hello_reply.hello)});
}

void Connections::OnHelloReply(const ScheduledEvent& scheduled) {
  const int machine = scheduled.to.machine;
  if (!IsOpen(scheduled.to)) return NotifyClosed(machine, *scheduled.from, /*silently=*/false);
  Process& process = ProcessOf(machine);
  Socket& socket = process.sockets.at(scheduled.to.id);
  socket.remote_end = scheduled.from;
  socket.last_reachable_us = context_.now_us;
  process.links->OnHelloReply(LocalTimeOf(machine), scheduled.to.id, scheduled.hello);
}

void Connections::BreakSocket(int machine, net::ConnectionId id, const std::string& reason) {
  ReleaseSocket(machine, id);
  ProcessOf(machine).links->OnConnectionClosed(LocalTimeOf(machine), id, reason);
}

void Connections::ReleaseSocket(int machine, net::ConnectionId id) {
  const auto socket = ProcessOf(machine).sockets.extract(id);
  if (socket.empty() || !socket.mapped().remote_end) return;
  NotifyClosed(machine, *socket.mapped().remote_end, /*silently=*/false);
}

void Connections::NotifyClosed(int machine, const SocketEnd& remote_end, bool silently) {
  if (!IsOpen(remote_end)) return;
  const bool is_close_lost = silently || IsCut(machine, remote_end.machine);
  ScheduleEvent(
      is_close_lost ? kTcpTimeoutUs : context_.network.DrawPeerDelay(context_.random_stream).us,
      {ScheduledEvent::Kind::kClosed, remote_end});
}

void Connections::TimeOutCutSockets(const SocketEnd& process) {
  std::vector<net::ConnectionId> timed_out;
  for (auto& [id, socket] : ProcessOf(process.machine).sockets) {
    if (!socket.remote_end) continue;
    if (!IsCut(process.machine, socket.remote_end->machine)) {
      socket.last_reachable_us = context_.now_us;
    }
    if (context_.now_us - socket.last_reachable_us >= kTcpTimeoutUs) timed_out.push_back(id);
  }
  for (const net::ConnectionId id : timed_out) {
    BreakSocket(process.machine, id, "Connection timed out");
  }
  ScheduleEvent(kCutCheckIntervalUs, {ScheduledEvent::Kind::kCheckCuts, process});
}

std::optional<int> Connections::Route(const Machine& from, const server::PeerMessage& message) {
  Process& process = ProcessOf(from.number);
  const std::optional<net::Route> route = process.links->RouteOf(message);
  if (!route) return std::nullopt;
  const Socket& socket = process.sockets.at(route->id);
  if (!socket.remote_end || !IsOpen(*socket.remote_end)) return std::nullopt;
  if (net::ReasonToClose(socket.caller, message.header, /*join_cluster=*/std::nullopt).empty()) {
    return socket.remote_end->machine;
  }
  NotifyClosed(from.number, *socket.remote_end, /*silently=*/false);
  return std::nullopt;
}

bool Connections::HasConnection(const Machine& from, const Machine& to) const {
  const auto& sockets = processes_[static_cast<size_t>(from.number)].sockets;
  return std::ranges::any_of(sockets, [&](const auto& entry) {
    const Socket& socket = entry.second;
    return socket.is_outgoing && socket.remote_end && socket.remote_end->machine == to.number &&
           IsOpen(*socket.remote_end);
  });
}

}  // namespace tidemark::simulation
