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

struct MessageHeader {
  std::string type;
  int64_t id = 0;
};

MessageHeader ParseMessageHeader(const std::string& message, std::string_view id_field) {
  const std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(message);
  if (!envelope) return {};
  return {std::string(envelope->type()), envelope->IntegerField(id_field).value_or(0)};
}

}  // namespace

LocalNodes::LocalNodes(cluster::World* world, ClusterClock* clock, std::vector<std::string> names,
                       Duration delay, SessionTranscript* transcript, SessionRecorder* recorder)
    : world_(world),
      clock_(clock),
      transcript_(transcript),
      recorder_(recorder),
      network_delay_(delay),
      node_names_(std::move(names)),
      is_endpoint_connected_(node_names_.size()) {
  world_->network().set_tap(
      [this](const cluster::Link& link, std::string_view line) { OnPeerMessage(link, line); });
}

// Warns if the `hold` command targets the leader, where it has no effect. Non-Tidemark nodes report
// no role, so a node that sends log entries is taken to be the leader.
void LocalNodes::OnPeerMessage(const cluster::Link& link, std::string_view line) {
  const auto& [from, to] = link;
  if (recorder_ != nullptr) recorder_->OnPeerMessage(link, line);
  if (!reply_normalizer_ || are_tidemark_nodes_ || !holds_not_yet_warned_.contains(from)) return;
  const cluster::EntryHolds& holds = world_->network().entry_holds();
  if (!holds.IsHolding(from) || holds.IsHolding(to) || !world_->IsRunning(to)) return;
  const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(line);
  if (!message || !message->HasItems("entries") || message->IntegerField("in_reply_to")) return;
  holds_not_yet_warned_.erase(from);
  warnings_.push_back(Concat("note: ", from, " leads, so the hold has no effect unless it steps ",
                             "down: try `hold ", to, "`"));
}

void LocalNodes::CollectNodeOutput() {
  for (const cluster::NodeOutput& output : world_->TakeOutputs()) {
    transcript_->OnNodeOutput(output);
    std::visit(Overloaded{[this](const cluster::OutputLine& line) { OnLine(line); },
                          [this](const cluster::NodeExit& exit) { OnExit(exit); }},
               output);
  }
}

size_t LocalNodes::EndpointOf(const std::string& name) const {
  const auto found = std::ranges::find(node_names_, name);
  TM_ASSERT(found != node_names_.end());
  return static_cast<size_t>(found - node_names_.begin());
}

absl::Status LocalNodes::Inject(const cluster::Fault& fault) {
  const auto* const kill = std::get_if<cluster::Kill>(&fault);
  const auto* const restart = std::get_if<cluster::Restart>(&fault);
  if (kill != nullptr || restart != nullptr) Disconnect(EndpointOf(*NodeOf(fault)));
  if (kill == nullptr || world_->IsRunning(kill->node)) {
    CollectNodeOutput();
    transcript_->AddDirective(world_->Now(), FormatFault(fault));
    if (recorder_ != nullptr) recorder_->OnFault(fault);
  }
  if (const auto* const hold = std::get_if<cluster::HoldEntries>(&fault)) {
    holds_not_yet_warned_.insert(hold->node);
  }
  const absl::Status status = world_->Inject(fault);
  return status.ok() && restart != nullptr ? world_->Init(restart->node) : status;
}

absl::Status LocalNodes::StartNewNode(const std::string& name) {
  node_names_.push_back(name);
  is_endpoint_connected_.push_back(false);
  CollectNodeOutput();
  transcript_->OnNodeStarted(world_->Now(), name);
  if (recorder_ != nullptr)
    recorder_->EndAt(Concat(name, " was started. To save that, use --replayable"));
  world_->AddJoiningNode(name);
  if (absl::Status status = world_->Start(name); !status.ok()) return status;
  if (absl::Status status = world_->Init(name); !status.ok()) return status;
  for (const auto& [other, lag] : lags_by_node_) {
    UpdateLinkDelay(name, other);
    UpdateLinkDelay(other, name);
  }
  return absl::OkStatus();
}

void LocalNodes::Lag(const std::string& name, Duration lag) {
  lags_by_node_[name] = lag;
  for (const std::string& other : node_names_) {
    if (other == name) continue;
    UpdateLinkDelay(name, other);
    UpdateLinkDelay(other, name);
  }
}

Duration LocalNodes::LagOf(const std::string& name) const {
  const auto lag = lags_by_node_.find(name);
  return lag == lags_by_node_.end() ? Duration{0} : lag->second;
}

void LocalNodes::UpdateLinkDelay(const std::string& from, const std::string& to) {
  const Duration delay{network_delay_.us + LagOf(from).us + LagOf(to).us};
  Inject(cluster::Delay{delay, {from, to}}).IgnoreError();  // setting a delay cannot fail
}

