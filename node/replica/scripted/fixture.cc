#include "node/replica/scripted/fixture.h"

#include <algorithm>
#include <span>
#include <utility>

#include "common/base/assert.h"
#include "protocol/reply_names.h"

namespace tidemark::replica::scripted {
namespace {

Kind KindOf(const ClientRequest& request) {
  if (request.hops > 0) return kForward;
  if (std::holds_alternative<protocol::StatusRequest>(request.body)) return kStatus;
  if (std::holds_alternative<protocol::EchoRequest>(request.body)) return kPing;
  if (std::holds_alternative<protocol::ReadRequest>(request.body)) return kCheck;
  if (std::holds_alternative<protocol::RywReadRequest>(request.body)) return kProbe;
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
  protocol::ChangesOk ok{.page = {.since = At(last), .complete = complete}};
  for (const uint64_t index : indexes)
    ok.page.changes.push_back({.index = index, .key = Quoted("x"), .value = "1"});
  return ok;
}

::testing::AssertionResult Has(const std::string& text, const std::string& part) {
  if (text.find(part) != std::string::npos) return ::testing::AssertionSuccess();
  return ::testing::AssertionFailure() << "\"" << part << "\" is not in: " << text;
}

Fixture::Fixture() = default;
Fixture::~Fixture() = default;

void Fixture::Start() {
  under_way_.clear();
  connections_.clear();
  events_.clear();
  Mark();
  replica_ = std::make_unique<Replica>(options_, seed_, now_);
  GiveTogether({});
}

void Fixture::StartAnew() {
  scripts_.clear();
  upstream_index_ = 10;
  Start();
}

void Fixture::Give(Input input) { GiveTogether({std::move(input)}); }

void Fixture::GiveTogether(std::vector<Input> inputs) {
  Step(std::move(inputs));
  Advance(0);
}

void Fixture::Advance(int64_t ms) {
  AdvanceUntil([] { return false; }, ms);
}

bool Fixture::AdvanceUntil(const std::function<bool()>& done, int64_t ms) {
  const Time end = now_ + Ms(ms);
  while (true) {
    const Time arrives = under_way_.empty() ? Time::Never() : under_way_.begin()->first;
    const Time next = std::max(now_, std::min(arrives, deadline_));
    if (next > now_ && done()) return true;
    now_ = std::min(next, end);
    if (next > end) return false;
    std::vector<Input> inputs;
    if (arrives <= now_)
      inputs.push_back(std::move(under_way_.extract(under_way_.begin()).mapped()));
    Step(std::move(inputs));
  }
}

void Fixture::Mark() {
  mark_ = now_;
  sent_at_mark_ = sent_.size();
  forwards_seen_ = counts_[kForward];
  events_seen_ = events_.size();
}

void Fixture::Step(std::vector<Input> inputs) {
  Output& out = replica_->Step(now_, inputs);
  replica_->CheckInvariants();
  deadline_ = out.deadline;
  for (const auto& [connection, upstream, address] : out.connects) {
    std::string name = address.empty() ? options_.upstreams[upstream] : address;
    if (std::vector<std::string>& servers = balancers_[name]; !servers.empty()) {
      name = servers.front();
      if (servers.size() > 1) servers.erase(servers.begin());
    }
    TM_ASSERT(connections_.emplace(connection, name).second);
    if (scripts_[name].down) under_way_.emplace(now_, ConnectionLost{connection, "refused"});
  }
  for (UpstreamRequest& request : out.requests) Take(std::move(request));
  for (const ConnectionId connection : out.closes) TM_ASSERT(connections_.erase(connection) == 1);
  for (const protocol::Reply& one : out.replies)
    TM_ASSERT(replies_.emplace(one.to.request, one).second);
  events_.insert(events_.end(), out.events.begin(), out.events.end());
  discarded_ += out.discarded.size();
}

void Fixture::Take(UpstreamRequest&& request) {
  const Kind kind = KindOf(request.request);
  ++counts_[kind];
  sent_.push_back({kind, now_, connections_.at(request.connection), request.connection,
                   std::move(request.request)});
  const Script& script = scripts_[sent_.back().upstream];
  if (script.down || script.hangs || script.ignores.contains(kind)) return;
  if (kind == kCredit || (kind == kForward && !script.replies.contains(kind))) return;
  under_way_.emplace(now_ + script.round_trip, UsualAnswer(sent_.back()));
}

UpstreamReply Fixture::UsualAnswer(const Sent& sent) {
  const Script& script = scripts_[sent.upstream];
  protocol::Session position = header_.terms.back();
  position.cluster = script.status.cluster.value();
  position.index = upstream_index_;
  protocol::Reply answer{sent.request.from};
  if (script.replies.contains(sent.kind)) {
    answer.body = script.replies.at(sent.kind);
  } else if (sent.kind == kStatus) {
    answer.body = script.status;
  } else if (sent.kind == kCheck || sent.kind == kProbe) {
    answer.body = Error{.code = ErrorCode::kKeyMissing};
    if (sent.request.from.in_session) answer.session = position;
  } else if (sent.kind == kSubscribe) {
    if (sent.feed().resumes) position = *sent.feed().since;
    protocol::FeedOk page{.after = position.index,
                          .position = position,
                          .complete = true,
                          .loaded = sent.feed().loads,
                          .header = header_};
    if (page.loaded) page.keys = {{.index = 5, .key = Quoted("x"), .value = "0"}};
    answer.body = page;
  } else if (sent.kind == kQuery || sent.kind == kReport) {
    protocol::FreshnessOk ok = script.freshness;
    if (ok.position.index == 0) ok.position = position;
    ok.confirmed = ok.confirmed && sent.feed().confirm;
    answer.body = ok;
  }
  return {sent.connection, std::move(answer)};
}

int64_t Fixture::Send(RequestBody body, const Token& token, const std::string& client) {
  return SendWhole({{.client = client, .in_session = true}, std::move(body), token});
}

int64_t Fixture::SendWhole(ClientRequest request) {
  request.from.request = ++last_request_;
  Give(std::move(request));
  return last_request_;
}

std::string Fixture::Outcome(int64_t number) {
  AdvanceUntil([&] { return replies_.contains(number) || counts_[kForward] > forwards_seen_; });
  const bool forwarded = std::exchange(forwards_seen_, counts_[kForward]) < counts_[kForward];
  return Concat(forwarded && !replies_.contains(number) ? "forwarded" : Result(number), " after ",
                Elapsed());
}

std::string Fixture::Try(RequestBody body, const Token& token) {
  Mark();
  return Outcome(Send(std::move(body), token));
}

std::string Fixture::Result(int64_t number) const {
  if (!replies_.contains(number)) return "open";
  const ReplyBody& body = replies_.at(number).body;
  if (const auto* const ok = std::get_if<protocol::ReadOk>(&body)) return ok->value;
  if (const auto* const ok = std::get_if<protocol::RywReadOk>(&body))
    return Concat(ok->bounds.stale ? "old " : "", ok->value);
  if (const auto* const ok = std::get_if<protocol::ScanOk>(&body))
    return Concat(ok->page.count, " keys");
  if (const auto* const ok = std::get_if<protocol::ChangesOk>(&body)) {
    std::string indexes;
    for (const protocol::Change& change : ok->page.changes)
      ConcatTo(&indexes, indexes.empty() ? "" : ",", change.index);
    return Concat("[", indexes, "] to ", ok->page.since.index,
                  ok->page.complete ? "" : " incomplete");
  }
  const auto* const refusal = std::get_if<Error>(&body);
  if (refusal == nullptr) return "ok";
  if (refusal->code != ErrorCode::kUnavailable)
    return Concat("error ", static_cast<int>(refusal->code));
  return std::string(protocol::EnumName(refusal->reason.value()));
}

void Fixture::Push(const std::string& key, const std::string& value) {
  const uint64_t index = replica_->copy()->position()->index + 1;
  upstream_index_ = std::max(upstream_index_, index);
  Feed(protocol::FeedOk{.after = index - 1,
                        .position = At(index),
                        .complete = true,
                        .changes = {{.index = index, .key = Quoted(key), .value = value}}});
}

void Fixture::Feed(ReplyBody body) { Answer(Last(kCredit), std::move(body)); }

void Fixture::Answer(const Sent& sent, ReplyBody body, const Token& session) {
  Give(UpstreamReply{sent.connection, {sent.request.from, std::move(body), session}});
}

void Fixture::AnswerAsUsual(const Sent& sent) { Give(UsualAnswer(sent)); }

void Fixture::Kill(const std::string& upstream) {
  scripts_[upstream].down = true;
  std::vector<Input> lost;
  for (const auto& [connection, name] : connections_) {
    if (name == upstream) lost.emplace_back(ConnectionLost{connection, "reset"});
  }
  GiveTogether(std::move(lost));
}

void Fixture::CutOff(const std::string& upstream) {
  scripts_[upstream].freshness = {.level = 3};
  scripts_[upstream].replies[kCheck] = Unavailable(Reason::kNoLeader);
}

Sent Fixture::Last(Kind kind) const {
  const auto last = std::ranges::find(sent_.rbegin(), sent_.rend(), kind, &Sent::kind);
  TM_ASSERT(last != sent_.rend());
  return *last;
}

std::vector<Sent> Fixture::All(Kind kind, const std::string& upstream) const {
  std::vector<Sent> all;
  for (const Sent& sent : std::span(sent_).subspan(sent_at_mark_)) {
    if (sent.kind == kind && (upstream.empty() || sent.upstream == upstream)) all.push_back(sent);
  }
  return all;
}

std::string Fixture::Times(Kind kind, const std::string& upstream) const {
  std::string text;
  for (const Sent& sent : All(kind, upstream))
    ConcatTo(&text, text.empty() ? "" : " ", sent.upstream, "@", (sent.at - mark_).ToMillis());
  return text;
}

std::string Fixture::Next(Kind kind, int64_t ms) {
  const size_t before = counts_[kind];
  if (!AdvanceUntil([&] { return counts_[kind] > before; }, ms)) return "never";
  return Concat(Last(kind).upstream, "@", Elapsed());
}

std::string Fixture::NextEvent(int64_t ms) {
  if (!AdvanceUntil([&] { return events_.size() > events_seen_; }, ms)) return "never";
  return Concat(Elapsed(), ": ", events_[events_seen_++].text);
}

int Fixture::ConnectionsTo(const std::string& upstream) const {
  return static_cast<int>(
      std::ranges::count_if(connections_, [&](const auto& one) { return one.second == upstream; }));
}

std::string Fixture::ForwardReasons() const {
  std::string text;
  const ForwardCounts counts = statistics().forward_reasons;
  for (size_t i = 0; i < counts.size(); ++i) {
    if (counts[i] == 0) continue;
    ConcatTo(&text, text.empty() ? "" : " ", NameOf(static_cast<ForwardReason>(i)), "=", counts[i]);
  }
  return text;
}

std::string Fixture::WhyNotReady(const ReadBounds& bounds) const {
  return replica_->WhyNotReady(bounds, now_).value_or("");
}

}  // namespace tidemark::replica::scripted
