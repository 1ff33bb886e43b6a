// The processes of read replicas, and their faults.
#include "verification/simulation/replicas/replicas.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/concat.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

constexpr int64_t kLongestReplicaFaultMs = 5'000;

replica::Options OptionsOfReplica(const std::string& name, const ReplicaPlan& own,
                                  const server::Options& of_nodes) {
  replica::Options options{.name = name,
                           .prefix = own.prefix,
                           .outage_after = of_nodes.raft.election_timeout_max * 2,
                           .follower_wait = of_nodes.follower_wait,
                           .request_timeout = of_nodes.request_timeout,
                           // A replica below checks its connection and its position at once.
                           .max_open_requests = std::max<size_t>(2, of_nodes.max_open_requests),
                           .max_open_bytes = of_nodes.max_open_bytes,
                           .max_waiting_changes = of_nodes.max_waiting_changes,
                           .answer_bytes_per_step = of_nodes.answer_bytes_per_step,
                           .change_history_bytes = own.change_history_bytes};
  options.wait_from_reply = of_nodes.wait_from_reply;
  for (const int upstream : own.upstreams) options.upstreams.push_back(EndpointName(upstream));
  return options;
}

// A replica leaves out the changes that its client has seen already.
bool IsPassedOn(const protocol::ReplyBody& received, const protocol::ReplyBody& sent) {
  const auto* const theirs = std::get_if<protocol::ChangesOk>(&received);
  const auto* const ours = std::get_if<protocol::ChangesOk>(&sent);
  if (theirs == nullptr || ours == nullptr) return received == sent;
  return theirs->served == ours->served && theirs->page.since == ours->page.since &&
         theirs->page.complete == ours->page.complete;
}

bool IsUpkeep(const protocol::RequestBody& request) {
  const auto* const read = std::get_if<protocol::ReadRequest>(&request);
  return read != nullptr ? read->key == replica::kProbedKey
                         : std::holds_alternative<protocol::FeedRequest>(request);
}

}  // namespace

const protocol::Served* ServerOf(const protocol::ReplyBody& body) {
  if (const auto* ok = std::get_if<protocol::RywReadOk>(&body)) return &ok->served;
  if (const auto* ok = std::get_if<protocol::ScanOk>(&body)) return &ok->served;
  if (const auto* ok = std::get_if<protocol::ChangesOk>(&body)) return &ok->served;
  const auto* error = std::get_if<protocol::Error>(&body);
  return error != nullptr && error->served ? &*error->served : nullptr;
}

Replicas::Replicas(World world) : world_(std::move(world)) {
  for (const ReplicaPlan& plan : world_.plan.replicas) {
    const int endpoint = kMaxNodes + static_cast<int>(hosts_.size());
    hosts_.push_back({.endpoint = endpoint, .plan = &plan, .name = EndpointName(endpoint)});
    PlanEvent(plan.starts_us, Happening::kStart, static_cast<uint32_t>(endpoint));
  }
}

Replicas::~Replicas() = default;

void Replicas::PlanEvent(int64_t at_us, Happening happening, uint32_t number) {
  world_.events->Push(at_us, EventKind::kReplica, 0,
                      number * kHappenings + static_cast<uint32_t>(happening));
}

void Replicas::Pass(const Event& event) {
  const uint32_t number = event.what / kHappenings;
  switch (const auto happening = static_cast<Happening>(event.what % kHappenings)) {
    case Happening::kStart:
      return Start(&HostAt(static_cast<int>(number)));
    case Happening::kWake:
      return Wake(&HostAt(static_cast<int>(number)));
    case Happening::kPollHasBegun:
      return PollHasBegun(&HostAt(static_cast<int>(number)));
    case Happening::kUp:
    case Happening::kDown:
      return Deliver(number, happening);
  }
}

void Replicas::Start(Host* host) {
  if (host->core != nullptr) return;
  const replica::Options options = OptionsOfReplica(host->name, *host->plan, world_.plan.options);
  std::string upstreams;
  for (const std::string& upstream : options.upstreams) ConcatTo(&upstreams, " ", upstream);
  Note(Concat(host->name, " starts as a replica of", upstreams,
              options.prefix.empty() ? "" : " for the prefix ", options.prefix));
  ++host->boot_id;
  host->core = std::make_unique<replica::Replica>(options, world_.chance->Next(),
                                                  host->clock.Read(now_us()));
  host->deadline = Time();
  PlanWake(host, now_us());
}

