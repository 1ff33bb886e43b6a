#include "harness/transcript/player.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <memory>
#include <system_error>
#include <utility>
#include <variant>

#include "cluster/envelope.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/process/progress.h"
#include "harness/transcript/checker.h"
#include "harness/transcript/conversation.h"
#include "harness/transcript/match/assign.h"
#include "harness/transcript/script/fill_in.h"
#include "harness/transcript/tracer.h"

namespace tidemark::transcript {
namespace {

using cluster::World;
using json::Json;

// In real time, how long to wait for unexpected messages at the end of a transcript.
constexpr Duration kGrace = Duration::Millis(100);
constexpr Duration kRetryInterval = Duration::Millis(50);
constexpr Duration kMaxTurnWait = Duration::Millis(5000);
constexpr Duration kCancelInterval = Duration::Millis(50);

// An input, as it was sent last.
struct Sent {
  size_t line = 0;
  std::string node;
  std::string bytes;
  bool is_message = false;
  std::optional<RequestName> request;
  Time retry_until;
};

bool IsFinalReadBack(const ScriptLine& line) {
  const auto* const read_back = std::get_if<ReadBack>(&line.step);
  return read_back != nullptr && read_back->nodes.empty();
}

// Returns whether the reply to the second request may depend on the first.
bool MayConflict(const std::string& first, const std::string& second) {
  const std::optional<cluster::Envelope> one = cluster::ParseEnvelope(first),
                                         other = cluster::ParseEnvelope(second);
  return one && other &&
         (one->type() != other->type() || other->body.find("\"key\"") != std::string::npos);
}

class Player {
 public:
  Player(const Script& script, const PlayOptions& options)
      : script_(script),
        options_(options),
        comparer_(script, options.match),
        conversation_(options.trace, options.recording) {}

  Played Play() {
    blocks_.emplace_back();
    for (size_t i = 0; i < script_.lines.size() && !stop_; ++i) {
      if (skips_ && !IsFinalReadBack(script_.lines[i])) continue;
      line_ = i;
      Progress::ReportPart(Concat("line ", i + 1, " of ", script_.lines.size()));
      std::visit([this](const auto& step) { Do(step); }, script_.lines[i].step);
      Listen();
      Judge();
    }
    const size_t stopped_at = stop_ ? line_ : script_.lines.size();
    if (!stop_) End();
    std::optional<workload::Result> checked = FinishCheck();
    const bool follows = world_ != nullptr && world_->follows_clock();
    return {std::move(run_),
            std::move(mismatch_),
            std::move(blocks_),
            comparer_.TakeKnown(),
            stopped_at,
            options_.trace ? conversation_.exchanges().TakeAll() : std::vector<Exchange>(),
            follows,
            std::move(run_error_),
            std::move(checked),
            std::move(not_carried_out_),
            raced_line_};
  }

  bool ended_at_init() const { return ended_at_init_; }

 private:
  // --- Steps ---

  void Do(const Silent&) {}
  void Do(const AnyOrder&) {}  // ParseScript has joined the lines of the group
  void Do(const Redact&) {}    // ParseScript has applied it
  void Do(const RetryMs& retry) { timeout_ = Duration::Millis(retry.ms); }
  void Do(const InTurn& in_turn) { in_turn_ = in_turn.on; }
  void Do(const CheckReplies&) {}  // holds for the whole file
  void Do(const Never&) { never_.push_back(line_); }

  void Do(const Expected& expected) {
    after_input_ = false;
    if (world_ == nullptr) {
      return Stop(absl::FailedPreconditionError("no node has been started yet"));
    }
    group_.push_back(line_);
    if (!expected.continues) CompareGroup(std::exchange(group_, {}));
  }

  void Do(const Input& input) {
    if (!EnsureWorld(input.node)) return;
    if (!after_input_) TakeUnexpected();
    if (input.request) AwaitTurn(input.request->src, input.bytes);
    if (stop_) return;
    Anchor();
    after_input_ = true;
    const std::string bytes = input.has_captures ? Filled(input.bytes) : input.bytes;
    const std::string node = ValueOf(input.node);
    if (stop_) return;
    if (!world_->Running(node)) return Cannot(Concat(node, " is not running"), node);
    // A `raw` sends something else than its own line.
    const bool is_message = input.bytes == script_.lines[line_].text;
    sent_ = {line_,      node,          bytes,
             is_message, input.request, world_->Now() + std::exchange(timeout_, Duration{0})};
    if (input.request) last_request_[input.request->src] = line_;
    Send();
  }

