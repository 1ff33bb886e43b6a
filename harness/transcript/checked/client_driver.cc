#include "harness/transcript/checked/client_driver.h"

#include <algorithm>
#include <deque>
#include <span>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/json/nested_limits.h"
#include "harness/transcript/lines.h"
#include "harness/workload/read_back.h"

namespace tidemark::transcript {
namespace {

using json::Json;
using workload::Call;

// Returns a template for the writes that the harness adds to a transcript. The template's key and
// value have the same JSON types as the transcript's, because a node may support only integers or
// only strings. If the keys are integers, the template has the transcript's largest key.
workload::Request ModelWrite(const Script& script) {
  workload::Request model;
  for (const ScriptLine& line : script.lines) {
    if (!std::holds_alternative<Input>(line.step) &&
        !std::holds_alternative<CheckedRequest>(line.step))
      continue;
    const absl::StatusOr<Json> message = json::ParseJson(line.text, json::kNestedLimits);
    const Json* const body = message.ok() ? message->Find("body") : nullptr;
    const Json* const key = body == nullptr ? nullptr : body->Find("key");
    if (key == nullptr) continue;
    const bool larger =
        key->is_number() && model.key.is_number() && key->AsInt64() > model.key.AsInt64();
    if (model.key.is_null() || larger) model.key = *key;
    if (model.value.is_null() && body->Find("value") != nullptr) model.value = *body->Find("value");
  }
  if (model.value.is_null()) model.value = model.key;
  return model;
}

// Returns whether `call` is an acknowledged write that gave its client no index for a ryw_read.
bool LacksIndex(const Call& call) {
  return call.ok && !call.IsRead() && !call.Integer("commit_index");
}

// Returns a write of the transcript that a read-back had to leave out for lack of an index, or
// null. The read-back's calls begin at `first`. Returns null if no read at all was served, because
// that has its own warning.
const Call* WriteLeftOut(const std::deque<Call>& calls, size_t first,
                         const workload::Probes& probes) {
  if (std::ranges::none_of(calls, [](const Call& call) { return call.IsRead() && call.served; }))
    return nullptr;
  std::set<std::pair<std::string, std::string>> read;
  for (size_t i = first; i < calls.size(); ++i) {
    if (calls[i].IsRead()) read.emplace(calls[i].client, calls[i].key().Canonical());
  }
  const auto left_out = std::ranges::find_if(calls, [&](const Call& call) {
    return LacksIndex(call) && !probes.Owns(call.client) &&
           !read.contains({call.client, call.key().Canonical()});
  });
  return left_out == calls.end() ? nullptr : &*left_out;
}

}  // namespace

Checker::Checker(Playback* playback)
    : play_(*playback),
      script_(playback->script()),
      options_(playback->options()),
      world_(playback->world()),
      trace_(playback->tracer().trace()),
      names_(script_.run.begin(), script_.run.end()),
      trial_(script_.check.value_or(workload::Workload::kLinKv), this),
      probes_(&trial_, ModelWrite(script_)),
      elections_(playback, &trial_, &probes_) {
  play_.on_message = [this](const cluster::Line& line, const Arrival& arrival) {
    if (!Hear(line)) return false;
    if (script_clients_.contains(line.to)) play_.CheckNever(arrival);
    return true;
  };
  int64_t last_id = 0;
  for (const ScriptLine& line : script_.lines) {
    if (const auto* input = std::get_if<Input>(&line.step); input != nullptr && input->request) {
      script_clients_.insert(input->request->src);
      last_id = std::max(last_id, std::min(input->request->msg_id, json::kMaxSafeInteger));
    } else if (const auto* checked = std::get_if<CheckedRequest>(&line.step)) {
      script_clients_.insert(checked->client);
      last_id = std::max(last_id, checked->request.msg_id.value_or(0));
    }
  }
  trial_.clients().ReserveIds(last_id);
  trial_.JudgeLongHistoriesInBatches();
}

Checker::~Checker() { play_.on_message = nullptr; }

// --- Messages ---

std::string Checker::NewClient() {
  std::string name;
  do {
    name = Concat("c", ++last_client_);
  } while (script_clients_.contains(name) || script_.run.contains(name));
  return name;
}

Time Checker::Send(const std::string& client, const std::string& node, const Json& body) {
  const std::string line =
      Json::Object({{"src", Json::String(client)}, {"dest", Json::String(node)}, {"body", body}})
          .Spaced();
  const Time now = Now();
  const size_t asking = std::min(play_.line(), script_.lines.size() - 1);
  needs_no_line_[{client, body.Find("msg_id")->AsInt64().value_or(0)}] = {
      script_.lines[asking].number, world_.faults().applied().size()};
  play_.conversation().Send(now, line, true);
  trace_.Add(now, world_.Running(node) ? now : Time::Never(), line);
  world_.Send(node, line).IgnoreError();  // a client just gets no reply from a dead node
  return now;
}

bool Checker::Hear(const cluster::Line& line) {
  const absl::StatusOr<Json> message = json::ParseJson(line.text, json::kNestedLimits);
  const Json* const body = message.ok() ? message->Find("body") : nullptr;
  const Json* const id = body == nullptr ? nullptr : body->Find("in_reply_to");
  if (id == nullptr || !id->is_number() || world_.Owns(line.to)) return false;
  trace_.Add(line.at, line.at, line.text);
  on_reply({line.to, line.node, *body, line.at});
  // A transcript need not list replies to the requests that this class sent. With a `check`
  // directive, it also need not list replies to unknown clients. A restarted node may send those
  // while it replays its log, which may even stem from an earlier cluster.
  const auto asked = needs_no_line_.find({line.to, id->AsInt64().value_or(-1)});
  if (asked == needs_no_line_.end()) return script_.check && !script_clients_.contains(line.to);
  if (script_.check) WarnOfSecondResult(*body, &asked->second);
  return true;
}

// The history checker judges only a request's first reply, so a later reply that differs gets a
// warning. A restart is an excuse, because a node may reply again while it replays its log.
void Checker::WarnOfSecondResult(const Json& reply, Asked* asked) {
  std::string result;
  for (const char* field : {"type", "code", "value"})
    ConcatTo(&result, reply.Find(field) != nullptr ? reply.Find(field)->Canonical() : "", " ");
  if (asked->result.empty()) asked->result = result;
  std::vector<Warning>& warnings = play_.played().warnings;
  if (result == asked->result || std::ranges::count(warnings, asked->line, &Warning::line) > 0)
    return;
  for (const auto& [at, fault] :
       std::span(world_.faults().applied()).subspan(asked->earlier_faults)) {
    if (std::holds_alternative<cluster::Restart>(fault)) return;
  }
  warnings.push_back(
      {WarningKind::kSecondReply, asked->line,
       Concat("a request of this line got a second, different reply, "
              "which the checker does not judge: ",
              Shortened(reply.Spaced(), 200), ". Let the node answer each request once")});
}

// --- The script's requests ---

absl::Status Checker::Ask(const CheckedRequest& step, const std::string& node) {
  LastRequest& last = last_[step.client];
  AwaitReply(last);
  if (step.request.function != check::Function::kWrite) AwaitHeldCommit(node);
  trial_.Judge();
  if (trial_.over()) return absl::OkStatus();
  if (trial_.workload() == workload::Workload::kRyw && last.call != nullptr &&
      LacksIndex(*last.call)) {
    return absl::UnavailableError(
        Concat(step.client,
               " has no index to send, because its write_ok had no integer as its commit_index"));
  }
  workload::Client* const client = trial_.clients().Named(step.client);
  if (!client->token && (step.has_session || probes_.needs_tokens()))
    client->token = Json::Object();
  const Call& call = trial_.clients().Ask(client, node, step.request, workload::kNoTimeout);
  last = {&call,
          call.invoked + (step.wait_ms ? Duration::Millis(*step.wait_ms) : probes_.timeout())};
  awaited_.insert(step.client);
  if (step.has_expected_line)
    needs_no_line_.erase({step.client, call.request.Find("msg_id")->AsInt64().value_or(0)});
  return absl::OkStatus();
}

void Checker::Burst(int64_t count, const std::string& node) {
  std::vector<std::string> marks;
  for (int64_t i = 0; i < count; ++i) {
    marks.push_back(probes_.NextMark());
    probes_.Write(node);
  }
  elections_.NoteBurst(node, std::move(marks));
}

void Checker::AwaitReply(const LastRequest& last) {
  if (last.call != nullptr) trial_.Await(*last.call, last.wait_until - Now());
}

// Many leaders announce a commit only with their next heartbeat. If that is slower than the
// follower's patience, the entries that `until_read` releases could not be applied in time. So the
// read waits until the leader has sent the entries once more, together with their commit.
void Checker::AwaitHeldCommit(const std::string& node) {
  constexpr Duration kSlowHeartbeat = Duration::Millis(2000);
  const cluster::EntryHolds& holds = world_.network().entry_holds();
  if (!holds.KeepsMessagesUntilRead(node)) return;
  const uint64_t kept = holds.Kept(node);
  trial_.Until([&] { return holds.Kept(node) > kept; }, kSlowHeartbeat);
}

void Checker::AwaitReplies() {
  for (const std::string& client : std::exchange(awaited_, {})) AwaitReply(last_[client]);
}

bool Checker::LastWasServed(const std::string& client) const {
  const auto last = last_.find(client);
  return last != last_.end() && last->second.call != nullptr && last->second.call->served;
}

absl::Status Checker::CheckServed() {
  const Call* refused = nullptr;
  for (const Call& call : trial_.clients().calls()) {
    if (!call.IsRead() && probes_.Owns(call.client)) continue;
    if (call.served) return absl::OkStatus();
    if (call.reply) refused = &call;
  }
  return absl::UnavailableError(
      Concat("no request was served, so the checker had nothing to judge",
             refused != nullptr && refused->reply
                 ? Concat(". The last reply was ", refused->reply->Spaced())
                 : ""));
}

// --- Reading back ---

// Returns whether the nodes are required to serve requests after the faults have ended. Otherwise
// they could hide a lost write by never answering again.
//
// Recovery is not required while a node is dead. Nor is it required after a partition, because a
// simple design without elections need not survive lost messages. A partition is no excuse,
// however, if there was also a restart or a change of leader.
bool Checker::MustRecover() const {
  return std::ranges::all_of(names_,
                             [this](const std::string& node) { return world_.Running(node); }) &&
         (world_.faults().Had(cluster::FaultKind::kRestart) || elections_.LeaderHasChanged() ||
          !world_.faults().Had(cluster::FaultKind::kPartition));
}

absl::Status Checker::ReadBack(const std::vector<std::string>& group) {
  using Kind = workload::ReadBackResult::Kind;
  const bool must_recover = group.empty() && MustRecover();
  const size_t first_call = trial_.clients().calls().size();
  const workload::ReadBackResult result = workload::ReadBack(
      &trial_, &probes_, group.empty() ? names_ : group,
      must_recover ? options_.start_wait : options_.election_wait, options_.start_wait);
  if (!result.leader.empty()) elections_.NoteLeader(result.leader);
  // A read without an index may rightly be stale, so such a write can be neither read nor failed.
  const Call* const left_out =
      trial_.workload() == workload::Workload::kRyw && result.kind == Kind::kRead
          ? WriteLeftOut(trial_.clients().calls(), first_call, probes_)
          : nullptr;
  if (left_out != nullptr) {
    play_.played().warnings.push_back(
        {WarningKind::kLooseLine, play_.current().number,
         Concat("a write of ", left_out->client,
                " was not read back, because its write_ok had no integer as its commit_index. Let "
                R"(the node send one, or add "session": {} to the write if the node needs that)")});
  }
  const absl::Status unavailable = absl::UnavailableError(
      Concat(world_.faults().Had(cluster::FaultKind::kRestart) ? "after a restart, "
                                                               : "after the faults, ",
             result.why));
  switch (result.kind) {
    case Kind::kRead:
      return absl::OkStatus();
    case Kind::kNoLeader:
      return must_recover ? unavailable : absl::DeadlineExceededError(result.why);
    case Kind::kUnknownRead:  // the nodes lack the workload's read, which only `ryw` requires
      return script_.check == workload::Workload::kRyw ? unavailable
                                                       : absl::DeadlineExceededError(result.why);
    case Kind::kUnread:
      break;
  }
  return group.empty() ? unavailable : absl::DeadlineExceededError(result.why);
}

}  // namespace tidemark::transcript
