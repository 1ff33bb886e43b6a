#include "node/net/peers/links/peer.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "node/raft/terms.h"

namespace tidemark::net {
namespace {

// If a connection attempt has no answer after this time, the next one starts in parallel. So a slow
// link gets the full timeout, while a dead address delays the others only briefly.
constexpr Duration kHeadStart = Duration::Millis(3'000);
// When a peer has just started, connect to it again within this time. An attempt made before it
// started may never be answered.
constexpr Duration kCalledTooEarly = Duration::Millis(1'000);
// For this long, a restarted peer may look like two processes, because it takes time to notice that
// the old process's connections are dead.
constexpr Duration kMaxRestart = Duration::Millis(10'000);
// The most processes with the same node name to stay connected to: the member, its replacement, and
// one that must be told of its removal.
constexpr size_t kMaxLinks = 3;
// With this many connection attempts pending, a newly seen process triggers no extra one. At one
// per kHeadStart, this many fit into the handshake timeout.
constexpr size_t kMaxAttempts = 4;

// Returns whether `body` is a leader's message or a vote request. If several processes share the
// receiver's name, these messages go to the current or future member. Raft itself would pick the
// process that it heard from last.
bool SeeksMember(const server::PeerBody& body) {
  const auto* consensus = std::get_if<raft::Body>(&body);
  return consensus != nullptr &&
         (raft::IsLeaders(*consensus) || std::holds_alternative<raft::RequestVote>(*consensus));
}

}  // namespace

Peer::Peer(LinkContext* context, NodeId name, uint64_t met)
    : context_(context), name_(std::move(name)), met_(met) {}

Peer::~Peer() = default;

// Returns the addresses in this order: the one that the member itself advertises, the configured or
// reported ones, then those that other processes with this name advertise.
std::vector<Address> Peer::Addresses() const {
  std::vector<Address> all;
  const auto add = [&all](const Address& address) {
    if (std::find(all.begin(), all.end(), address) == all.end()) all.push_back(address);
  };
  for (const KnownProcess& heard : known_processes_.all()) {
    if (heard.address && context_->IsMember(heard.process.node)) add(*heard.address);
  }
  for (const Address& address : told_) add(address);
  for (const KnownProcess& heard : known_processes_.all()) {
    const bool gone = !heard.calls() && context_->IsRemoved(heard.process.node);
    if (heard.address && !gone) add(*heard.address);
  }
  // Try wildcard addresses last: they lead to this machine, which is right only if the whole
  // cluster runs here.
  std::stable_partition(all.begin(), all.end(),
                        [](const Address& one) { return !IsWildcard(one.host); });
  return all;
}

void Peer::Seek(Time now, std::vector<Address> told) {
  if (std::exchange(sought_, true) && told == told_) return;
  told_ = std::move(told);
  turn_ = 0;
  if (attempts_.empty()) call_at_ = now;
}

void Peer::Leave() {
  sought_ = false;
  EndAttempts();
  EndLinks();
}

void Peer::EndLinks() {
  if (!links_.empty()) likely_ = links_.front().target();
  for (Link& link : links_) link.End();
  links_.clear();
}

void Peer::EndIncoming(bool only_of_newcomers) {
  std::vector<ConnectionId> ending;
  for (const KnownProcess& heard : known_processes_.all()) {
    if (only_of_newcomers && (heard.has_data || context_->IsMember(heard.process.node))) continue;
    ending.insert(ending.end(), heard.connections.begin(), heard.connections.end());
  }
  for (const ConnectionId id : ending) {
    known_processes_.Remove(id);
    context_->End(id);
  }
}

// Accepts an incoming connection. A newly seen process is dialed back promptly, ignoring any
// backoff, unless kMaxAttempts are pending.
ConnectionId Peer::Accept(Time now, const Hello& theirs) {
  const ConnectionId id = context_->NewConnection(name_);
  loads_in_place_ = theirs.loads_in_place;
  if (!known_processes_.Add(theirs, id)) return id;
  context_->Log(
      logging::Level::kDebug,
      Concat(name_, " has connected, and says that others reach it at ", theirs.peer_address),
      Concat("met ", name_));
  std::optional<Address> address = known_processes_.all().front().address;
  if (!address || IsWildcard(address->host)) {
    const std::vector<Address> known = Addresses();
    if (known.empty()) return id;
    address = known.front();
  }
  backoff_ = {};
  const bool is_called = std::any_of(attempts_.begin(), attempts_.end(), [&](const Attempt& one) {
    return one.target.address == *address;
  });
  likely_ = Target{*address};
  if (attempts_.size() >= kMaxAttempts) return id;
  call_at_ = is_called ? std::min(call_at_, now + kCalledTooEarly) : now;
  return id;
}

void Peer::Answered(Time now, ConnectionId id, const Hello& theirs, const std::string& problem) {
  if (!problem.empty()) {
    context_->End(id);
    return Closed(now, id, problem);
  }
  if (const std::optional<Attempt> attempt = TakeAttempt(id)) return AddLink(now, *attempt, theirs);
  for (auto link = links_.begin(); link != links_.end(); ++link) {
    if (!link->HasSide(id)) continue;
    if (link->process() == ProcessOf(theirs)) return link->SideAnswered(now, id);
    return LoseLink(now, link, "another process answers there now");
  }
}

void Peer::Closed(Time now, ConnectionId id, const std::string& reason) {
  if (known_processes_.Remove(id)) return;
  if (const std::optional<Attempt> attempt = TakeAttempt(id)) {
    return Fail(now, attempt->target, reason);
  }
  for (auto link = links_.begin(); link != links_.end(); ++link) {
    if (link->id() == id) return LoseLink(now, link, reason);
    if (link->HasSide(id)) return link->SideFailed(now, id);
  }
}

void Peer::AddLink(Time now, const Attempt& attempt, const Hello& theirs) {
  known_processes_.Add(theirs, {});
  loads_in_place_ = theirs.loads_in_place;
  if (likely_ && likely_->address == attempt.target.address) likely_.reset();
  if (!theirs.members.empty() && theirs.members.size() <= kMaxMembers) named_ = theirs.members;
  has_cluster_ = static_cast<bool>(theirs.level);
  if (HasLinkTo(ProcessOf(theirs))) {
    context_->End(attempt.id);
  } else {
    links_.emplace_back(context_, now, attempt.id, attempt.target, theirs);
    SortLinks();
    call_at_ = now;  // keep dialing, in case another process with this name is needed
    if (links_.size() <= kMaxLinks) return;
    links_.back().End();
    links_.pop_back();
  }
  call_at_ = now + backoff_.Next(&context_->random);
}

void Peer::LoseLink(Time now, LinkAt link, const std::string& reason) {
  const Target target = link->target();
  if (!likely_) likely_ = target;
  backoff_.Lasted(now - link->begun_at());
  link->End();
  links_.erase(link);
  Fail(now, target, reason);
}

// Handles a failed connection. If another link to this peer is up, and its process was not removed
// from the cluster, the failure is logged only at debug level.
void Peer::Fail(Time now, const Target& target, const std::string& reason) {
  call_at_ = now + backoff_.Next(&context_->random);
  std::string text =
      Concat("no connection to ", name_, " at ", ToString(target.address), ": ", reason);
  if (!links_.empty() && !context_->IsRemoved(links_.front().process().node)) {
    return context_->Log(logging::Level::kDebug, std::move(text), Concat("search for ", name_));
  }
  context_->LogConnection(
      name_, {.level = logging::Level::kWarning, .text = std::move(text), .recurs = true});
  context_->missing.Disconnected(now, name_, reason);
}

std::optional<Peer::Attempt> Peer::TakeAttempt(ConnectionId id) {
  const auto found = std::find_if(attempts_.begin(), attempts_.end(),
                                  [id](const Attempt& one) { return one.id == id; });
  if (found == attempts_.end()) return std::nullopt;
  Attempt attempt = std::move(*found);
  attempts_.erase(found);
  return attempt;
}

void Peer::EndAttempts() {
  for (const Attempt& attempt : attempts_) context_->End(attempt.id);
  attempts_.clear();
}

bool Peer::HasLinkTo(const Process& process) const {
  return std::any_of(links_.begin(), links_.end(),
                     [&](const Link& link) { return link.process() == process; });
}

// Returns whether some process has connected to this node, but this node has no connection for
// replying to it. It could be an unknown leader or candidate, or a node unaware of its removal.
bool Peer::LacksCaller() const {
  return std::any_of(
      known_processes_.all().begin(), known_processes_.all().end(),
      [this](const KnownProcess& heard) { return heard.calls() && !HasLinkTo(heard.process); });
}

// Returns whether this node lacks a connection to the cluster member with this peer's name. If no
// member has the name, any process that was not removed will do.
bool Peer::LacksMember() const {
  const raft::ConfiguredMember* member =
      context_->configuration ? context_->configuration->Find(name_) : nullptr;
  return std::none_of(links_.begin(), links_.end(), [&](const Link& link) {
    const Member& node = link.process().node;
    return member != nullptr ? node == member->node : !context_->IsRemoved(node);
  });
}

// Returns the next address to dial, skipping those already connected. If LacksCaller(), none is
// skipped, because the host name may have moved to another machine.
std::optional<Target> Peer::NextTarget() {
  if (likely_) return std::exchange(likely_, std::nullopt);
  std::vector<Address> addresses = Addresses();
  if (!LacksCaller()) {
    for (const Link& link : links_) std::erase(addresses, link.target().address);
  }
  if (addresses.empty()) return std::nullopt;
  const uint64_t turn = turn_++;
  return Target{addresses[turn % addresses.size()], turn / addresses.size()};
}

void Peer::Search(Time now) {
  while (!attempts_.empty() && attempts_.front().given_up_at <= now) {
    const ConnectionId id = attempts_.front().id;
    context_->End(id);
    Closed(now, id, "it does not answer");
  }
  if (call_at_ <= now) {
    const std::optional<Target> target = NextTarget();
    if (target) {
      attempts_.push_back({context_->Dial(name_, *target, Purpose::kMessages), *target,
                           now + context_->options.handshake_timeout});
      call_at_ = now + kHeadStart;
    }
  }
  if (call_at_ > now) deadline_ = std::min(deadline_, call_at_);
  if (!attempts_.empty()) deadline_ = std::min(deadline_, attempts_.front().given_up_at);
}

void Peer::Proceed(Time now) {
  WatchDuplicates(now);
  deadline_ = duplicates_report_at_;
  SortLinks();
  if (sought_ && (LacksMember() || LacksCaller())) {
    Search(now);
  } else {
    EndAttempts();
  }
  for (Link& link : links_) {
    link.Proceed(now);
    deadline_ = std::min(deadline_, link.deadline());
  }
  NotifyCore();
}

// Ranks an outgoing link; higher is better. What counts most is that the process was not removed,
// then that it can reply (it has a connection to this node), then that it is a member.
int Peer::RankOf(const Link& link) const {
  const Process& process = link.process();
  if (context_->IsRemoved(process.node)) return known_processes_.Calls(process) ? 1 : 0;
  return 2 + (known_processes_.Calls(process) ? 2 : 0) + (context_->IsMember(process.node) ? 1 : 0);
}

// Sorts the links best first. The sort is stable, so ties keep their order.
void Peer::SortLinks() {
  if (links_.size() < 2) return;
  std::stable_sort(links_.begin(), links_.end(),
                   [this](const Link& a, const Link& b) { return RankOf(a) > RankOf(b); });
}

// Tells the server if the best connection to this peer has changed. The server sees only that one
// connection.
void Peer::NotifyCore() {
  const ConnectionId best = links_.empty() ? ConnectionId() : links_.front().id();
  if (best == reported_) return;
  std::vector<server::Input>& inputs = context_->output.inputs;
  if (std::exchange(reported_, best)) inputs.emplace_back(server::PeerDisconnected{name_});
  if (!best) return;
  const Link& link = links_.front();
  inputs.emplace_back(server::PeerConnected{link.info(), link.process().boot_id});
  context_->missing.Connected(name_, link.bootstraps());
  const bool removed = context_->IsRemoved(link.process().node);
  context_->LogConnection(name_,
                          {logging::Level::kInfo,
                           Concat("connected to ", name_, " at ", ToString(link.target().address),
                                  removed ? ", which was removed from the cluster" : "")});
}

// Logs an error if two processes keep running under one name. Neither is refused, because it is
// unknown which has the newer data.
void Peer::WatchDuplicates(Time now) {
  const bool due = duplicates_report_at_ <= now;
  if (known_processes_.callers() < 2) {
    duplicates_report_at_ = Time::Never();
    return;
  }
  if (due || duplicates_report_at_ == Time::Never()) duplicates_report_at_ = now + kMaxRestart;
  if (!due) return;
  std::string places;
  size_t listed = 0;
  for (const KnownProcess& heard : known_processes_.all()) {
    if (!heard.calls() || ++listed > 2) continue;
    ConcatTo(&places, places.empty() ? "at " : " and at ",
             heard.address ? ToString(*heard.address) : "an unknown address");
  }
  context_->Log(
      logging::Level::kError,
      Concat("two processes run as ", name_, ", ", places,
             ". If one has a copy of the other's directory, both vote under one name, and "
             "acknowledged writes can be lost. Stop the one that was started by mistake"),
      Concat("twins ", name_));
}

// If no link leads to the addressed instance of the peer, uses the best link. The receiver then
// replies with an error that says which instance it is.
std::optional<Route> Peer::RouteOf(const server::PeerMessage& message) const {
  if (links_.empty()) return std::nullopt;
  const Link& best = links_.front();
  const Member& to = message.header.to;
  const auto addressed = std::find_if(links_.begin(), links_.end(), [&to](const Link& link) {
    return link.process().node.incarnation == to.incarnation;
  });
  if (addressed == links_.end() || addressed == links_.begin()) return best.RouteOf(message);
  const bool diverted = SeeksMember(message.body) && RankOf(*addressed) < RankOf(best);
  return (diverted ? best : *addressed).RouteOf(message);
}

}  // namespace tidemark::net