  void AwaitTurn(const std::string& client, const std::string& bytes) {
    const auto last = last_request_.find(client);
    const auto is_open = [&] {
      return std::ranges::any_of(conversation_.requests().all(), [&](const Request& request) {
        return request.line == last->second && !request.lost;
      });
    };
    if (last == last_request_.end()) return;
    if (!in_turn_) {
      const bool races =
          raced_line_ == 0 && is_open() && MayConflict(script_.lines[last->second].text, bytes);
      if (races) raced_line_ = script_.lines[line_].number;
      return;
    }
    const Time limit = world_->Now() + (options_.real_clock ? options_.wait : kMaxTurnWait);
    while (!stop_ && is_open() && world_->Now() < limit) TakeStep(limit);
    if (options_.tolerant) TakeUnexpected();  // an update writes each reply below its request
  }

  void Send() {
    conversation_.Send(world_->Now(), sent_.bytes, sent_.is_message);
    if (sent_.request) {
      conversation_.Ask(sent_.line, {sent_.request->src, sent_.node, sent_.request->msg_id});
    }
    Check(world_->Send(sent_.node, sent_.bytes));
  }

  // Sends the last request again if this is not the answer that `line` expects, and there is time.
  bool Retries(size_t line, const Arrival& arrival) {
    if (!sent_.request || world_->Now() >= sent_.retry_until) return false;
    const std::optional<cluster::Envelope> envelope = cluster::ParseEnvelope(arrival.text);
    const bool answers = envelope && envelope->dest == sent_.request->src &&
                         envelope->Integer("in_reply_to") == sent_.request->msg_id;
    if (!answers || comparer_.Same(line, arrival.text)) return false;
    if (Check(world_->Pass(kRetryInterval))) Send();
    return true;
  }

  void Do(const Start& start) {
    Anchor();
    RecordDirective(world_ == nullptr ? Time() : world_->Now());
    if (world_ == nullptr) {
      Begin(start);
      names_ = start.nodes;
    } else {
      LetJoin(start.start);
    }
    if (script_.check) world_->AddAllServices();
    for (const std::string& name : start.services) world_->AddService(name);
    for (const std::string& name : start.start) {
      if (!Check(world_->Start(name, start.args))) return;
    }
    init_ = start.init;
    if (init_) Check(world_->Init(start.start));
    ended_at_init_ = stop_ && std::ranges::any_of(start.start, [this](const std::string& name) {
                       return !world_->Running(name);
                     });
  }

  // A node that the cluster did not have at first is to be made a member by a request.
  void LetJoin(const std::vector<std::string>& nodes) {
    for (const std::string& name : nodes) {
      if (std::find(names_.begin(), names_.end(), name) == names_.end()) world_->AddName(name);
    }
  }

  void Do(const AdvanceMs& advance) {
    if (!BeginDirective()) return;
    if (script_.check) return checker().trial().Pass(Duration::Millis(advance.ms));
    Check(world_->Pass(Duration::Millis(advance.ms)));
  }

  void Do(const Show& show) {
    if (Directive()) world_->set_show_peers(show.raft);
  }

  void Do(cluster::Fault fault) {
    if (!Directive()) return;
    for (std::string* name : cluster::NamesIn(&fault)) *name = ValueOf(*name);
    const std::string node = cluster::NodeOf(fault) != nullptr ? *cluster::NodeOf(fault) : "";
    const absl::Status status = world_->Inject(fault);
    if (absl::IsFailedPrecondition(status)) return Cannot(MessageOf(status), node);
    if (!Check(status)) return;
    const bool restarts = std::holds_alternative<cluster::Restart>(fault);
    if (restarts || std::holds_alternative<cluster::Kill>(fault)) conversation_.Lose(node);
    if (restarts && init_) Check(world_->Init(node));
  }

