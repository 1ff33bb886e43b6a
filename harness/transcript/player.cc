#include "harness/transcript/player.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>
#include <variant>

#include "cluster/envelope.h"
#include "cluster/real_world.h"
#include "cluster/virtual_world.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/process/progress.h"
#include "harness/transcript/conversation.h"
#include "harness/transcript/match/assign.h"
#include "harness/transcript/script/fill_in.h"

namespace tidemark::transcript {
namespace {

using cluster::World;
using json::Json;

// In real time, how long to wait for unexpected messages at the end of a transcript.
constexpr Duration kGrace = Duration::Millis(100);
constexpr Duration kRetryInterval = Duration::Millis(50);

// An input, as it was sent last.
struct Sent {
  size_t line = 0;
  std::string node;
  std::string bytes;
  bool is_message = false;
  std::optional<RequestName> request;
  Time retry_until;
};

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
      line_ = i;
      Progress::ReportPart(Concat("line ", i + 1, " of ", script_.lines.size()));
      std::visit([this](const auto& step) { Do(step); }, script_.lines[i].step);
      Listen();
    }
    const size_t stopped_at = stop_ ? line_ : script_.lines.size();
    if (!stop_) End();
    const bool follows = world_ != nullptr && world_->follows_clock();
    return {std::move(run_),
            std::move(mismatch_),
            std::move(blocks_),
            comparer_.TakeKnown(),
            stopped_at,
            options_.trace ? conversation_.exchanges().TakeAll() : std::vector<Exchange>(),
            follows,
            std::move(run_error_)};
  }

 private:
  // --- Steps ---

  void Do(const Silent&) {}
  void Do(const AnyOrder&) {}  // ParseScript has joined the lines of the group
  void Do(const Redact&) {}    // ParseScript has applied it
  void Do(const RetryMs& retry) { timeout_ = Duration::Millis(retry.ms); }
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
    Send();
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
    for (const std::string& name : start.services) world_->AddService(name);
    for (const std::string& name : start.start) {
      if (!Check(world_->Start(name, start.args))) return;
    }
    init_ = start.init;
    if (init_) Check(world_->Init(start.start));
  }

  // A node that the cluster did not have at first is to be made a member by a request.
  void LetJoin(const std::vector<std::string>& nodes) {
    for (const std::string& name : nodes) {
      if (std::find(names_.begin(), names_.end(), name) == names_.end()) world_->AddName(name);
    }
  }

  void Do(const AdvanceMs& advance) {
    if (!BeginDirective()) return;
    Check(world_->Pass(Duration::Millis(advance.ms)));
  }

  void Do(const DelayMs& delay) {
    if (!Directive()) return;
    const Duration span = Duration::Millis(delay.ms);
    if (delay.link.empty()) {
      world_->network().SetDelay(span);
    } else {
      world_->network().SetDelay(ValueOf(delay.link[0]), ValueOf(delay.link[1]), span);
    }
  }

  void Do(const Partition& partition) {
    if (!Directive()) return;
    std::vector<std::vector<std::string>> groups = partition.groups;
    for (std::vector<std::string>& group : groups) {
      for (std::string& node : group) node = ValueOf(node);
    }
    world_->network().Partition(groups);
  }
  void Do(const Drop& drop) {
    if (Directive()) world_->network().Drop(ValueOf(drop.from), ValueOf(drop.to));
  }
  void Do(const Heal&) {
    if (Directive()) world_->network().Heal();
  }
  void Do(const Show& show) {
    if (Directive()) world_->set_show_peers(show.raft);
  }

  void Do(const Kill& kill) {
    if (!Directive()) return;
    const std::string node = ValueOf(kill.node);
    if (!world_->Running(node)) return Cannot(Concat(node, " is not running"), node);
    conversation_.Lose(node);
    Check(world_->Kill(node));
  }

  void Do(const Restart& restart) {
    if (!Directive()) return;
    const auto data = restart.wipe ? World::Data::kWipe : World::Data::kKeep;
    const std::string node = ValueOf(restart.node);
    if (!world_->Owns(node)) return Cannot(Concat(node, " was never started"), node);
    conversation_.Lose(node);
    if (!Check(world_->Restart(node, data))) return;
    if (init_) Check(world_->Init(node));
  }

  void Do(const HoldEntries& hold) {
    if (Directive()) world_->network().entry_holds().Begin(ValueOf(hold.node), hold.until_read);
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
    if (options_.tolerant) RunOn();
    if (stop_) return;
    if (options_.real_clock && !Check(world_->Pass(kGrace))) return;
    TakeUnexpected();
    if (!stop_) CheckAnswers();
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
    world_ = MakeWorld(options_, start, script_.restarts_with_data);
    world_->network().set_observer(options_.recording);
  }

  // Takes what the nodes have said since the last call.
  void Listen() {
    if (world_ == nullptr) return;
    const size_t first_new = conversation_.Hear(world_.get(), line_);
    for (size_t i = first_new; i < conversation_.waiting().size(); ++i) {
      CheckNever(conversation_.waiting()[i]);
    }
  }

  // Returns the oldest thing that came and was not compared yet. Waits for one if there is none.
  std::optional<Arrival> Next() {
    Listen();
    const bool waits = conversation_.waiting().empty() && world_->AnyRuns();
    if (waits && Check(world_->Poll(wait_))) Listen();
    return conversation_.Take();
  }

  // --- Records ---

  void RecordDirective(Time now) { conversation_.RecordDirective(now, script_.lines[line_].text); }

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
};

}  // namespace

Played Play(const Script& script, const PlayOptions& options) {
  return Player(script, options).Play();
}

std::unique_ptr<World> MakeWorld(const PlayOptions& play, const Start& start, bool keeps_data) {
  cluster::WorldOptions options;
  options.names = start.nodes;
  options.command = play.command;
  options.seed = static_cast<uint64_t>(start.seed);
  options.stderr_dir = play.dir;
  // With --maelstrom alone, all replays of this process would have the same directory. A node in
  // real time may be anybody's, and not know the flag.
  const auto has = [&](std::string_view flag) {
    const auto is_flag = [&](const std::string& arg) { return arg.starts_with(flag); };
    return std::ranges::any_of(start.args, is_flag) || std::ranges::any_of(play.command, is_flag);
  };
  if (!play.real_clock && (keeps_data || (has("--maelstrom") && !has("--data-dir")))) {
    options.data_dir = play.dir + "/data";
    std::error_code error;
    std::filesystem::remove_all(options.data_dir, error);  // from an earlier round of an update
    std::filesystem::create_directory(options.data_dir, error);
  }
  if (!play.real_clock) return std::make_unique<cluster::VirtualWorld>(std::move(options));
  options.timeout = std::max(options.timeout, play.wait);
  return std::make_unique<cluster::RealWorld>(std::move(options));
}

std::string StderrFile(const PlayOptions& options, const std::string& node) {
  return Concat(options.dir, "/", node, ".stderr");
}

}  // namespace tidemark::transcript