void Replicas::Stop(Host* host) {
  host->core.reset();
  ++host->boot_id;
  host->inbox.clear();
  host->poll.reset();
  host->unanswered.clear();
  host->blame = {};
  host->wake_planned_us = -1;
  host->paused_until_us = 0;
  while (!host->links.empty()) Close(host, host->links.begin()->first);
  Stopped(host->endpoint);
  world_.stopped(host->endpoint);
}

uint32_t Replicas::BootOf(int endpoint) const {
  if (IsReplica(endpoint)) return HostAt(endpoint).core == nullptr ? 0 : HostAt(endpoint).boot_id;
  return world_.machines[static_cast<size_t>(endpoint)].BootForClients();
}

bool Replicas::IsReady(int endpoint) const {
  const Host& host = HostAt(endpoint);
  const protocol::ReadBounds usual{replica::Options().max_staleness};
  return host.core != nullptr && !host.core->WhyNotReady(usual, host.clock.Read(now_us()));
}

void Replicas::Ask(int endpoint, protocol::ClientRequest&& request) {
  Give(&HostAt(endpoint), std::move(request));
}

void Replicas::Give(Host* host, replica::Input&& input, Origin origin) {
  if (host->core == nullptr) return;
  host->inbox.push_back({std::move(input), origin});
  PlanWake(host, now_us() + Draw(world_.chance, 0, world_.plan.batch.us));
}

// Only the earliest wake-up is planned.
void Replicas::PlanWake(Host* host, int64_t at_us) {
  if (host->wake_planned_us >= 0 && host->wake_planned_us <= at_us) return;
  host->wake_planned_us = at_us;
  PlanEvent(at_us, Happening::kWake, static_cast<uint32_t>(host->endpoint));
}

// A step takes at most one answer that may be passed on, so that its origin is known.
void Replicas::Wake(Host* host) {
  if (host->core == nullptr || host->wake_planned_us != now_us()) return;
  host->wake_planned_us = -1;
  if (now_us() < host->paused_until_us) return PlanWake(host, host->paused_until_us);
  std::vector<replica::Input> inputs;
  for (Arrived& arrived : std::exchange(host->inbox, {})) {
    const auto* const answer = std::get_if<replica::UpstreamReply>(&arrived.input);
    const bool ends_step = answer != nullptr && ServerOf(answer->reply.body) != nullptr;
    inputs.push_back(std::move(arrived.input));
    if (!ends_step) continue;
    Step(host, inputs, arrived.origin);
    inputs.clear();
  }
  if (!inputs.empty() || host->deadline <= host->clock.Read(now_us())) Step(host, inputs, {});
  if (host->deadline != Time::Never()) PlanWake(host, host->clock.WhenItShows(host->deadline));
}

