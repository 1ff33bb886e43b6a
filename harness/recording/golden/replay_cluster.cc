#include "harness/recording/golden/replay_cluster.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <variant>

#include "cluster/bad_line.h"
#include "cluster/envelope.h"
#include "cluster/third_party_reply.h"
#include "common/base/concat.h"
#include "common/json/nested_limits.h"
#include "harness/recording/directive_text.h"
#include "harness/recording/message_text.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/match.h"

namespace tidemark::recording {
namespace {

using json::Json;

constexpr size_t kMaxShownBytes = 300;

constexpr std::array<std::string_view, 11> kRunSpecificFields = {
    "msg_id", "session", "commit_index", "mod_index", "follower_applied_index",
    "index",  "since",   "served_by",    "waited_ms", "proved_index",
    "reason"};

Json WithoutRunSpecificFields(Json body) {
  if (!body.is_object()) return body;
  const bool is_error = StringField(body, "type") == "error";
  std::erase_if(body.mutable_members(), [&](const Json::Member& member) {
    return is_error ? member.first != "code"
                    : std::ranges::count(kRunSpecificFields, member.first) > 0;
  });
  return body;
}

}  // namespace

ReplayCluster::ReplayCluster(const Schedule& schedule, const transcript::PlayOptions& options,
                             int64_t seed)
    : schedule_(schedule), options_(options), replies_(schedule.requests.size()) {
  for (const std::string& line : HeaderLines(schedule, seed)) ExecuteDirective(line);
}

ReplayCluster::~ReplayCluster() = default;

void ReplayCluster::StartNodes(const transcript::StartDirective& start) {
  if (world_ == nullptr) {
    const bool keeps_data = std::ranges::any_of(schedule_.actions, [](const Action& action) {
      if (action.fault_lines.empty()) return false;
      const absl::StatusOr<transcript::Step> step =
          transcript::ParseStep(action.fault_lines[0], {});
      const auto* const fault = step.ok() ? std::get_if<cluster::Fault>(&*step) : nullptr;
      const auto* const restart = std::get_if<cluster::Restart>(fault);
      return restart != nullptr && !restart->wipe;
    });
    world_ = transcript::MakeWorld(options_, start, keeps_data);
    if (!options_.uses_real_clock) world_->network().set_observer(this);
  } else {
    for (const std::string& name : start.started_nodes) world_->AddJoiningNode(name);
  }
  for (const std::string& name : start.services) world_->AddService(name);
  for (const std::string& name : start.started_nodes) {
    status_.Update(world_->Start(name, start.args));
  }
  if (status_.ok()) status_ = world_->Init(start.started_nodes);
}

void ReplayCluster::ExecuteDirective(const std::string& directive) {
  if (!status_.ok()) return;
  const absl::StatusOr<transcript::Step> step = transcript::ParseStep(directive, {});
  if (!step.ok()) return status_.Update(step.status());
  if (const auto* const start = std::get_if<transcript::StartDirective>(&*step)) {
    StartNodes(*start);
  } else {
    const auto& fault = std::get<cluster::Fault>(*step);
    status_ = world_->Inject(fault);
    const auto* const restart = std::get_if<cluster::Restart>(&fault);
    if (status_.ok() && restart != nullptr) status_ = world_->Init(restart->node);
  }
  CollectOutput();
}

void ReplayCluster::Send(size_t index, const RecordedRequest& request, const Json& body) {
  if (!status_.ok()) return;
  replies_.resize(std::max(replies_.size(), index + 1));
  replies_[index].reset();
  pending_requests_.Add(request, index);
  status_ = world_->Send(request.node, InputLine(request, body));
  CollectOutput();
}

void ReplayCluster::AdvanceTime(Duration duration) {
  if (!status_.ok() || duration < Duration()) return;
  status_ = world_->AdvanceTime(duration);
  CollectOutput();
}

bool ReplayCluster::AwaitReply(size_t index, Duration duration) {
  const Time deadline = Now() + duration;
  while (status_.ok() && reply(index) == nullptr && Now() < deadline) {
    status_ = world_->AwaitOutput(deadline - Now());
    CollectOutput();
  }
  // Process all events due at the current time, because a transcript replay cannot stop between
  // simultaneous events.
  AdvanceTime(Duration());
  return reply(index) != nullptr;
}

const Json* ReplayCluster::reply(size_t index) const {
  return index < replies_.size() && replies_[index] ? &*replies_[index] : nullptr;
}

Json ReplayCluster::FilledBodyOf(size_t index) const {
  const auto reply_of = [this](size_t request) { return reply(request); };
  Json body = schedule_.requests[index].body;
  for (const CopiedField& copied_field : schedule_.requests[index].copied_fields) {
    Json value = copied_field.field == "session" ? Json::Object() : Json::Number(int64_t{0});
    if (const std::optional<size_t> source =
            FindSourceRequest(schedule_, index, copied_field, reply_of)) {
      value = *reply(*source)->Find("body")->Find(copied_field.source_field);
    }
    ReplaceField(&body, copied_field.field, std::move(value));
  }
  return body;
}

void ReplayCluster::CollectOutput() {
  for (const cluster::NodeOutput& output : world_->TakeOutputs()) {
    if (const auto* const exit = std::get_if<cluster::NodeExit>(&output)) {
      status_.Update(absl::UnavailableError(Concat(exit->node, " ", exit->status.ToString())));
      continue;
    }
    const auto& line = std::get<cluster::OutputLine>(output);
    absl::StatusOr<Json> message = json::ParseJson(line.text, json::kNestedLimits);
    const Json* const body = message.ok() ? message->Find("body") : nullptr;
    if (body == nullptr || !body->is_object()) {
      status_.Update(absl::UnavailableError(
          Concat(line.node,
                 " printed what is no message: ", transcript::Shortened(line.text, kMaxShownBytes),
                 " (", cluster::InvalidMessageReason(line.text), ")")));
      continue;
    }
    if (const auto index = pending_requests_.TakeAnswered(line.node, line.to, *body)) {
      replies_[*index] = *message;
    }
    client_messages_.push_back(*std::move(message));
  }
}

void ReplayCluster::OnArrived(uint64_t /*message_id*/, const cluster::Network::Delivery& delivery,
                              Time now) {
  if (const std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(delivery.line)) {
    leader_tracker_.OnMessageArrived(delivery.from, envelope->type(),
                                     envelope->IntegerField("term").value_or(0), now.us);
  }
}

std::optional<size_t> FindSourceRequest(const Schedule& schedule, size_t index,
                                        const CopiedField& copied_field,
                                        const std::function<const Json*(size_t)>& reply_of) {
  const auto has_field = [&](size_t request) {
    return reply_of(request) != nullptr &&
           reply_of(request)->Find("body")->Find(copied_field.source_field);
  };
  if (has_field(copied_field.source_request)) return copied_field.source_request;
  for (size_t request = index; request-- > 0;) {
    if (schedule.requests[request].client == schedule.requests[index].client &&
        has_field(request)) {
      return request;
    }
  }
  return std::nullopt;
}

void ReplaceField(Json* object, std::string_view name, Json value) {
  if (!object->is_object()) return;
  const auto member = std::ranges::find(object->mutable_members(), name, &Json::Member::first);
  if (member != object->mutable_members().end()) member->second = std::move(value);
}

std::string UnansweredLine(const RecordedRequest& request) {
  return Concat(R"({"unanswered": {"src": )", QuoteJson(request.client), R"(, "dest": )",
                QuoteJson(request.node), R"(, "msg_ids": [)", request.msg_id.value_or(0), "]}}");
}

bool ReproducesReply(const Json& expected, const Json& recorded) {
  return transcript::MatchesJson(WithoutRunSpecificFields(expected),
                                 WithoutRunSpecificFields(recorded), nullptr);
}

ReadDetour DetourOf(const Schedule& schedule, const RecordedRequest& request, const Json& reply) {
  const Json* const prefers_follower = request.body.Find("prefer_follower");
  if (StringField(request.body, "type") != "ryw_read" ||
      (prefers_follower != nullptr && *prefers_follower == Json::Bool(false))) {
    return ReadDetour::kNone;
  }
  const Json normalized = cluster::NormalizeReply(reply);
  const std::string served_by = StringField(normalized, "served_by");
  if (StringField(normalized, "reason").contains("redirected") ||
      (!served_by.empty() && served_by != request.node)) {
    return ReadDetour::kRedirect;
  }
  // Another node than Tidemark's may count the time that it takes to serve any read.
  const double min_wait_ms = schedule.launch.is_tidemark ? 1 : 10;
  const Json* const waited_ms = normalized.Find("waited_ms");
  const bool has_waited = waited_ms != nullptr && waited_ms->is_number() &&
                          std::strtod(waited_ms->ToMessageText().c_str(), nullptr) >= min_wait_ms;
  return has_waited ? ReadDetour::kWait : ReadDetour::kNone;
}

}  // namespace tidemark::recording