void LocalNodes::Heal() {
  Inject(cluster::Heal{}).IgnoreError();
  if (!std::exchange(lags_by_node_, {}).empty()) {
    Inject(cluster::Delay{network_delay_}).IgnoreError();
  }
  clock_->RunDueEvents();  // deliver the withheld entries before the next request
}

Time LocalNodes::NextDeadline() const { return events_.empty() ? clock_->NextDeadline() : Now(); }

std::vector<client::Event> LocalNodes::TakeEvents() {
  CollectNodeOutput();
  clock_->RunDueEvents();
  CollectNodeOutput();
  return std::exchange(events_, {});
}

void LocalNodes::OnLine(const cluster::OutputLine& line) {
  if (line.to != kClientName) return;
  if (recorder_ != nullptr) recorder_->OnReply(line.text);
  const MessageHeader reply = ParseMessageHeader(line.text, "in_reply_to");
  are_tidemark_nodes_ |=
      reply.type == "open_ok" || reply.type == "status_ok" || reply.type == "scan_ok";
  // Find the endpoint by the request's id, not by the sender: as in Maelstrom, a non-Tidemark
  // leader may answer a forwarded request directly.
  const auto pending_request = pending_requests_.extract(reply.id);
  const size_t endpoint =
      pending_request ? pending_request.mapped().endpoint : EndpointOf(line.node);
  if (!is_endpoint_connected_[endpoint]) return;
  if (reply.type == "open_ok") reply_normalizer_.reset();
  client::LineReceived line_event{endpoint, line.text};
  if (reply_normalizer_) {
    json::Json body = client::ParseMessageBody(line.text).value_or(json::Json());
    if (const std::string advice = cluster::AdviceOnInReplyTo(body); !advice.empty()) {
      warnings_.push_back(Concat("a reply of ", line.node, " was ignored, because ", advice));
    }
    line_event.normalized_body = reply_normalizer_->Normalize(std::move(body));
  }
  events_.emplace_back(std::move(line_event));
}

std::string LocalNodes::DescribeUnansweredRequests(const std::string& name) const {
  if (are_tidemark_nodes_) return "";
  std::vector<std::string> request_types;
  for (auto request = pending_requests_.lower_bound(command_first_msg_id_);
       request != pending_requests_.end(); ++request) {
    const auto& [endpoint, type] = request->second;
    const bool matches_node = name.empty() || node_names_[endpoint] == name;
    if (matches_node && std::ranges::count(request_types, type) == 0) request_types.push_back(type);
  }
  if (request_types.empty()) return "";
  return Concat(request_types.size() == 1 ? "the request `" : "the requests `",
                absl::StrJoin(request_types, "` and `"), "`");
}

void LocalNodes::OnExit(const cluster::NodeExit& exit) {
  exits_.push_back(exit);
  if (recorder_ != nullptr) recorder_->EndAt(Concat(exit.node, " ", exit.status.ToString()));
  Disconnect(EndpointOf(exit.node));
}

void LocalNodes::Connect(size_t endpoint) {
  TM_ASSERT(!is_endpoint_connected_[endpoint]);
  if (world_->IsRunning(node_names_[endpoint])) {
    is_endpoint_connected_[endpoint] = true;
    events_.emplace_back(client::Connected{endpoint});
  } else {
    events_.emplace_back(client::Disconnected{endpoint, ""});
  }
}

void LocalNodes::Disconnect(size_t endpoint) {
  if (!is_endpoint_connected_[endpoint]) return;
  is_endpoint_connected_[endpoint] = false;
  events_.emplace_back(client::Disconnected{endpoint, ""});
}

void LocalNodes::Send(std::vector<client::ClientCore::Message> messages) {
  for (const auto& message : messages) SendRequest(message.endpoint, message.body);
}

void LocalNodes::SendRequest(size_t endpoint, const std::string& body) {
  if (!is_endpoint_connected_[endpoint]) return;
  std::string line;
  json::AppendEnvelope(kClientName, node_names_[endpoint], &line);
  line.append(body).push_back('}');
  CollectNodeOutput();
  transcript_->OnMessageSent(world_->Now(), node_names_[endpoint], line);
  if (recorder_ != nullptr) recorder_->OnRequest(node_names_[endpoint], line);
  MessageHeader request = ParseMessageHeader(line, "msg_id");
  pending_requests_[request.id] = {endpoint, std::move(request.type)};
  if (reply_normalizer_) {
    reply_normalizer_->OnRequest(client::ParseMessageBody(line).value_or(json::Json()));
  }
  // Ignore errors: if the node has just exited, that is reported separately.
  static_cast<void>(world_->Send(node_names_[endpoint], line));
}

}  // namespace tidemark::cli
