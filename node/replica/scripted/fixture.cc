#include "node/replica/scripted/fixture.h"

#include <algorithm>
#include <span>
#include <utility>

#include "common/base/assert.h"
#include "protocol/reply_names.h"

namespace tidemark::replica::scripted {
namespace {

RequestKind KindOf(const ClientRequest& request) {
  if (request.replica_hops > 0) return kForward;
  if (std::holds_alternative<protocol::StatusRequest>(request.body)) return kStatus;
  if (std::holds_alternative<protocol::EchoRequest>(request.body)) return kPing;
  if (std::holds_alternative<protocol::ReadRequest>(request.body)) return kLeaderCheck;
  if (std::holds_alternative<protocol::RywReadRequest>(request.body)) return kPositionCheck;
  const auto& feed = std::get<FeedRequest>(request.body);
  if (feed.kind == FeedRequest::Kind::kSubscribe) return kSubscribe;
  if (feed.kind == FeedRequest::Kind::kCredit) return kCredit;
  return feed.reports.empty() ? kQuery : kReport;
}

}  // namespace

std::string Quoted(const std::string& text) { return Concat("\"", text, "\""); }

protocol::RywReadRequest Get(const std::string& key, const ReadBounds& bounds,
                             std::optional<Duration> max_wait) {
  return {.key = Quoted(key), .prefer_follower = true, .max_wait = max_wait, .bounds = bounds};
}

protocol::WriteRequest Put(const std::string& value) {
  return {protocol::Write{Quoted("x"), value}};
}

ChangesRequest Poll(const Token& since, int64_t wait_ms, const ReadBounds& bounds) {
  return {
      .watch = {.prefix = Quoted("x"), .since = since}, .max_wait = Ms(wait_ms), .bounds = bounds};
}

Error Unavailable(Reason reason) {
  return {.code = ErrorCode::kUnavailable, .text = "no", .reason = reason};
}

protocol::ChangesOk ChangesUpTo(uint64_t last, const std::vector<uint64_t>& indexes,
                                bool complete) {
  protocol::ChangesOk ok{.page = {.since = TokenAt(last), .complete = complete}};
  for (const uint64_t index : indexes) {
    ok.page.changes.push_back({.index = index, .key = Quoted("x"), .value = "1"});
  }
  return ok;
}

::testing::AssertionResult HasSubstring(const std::string& text, const std::string& part) {
  if (text.contains(part)) return ::testing::AssertionSuccess();
  return ::testing::AssertionFailure() << "\"" << part << "\" is not in: " << text;
}

Fixture::Fixture() = default;
Fixture::~Fixture() = default;

void Fixture::Start() {
  in_flight_.clear();
  connections_.clear();
  events_.clear();
  StartMeasuring();
  replica_ = std::make_unique<Replica>(options_, seed_, now_);
  DeliverTogether({});
}

void Fixture::ResetAndStart() {
  scripts_.clear();
  upstream_index_ = 10;
  Start();
}

void Fixture::Deliver(Input input) { DeliverTogether({std::move(input)}); }

void Fixture::DeliverTogether(std::vector<Input> inputs) {
  Step(std::move(inputs));
  Advance(0);
}

void Fixture::Advance(int64_t ms) {
  AdvanceUntil([] { return false; }, ms);
}

bool Fixture::AdvanceUntil(const std::function<bool()>& condition, int64_t ms) {
  const Time end = now_ + Ms(ms);
  while (true) {
    const Time next_arrival_at = in_flight_.empty() ? Time::Never() : in_flight_.begin()->first;
    const Time next_step_at = std::max(now_, std::min(next_arrival_at, deadline_));
    if (next_step_at > now_ && condition()) return true;
    now_ = std::min(next_step_at, end);
    if (next_step_at > end) return false;
    std::vector<Input> inputs;
    if (next_arrival_at <= now_) {
      inputs.push_back(std::move(in_flight_.extract(in_flight_.begin()).mapped()));
    }
    Step(std::move(inputs));
  }
}

void Fixture::StartMeasuring() {
  measuring_since_ = now_;
  sent_before_measuring_ = sent_.size();
  forwards_seen_ = counts_by_kind_[kForward];
  events_seen_ = events_.size();
}

void Fixture::Step(std::vector<Input> inputs) {
  Output& out = replica_->Step(now_, inputs);
  replica_->CheckInvariants();
  deadline_ = out.deadline;
  for (const auto& [connection, upstream_index, address] : out.connects) {
    std::string name = address.empty() ? options_.upstreams[upstream_index] : address;
    if (std::vector<std::string>& servers = balancers_[name]; !servers.empty()) {
      name = servers.front();
      if (servers.size() > 1) servers.erase(servers.begin());
    }
    TM_ASSERT(connections_.emplace(connection, name).second);
    if (scripts_[name].is_down) in_flight_.emplace(now_, ConnectionLost{connection, "refused"});
  }
  for (UpstreamRequest& request : out.requests) HandleUpstreamRequest(std::move(request));
  for (const ConnectionId connection : out.closes) TM_ASSERT(connections_.erase(connection) == 1);
  for (const protocol::Reply& sent_reply : out.replies) {
    TM_ASSERT(replies_.emplace(sent_reply.to.msg_id, sent_reply).second);
  }
  events_.append_range(out.events);
  discarded_copy_count_ += out.discarded_copies.size();
}

void Fixture::HandleUpstreamRequest(UpstreamRequest&& request) {
  const RequestKind kind = KindOf(request.request);
  ++counts_by_kind_[kind];
  sent_.push_back({kind, now_, connections_.at(request.connection), request.connection,
                   std::move(request.request)});
  const UpstreamScript& script = scripts_[sent_.back().upstream];
  if (script.is_down || script.is_hung || script.ignored_kinds.contains(kind)) return;
  if (kind == kCredit || (kind == kForward && !script.replies.contains(kind))) return;
  in_flight_.emplace(now_ + script.round_trip, DefaultReply(sent_.back()));
}

UpstreamReply Fixture::DefaultReply(const SentRequest& sent) {
  const UpstreamScript& script = scripts_[sent.upstream];
  protocol::Session position = header_.terms.back();
  position.cluster = script.status.cluster.value();
  position.index = upstream_index_;
  protocol::Reply default_reply{sent.request.from};
  if (script.replies.contains(sent.kind)) {
    default_reply.body = script.replies.at(sent.kind);
  } else if (sent.kind == kStatus) {
    default_reply.body = script.status;
  } else if (sent.kind == kLeaderCheck || sent.kind == kPositionCheck) {
    default_reply.body = Error{.code = ErrorCode::kKeyMissing};
    if (sent.request.from.has_session) default_reply.session = position;
  } else if (sent.kind == kSubscribe) {
    if (sent.feed().is_resuming) position = *sent.feed().since;
    protocol::FeedOk page{.after_index = position.index,
                          .position = position,
                          .is_caught_up = true,
                          .ends_load = sent.feed().is_loading,
                          .header = header_};
    if (page.ends_load) page.keys = {{.index = 5, .key = Quoted("x"), .value = "0"}};
    default_reply.body = page;
  } else if (sent.kind == kQuery || sent.kind == kReport) {
    protocol::FreshnessOk ok = script.freshness;
    if (ok.position.index == 0) ok.position = position;
    ok.is_confirmed = ok.is_confirmed && sent.feed().wants_confirmation;
    default_reply.body = ok;
  }
  return {sent.connection, std::move(default_reply)};
}

int64_t Fixture::Send(RequestBody body, const Token& token, const std::string& client) {
  return SendRequest({{.client = client, .has_session = true}, std::move(body), token});
}

int64_t Fixture::SendRequest(ClientRequest request) {
  request.from.msg_id = ++last_request_id_;
  Deliver(std::move(request));
  return last_request_id_;
}

std::string Fixture::AwaitOutcome(int64_t request_id) {
  AdvanceUntil(
      [&] { return replies_.contains(request_id) || counts_by_kind_[kForward] > forwards_seen_; });
  const bool was_forwarded =
      std::exchange(forwards_seen_, counts_by_kind_[kForward]) < counts_by_kind_[kForward];
  return Concat(
      was_forwarded && !replies_.contains(request_id) ? "forwarded" : ReplySummary(request_id),
      " after ", ElapsedMs());
}

std::string Fixture::SendAndAwait(RequestBody body, const Token& token) {
  StartMeasuring();
  return AwaitOutcome(Send(std::move(body), token));
}

std::string Fixture::ReplySummary(int64_t request_id) const {
  if (!replies_.contains(request_id)) return "open";
  const ReplyBody& body = replies_.at(request_id).body;
  if (const auto* const ok = std::get_if<protocol::ReadOk>(&body)) return ok->value;
  if (const auto* const ok = std::get_if<protocol::RywReadOk>(&body)) {
    return Concat(ok->bounds.stale ? "old " : "", ok->value);
  }
  if (const auto* const ok = std::get_if<protocol::ScanOk>(&body)) {
    return Concat(ok->page.count, " keys");
  }
  if (const auto* const ok = std::get_if<protocol::ChangesOk>(&body)) {
    std::string indexes;
    for (const protocol::Change& change : ok->page.changes) {
      ConcatTo(&indexes, indexes.empty() ? "" : ",", change.index);
    }
    return Concat("[", indexes, "] to ", ok->page.since.index,
                  ok->page.complete ? "" : " incomplete");
  }
  const auto* const refusal = std::get_if<Error>(&body);
  if (refusal == nullptr) return "ok";
  if (refusal->code != ErrorCode::kUnavailable) {
    return Concat("error ", static_cast<int>(refusal->code));
  }
  return std::string(protocol::EnumName(refusal->reason.value()));
}

void Fixture::PushWrite(const std::string& key, const std::string& value) {
  const uint64_t index = replica_->copy()->position()->index + 1;
  upstream_index_ = std::max(upstream_index_, index);
  SendOnFeed(protocol::FeedOk{.after_index = index - 1,
                              .position = TokenAt(index),
                              .is_caught_up = true,
                              .changes = {{.index = index, .key = Quoted(key), .value = value}}});
}

void Fixture::SendOnFeed(ReplyBody body) { Answer(LastSent(kCredit), std::move(body)); }

void Fixture::Answer(const SentRequest& sent, ReplyBody body, const Token& session) {
  Deliver(UpstreamReply{sent.connection, {sent.request.from, std::move(body), session}});
}

void Fixture::AnswerWithDefault(const SentRequest& sent) { Deliver(DefaultReply(sent)); }

void Fixture::Kill(const std::string& upstream) {
  scripts_[upstream].is_down = true;
  std::vector<Input> lost;
  for (const auto& [connection, name] : connections_) {
    if (name == upstream) lost.emplace_back(ConnectionLost{connection, "reset"});
  }
  DeliverTogether(std::move(lost));
}

void Fixture::CutOffFromLeader(const std::string& upstream) {
  scripts_[upstream].freshness = {.level = 3};
  scripts_[upstream].replies[kLeaderCheck] = Unavailable(Reason::kNoLeader);
}

SentRequest Fixture::LastSent(RequestKind kind) const {
  const auto last = std::ranges::find(sent_.rbegin(), sent_.rend(), kind, &SentRequest::kind);
  TM_ASSERT(last != sent_.rend());
  return *last;
}

std::vector<SentRequest> Fixture::AllSent(RequestKind kind, const std::string& upstream) const {
  std::vector<SentRequest> all;
  for (const SentRequest& sent : std::span(sent_).subspan(sent_before_measuring_)) {
    if (sent.kind == kind && (upstream.empty() || sent.upstream == upstream)) all.push_back(sent);
  }
  return all;
}

std::string Fixture::SendTimes(RequestKind kind, const std::string& upstream) const {
  std::string text;
  for (const SentRequest& sent : AllSent(kind, upstream)) {
    ConcatTo(&text, text.empty() ? "" : " ", sent.upstream, "@",
             (sent.sent_at - measuring_since_).ToMillis());
  }
  return text;
}

std::string Fixture::AwaitNextSent(RequestKind kind, int64_t ms) {
  const size_t count_before = counts_by_kind_[kind];
  if (!AdvanceUntil([&] { return counts_by_kind_[kind] > count_before; }, ms)) return "never";
  return Concat(LastSent(kind).upstream, "@", ElapsedMs());
}

std::string Fixture::AwaitNextEvent(int64_t ms) {
  if (!AdvanceUntil([&] { return events_.size() > events_seen_; }, ms)) return "never";
  return Concat(ElapsedMs(), ": ", events_[events_seen_++].text);
}

int Fixture::ConnectionsTo(const std::string& upstream) const {
  return static_cast<int>(std::ranges::count_if(
      connections_, [&](const auto& connection) { return connection.second == upstream; }));
}

std::string Fixture::ForwardReasons() const {
  std::string text;
  const ForwardCounts counts = statistics().forwards_by_reason;
  for (size_t i = 0; i < counts.size(); ++i) {
    if (counts[i] == 0) continue;
    ConcatTo(&text, text.empty() ? "" : " ", NameOf(static_cast<ForwardReason>(i)), "=", counts[i]);
  }
  return text;
}

std::string Fixture::NotReadyReason(const ReadBounds& bounds) const {
  return replica_->NotReadyReason(bounds, now_).value_or("");
}

}  // namespace tidemark::replica::scripted
