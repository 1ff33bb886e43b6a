#include "harness/transcript/play/golden_steps.h"

#include <algorithm>
#include <deque>
#include <ranges>
#include <utility>
#include <variant>

#include "cluster/envelope.h"
#include "common/base/concat.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/match/bipartite_matching.h"
#include "harness/transcript/match/difference_text.h"
#include "harness/transcript/match/pairing.h"
#include "harness/transcript/report.h"

namespace tidemark::transcript {
namespace {

// Returns whether the reply to the second request may depend on the first.
bool MayConflict(const std::string& first, const std::string& second) {
  const std::optional<cluster::Envelope> first_request = cluster::ParseEnvelope(first),
                                         second_request = cluster::ParseEnvelope(second);
  return first_request && second_request &&
         (first_request->type() != second_request->type() ||
          second_request->body.contains("\"key\""));
}

// Returns the last node that was sent one of the five most recent messages, or "" if there is none.
std::string LastDestination(const RecentMessages& recent_messages) {
  std::string node;
  for (const TranscriptMessage& entry :
       recent_messages.MessagesBefore(recent_messages.total_count())) {
    const std::optional<cluster::Envelope> message = cluster::ParseEnvelope(entry.text);
    if (entry.kind == TranscriptMessage::Kind::kToNode && message) node = message->dest;
  }
  return node;
}

// Returns whether the replay may wait at this step. An input waits only with `in_turn`.
bool MayWait(const Step& step) {
  if (const auto* const advance = std::get_if<AdvanceDirective>(&step)) return advance->ms > 0;
  if (const auto* const fault = std::get_if<cluster::Fault>(&step)) {
    return std::holds_alternative<cluster::Restart>(*fault);
  }
  return !std::holds_alternative<NoOp>(step) && !std::holds_alternative<NodeInput>(step) &&
         !std::holds_alternative<UnansweredDirective>(step) &&
         !std::holds_alternative<NeverDirective>(step) &&
         !std::holds_alternative<RedactDirective>(step) &&
         !std::holds_alternative<InTurnDirective>(step) &&
         !std::holds_alternative<ShowDirective>(step) &&
         !std::holds_alternative<AnyOrderDirective>(step);
}

// Returns whether only one node runs, and the transcript writes all that this node hears from
// others. Waiting would then only show how the node gives up on its silent peers.
bool SimulatesAllPeers(const Script& script) {
  const auto has_services = [](const ScriptLine& line) {
    const auto* const start = std::get_if<StartDirective>(&line.step);
    return start != nullptr && !start->services.empty();
  };
  return script.started_nodes.size() == 1 && !SimulatedPeers(script).empty() &&
         std::ranges::none_of(script.lines, has_services);
}

}  // namespace

GoldenSteps::GoldenSteps(Playback* playback)
    : playback_(*playback),
      script_(playback->script()),
      options_(playback->options()),
      message_log_(playback->message_log()),
      is_in_turn_(script_.checked_workload.has_value()) {
  if (options_.continues_after_mismatch) reply_matcher_.emplace(script_);
  if (options_.continues_after_mismatch && options_.uses_real_clock) {
    request_by_reply_ = PairReplies(script_).request_by_reply;
  }
  for (size_t i = 0; i < script_.lines.size(); ++i) {
    if (MayWait(script_.lines[i].step)) last_waiting_line_ = i;
  }
}

// --- Inputs ---

void GoldenSteps::PlayStep(const NodeInput& input) {
  if (!playback_.has_world()) {
    playback_.CreateWorld({.cluster_nodes = {input.node}});
    if (!playback_.StopOnError(playback_.world().Start(input.node))) return;
  }
  if (!is_after_request_) ConsumeUnexpectedOutput();
  if (input.request_id) AwaitPreviousReply(input.request_id->src, input.bytes);
  if (playback_.is_stopped()) return;
  playback_.BeginBlock();
  is_after_request_ = true;
  const std::string bytes =
      input.has_captures ? playback_.WithCapturesFilled(input.bytes) : input.bytes;
  const std::string node = playback_.ResolveNode(input.node);
  if (playback_.is_stopped()) return;
  if (!playback_.world().IsRunning(node)) {
    return playback_.FailStep(Concat(node, " is not running"), node);
  }
  // False for a `raw` directive, which sends bytes that differ from the text of its line.
  const bool is_message = input.bytes == playback_.current_line().text;
  const Time retry_until = playback_.world().Now() + std::exchange(retry_duration_, Duration{0});
  last_input_ = {playback_.line_index(), node, bytes, is_message, input.request_id, retry_until};
  if (input.request_id) playback_.RecordUncheckedRequest();
  SendLastInput();
}

void GoldenSteps::AwaitPreviousReply(const std::string& client, const std::string& bytes) {
  constexpr Duration kMaxTurnWait = Duration::Millis(5000);
  const auto last_request = last_request_by_client_.find(client);
  const auto is_pending = [&] {
    return message_log_.requests().MayBeAnswered(last_request->second.number);
  };
  if (last_request == last_request_by_client_.end()) return;
  if (!is_in_turn_) {
    int& racing_line = playback_.result().racing_request_line;
    if (racing_line == 0 && is_pending() &&
        MayConflict(script_.lines[last_request->second.line].text, bytes)) {
      racing_line = playback_.current_line().number;
    }
    return;
  }
  if (is_pending()) last_waiting_line_ = std::max(last_waiting_line_, playback_.line_index());
  const Time deadline =
      playback_.world().Now() + (options_.uses_real_clock ? options_.line_timeout : kMaxTurnWait);
  while (!playback_.is_stopped() && is_pending() && playback_.world().Now() < deadline) {
    playback_.StepWorld(deadline);
  }
  // When updating a transcript, record the replies now, so that they precede the next request.
  if (options_.continues_after_mismatch) ConsumeUnexpectedOutput();
}

void GoldenSteps::SendLastInput() {
  message_log_.RecordSent(playback_.world().Now(), last_input_.bytes, last_input_.is_message);
  if (last_input_.request) {
    const RequestId request_id = {last_input_.request->src, last_input_.node,
                                  last_input_.request->msg_id};
    last_request_by_client_[request_id.src] = {
        last_input_.line,
        message_log_.AddRequest({last_input_.line, request_id, playback_.world().Now()},
                                last_input_.bytes)};
  }
  playback_.StopOnError(playback_.world().Send(last_input_.node, last_input_.bytes));
}

// Implements the `retry_ms` directive. If the reply to the last request (`output`) does not match
// the expected `line`, sends the request again, unless the retry time has run out. Returns whether
// the request was sent again.
bool GoldenSteps::MaybeResendRequest(size_t line, const ReceivedOutput& output) {
  constexpr Duration kRetryInterval = Duration::Millis(50);
  if (!last_input_.request || playback_.world().Now() >= last_input_.retry_until) return false;
  const std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(output.text);
  const bool is_reply = envelope && envelope->dest == last_input_.request->src &&
                        envelope->IntegerField("in_reply_to") == last_input_.request->msg_id;
  if (!is_reply || playback_.comparer().MatchAndBind(line, output.text)) return false;
  if (playback_.StopOnError(playback_.world().AdvanceTime(kRetryInterval))) SendLastInput();
  return true;
}

// --- Expected lines ---

void GoldenSteps::PlayStep(const ExpectedLine& expected) {
  is_after_request_ = false;
  if (!playback_.RequireWorld()) return;
  any_order_group_.push_back(playback_.line_index());
  if (!expected.group_continues) CompareGroup(std::exchange(any_order_group_, {}));
}

// Compares a group of expected lines with the same number of messages, in any order.
void GoldenSteps::CompareGroup(const std::vector<size_t>& group) {
  std::vector<size_t> waiting_lines = group;
  std::erase_if(waiting_lines, [this](size_t line) { return !NeedsMessage(line); });
  if (reply_matcher_) reply_matcher_->SetWaitingLines(waiting_lines);
  std::vector<ReceivedOutput> received_outputs, unrelated_outputs;
  while (received_outputs.size() < waiting_lines.size()) {
    std::optional<ReceivedOutput> next_output =
        AwaitNextOutput(waiting_lines[received_outputs.size()], &unrelated_outputs);
    // If unrelated replies arrived before the first awaited reply, record them before this group of
    // expected lines.
    if (received_outputs.empty()) {
      for (const ReceivedOutput& unrelated_output : std::exchange(unrelated_outputs, {})) {
        OnUnexpectedOutput(unrelated_output);
      }
    }
    if (playback_.is_stopped()) return;
    if (!next_output) break;
    if (playback_.IsFatalCrash(*next_output)) {
      return playback_.RecordMismatch(Mismatch::Kind::kDiffers,
                                      waiting_lines[received_outputs.size()], *next_output);
    }
    if (group.size() > 1 || !MaybeResendRequest(group[0], *next_output)) {
      received_outputs.push_back(*std::move(next_output));
    }
  }
  const std::vector<size_t> partners = MatchLinesToOutputs(waiting_lines, received_outputs);
  auto next_partner = partners.begin();
  std::vector<size_t> displaced_lines;
  for (const size_t line : group) {
    if (playback_.is_stopped()) return;
    playback_.current_block().expected_lines.push_back(line);
    if (!std::ranges::binary_search(waiting_lines, line)) continue;
    const size_t partner = *next_partner++;
    if (partner == kNoPartner) {
      OnLineMissing(line);
      continue;
    }
    const ReceivedOutput& output = received_outputs[partner];
    if (!playback_.comparer().MatchAndBind(line, output.text)) {
      OnOutputDiffers(Mismatch::Kind::kDiffers, line, output);
      if (options_.continues_after_mismatch && options_.uses_real_clock && !output.request_line) {
        displaced_lines.push_back(line);
      }
    }
    playback_.current_block().actual_lines.push_back(
        reply_matcher_ ? reply_matcher_->OnConsumed(output)
                       : ActualLine{output.text, output.script_line});
  }
  for (const ReceivedOutput& unrelated_output : unrelated_outputs) {
    OnUnexpectedOutput(unrelated_output);
  }
  for (const size_t line : displaced_lines) AwaitDisplacedMessage(line);
}

// Returns whether the expected line must wait for a message. During an update, returns false if the
// reply has already arrived. With `skips_orphan_replies`, also returns false if the line's request
// was deleted.
bool GoldenSteps::NeedsMessage(size_t line) {
  if (!reply_matcher_) return true;
  const std::string* const reply = reply_matcher_->EarlyReply(line);
  if (reply == nullptr) return !(options_.skips_orphan_replies && reply_matcher_->IsOrphan(line));
  playback_.comparer().MatchAndBind(line, *reply);  // called only to bind the line's $captures
  return false;
}

std::vector<size_t> GoldenSteps::MatchLinesToOutputs(
    const std::vector<size_t>& group, const std::vector<ReceivedOutput>& received_outputs) {
  if (group.size() == 1) return {received_outputs.empty() ? kNoPartner : 0};
  std::vector<std::string> texts;
  texts.reserve(received_outputs.size());
  for (const ReceivedOutput& output : received_outputs) texts.push_back(output.text);
  return playback_.comparer().MatchLinesToMessages(group, texts);
}

// Waits for and returns the oldest output not yet compared, or nullopt if none comes. During an
// update, replies to unrelated requests do not count, and any that arrived earlier are moved to
// `unrelated_outputs`.
std::optional<ReceivedOutput> GoldenSteps::AwaitNextOutput(
    size_t line, std::vector<ReceivedOutput>* unrelated_outputs) {
  const std::deque<ReceivedOutput>& unmatched = message_log_.unmatched_output();
  size_t skipped_count = 0;
  const auto has_arrived = [&] {
    while (reply_matcher_ && skipped_count < unmatched.size() &&
           !reply_matcher_->EndsWait(unmatched[skipped_count])) {
      ++skipped_count;
    }
    return skipped_count < unmatched.size();
  };
  if (!AwaitLineUntil(line, has_arrived)) return std::nullopt;
  for (; skipped_count > 0; --skipped_count) {
    unrelated_outputs->push_back(message_log_.TakeOldestOutput().value_or(ReceivedOutput()));
  }
  return message_log_.TakeOldestOutput();
}

// Call if `line` has consumed a message that may be new, such as one to a simulated peer. The
// line's own message may still be under way, and would otherwise be recorded below the next step.
void GoldenSteps::AwaitDisplacedMessage(size_t line) {
  const json::Json& expected = std::get<ExpectedLine>(script_.lines[line].step).json;
  const auto is_counterpart = [&](const auto& message) {
    return HasSameEnvelope(expected, ParseLinesAsJson({message.text})[0]);
  };
  const std::vector<ActualLine>& received = playback_.current_block().actual_lines;
  if (std::ranges::any_of(std::views::reverse(received), is_counterpart)) return;
  size_t next_index = 0;
  AwaitLineUntil(line, [&] {
    const std::deque<ReceivedOutput>& unmatched = message_log_.unmatched_output();
    while (next_index < unmatched.size() && !is_counterpart(unmatched[next_index])) ++next_index;
    return next_index < unmatched.size();
  });
}

// Lets time pass for the expected `line` until `has_arrived` returns true. Returns false on a
// timeout.
//
// An update with the real clock goes on after a timeout. Many more messages may be missing, so
// later lines wait only a tenth as long. A reply keeps its full time, since a slow reply would
// otherwise move down, unless the nodes have left many lines waiting.
bool GoldenSteps::AwaitLineUntil(size_t line, const std::function<bool()>& has_arrived) {
  constexpr int kMaxFullWaits = 10;
  cluster::World& world = playback_.world();
  playback_.CollectOutput();
  const bool uses_full_timeout =
      timeout_count_ < (request_by_reply_.contains(line) ? kMaxFullWaits : 1);
  const Time deadline =
      world.Now() + (uses_full_timeout ? options_.line_timeout : options_.line_timeout / 10);
  while (!has_arrived()) {
    if (!world.IsAnyRunning() || world.Now() >= deadline || playback_.is_stopped()) {
      if (options_.continues_after_mismatch && options_.uses_real_clock && uses_full_timeout) {
        ++timeout_count_;
      }
      return false;
    }
    if (playback_.StopOnError(world.AwaitOutput(deadline - world.Now()))) playback_.CollectOutput();
  }
  return true;
}

void GoldenSteps::OnLineMissing(size_t line) {
  if (options_.continues_after_mismatch &&
      (options_.uses_real_clock || options_.skips_missing_lines)) {
    return;
  }
  const json::Json* src = std::get<ExpectedLine>(script_.lines[line].step).json.Find("src");
  std::string node = src != nullptr && src->is_string() ? src->string_value() : "";
  node = playback_.comparer().ResolveNodeName(node).value_or(node);
  if (IsPattern(node)) node = LastDestination(message_log_.recent_messages());
  const std::string partial_line(playback_.world().UnfinishedLine(node));
  playback_.RecordMismatch(
      {Mismatch::Kind::kMissing, line, partial_line, node, playback_.world().Now(), {}},
      message_log_.recent_messages().total_count());
}

void GoldenSteps::ConsumeUnexpectedOutput() {
  if (options_.uses_real_clock &&
      !playback_.StopOnError(playback_.world().AdvanceTime(Duration{0}))) {
    return;
  }
  playback_.CollectOutput();
  while (!playback_.is_stopped()) {
    const std::optional<ReceivedOutput> output = message_log_.TakeOldestOutput();
    if (!output) return;
    OnUnexpectedOutput(*output);
  }
}

void GoldenSteps::OnUnexpectedOutput(const ReceivedOutput& output) {
  OnOutputDiffers(Mismatch::Kind::kUnexpected, playback_.line_index(), output);
  playback_.current_block().actual_lines.push_back(
      reply_matcher_ ? reply_matcher_->OnSkipped(output)
                     : ActualLine{output.text, output.script_line});
}

// Reports the message `output` as a mismatch. While a transcript is being updated, the message
// becomes a new expected line instead, if its text is valid as an expected line.
void GoldenSteps::OnOutputDiffers(Mismatch::Kind kind, size_t line, const ReceivedOutput& output) {
  const absl::StatusOr<Step> step = ParseStep(output.text, script_.started_nodes);
  const bool can_be_expected = step.ok() && std::holds_alternative<ExpectedLine>(*step);
  if (!options_.continues_after_mismatch || !can_be_expected || playback_.IsFatalCrash(output)) {
    playback_.RecordMismatch(kind, line, output);
  }
}

// --- The end ---

void GoldenSteps::FinishScript() {
  // With the real clock, how long to wait for unexpected messages after the last line.
  constexpr Duration kGracePeriod = Duration::Millis(100);
  if (options_.uses_real_clock &&
      !playback_.StopOnError(playback_.world().AdvanceTime(kGracePeriod))) {
    return;
  }
  ConsumeUnexpectedOutput();
  if (!playback_.is_stopped()) CheckAllAnswered();
}

void GoldenSteps::CheckAllAnswered() {
  PendingRequests pending = message_log_.requests();
  bool allows_lost_requests = false;
  std::vector<SentRequest> too_recent_requests;
  for (size_t i = 0; i < script_.lines.size(); ++i) {
    const auto* unanswered = std::get_if<UnansweredDirective>(&script_.lines[i].step);
    if (unanswered == nullptr) continue;
    allows_lost_requests |= unanswered->requests.empty();
    playback_.set_line_index(i);
    for (const RequestId& request_id : unanswered->requests) {
      if (const auto request = pending.Remove(
              {request_id.src, playback_.ResolveNode(request_id.dest), request_id.msg_id})) {
        if (HadNoTimeForReply(*request)) too_recent_requests.push_back(*request);
        continue;
      }
      return playback_.FailStep(Concat("there is no unanswered request ", request_id.msg_id, " of ",
                                       request_id.src, " to ", request_id.dest),
                                request_id.dest);
    }
  }
  playback_.set_line_index(script_.lines.size());
  std::vector<SentRequest> unanswered_requests;
  for (const auto& [number, request] : pending.by_number()) {
    if (!allows_lost_requests || !request.is_lost) unanswered_requests.push_back(request);
  }
  if (unanswered_requests.empty()) return CheckStayUnanswered(too_recent_requests);
  const SentRequest& first_unanswered = unanswered_requests.front();
  playback_.RecordMismatch({Mismatch::Kind::kUnanswered,
                            first_unanswered.line_index,
                            std::string(playback_.world().UnfinishedLine(first_unanswered.id.dest)),
                            first_unanswered.id.dest,
                            playback_.world().Now(),
                            {},
                            unanswered_requests},
                           message_log_.recent_messages().total_count());
}

// Returns whether the transcript has given the nodes no time to answer the request. The real clock
// always advances a little, so there only the transcript's own waits count.
bool GoldenSteps::HadNoTimeForReply(const SentRequest& request) const {
  return !request.is_lost &&
         (options_.uses_real_clock ? request.line_index >= last_waiting_line_
                                   : request.sent_at >= playback_.world().Now());
}

// Lets time pass, and fails if one of these `unanswered` requests gets its reply, or if a node
// crashes. Other messages do not count, because the transcript has ended.
void GoldenSteps::CheckStayUnanswered(const std::vector<SentRequest>& requests) {
  if (requests.empty() || SimulatesAllPeers(script_)) return;
  const Duration duration =
      std::min(options_.line_timeout, Duration::Millis(options_.uses_real_clock ? 2000 : 1000));
  const Time deadline = playback_.world().Now() + duration;
  playback_.EndProhibitions();
  while (!playback_.is_stopped() && playback_.world().IsAnyRunning() &&
         playback_.world().Now() < deadline) {
    playback_.StepWorld(deadline);
    while (const std::optional<ReceivedOutput> output = message_log_.TakeOldestOutput()) {
      if (!DescribeCrash(ParseLinesAsJson({output->text})[0]).empty()) {
        return playback_.RecordMismatch(Mismatch::Kind::kUnexpected, playback_.line_index(),
                                        *output);
      }
      if (!output->request_line ||
          std::ranges::count(requests, *output->request_line, &SentRequest::line_index) == 0) {
        continue;
      }
      playback_.set_line_index(*output->request_line);
      return playback_.FailStep(
          Concat(
              R"(this request must stay "unanswered", but got this reply: )",
              Shortened(output->text),
              R"(. If the silence need not last so long, write an "advance_ms" below the request)"),
          output->node);
    }
  }
}

}  // namespace tidemark::transcript
