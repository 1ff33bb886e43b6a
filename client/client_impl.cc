#include "client/client_impl.h"

#include <algorithm>
#include <cstdio>
#include <future>
#include <random>
#include <string_view>
#include <utility>

#include "client/reply.h"
#include "client/request_text.h"
#include "client/routing/routing.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/text/one_line.h"
#include "common/text/trimmed.h"

namespace tidemark::client {
namespace {

// How long an endpoint may be silent before the next one is asked as well.
constexpr Duration kTimeout = Duration::Millis(2'000);
// Effectively infinite. Much longer timeouts would overflow times in microseconds.
constexpr std::chrono::milliseconds kMaxTimeout = std::chrono::hours{24 * 365};
// The shortest text that ClientCore appends to a request that belongs to a session.
constexpr std::string_view kEmptySession = R"(, "session": {})";

}  // namespace

ClientImpl::ClientImpl(const absl::StatusOr<Options>& options, const std::string& token_file,
                       Client::Route route)
    : options_(options.value_or(Options())),
      words_{options_.endpoints},
      core_(options_.endpoints.size(), /*accepts_restored=*/true),
      alarm_(
          [this](Time at, std::function<void()> task) {
            thread_.loop()->RunAfter(std::max(Duration{0}, at - net::Now()), std::move(task));
          },
          [this] {
            core_.OnTime(net::Now());
            CarryOut();
          }) {
  core_.UseRouting(route, std::random_device()());
  PublishRoute();
  absl::StatusOr<std::unique_ptr<Network>> network = Network::Create(
      thread_.io(), options_, [this](Event event) { OnEvent(std::move(event)); }, token_file);
  if (network.ok()) {
    network_ = *std::move(network);
  } else {
    problem_ = std::string((options.ok() ? network.status() : options.status()).message());
  }
  thread_.loop()->Post([this] { thread_id_ = std::this_thread::get_id(); });
}

ClientImpl::~ClientImpl() {
  TM_ASSERT(!IsInCallback());
  auto done = std::make_shared<std::promise<void>>();
  thread_.loop()->Post([this, done] {
    const auto end = [this, done] {
      ends_ = true;
      End([done] { done->set_value(); });
    };
    if (!core_.CanReleaseValues()) return end();
    ReleaseValues([this, end] { thread_.loop()->Post(end); });
  });
  done->get_future().wait();
  thread_.Stop();
}

// Cancels all calls, then calls `done`. The calls' callbacks may start new calls, which are refused
// in later tasks.
void ClientImpl::End(std::function<void()> done) {
  while (!pending_.empty()) {
    core_.Cancel(pending_.begin()->first, net::Now());
    CarryOut();
  }
  if (unfinished_ == 0) return done();
  thread_.loop()->Post([this, done = std::move(done)]() mutable { End(std::move(done)); });
}

// --- Any thread ---

Failure ClientImpl::Refusal() const {
  if (!problem_.empty()) return {Failure::Kind::kMisconfigured, problem_};
  if (calls_ <= options_.max_calls && request_bytes_ <= options_.max_request_bytes) return {};
  return {Failure::Kind::kUnavailable,
          Concat("nothing was done, because this client has too many calls in progress: the limits "
                 "are max_calls, ",
                 options_.max_calls, ", and max_request_bytes, ", options_.max_request_bytes)};
}

std::chrono::milliseconds ClientImpl::TimeFor(std::chrono::milliseconds timeout) const {
  return std::min(timeout.count() > 0 ? timeout : options_.timeout, kMaxTimeout);
}

void ClientImpl::Start(Call call, std::chrono::milliseconds timeout,
                       std::shared_ptr<SessionState> session, Callbacks callbacks) {
  // During destruction, ignore a call that is started by the callback of a refused call. Otherwise
  // a callback that always starts a new call would block the destructor forever.
  if (IsInCallback() && refuses_for_good_) return;
  const size_t bytes = call.body.size() + (call.session != nullptr ? kEmptySession.size() : 0);
  ++unfinished_;
  ++calls_;
  request_bytes_ += bytes;
  Failure refusal = Refusal();
  if (!refusal.text.empty()) {
    Release(bytes);
    return thread_.loop()->Post([this, refuse = std::move(callbacks.refuse),
                                 refusal = std::move(refusal)] { Refuse(refuse, refusal); });
  }
  const std::chrono::milliseconds limit = TimeFor(timeout);
  thread_.loop()->Post(
      [this, call = std::move(call), limit,
       pending = Pending{bytes, std::move(session), std::move(callbacks)}]() mutable {
        StartNow(std::move(call), Duration::Millis(limit.count()), std::move(pending));
      });
}

Client::RouteInUse ClientImpl::route() const {
  const MutexLock lock(mutex_);
  return route_;
}

void ClientImpl::OnRouteChange(std::function<void(const Client::RouteInUse&)> on_change) {
  thread_.loop()->Post([this, on_change = std::move(on_change)] { on_route_change_ = on_change; });
}

void ClientImpl::OnWarning(std::function<void(const std::string&)> on_warning) {
  thread_.loop()->Post([this, on_warning = std::move(on_warning)] { on_warning_ = on_warning; });
}

void ClientImpl::Refuse(const std::function<void(Failure)>& refuse, Failure why) {
  refuses_for_good_ = ends_;
  refuse(std::move(why));
  refuses_for_good_ = false;
  --unfinished_;
}

void ClientImpl::Release(size_t bytes) {
  TM_ASSERT(calls_ > 0 && request_bytes_ >= bytes);
  --calls_;
  request_bytes_ -= bytes;
}

// --- The client's thread ---

void ClientImpl::StartNow(Call call, Duration timeout, Pending pending) {
  if (ends_) {
    Release(pending.bytes);
    return Refuse(
        pending.callbacks.refuse,
        {Failure::Kind::kUnavailable, "nothing was done, because this client is being destroyed"});
  }
  const Time now = net::Now();
  call.plan = {.deadline = now + timeout,
               .attempt_timeout = kTimeout,
               .repeat = true,
               .is_routed = true,
               .is_urgent = call.plan.is_urgent};
  pending_.emplace(core_.Start(std::move(call), now), std::move(pending));
  CarryOut();
}

void ClientImpl::PublishRoute() {
  const Router& router = core_.routing()->router();
  const std::string_view reason = NameOf(router.reason());
  const std::string_view endpoint = options_.endpoints.empty()
                                        ? std::string_view()
                                        : Trimmed(options_.endpoints[router.rank_of_home()]);
  const bool has_moved = std::exchange(published_home_, router.home()) != router.home();
  {
    const MutexLock lock(mutex_);
    if (!has_moved && route_.endpoint == endpoint && route_.reason == reason) return;
    route_ = {std::string(endpoint), std::string(reason)};
  }
  if (on_route_change_) on_route_change_(route());
}

// Queues the event, so that events that arrive together are handled in one batch.
void ClientImpl::OnEvent(Event event) {
  events_.push_back(std::move(event));
  if (events_.size() == 1) thread_.loop()->Post([this] { HandleEvents(); });
}

void ClientImpl::HandleEvents() {
  const Time now = net::Now();
  for (const Event& event : std::exchange(events_, {})) {
    if (const auto* found = std::get_if<Found>(&event)) {
      words_.names.resize(std::max(words_.names.size(), found->endpoint + 1));
      words_.names[found->endpoint] = found->name;
    }
    core_.Handle(event, now);
  }
  CarryOut();
}

void ClientImpl::CarryOut() {
  const ClientCore::Output output = core_.TakeOutput();
  for (const size_t endpoint : output.to_disconnect) network_->Disconnect(endpoint);
  for (const size_t endpoint : output.to_connect) network_->Connect(endpoint);
  for (const ClientCore::Message& message : output.messages) {
    network_->Send(message.endpoint, message.body);
  }
  alarm_.Set(core_.NextTime());
  PublishRoute();
  for (const std::string& warning : core_.routing()->TakeWarnings(words_)) {
    if (on_warning_) {
      on_warning_(warning);
    } else {
      std::fprintf(stderr, "tidemark: warning: %s\n", OneLine(warning).c_str());
    }
  }
  for (const CallResult& result : output.results) Finish(result);
}

void ClientImpl::Finish(const CallResult& result) {
  auto call = pending_.extract(result.call);
  TM_ASSERT(!call.empty());
  const Pending pending = std::move(call.mapped());
  Release(pending.bytes);
  if (result.attempts.decided && !IsError(result.attempts.reply->typed)) ++successes_;
  if (core_.CanReleaseValues()) ReleaseValuesSoon();
  pending.callbacks.done(result);
  --unfinished_;
}

void ClientImpl::ReleaseValues(const std::function<void()>& done) {
  Start(ReleaseCall(), kReleaseTimeout, nullptr,
        {[done](const CallResult&) { done(); }, [done](const Failure&) { done(); }});
}

// Schedules an empty write that lets the cluster drop the deleted values in this client's last
// reply. The write is delayed, because any ordinary write in the meantime makes it unnecessary.
void ClientImpl::ReleaseValuesSoon() {
  if (std::exchange(releases_soon_, true)) return;
  thread_.loop()->RunAfter(Duration::Millis(100), [this] {
    if (ends_) return;
    const uint64_t before = successes_;
    ReleaseValues([this, before] {
      releases_soon_ = false;
      if (successes_ != before && core_.CanReleaseValues()) ReleaseValuesSoon();
    });
  });
}

}  // namespace tidemark::client