  // Ends partitions, drops, holds and pauses.
  void EndFaults() {
    std::vector<cluster::Fault> ends = {cluster::Heal{}, cluster::Release{}};
    for (const std::string& node : script_.run) {
      if (world_->Paused(node)) ends.emplace_back(cluster::Resume{node});
    }
    for (const cluster::Fault& end : ends) {
      conversation_.RecordDirective(world_->Now(), cluster::FaultLine(end));
      Check(world_->Inject(end));
    }
  }

  void Do(const CloseStdin& close) {
    if (!Directive()) return;
    const std::string node = ValueOf(close.node);
    if (!world_->Running(node)) return Cannot(Concat(node, " is not running"), node);
    Check(world_->CloseStdin(node));
  }

  void Do(const Unanswered&) {}  // checked at the end

  void End() {
    line_ = script_.lines.size();
    if (world_ == nullptr) return;
    if (checker_) checker_->AwaitReplies();
    if (options_.tolerant) RunOn();
    if (stop_) return;
    if (options_.real_clock && !Check(world_->Pass(kGrace))) return;
    TakeUnexpected();
    if (!stop_) CheckAnswers();
  }

  // --- The steps of the harness's own clients ---

  void Do(const CheckedRequest& request) {
    Anchor();
    after_input_ = true;
    Require(checker().Ask(request, ValueOf(request.node)));
  }

  void Do(const Burst& burst) {
    if (BeginDirective()) checker().Burst(burst.count, ValueOf(burst.node));
  }

  void Do(const DropAfterWrites& step) {
    if (!BeginDirective()) return;
    checker().DropAfterWrites({ValueOf(step.drop.from), ValueOf(step.drop.to)}, step.writes);
  }

  void Do(const Await& await) {
    if (BeginDirective()) Require(checker().AwaitMessage({ValueOf(await.from), ValueOf(await.to)}));
  }

  void Do(const IfServed& condition) {
    if (!BeginDirective() || checker().LastWasServed(condition.client)) return;
    skips_ = true;
    if (!condition.otherwise.empty()) Require(absl::DeadlineExceededError(condition.otherwise));
  }

  void Do(const Roles& roles) {
    if (!BeginDirective()) return;
    const absl::StatusOr<std::vector<std::string>> nodes =
        checker().FindRoles(ValuesOf(roles.among));
    if (!nodes.ok()) return Require(nodes.status());
    for (size_t i = 0; i < roles.captures.size(); ++i)
      comparer_.Bind(roles.captures[i], (*nodes)[i]);
  }

  void Do(const ReadBack& read_back) {
    if (!BeginDirective()) return;
    if (read_back.nodes.empty()) EndFaults();
    Require(checker().ReadBack(ValuesOf(read_back.nodes)));
  }

  Checker& checker() {
    if (checker_) return *checker_;
    return checker_.emplace(
        script_, options_, world_.get(), tracer_.get(), &conversation_,
        [this](Time until) { TakeStep(until); }, &stop_);
  }

  // A checked transcript passes without the steps that the design of the nodes does not allow,
  // unless it would leave expected lines uncompared.
  void Require(const absl::Status& status) {
    Judge();
    if (status.ok() || stop_) return;
    const bool expects_more = std::any_of(
        script_.lines.begin() + static_cast<ptrdiff_t>(line_), script_.lines.end(),
        [](const ScriptLine& line) { return std::holds_alternative<Expected>(line.step); });
    if (!absl::IsDeadlineExceeded(status) || !script_.check || expects_more || options_.strict)
      return Cannot(MessageOf(status), "");
    skips_ = true;
    not_carried_out_.push_back(Concat(script_.lines[line_].number, ": ", MessageOf(status)));
  }

  // FinishCheck makes the mismatch.
  void Judge() {
    if (!checker_) return;
    checker_->trial().Judge();
    stop_ |= checker_->trial().violated();
  }

  // A violation replaces any other mismatch, so that no update can accept the reply.
  std::optional<workload::Result> FinishCheck() {
    if (!script_.check || world_ == nullptr) return std::nullopt;
    world_->network().LoseHeld(world_->Now());
    workload::Result result = checker().trial().Finish();
    if (!result.violations.empty()) {
      mismatch_ = {
          Mismatch::Kind::kViolation, line_, result.violations[0].check, "", world_->Now(), {}};
    } else if (!stop_) {
      line_ = script_.lines.size() - 1;
      Require(result.unjudged.empty() ? checker().CheckServed()
                                      : absl::UnavailableError(result.unjudged));
    }
    return result;
  }

