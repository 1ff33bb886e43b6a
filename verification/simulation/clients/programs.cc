// The connections between programs and nodes.
#include "verification/simulation/clients/programs.h"

#include <algorithm>
#include <utility>

#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "node/wire/gateway.h"
#include "protocol/reply_codec.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/replicas/replicas.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

// Longer than an election, so that a session gets the replies of two terms in either order.
constexpr int64_t kLatestReplyUs = 1'500 * kMs;

}  // namespace

Programs::Programs(const World& world) : world_(world) {
  const ProgramPlan& plan = world_.plan.programs;
  const int endpoints = world_.replicas == nullptr ? world_.plan.nodes : kMaxEndpoints;
  for (size_t i = 0; i < plan.count; ++i) {
    Program& program = programs_.emplace_back(i, static_cast<size_t>(endpoints));
    while (program.sessions.size() < plan.sessions) {
      program.sessions.push_back(std::make_shared<Session>());
    }
  }
}

Programs::~Programs() = default;

std::optional<protocol::ClientRequest> Programs::Pass(const Event& event) {
  const Note note = std::move(notes_.Take(event.what));
  Program* const program = &programs_[note.program];
  const Time now{world_.now_us};
  std::optional<protocol::ClientRequest> request;
  std::visit(Overloaded{[&](const Wakes&) {
                          if (program->wakes == now) program->wakes = Time::Never();
                          program->core.OnTime(now);
                        },
                        [&](const Connects&) { Accept(program, event.node); },
                        [&](const Asks& asks) {
                          const bool same = BootOf(event.node) == asks.boot_id;
                          if (same) request = Decode(*program, asks.body);
                        },
                        [&](const client::Event& news) { program->core.Handle(news, now); }},
             note.what);
  CarryOut(program);
  return request;
}

// Returns 0 if the node accepts no connections.
uint32_t Programs::BootOf(size_t node) const {
  if (world_.replicas != nullptr) return world_.replicas->BootOf(static_cast<int>(node));
  return world_.machines[node].BootForClients();
}

void Programs::CarryOut(Program* program) {
  client::ClientCore::Output out = program->core.TakeOutput();
  if (!out.to_disconnect.empty()) {
    world_.safety_checker->Fail("what is sent can be read",
                                "the client library refuses a node's reply");
  }
  for (const size_t node : out.to_connect) ToNode(program, node, {program->number, Connects{}});
  for (auto& [node, body] : out.messages) {
    if (world_.network.LosesClients(world_.chance)) Break(program, node);
    if (!program->connections[node].open) continue;
    ToNode(program, node, {program->number, Asks{BootOf(node), std::move(body)}});
  }
  for (const client::CallResult& result : out.results) Finish(program, result);
  PlanWake(program);
}

void Programs::PlanWake(Program* program) {
  const Time next = std::max(program->core.NextTime(), Time{world_.now_us});
  if (next >= program->wakes) return;
  program->wakes = next;
  world_.events->Push(next.us, EventKind::kProgram, 0, notes_.Put({program->number, Wakes{}}));
}

void Programs::ToNode(Program* program, size_t node, Note note) {
  int64_t& at_us = program->connections[node].at_node_us;
  at_us = std::max(at_us, world_.now_us + world_.network.ClientDelay(world_.chance).us);
  world_.events->Push(at_us, EventKind::kProgram, static_cast<int>(node),
                      notes_.Put(std::move(note)));
}

void Programs::ToProgram(Program* program, size_t node, client::Event event, int64_t late_us) {
  int64_t& at_us = program->connections[node].at_program_us;
  at_us = std::max(at_us, world_.now_us + world_.network.ClientDelay(world_.chance).us + late_us);
  world_.events->Push(at_us, EventKind::kProgram, static_cast<int>(node),
                      notes_.Put({program->number, std::move(event)}));
}

void Programs::Accept(Program* program, size_t node) {
  if (BootOf(node) == 0) {
    return ToProgram(program, node, client::Disconnected{node, "Connection refused"});
  }
  program->connections[node].open = true;
  ToProgram(program, node, client::Connected{node});
}

// What is on its way still arrives.
void Programs::Break(Program* program, size_t node) {
  if (!std::exchange(program->connections[node].open, false)) return;
  ToProgram(program, node, client::Disconnected{node, "Connection reset by peer"});
}

void Programs::Stopped(int node) {
  for (Program& program : programs_) Break(&program, static_cast<size_t>(node));
}

std::optional<protocol::ClientRequest> Programs::Decode(const Program& program,
                                                        const std::string& body) {
  const std::string line =
      Concat(R"({"src": ")", kProgramPrefix, program.number + 1, R"(", "body": )", body, "}");
  wire::ClientLine decoded =
      wire::DecodeClientLine(line, /*truncated=*/false, {.of_one_client = true});
  if (auto* request = std::get_if<protocol::ClientRequest>(&decoded.message)) {
    return std::move(*request);
  }
  world_.safety_checker->Fail("what is sent can be read", Concat("the gateway refuses ", line));
  return std::nullopt;
}

void Programs::Replied(int endpoint, const NodeId& id, const protocol::Reply& reply) {
  Program* const program = &programs_[static_cast<size_t>(reply.to.client.back() - '1')];
  const auto node = static_cast<size_t>(endpoint);
  if (world_.network.LosesClients(world_.chance)) Break(program, node);
  if (!program->connections[node].open) return;
  client::LineReceived received{node, ""};
  protocol::AppendReply(id, /*msg_id=*/0, reply, /*stock=*/false, &received.line);
  const bool late = Roll(world_.chance, world_.plan.programs.late_permille);
  ToProgram(program, node, std::move(received), late ? Draw(world_.chance, 0, kLatestReplyUs) : 0);
}

}  // namespace tidemark::simulation
