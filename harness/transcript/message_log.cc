#include "harness/transcript/message_log.h"

#include <cstdint>
#include <utility>
#include <variant>

#include "cluster/envelope.h"
#include "cluster/third_party_reply.h"
#include "common/json/json.h"
#include "harness/transcript/lines.h"

namespace tidemark::transcript {
namespace {

using json::Json;

std::string TextOf(const cluster::Line& line) { return line.text; }

std::string TextOf(const cluster::Exit& exit) {
  const bool killed = exit.status.signal != 0;
  const int64_t how = killed ? exit.status.signal : exit.status.code;
  return Json::Object({{"exit", Json::Object({{"node", Json::String(exit.node)},
                                              {killed ? "signal" : "status", Json::Number(how)}})}})
      .Spaced();
}

}  // namespace

void Conversation::TraceDirective(Time now, std::string_view text) {
  if (trace_) Remember(now, Exchange::Kind::kDirective, std::string(text));
}

void Conversation::RecordDirective(Time now, std::string_view text) {
  if (recording_ != nullptr) recording_->Directive(now, text);
}

void Conversation::Send(Time now, const std::string& bytes, bool is_message) {
  Remember(now, Exchange::Kind::kToNode, bytes);
  if (recording_ != nullptr && is_message) recording_->Message(now, bytes);
}

size_t Conversation::Ask(Request request, std::string bytes) {
  round_trips_.push_back({request.line, std::move(bytes), exchanges_.count() - 1});
  clients_.insert(request.name.src);
  return requests_.Add(std::move(request));
}

size_t Conversation::Hear(cluster::World* world, size_t line,
                          const std::function<bool(const cluster::Line&, const Arrival&)>& take) {
  const size_t first_new = waiting_.size();
  for (const cluster::Seen& seen : world->TakeSeen()) {
    const bool spoken_before = peer_spoken_to_;
    std::visit(
        [&](const auto& one) {
          std::string text = TextOf(one);
          const size_t number = Remember(one.at, Exchange::Kind::kFromNode, text);
          waiting_.push_back({std::move(text), one.node, one.at, line, number});
          Follow(one, *world);
        },
        seen);
    const auto* const message = std::get_if<cluster::Line>(&seen);
    if (message == nullptr || !take(*message, waiting_.back())) continue;
    waiting_.pop_back();
    peer_spoken_to_ = spoken_before;
  }
  return first_new;
}

std::optional<Arrival> Conversation::Take() {
  if (waiting_.empty()) return std::nullopt;
  Arrival oldest = std::move(waiting_.front());
  waiting_.pop_front();
  return oldest;
}

void Conversation::Follow(const cluster::Line& line, const cluster::World& world) {
  if (line.to.empty()) return;
  // Messages between running nodes are recorded by the network, so skip them here.
  const bool leaves = !world.Owns(line.to);
  if (recording_ != nullptr && leaves) recording_->Message(line.at, line.text);
  const std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(line.text);
  const std::optional<int64_t> id = envelope ? envelope->Integer("in_reply_to") : std::nullopt;
  // A receiver that has sent no request counts as a peer. But a `raw` line may get a reply too.
  const bool is_reply = id || (envelope && envelope->type() == "error");
  peer_spoken_to_ |= leaves && !is_reply && !clients_.contains(line.to);
  if (envelope && !id && leaves && spelling_advice_.empty())
    spelling_advice_ = cluster::AdviceOnInReplyTo(ParseLines({envelope->body})[0]);
  const std::optional<size_t> number =
      id ? requests_.Answer({line.to, line.node, *id}) : std::nullopt;
  if (!number) return;
  RoundTrip& trip = round_trips_[*number];
  trip.reply = line.text;
  trip.answered = waiting_.back().number;
  waiting_.back().request = trip.line;
}

void Conversation::Follow(const cluster::Exit& exit, const cluster::World& /*world*/) {
  RecordDirective(exit.at, TextOf(exit));
  requests_.Lose(exit.node);
}

size_t Conversation::Remember(Time at, Exchange::Kind kind, std::string text) {
  const size_t oldest = waiting_.empty() ? exchanges_.count() : waiting_.front().number;
  return exchanges_.Add({at, kind, std::move(text)}, oldest);
}

}  // namespace tidemark::transcript