  // --- Comparison ---

  // Compares expected lines with as many messages, in any order.
  void CompareGroup(const std::vector<size_t>& group) {
    std::vector<Arrival> taken;
    while (taken.size() < group.size()) {
      std::optional<Arrival> next = Next();
      if (stop_) return;
      if (!next) break;
      if (group.size() > 1 || !Retries(group[0], *next)) taken.push_back(*std::move(next));
    }
    const std::vector<size_t> partners = PairUp(group, taken);
    for (size_t i = 0; i < group.size() && !stop_; ++i) {
      blocks_.back().expected.push_back(group[i]);
      if (partners[i] == kNoPartner) {
        Missing(group[i]);
        continue;
      }
      const Arrival& one = taken[partners[i]];
      if (!comparer_.Same(group[i], one.text)) Differ(Mismatch::Kind::kDiffers, group[i], one);
      blocks_.back().actual.push_back({one.text, one.line});
    }
  }

  std::vector<size_t> PairUp(const std::vector<size_t>& group,
                             const std::vector<Arrival>& taken) const {
    if (group.size() == 1) return {taken.empty() ? kNoPartner : 0};
    std::vector<std::string> texts;
    for (const Arrival& one : taken) texts.push_back(one.text);
    return comparer_.PairUp(group, texts);
  }

  void Missing(size_t line) {
    // In real time, the other lines are still of interest, but not worth as long a wait.
    if (options_.tolerant && options_.real_clock) {
      wait_ = Duration{options_.wait.us / 10};
      return;
    }
    const Json* src = std::get<Expected>(script_.lines[line].step).json.Find("src");
    const std::string node = src != nullptr && src->is_string() ? src->string_value() : "";
    const std::string unfinished(world_->UnfinishedLine(node));
    Note({Mismatch::Kind::kNothing, line, unfinished, node, world_->Now(), {}},
         conversation_.exchanges().count());
  }

  // Notes a mismatch if a message came that the transcript says never comes.
  void CheckNever(const Arrival& arrival) {
    for (const size_t line : never_) {
      if (!comparer_.IsForbidden(line, arrival.text)) continue;
      Note({Mismatch::Kind::kForbidden, line, arrival.text, arrival.node, arrival.at, {}},
           arrival.number);
    }
  }

  // Returns the value if `name` is a capture, otherwise `name`.
  std::string ValueOf(const std::string& name) {
    absl::StatusOr<std::string> node = comparer_.NodeNamed(name);
    if (!node.ok() && options_.tolerant) {
      LearnCaptures();
      node = comparer_.NodeNamed(name);
    }
    if (node.ok()) return *std::move(node);
    Cannot(MessageOf(node.status()), "");
    return name;
  }

  std::vector<std::string> ValuesOf(std::vector<std::string> names) {
    for (std::string& name : names) name = ValueOf(name);
    return names;
  }

  std::string Filled(const std::string& bytes) {
    absl::StatusOr<std::string> filled = FillIn(bytes, comparer_.captures());
    if (!filled.ok() && options_.tolerant) {
      LearnCaptures();
      filled = FillIn(bytes, comparer_.captures());
    }
    if (filled.ok()) return *std::move(filled);
    Cannot(Concat(MessageOf(filled.status()), ", because the line that captures it did not match"),
           "");
    return "";
  }

  // After a mismatch, lines are compared with messages that do not belong to them. So looks for the
  // answers from which the captures would have taken their values.
  void LearnCaptures() {
    for (const Block& block : blocks_) {
      for (const Actual& actual : block.actual) {
        for (const size_t line : block.expected) comparer_.Learn(line, actual.text);
      }
    }
  }

  // --- Requests and their answers ---

  // Lets time pass until all requests are answered, except those that the script calls unanswered.
  void RunOn() {
    const Time limit = world_->Now() + options_.wait;
    TakeUnexpected();
    while (!stop_ && !conversation_.peer_spoken_to() && AnswersMayCome() && world_->Now() < limit) {
      if (!Check(world_->Poll(limit - world_->Now()))) return;
      TakeUnexpected();
    }
  }

