#include "harness/transcript/play/golden_steps.h"

#include <algorithm>
#include <deque>
#include <utility>
#include <variant>

#include "cluster/envelope.h"
#include "common/base/concat.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/bipartite_matching.h"
#include "harness/transcript/match/pairing.h"
#include "harness/transcript/report.h"

namespace tidemark::transcript {
namespace {

// Returns whether the reply to the second request may depend on the first.
bool MayConflict(const std::string& first, const std::string& second) {
  const std::optional<cluster::Envelope> one = cluster::ParseEnvelope(first),
                                         other = cluster::ParseEnvelope(second);
  return one && other &&
         (one->type() != other->type() || other->body.find("\"key\"") != std::string::npos);
}

// Returns the last node that was sent one of the five most recent messages, or "" if there is none.
std::string LastAsked(const Exchanges& exchanges) {
  std::string node;
  for (const Exchange& exchange : exchanges.Before(exchanges.count())) {
    const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(exchange.text);
    if (exchange.kind == Exchange::Kind::kToNode && message) node = message->dest;
  }
  return node;
}

// Returns whether the replay may wait at this step. An input waits only with `in_turn`.
bool MayWait(const Step& step) {
  if (const auto* const advance = std::get_if<AdvanceMs>(&step)) return advance->ms > 0;
  if (const auto* const fault = std::get_if<cluster::Fault>(&step))
    return std::holds_alternative<cluster::Restart>(*fault);
  return !std::holds_alternative<Silent>(step) && !std::holds_alternative<Input>(step) &&
         !std::holds_alternative<Unanswered>(step) && !std::holds_alternative<Never>(step) &&
         !std::holds_alternative<Redact>(step) && !std::holds_alternative<InTurn>(step) &&
         !std::holds_alternative<Show>(step) && !std::holds_alternative<AnyOrder>(step);
}

// Returns whether only one node runs, and the transcript writes all that this node hears from
// others. Waiting would then only show how the node gives up on its silent peers.
bool PlaysAllPartners(const Script& script) {
  const auto has_services = [](const ScriptLine& line) {
    const auto* const start = std::get_if<Start>(&line.step);
    return start != nullptr && !start->services.empty();
  };
  return script.run.size() == 1 && !PlayedPeers(script).empty() &&
         std::ranges::none_of(script.lines, has_services);
}

}  // namespace

GoldenSteps::GoldenSteps(Playback* playback)
    : play_(*playback),
      script_(playback->script()),
      options_(playback->options()),
      conversation_(playback->conversation()),
      in_turn_(script_.check.has_value()) {
  if (options_.tolerant) own_replies_.emplace(script_);
  if (options_.tolerant && options_.real_clock) requests_ = PairReplies(script_).requests;
  for (size_t i = 0; i < script_.lines.size(); ++i) {
    if (MayWait(script_.lines[i].step)) last_wait_ = i;
  }
}

// --- Inputs ---

void GoldenSteps::Do(const Input& input) {
  if (!play_.has_world()) {
    play_.Begin({.nodes = {input.node}});
    if (!play_.Check(play_.world().Start(input.node))) return;
  }
  if (!after_request_) TakeUnexpected();
  if (input.request) AwaitTurn(input.request->src, input.bytes);
  if (play_.stopped()) return;
  play_.Anchor();
  after_request_ = true;
  const std::string bytes = input.has_captures ? play_.Filled(input.bytes) : input.bytes;
  const std::string node = play_.ValueOf(input.node);
  if (play_.stopped()) return;
  if (!play_.world().Running(node)) return play_.Cannot(Concat(node, " is not running"), node);
  // False for a `raw` directive, which sends bytes that differ from the text of its line.
  const bool is_message = input.bytes == play_.current().text;
  const Time retry_until = play_.world().Now() + std::exchange(retry_for_, Duration{0});
  sent_ = {play_.line(), node, bytes, is_message, input.request, retry_until};
  if (input.request) play_.NoteUncheckedRequest();
  Send();
}

void GoldenSteps::AwaitTurn(const std::string& client, const std::string& bytes) {
  constexpr Duration kMaxTurnWait = Duration::Millis(5000);
  const auto last = last_request_.find(client);
  const auto is_open = [&] { return conversation_.requests().MayBeAnswered(last->second.number); };
  if (last == last_request_.end()) return;
  if (!in_turn_) {
    int& raced_line = play_.played().raced_line;
    if (raced_line == 0 && is_open() && MayConflict(script_.lines[last->second.line].text, bytes))
      raced_line = play_.current().number;
    return;
  }
  if (is_open()) last_wait_ = std::max(last_wait_, play_.line());
  const Time limit = play_.world().Now() + (options_.real_clock ? options_.wait : kMaxTurnWait);
  while (!play_.stopped() && is_open() && play_.world().Now() < limit) play_.TakeStep(limit);
  // When updating a transcript, record the replies now, so that they precede the next request.
  if (options_.tolerant) TakeUnexpected();
}

void GoldenSteps::Send() {
  conversation_.Send(play_.world().Now(), sent_.bytes, sent_.is_message);
  if (sent_.request) {
    const RequestName name = {sent_.request->src, sent_.node, sent_.request->msg_id};
    last_request_[name.src] = {
        sent_.line, conversation_.Ask({sent_.line, name, play_.world().Now()}, sent_.bytes)};
  }
  play_.Check(play_.world().Send(sent_.node, sent_.bytes));
}

// Implements the `retry_ms` directive. If the reply to the last request (`arrival`) does not match
// the expected `line`, sends the request again, unless the retry time has run out. Returns whether
// the request was sent again.
bool GoldenSteps::Retries(size_t line, const Arrival& arrival) {
  constexpr Duration kRetryInterval = Duration::Millis(50);
  if (!sent_.request || play_.world().Now() >= sent_.retry_until) return false;
  const std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(arrival.text);
  const bool answers = envelope && envelope->dest == sent_.request->src &&
                       envelope->Integer("in_reply_to") == sent_.request->msg_id;
  if (!answers || play_.comparer().Same(line, arrival.text)) return false;
  if (play_.Check(play_.world().Pass(kRetryInterval))) Send();
  return true;
}

// --- Expected lines ---

void GoldenSteps::Do(const Expected& expected) {
  after_request_ = false;
  if (!play_.NeedWorld()) return;
  group_.push_back(play_.line());
  if (!expected.continues) CompareGroup(std::exchange(group_, {}));
}

// Compares a group of expected lines with the same number of messages, in any order.
void GoldenSteps::CompareGroup(const std::vector<size_t>& group) {
  std::vector<size_t> lines = group;
  std::erase_if(lines, [this](size_t line) { return !NeedsMessage(line); });
  if (own_replies_) own_replies_->Await(lines);
  std::vector<Arrival> taken, others;
  while (taken.size() < lines.size()) {
    std::optional<Arrival> next = Next(lines[taken.size()], &others);
    // If unrelated replies arrived before the first awaited reply, record them before this group of
    // expected lines.
    if (taken.empty()) {
      for (const Arrival& other : std::exchange(others, {})) Unexpected(other);
    }
    if (play_.stopped()) return;
    if (!next) break;
    if (play_.IsFinalCrash(*next))
      return play_.Note(Mismatch::Kind::kDiffers, lines[taken.size()], *next);
    if (group.size() > 1 || !Retries(group[0], *next)) taken.push_back(*std::move(next));
  }
  const std::vector<size_t> partners = PairUp(lines, taken);
  auto next_partner = partners.begin();
  std::vector<size_t> displaced;
  for (const size_t line : group) {
    if (play_.stopped()) return;
    play_.block().expected.push_back(line);
    if (!std::ranges::binary_search(lines, line)) continue;
    const size_t partner = *next_partner++;
    if (partner == kNoPartner) {
      Missing(line);
      continue;
    }
    const Arrival& one = taken[partner];
    if (!play_.comparer().Same(line, one.text)) {
      Differ(Mismatch::Kind::kDiffers, line, one);
      if (options_.tolerant && options_.real_clock && !one.request) displaced.push_back(line);
    }
    play_.block().actual.push_back(own_replies_ ? own_replies_->Take(one)
                                                : Actual{one.text, one.line});
  }
  for (const Arrival& other : others) Unexpected(other);
  for (const size_t line : displaced) AwaitOwnMessage(line);
}

// Returns whether the expected line must wait for a message. During an update, returns false if the
// reply has already arrived. With `skips_orphans`, also returns false if the line's request was
// deleted.
bool GoldenSteps::NeedsMessage(size_t line) {
  if (!own_replies_) return true;
  const std::string* const reply = own_replies_->EarlyReply(line);
  if (reply == nullptr) return !(options_.skips_orphans && own_replies_->IsOrphan(line));
  play_.comparer().Same(line, *reply);  // called only to bind the line's $captures
  return false;
}

std::vector<size_t> GoldenSteps::PairUp(const std::vector<size_t>& group,
                                        const std::vector<Arrival>& taken) {
  if (group.size() == 1) return {taken.empty() ? kNoPartner : 0};
  std::vector<std::string> texts;
  texts.reserve(taken.size());
  for (const Arrival& one : taken) texts.push_back(one.text);
  return play_.comparer().PairUp(group, texts);
}

// Waits for and returns the oldest output not yet compared, or nullopt if none comes. During an
// update, replies to unrelated requests do not count, and any that arrived earlier are moved to
// `others`.
std::optional<Arrival> GoldenSteps::Next(size_t line, std::vector<Arrival>* others) {
  const std::deque<Arrival>& waiting = conversation_.waiting();
  size_t skipped = 0;
  const auto has_come = [&] {
    while (own_replies_ && skipped < waiting.size() && !own_replies_->EndsWait(waiting[skipped]))
      ++skipped;
    return skipped < waiting.size();
  };
  if (!AwaitFor(line, has_come)) return std::nullopt;
  for (; skipped > 0; --skipped) others->push_back(conversation_.Take().value_or(Arrival()));
  return conversation_.Take();
}

// Call if `line` has consumed a message that may be new, such as one to a faked peer. The line's
// own message may still be under way, and would otherwise be recorded below the next step.
void GoldenSteps::AwaitOwnMessage(size_t line) {
  const json::Json& expected = std::get<Expected>(script_.lines[line].step).json;
  const auto is_own = [&](const auto& message) {
    return SameExchange(expected, ParseLines({message.text})[0]);
  };
  const std::vector<Actual>& taken = play_.block().actual;
  if (std::any_of(taken.rbegin(), taken.rend(), is_own)) return;
  size_t next = 0;
  AwaitFor(line, [&] {
    const std::deque<Arrival>& waiting = conversation_.waiting();
    while (next < waiting.size() && !is_own(waiting[next])) ++next;
    return next < waiting.size();
  });
}

// Lets time pass for the expected `line` until `has_come` returns true. Returns false on a timeout.
//
// An update with the real clock goes on after a timeout. Many more messages may be missing, so
// later lines wait only a tenth as long. A reply keeps its full time, since a slow reply would
// otherwise move down, unless the nodes have left many lines waiting.
bool GoldenSteps::AwaitFor(size_t line, const std::function<bool()>& has_come) {
  constexpr int kManyTimeouts = 10;
  cluster::World& world = play_.world();
  play_.Listen();
  const bool waits_fully = timeouts_ < (requests_.contains(line) ? kManyTimeouts : 1);
  const Time limit = world.Now() + (waits_fully ? options_.wait : options_.wait / 10);
  while (!has_come()) {
    if (!world.AnyRuns() || world.Now() >= limit || play_.stopped()) {
      if (options_.tolerant && options_.real_clock && waits_fully) ++timeouts_;
      return false;
    }
    if (play_.Check(world.Poll(limit - world.Now()))) play_.Listen();
  }
  return true;
}

void GoldenSteps::Missing(size_t line) {
  if (options_.tolerant && (options_.real_clock || options_.skips_missing_lines)) return;
  const json::Json* src = std::get<Expected>(script_.lines[line].step).json.Find("src");
  std::string node = src != nullptr && src->is_string() ? src->string_value() : "";
  node = play_.comparer().NodeNamed(node).value_or(node);
  if (IsPattern(node)) node = LastAsked(conversation_.exchanges());
  const std::string unfinished(play_.world().UnfinishedLine(node));
  play_.Note({Mismatch::Kind::kNothing, line, unfinished, node, play_.world().Now(), {}},
             conversation_.exchanges().count());
}

void GoldenSteps::TakeUnexpected() {
  if (options_.real_clock && !play_.Check(play_.world().Pass(Duration{0}))) return;
  play_.Listen();
  while (!play_.stopped()) {
    const std::optional<Arrival> next = conversation_.Take();
    if (!next) return;
    Unexpected(*next);
  }
}

void GoldenSteps::Unexpected(const Arrival& arrival) {
  Differ(Mismatch::Kind::kUnexpected, play_.line(), arrival);
  play_.block().actual.push_back(own_replies_ ? own_replies_->PassOver(arrival)
                                              : Actual{arrival.text, arrival.line});
}

// Reports the message `arrival` as a mismatch. While a transcript is being updated, the message
// becomes a new expected line instead, if its text is valid as an expected line.
void GoldenSteps::Differ(Mismatch::Kind kind, size_t line, const Arrival& arrival) {
  const absl::StatusOr<Step> step = ParseStep(arrival.text, script_.run);
  const bool expectable = step.ok() && std::holds_alternative<Expected>(*step);
  if (!options_.tolerant || !expectable || play_.IsFinalCrash(arrival))
    play_.Note(kind, line, arrival);
}

// --- The end ---

void GoldenSteps::End() {
  // With the real clock, how long to wait for unexpected messages after the last line.
  constexpr Duration kGrace = Duration::Millis(100);
  if (options_.real_clock && !play_.Check(play_.world().Pass(kGrace))) return;
  TakeUnexpected();
  if (!play_.stopped()) CheckAnswers();
}

void GoldenSteps::CheckAnswers() {
  OpenRequests open = conversation_.requests();
  bool excuses_lost = false;
  std::vector<Request> untried;
  for (size_t i = 0; i < script_.lines.size(); ++i) {
    const auto* unanswered = std::get_if<Unanswered>(&script_.lines[i].step);
    if (unanswered == nullptr) continue;
    excuses_lost |= unanswered->requests.empty();
    play_.set_line(i);
    for (const RequestName& name : unanswered->requests) {
      if (const auto request = open.Remove({name.src, play_.ValueOf(name.dest), name.msg_id})) {
        if (HadNoTime(*request)) untried.push_back(*request);
        continue;
      }
      return play_.Cannot(Concat("there is no unanswered request ", name.msg_id, " of ", name.src,
                                 " to ", name.dest),
                          name.dest);
    }
  }
  play_.set_line(script_.lines.size());
  std::vector<Request> left;
  for (const auto& [number, request] : open.all()) {
    if (!excuses_lost || !request.lost) left.push_back(request);
  }
  if (left.empty()) return CheckSilence(untried);
  const Request& first = left.front();
  play_.Note({Mismatch::Kind::kUnanswered,
              first.line,
              std::string(play_.world().UnfinishedLine(first.name.dest)),
              first.name.dest,
              play_.world().Now(),
              {},
              left},
             conversation_.exchanges().count());
}

// Returns whether the transcript has given the nodes no time to answer the request. The real clock
// always advances a little, so there only the transcript's own waits count.
bool GoldenSteps::HadNoTime(const Request& request) const {
  return !request.lost &&
         (options_.real_clock ? request.line >= last_wait_ : request.sent >= play_.world().Now());
}

// Lets time pass, and fails if one of these `unanswered` requests gets its reply, or if a node
// crashes. Other messages do not count, because the transcript has ended.
void GoldenSteps::CheckSilence(const std::vector<Request>& requests) {
  if (requests.empty() || PlaysAllPartners(script_)) return;
  const Duration span =
      std::min(options_.wait, Duration::Millis(options_.real_clock ? 2000 : 1000));
  const Time limit = play_.world().Now() + span;
  play_.EndProhibitions();
  while (!play_.stopped() && play_.world().AnyRuns() && play_.world().Now() < limit) {
    play_.TakeStep(limit);
    while (const std::optional<Arrival> next = conversation_.Take()) {
      if (!HowItCrashed(ParseLines({next->text})[0]).empty())
        return play_.Note(Mismatch::Kind::kUnexpected, play_.line(), *next);
      if (!next->request || std::ranges::count(requests, *next->request, &Request::line) == 0)
        continue;
      play_.set_line(*next->request);
      return play_.Cannot(
          Concat(
              R"(this request must stay "unanswered", but got this reply: )", Shortened(next->text),
              R"(. If the silence need not last so long, write an "advance_ms" below the request)"),
          next->node);
    }
  }
}

}  // namespace tidemark::transcript
