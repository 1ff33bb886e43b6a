#include "client_cli/local/local_nodes.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <variant>

#include "absl/strings/str_join.h"
#include "client/reply.h"
#include "cluster/envelope.h"
#include "cluster/third_party_reply.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/json/object_writer.h"

namespace tidemark::cli {
namespace {

struct Heading {
  std::string type;
  int64_t id = 0;
};

Heading HeadingOf(const std::string& message, std::string_view id_member) {
  const std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(message);
  if (!envelope) return {};
  return {std::string(envelope->type()), envelope->Integer(id_member).value_or(0)};
}

}  // namespace

void LocalNodes::AllowPlainNodes() {
  plain_replies_.emplace();
  world_->network().set_tap(
      [this](const cluster::Link& link, std::string_view line) { OnPeerMessage(link, line); });
}

// Warns if the `hold` command targets the leader, where it has no effect. Non-Tidemark nodes report
// no role, so a node that sends log entries is taken to be the leader.
void LocalNodes::OnPeerMessage(const cluster::Link& link, std::string_view line) {
  const auto& [from, to] = link;
  if (are_tidemark_ || !watched_holds_.contains(from)) return;
  const cluster::EntryHolds& holds = world_->network().entry_holds();
  if (!holds.Has(from) || holds.Has(to) || !world_->Running(to)) return;
  const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(line);
  if (!message || !message->HasItems("entries") || message->Integer("in_reply_to")) return;
  watched_holds_.erase(from);
  complaints_.push_back(Concat("note: ", from, " leads, so the hold has no effect unless it steps ",
                               "down: try `hold ", to, "`"));
}

void LocalNodes::Hear() {
  for (const cluster::Seen& seen : world_->TakeSeen()) {
    transcript_->Hear(seen);
    std::visit(Overloaded{[this](const cluster::Line& line) { OnLine(line); },
                          [this](const cluster::Exit& exit) { OnExit(exit); }},
               seen);
  }
}

size_t LocalNodes::EndpointOf(const std::string& name) const {
  const auto found = std::find(names_.begin(), names_.end(), name);
  TM_ASSERT(found != names_.end());
  return static_cast<size_t>(found - names_.begin());
}

absl::Status LocalNodes::Inject(const cluster::Fault& fault) {
  const auto* const kill = std::get_if<cluster::Kill>(&fault);
  const auto* const restart = std::get_if<cluster::Restart>(&fault);
  if (kill != nullptr || restart != nullptr) Disconnect(EndpointOf(*NodeOf(fault)));
  if (kill == nullptr || world_->Running(kill->node)) {
    Hear();
    transcript_->Direct(world_->Now(), FaultLine(fault));
  }
  if (const auto* const hold = std::get_if<cluster::HoldEntries>(&fault))
    watched_holds_.insert(hold->node);
  const absl::Status status = world_->Inject(fault);
  return status.ok() && restart != nullptr ? world_->Init(restart->node) : status;
}

absl::Status LocalNodes::StartNew(const std::string& name) {
  names_.push_back(name);
  connected_.push_back(false);
  Hear();
  transcript_->Start(world_->Now(), name);
  world_->AddName(name);
  if (absl::Status status = world_->Start(name); !status.ok()) return status;
  if (absl::Status status = world_->Init(name); !status.ok()) return status;
  for (const auto& [other, lag] : lags_) {
    SetDelay(name, other);
    SetDelay(other, name);
  }
  return absl::OkStatus();
}

void LocalNodes::Lag(const std::string& name, Duration lag) {
  lags_[name] = lag;
  for (const std::string& other : names_) {
    if (other == name) continue;
    SetDelay(name, other);
    SetDelay(other, name);
  }
}

Duration LocalNodes::LagOf(const std::string& name) const {
  const auto lag = lags_.find(name);
  return lag == lags_.end() ? Duration{0} : lag->second;
}

void LocalNodes::SetDelay(const std::string& from, const std::string& to) {
  const Duration delay{delay_.us + LagOf(from).us + LagOf(to).us};
  Inject(cluster::Delay{delay, {from, to}}).IgnoreError();  // setting a delay cannot fail
}

void LocalNodes::Heal() {
  Inject(cluster::Heal{}).IgnoreError();
  if (!std::exchange(lags_, {}).empty()) Inject(cluster::Delay{delay_}).IgnoreError();
  pace_->GoOn();  // deliver the withheld entries before the next request
}

Time LocalNodes::NextDue() const { return events_.empty() ? pace_->NextDue() : Now(); }

std::vector<client::Event> LocalNodes::TakeEvents() {
  Hear();
  pace_->GoOn();
  Hear();
  return std::exchange(events_, {});
}

void LocalNodes::OnLine(const cluster::Line& line) {
  if (line.to != kClientName) return;
  const Heading reply = HeadingOf(line.text, "in_reply_to");
  are_tidemark_ |= reply.type == "open_ok" || reply.type == "status_ok" || reply.type == "scan_ok";
  // Find the endpoint by the request's id, not by the sender: as in Maelstrom, a non-Tidemark
  // leader may answer a forwarded request directly.
  const auto asked = asked_.extract(reply.id);
  const size_t endpoint = asked ? asked.mapped().endpoint : EndpointOf(line.node);
  if (!connected_[endpoint]) return;
  if (reply.type == "open_ok") plain_replies_.reset();
  client::LineReceived received{endpoint, line.text};
  if (plain_replies_) {
    json::Json body = client::BodyOfMessage(line.text).value_or(json::Json());
    if (const std::string advice = cluster::AdviceOnInReplyTo(body); !advice.empty()) {
      complaints_.push_back(Concat("a reply of ", line.node, " was ignored, because ", advice));
    }
    received.normalized = plain_replies_->Normalize(std::move(body));
  }
  events_.emplace_back(std::move(received));
}

std::string LocalNodes::Unanswered(const std::string& name) const {
  if (are_tidemark_) return "";
  std::vector<std::string> types;
  for (auto one = asked_.lower_bound(first_of_command_); one != asked_.end(); ++one) {
    const auto& [endpoint, type] = one->second;
    const bool counts = name.empty() || names_[endpoint] == name;
    if (counts && std::ranges::count(types, type) == 0) types.push_back(type);
  }
  if (types.empty()) return "";
  return Concat(types.size() == 1 ? "the request `" : "the requests `",
                absl::StrJoin(types, "` and `"), "`");
}

void LocalNodes::OnExit(const cluster::Exit& exit) {
  exits_.push_back(exit);
  Disconnect(EndpointOf(exit.node));
}

void LocalNodes::Connect(size_t endpoint) {
  TM_ASSERT(!connected_[endpoint]);
  if (world_->Running(names_[endpoint])) {
    connected_[endpoint] = true;
    events_.emplace_back(client::Connected{endpoint});
  } else {
    events_.emplace_back(client::Disconnected{endpoint, ""});
  }
}

void LocalNodes::Disconnect(size_t endpoint) {
  if (!connected_[endpoint]) return;
  connected_[endpoint] = false;
  events_.emplace_back(client::Disconnected{endpoint, ""});
}

void LocalNodes::Send(std::vector<client::ClientCore::Message> messages) {
  for (const auto& [endpoint, body] : messages) SendOne(endpoint, body);
}

void LocalNodes::SendOne(size_t endpoint, const std::string& body) {
  if (!connected_[endpoint]) return;
  std::string line;
  json::AppendEnvelope(kClientName, names_[endpoint], &line);
  line.append(body).push_back('}');
  Hear();
  transcript_->Send(world_->Now(), names_[endpoint], line);
  Heading request = HeadingOf(line, "msg_id");
  asked_[request.id] = {endpoint, std::move(request.type)};
  if (plain_replies_) plain_replies_->OnRequest(client::BodyOfMessage(line).value_or(json::Json()));
  // Ignore errors: if the node has just exited, that is reported separately.
  static_cast<void>(world_->Send(names_[endpoint], line));
}

}  // namespace tidemark::cli