  // Returns true if a request may still be answered that the script does not call unanswered.
  bool AnswersMayCome() {
    OpenRequests open = conversation_.requests();
    for (const ScriptLine& line : script_.lines) {
      const auto* unanswered = std::get_if<Unanswered>(&line.step);
      if (unanswered == nullptr) continue;
      for (const RequestName& name : unanswered->requests) {
        open.Remove({name.src, ValueOf(name.dest), name.msg_id});
      }
    }
    return open.MayBeAnswered();
  }

  void CheckAnswers() {
    OpenRequests open = conversation_.requests();
    bool excuses_lost = false;
    for (size_t i = 0; i < script_.lines.size(); ++i) {
      const auto* unanswered = std::get_if<Unanswered>(&script_.lines[i].step);
      if (unanswered == nullptr) continue;
      excuses_lost |= unanswered->requests.empty();
      for (const RequestName& name : unanswered->requests) {
        if (open.Remove({name.src, ValueOf(name.dest), name.msg_id})) continue;
        line_ = i;
        return Cannot(Concat("there is no unanswered request ", name.msg_id, " of ", name.src,
                             " to ", name.dest),
                      name.dest);
      }
    }
    for (const Request& request : std::vector(open.all())) {
      if (excuses_lost && request.lost) open.Remove(request.name);
    }
    if (open.all().empty()) return;
    const Request& first = open.all().front();
    Note({Mismatch::Kind::kUnanswered,
          first.line,
          std::string(world_->UnfinishedLine(first.name.dest)),
          first.name.dest,
          world_->Now(),
          {},
          open.all()},
         conversation_.exchanges().count());
  }

  // --- The world ---

  bool EnsureWorld(const std::string& node) {
    if (world_ != nullptr) return true;
    Begin({.nodes = {node}});
    return Check(world_->Start(node));
  }

  void Begin(const Start& start) {
    // They may be of an earlier round of an update.
    std::error_code error;
    for (const std::string& node : script_.run) {
      std::filesystem::remove(StderrFile(options_, node), error);
    }
    world_ = MakeWorld(options_, start, script_.restarts_with_data, script_.check.has_value());
    tracer_ = std::make_unique<Tracer>(*world_, options_.recording);
    cluster::Network::Observer* const recording = options_.recording;
    world_->network().set_observer(script_.check ? tracer_.get() : recording);
  }

  void TakeStep(Time limit) {
    if (options_.cancelled()) return Stop(absl::CancelledError("the replay was cancelled"));
    if (Check(world_->Step(std::min(limit, world_->Now() + kCancelInterval)).status())) Listen();
  }

  // Takes what the nodes have said since the last call.
  void Listen() {
    if (world_ == nullptr) return;
    const size_t first_new = conversation_.Hear(
        world_.get(), line_, [this](const cluster::Line& line, const Arrival& arrival) {
          if (!checker_ || !checker_->Hear(line)) return false;
          if (checker_->IsScriptClient(line.to)) CheckNever(arrival);
          return true;
        });
    for (size_t i = first_new; i < conversation_.waiting().size(); ++i) {
      CheckNever(conversation_.waiting()[i]);
    }
    // No line can be for this, and after a crash there is nothing to wait for.
    if (script_.check && !script_.expects && last_request_.empty() &&
        !conversation_.waiting().empty()) {
      const Arrival& first = conversation_.waiting().front();
      Note({Mismatch::Kind::kUnexpected, line_, first.text, first.node, first.at, {}},
           first.number);
    }
  }

  // Returns the oldest thing that came and was not compared yet. Waits for one if there is none.
  std::optional<Arrival> Next() {
    Listen();
    const Time limit = world_->Now() + wait_;
    while (conversation_.waiting().empty() && world_->AnyRuns() && world_->Now() < limit &&
           !stop_) {
      if (Check(world_->Poll(limit - world_->Now()))) Listen();
    }
    return conversation_.Take();
  }

  // --- Records ---

  void RecordDirective(Time now) {
    const std::string& text = script_.lines[line_].text;
    conversation_.RecordDirective(now, FillIn(text, comparer_.captures()).value_or(text));
  }

  bool Directive() {
    if (!BeginDirective()) return false;
    RecordDirective(world_->Now());
    return true;
  }

