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

constexpr size_t kShownBytes = 300;

constexpr std::array<std::string_view, 11> kOfOneRun = {
    "msg_id", "session", "commit_index", "mod_index", "follower_applied_index",
    "index",  "since",   "served_by",    "waited_ms", "proved_index",
    "reason"};

Json Signature(Json body) {
  if (!body.is_object()) return body;
  const bool error = TextAt(body, "type") == "error";
  std::erase_if(body.mutable_members(), [&](const Json::Member& member) {
    return error ? member.first != "code" : std::ranges::count(kOfOneRun, member.first) > 0;
  });
  return body;
}

}  // namespace

Stage::Stage(const Schedule& schedule, const transcript::PlayOptions& options, int64_t seed)
    : schedule_(schedule), options_(options), answers_(schedule.requests.size()) {
  for (const std::string& line : Opening(schedule, seed)) Do(line);
}

Stage::~Stage() = default;

void Stage::Start(const transcript::Start& start) {
  if (world_ == nullptr) {
    const bool keeps_data = std::ranges::any_of(schedule_.actions, [](const Action& action) {
      if (action.lines.empty()) return false;
      const absl::StatusOr<transcript::Step> step = transcript::ParseStep(action.lines[0], {});
      const auto* const fault = step.ok() ? std::get_if<cluster::Fault>(&*step) : nullptr;
      const auto* const restart = std::get_if<cluster::Restart>(fault);
      return restart != nullptr && !restart->wipe;
    });
    world_ = transcript::MakeWorld(options_, start, keeps_data);
    if (!options_.real_clock) world_->network().set_observer(this);
  } else {
    for (const std::string& name : start.start) world_->AddName(name);
  }
  for (const std::string& name : start.services) world_->AddService(name);
  for (const std::string& name : start.start) status_.Update(world_->Start(name, start.args));
  if (status_.ok()) status_ = world_->Init(start.start);
}

void Stage::Do(const std::string& directive) {
  if (!status_.ok()) return;
  const absl::StatusOr<transcript::Step> step = transcript::ParseStep(directive, {});
  if (!step.ok()) return status_.Update(step.status());
  if (const auto* const start = std::get_if<transcript::Start>(&*step)) {
    Start(*start);
  } else {
    const auto& fault = std::get<cluster::Fault>(*step);
    status_ = world_->Inject(fault);
    const auto* const restart = std::get_if<cluster::Restart>(&fault);
    if (status_.ok() && restart != nullptr) status_ = world_->Init(restart->node);
  }
  Listen();
}

void Stage::Send(size_t index, const Asked& request, const Json& body) {
  if (!status_.ok()) return;
  answers_.resize(std::max(answers_.size(), index + 1));
  answers_[index].reset();
  requesters_.Add(request, index);
  status_ = world_->Send(request.node, InputLine(request, body));
  Listen();
}

void Stage::Pass(Duration span) {
  if (!status_.ok() || span < Duration()) return;
  status_ = world_->Pass(span);
  Listen();
}

bool Stage::Await(size_t index, Duration span) {
  const Time limit = Now() + span;
  while (status_.ok() && answer(index) == nullptr && Now() < limit) {
    status_ = world_->Poll(limit - Now());
    Listen();
  }
  // Process all events due at the current time, because a transcript replay cannot stop between
  // simultaneous events.
  Pass(Duration());
  return answer(index) != nullptr;
}

const Json* Stage::answer(size_t index) const {
  return index < answers_.size() && answers_[index] ? &*answers_[index] : nullptr;
}

Json Stage::BodyOf(size_t index) const {
  const auto answer_to = [this](size_t request) { return answer(request); };
  Json body = schedule_.requests[index].body;
  for (const Copied& copied : schedule_.requests[index].copied) {
    Json value = copied.field == "session" ? Json::Object() : Json::Number(int64_t{0});
    if (const std::optional<size_t> source = SourceOf(schedule_, index, copied, answer_to)) {
      value = *answer(*source)->Find("body")->Find(copied.source_field);
    }
    Replace(&body, copied.field, std::move(value));
  }
  return body;
}

void Stage::Listen() {
  for (const cluster::Seen& seen : world_->TakeSeen()) {
    if (const auto* const exit = std::get_if<cluster::Exit>(&seen)) {
      status_.Update(absl::UnavailableError(Concat(exit->node, " ", exit->status.ToString())));
      continue;
    }
    const auto& line = std::get<cluster::Line>(seen);
    absl::StatusOr<Json> message = json::ParseJson(line.text, json::kNestedLimits);
    const Json* const body = message.ok() ? message->Find("body") : nullptr;
    if (body == nullptr || !body->is_object()) {
      status_.Update(absl::UnavailableError(Concat(
          line.node, " printed what is no message: ", transcript::Shortened(line.text, kShownBytes),
          " (", cluster::WhyNoMessage(line.text), ")")));
      continue;
    }
    if (const auto index = requesters_.Take(line.node, line.to, *body)) answers_[*index] = *message;
    heard_.push_back(*std::move(message));
  }
}

void Stage::Arrived(uint64_t /*number*/, const cluster::Network::Delivery& delivery, Time now) {
  if (const std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(delivery.line)) {
    leaders_.Arrived(delivery.from, envelope->type(), envelope->Integer("term").value_or(0),
                     now.us);
  }
}

std::optional<size_t> SourceOf(const Schedule& schedule, size_t index, const Copied& copied,
                               const std::function<const Json*(size_t)>& answer) {
  const auto has_it = [&](size_t one) {
    return answer(one) != nullptr && answer(one)->Find("body")->Find(copied.source_field);
  };
  if (has_it(copied.source)) return copied.source;
  for (size_t one = index; one-- > 0;) {
    if (schedule.requests[one].client == schedule.requests[index].client && has_it(one)) {
      return one;
    }
  }
  return std::nullopt;
}

void Replace(Json* object, std::string_view name, Json value) {
  if (!object->is_object()) return;
  const auto member = std::ranges::find(object->mutable_members(), name, &Json::Member::first);
  if (member != object->mutable_members().end()) member->second = std::move(value);
}

std::string UnansweredLine(const Asked& request) {
  return Concat(R"({"unanswered": {"src": )", JsonText(request.client), R"(, "dest": )",
                JsonText(request.node), R"(, "msg_ids": [)", request.msg_id.value_or(0), "]}}");
}

bool Reproduces(const Json& expected, const Json& recorded) {
  return transcript::SameJson(Signature(expected), Signature(recorded), nullptr);
}

Detour DetourOf(const Schedule& schedule, const Asked& request, const Json& reply) {
  const Json* const prefers_follower = request.body.Find("prefer_follower");
  if (TextAt(request.body, "type") != "ryw_read" ||
      (prefers_follower != nullptr && *prefers_follower == Json::Bool(false)))
    return Detour::kNone;
  const Json meant = cluster::NormalizeReply(reply);
  const std::string server = TextAt(meant, "served_by");
  if (TextAt(meant, "reason").find("redirected") != std::string::npos ||
      (!server.empty() && server != request.node))
    return Detour::kRedirect;
  // Another node than Tidemark's may count the time that it takes to serve any read.
  const double shortest_ms = schedule.launch.own ? 1 : 10;
  const Json* const waited = meant.Find("waited_ms");
  const bool waits = waited != nullptr && waited->is_number() &&
                     std::strtod(waited->Spaced().c_str(), nullptr) >= shortest_ms;
  return waits ? Detour::kWait : Detour::kNone;
}

}  // namespace tidemark::recording