void Replicas::Step(Host* host, std::span<replica::Input> inputs, Origin of_forwarded) {
  const auto* const last =
      inputs.empty() ? nullptr : std::get_if<replica::UpstreamReply>(&inputs.back());
  std::optional<protocol::ReplyBody> forwarded;
  if (last != nullptr && ServerOf(last->reply.body) != nullptr) forwarded = last->reply.body;
  for (const replica::Input& input : inputs) {
    const auto* const request = std::get_if<protocol::ClientRequest>(&input);
    if (request == nullptr || IsUpkeep(request->body)) continue;
    // In a slow cluster, replicas keep subscribing anew, so a probe may just have arrived.
    const auto* const read = std::get_if<protocol::RywReadRequest>(&request->body);
    const bool is_probe = world_.plan.slow && read != nullptr && read->key == replica::kProbedKey;
    const int64_t allowed_us = is_probe ? world_.plan.options.request_timeout.us : 0;
    host->unanswered.emplace(request->from, now_us() + allowed_us);
  }
  host->blame.BeforeStep(inputs);
  const bool was_lost = HasLostCopy(*host);
  replica::Output& out = host->core->Step(host->clock.Read(now_us()), inputs);
  host->core->CheckInvariants();
  const bool is_lost = was_lost || HasLostCopy(*host);
  host->deadline = out.deadline;
  for (const replica::Connect& connect : out.connects) Open(host, connect);
  for (replica::UpstreamRequest& request : out.requests) {
    host->blame.SentUpstream(request.request);
    Send(host, std::move(request));
  }
  for (const replica::ConnectionId connection : out.closes) Close(host, connection);
  for (const replica::Event& event : out.events) {
    counters_.loads += event.kind == replica::Event::Kind::kLoaded ? 1 : 0;
    counters_.drops += event.kind == replica::Event::Kind::kCopyDropped ? 1 : 0;
    Note(Concat(host->name, " logs: ", event.text));
  }
  for (protocol::Reply& reply : out.replies) {
    host->unanswered.erase(reply.to);
    if (const auto wrong = host->blame.Replied(host->name, reply))
      world_.safety_checker->Fail(wrong->check, wrong->text);
    Origin origin{now_us()};
    if (forwarded && IsPassedOn(*forwarded, reply.body)) {
      origin = of_forwarded;
    } else if (ServerOf(reply.body) != nullptr) {
      origin.is_lost = is_lost;
      ++counters_.local;
    }
    if (reply.to.client == kPoller) {
      JudgePoll(host, reply);
    } else if (reply.to.client == kPollerBeforeWrite) {
      JudgePollBeforeWrite(*host, reply);
    } else if (IsFromReplica(reply.to)) {
      Replied(std::move(reply), origin);
    } else {
      counters_.lost += origin.is_lost ? 1 : 0;
      world_.answer(host->endpoint, std::move(reply), origin);
    }
  }
}

bool Replicas::HasLostCopy(const Host& host) const {
  const replica::Copy* const copy = host.core->copy();
  return former_ && copy != nullptr && !world_.reference.past().Held(*copy->position());
}

void Replicas::Inject(InjectionKind kind, Random* random) {
  if (ChancePercent(random, 50)) return;
  Host* const host = &hosts_[static_cast<size_t>(random->Between(0, std::ssize(hosts_) - 1))];
  if (host->core == nullptr) return;
  const int64_t longest_ms =
      std::min(kLongestReplicaFaultMs, world_.plan.injection_span.ToMillis());
  const int64_t span_ms = random->Between(1, random->Between(1, longest_ms));
  const int64_t until_us = now_us() + span_ms * kMs;
  const auto note = [&](const char* what) {
    Note(Concat(host->name, what, " for ", span_ms, " ms"));
  };
  if (kind == InjectionKind::kCrash) {
    note(" is down");
    Stop(host);
    PlanEvent(until_us, Happening::kStart, static_cast<uint32_t>(host->endpoint));
  } else if (kind == InjectionKind::kPause) {
    note(" pauses");
    host->paused_until_us = std::max(host->paused_until_us, until_us);
  } else if (kind == InjectionKind::kPartition) {
    note(" is cut off");
    host->cut_off_until_us = until_us;
    BeginPoll(host);
  } else if (kind == InjectionKind::kClog && ChancePercent(random, 50)) {
    Hang(*host, random);
    BeginPoll(host);
  } else if (kind == InjectionKind::kClog) {
    note(" receives nothing on its connections");
    for (const auto& [connection, number] : host->links) {
      const auto link = links_.find(number);
      if (link != links_.end()) link->second.down.stalled_until_us = until_us;
    }
  } else if (kind == InjectionKind::kClockJump) {
    Note(Concat("the clock of ", host->name, " jumps ahead"));
    host->clock.Jump(now_us(), Duration::Millis(span_ms));
    world_.time->jumped_us += span_ms * kMs;
    PlanWake(host, now_us());
  } else if (kind == InjectionKind::kClockRate) {
    Note(Concat("the clock of ", host->name, " changes its rate"));
    host->clock.SetRate(now_us(), random->Between(kSlowestClock, kFastestClock));
    world_.time->rates_differ = true;
    PlanWake(host, now_us());
  }
}

void Replicas::Heal() {
  healed_ = true;
  for (Host& host : hosts_) {
    host.paused_until_us = 0;
    Start(&host);
    PlanWake(&host, now_us());
  }
}

void Replicas::Note(const std::string& text) const {
  if (world_.recorder != nullptr) world_.recorder->Happened(now_us(), text, "");
}

}  // namespace tidemark::simulation