  // The same, without recording it: how time passes shows in the times of what happens.
  bool BeginDirective() {
    Anchor();
    after_input_ = false;
    if (world_ == nullptr) {
      Stop(absl::FailedPreconditionError("no node has been started yet"));
      return false;
    }
    if (checker_) checker_->AwaitReplies();
    Judge();
    if (stop_) return false;
    conversation_.TraceDirective(world_->Now(), script_.lines[line_].text);
    return true;
  }

  // To be called at a line that does something: begins a new block, because what comes from now on
  // belongs after this line. What came before and has not been compared yet is compared in the new
  // block.
  void Anchor() {
    Block& block = blocks_.back();
    if (block.expected.empty() && block.actual.empty()) {
      block.anchor = line_;
    } else {
      blocks_.push_back({line_, {}, {}});
    }
  }

  void TakeUnexpected() {
    if (options_.real_clock && !Check(world_->Pass(Duration{0}))) return;
    Listen();
    while (!stop_ && !conversation_.waiting().empty()) {
      const Arrival next = *conversation_.Take();
      Differ(Mismatch::Kind::kUnexpected, line_, next);
      blocks_.back().actual.push_back({next.text, next.line});
    }
  }

  // Notes a mismatch. A tolerant player continues instead, if a transcript can expect what came.
  void Differ(Mismatch::Kind kind, size_t line, const Arrival& arrival) {
    absl::StatusOr<Step> step = ParseStep(arrival.text, script_.run);
    const bool expectable = step.ok() && std::holds_alternative<Expected>(*step);
    if (options_.tolerant && expectable) return;
    Note({kind, line, arrival.text, arrival.node, arrival.at, {}}, arrival.number);
  }

  void Cannot(std::string why, const std::string& node) {
    Note({Mismatch::Kind::kCannot, line_, std::move(why), node, world_->Now(), {}},
         conversation_.exchanges().count());
  }

  // Stops with this mismatch, unless there was one before. `number` is the position of the first
  // exchange that does not belong to those before it.
  void Note(Mismatch mismatch, size_t number) {
    stop_ = true;
    if (mismatch_) return;
    mismatch_ = std::move(mismatch);
    mismatch_->before = conversation_.exchanges().Before(number);
    mismatch_->captures = comparer_.captures();
  }

  bool Check(const absl::Status& status) {
    if (!status.ok()) Stop(status);
    return status.ok();
  }

  void Stop(const absl::Status& status) {
    stop_ = true;
    const int number = line_ < script_.lines.size() ? script_.lines[line_].number : 0;
    run_error_ = MessageOf(status);
    run_ = absl::Status(status.code(), Concat(number, ": ", run_error_));
  }

  const Script& script_;
  const PlayOptions& options_;
  std::unique_ptr<World> world_;
  std::vector<std::string> names_;  // of the cluster's first nodes
  bool init_ = false;               // nodes are initialised when they are restarted, too
  Duration timeout_;                // of a `retry_ms` above the next input
  Sent sent_;
  bool after_input_ = false;  // the last line that did something was an input
  size_t line_ = 0;
  bool stop_ = false;
  Comparer comparer_;
  Conversation conversation_;
  Duration wait_ = options_.wait;  // how long to wait for an expected line
  std::vector<size_t> group_;      // expected lines that are compared together with the next one
  std::vector<size_t> never_;      // the `never`s so far
  absl::Status run_;
  std::string run_error_;
  std::optional<Mismatch> mismatch_;
  std::vector<Block> blocks_;
  std::unique_ptr<Tracer> tracer_;  // has messages only if the script has a check
  std::optional<Checker> checker_;  // once a step needs it
  bool in_turn_ = script_.check.has_value();
  std::map<std::string, size_t>
      last_request_;  // the line, by client; checked requests are not here
  int raced_line_ = 0;
  bool skips_ = false;  // a step could not be carried out
  std::vector<std::string> not_carried_out_;
  bool ended_at_init_ = false;
};

}  // namespace

Played Play(const Script& script, const PlayOptions& options) {
  {
    Player player(script, options);
    Played played = player.Play();
    if (!script.check || !options.real_clock || options.own_folder.has_value() ||
        !player.ended_at_init())
      return played;
  }
  PlayOptions here = options;  // the node may need files of the current folder
  here.own_folder = false;
  return Player(script, here).Play();
}

}  // namespace tidemark::transcript
