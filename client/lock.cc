// Implements Session::Lock and HeldLock. A lock is a key with a TTL, see docs/locks.md.
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <future>
#include <random>
#include <thread>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "client/client.h"
#include "client/client_impl.h"
#include "client/request_text.h"
#include "client/results.h"
#include "common/base/concat.h"
#include "common/base/mutex.h"
#include "common/base/time.h"
#include "common/json/excerpt.h"
#include "common/net/clock.h"
#include "common/posix/signals.h"
#include "common/text/one_line.h"
#include "protocol/command.h"

namespace tidemark::client {
namespace {

constexpr std::chrono::milliseconds kMinLockTtl{100};
constexpr std::chrono::milliseconds kMaxLockTtl{protocol::kMaxTtlMs};
constexpr Duration kOneSecond = Duration::Millis(1'000);
// The timeout of the read that checks, after the wait for a lock has expired, whether another
// client holds it. Also limits the cleanup after a failed Acquire.
constexpr Duration kLastLookTime = Duration::Millis(3'000);
constexpr int kMaxLateAttempts = 3;
constexpr std::chrono::milliseconds kLockPause{50};
constexpr char kKeyWasChanged[] = "its key was changed or deleted";

// Returns a unique value for a lock's key (host:pid:random). It shows people who holds the lock,
// and lets the holder recognize its own key.
Json NewHolderName() {
  char host[256] = {};
  gethostname(host, sizeof host - 1);
  std::string name = Concat(OneLine(host), ":", getpid(), ":");
  std::random_device random;
  for (int i = 0; i < 3; ++i) AppendHex(random(), 8, &name);
  return name;
}

bool MayPass(const Failure& failure) {
  return failure.kind == Failure::Kind::kUnavailable || failure.reason == "compacted";
}

Failure CancelledWait() {
  return {Failure::Kind::kCancelled, "the wait for the lock was cancelled"};
}

}  // namespace

// One acquisition of a lock. Between Acquire and Release, only the renewal thread sends requests.
class LockHolder {
 public:
  LockHolder(const Session& session, std::string name, LockOptions options, LockWait wait)
      : session_(session),
        key_(name),
        options_(std::move(options)),
        wait_(std::move(wait)),
        ttl_(Duration::Millis(options_.ttl.count())) {}
  ~LockHolder() { Release(); }

  // Waits for the lock. Returns nullopt on success.
  std::optional<Failure> Acquire();
  std::string Release();
  uint64_t fencing_token() const { return fencing_token_; }
  bool is_in_forked_child() const { return getpid() != pid_; }
  bool lost() {
    if (is_in_forked_child()) return true;
    const MutexLock lock(mutex_);
    return IsOver();
  }

 private:
  // The result of a step: a Failure, or a bool whose meaning each function documents.
  using Outcome = std::variant<bool, Failure>;

  std::optional<Failure> Contend(Outcome is_free, Time deadline);
  Outcome Create();
  Outcome IsFree(Time deadline);
  Outcome AwaitFree(Time deadline);
  bool IsCancelled() const { return wait_.is_cancelled && wait_.is_cancelled(); }
  void ReportBlocked(const std::string& why) const {
    if (wait_.on_blocked) wait_.on_blocked(why);
  }
  std::string NotAcquired(const std::string& why) const {
    return Concat("the lock ", json::Shortened(key_.text()),
                  " could not be acquired in time: ", why);
  }

  template <typename Result>
  Result Ask(const auto& request, Time deadline);
  void CancelUnsettled(Time deadline);
  Outcome Look(Time deadline);
  Outcome Send(WriteRequest request, Time deadline);
  Outcome SendIfOurs(bool deletes, Time deadline);
  std::chrono::milliseconds TimeUntil(Time deadline) const;

  WriteResult CallUrgently(const WriteRequest& request, Time deadline);
  void KeepRenewing();
  // Sleeps until `time`. Returns false if the lock is released or lost by then.
  bool SleepUntil(Time time, MutexLock* lock) TM_REQUIRES(mutex_);
  // Returns until when the lock is safely held. Only 90 % of the TTL counts, because this machine's
  // clock may run slower than the leader's.
  Time TrustedUntil() const TM_REQUIRES(mutex_) { return sent_at_ + ttl_ / 10 * 9; }
  bool IsOver() TM_REQUIRES(mutex_);
  void Lose(const std::string& why) TM_REQUIRES(mutex_) {
    if (loss_.empty()) loss_ = why;
  }

  Session session_;
  const Json key_;
  const Json value_ = NewHolderName();
  const LockOptions options_;
  LockWait wait_;  // the user's callbacks for the wait; cleared when Acquire returns
  const Duration ttl_;
  const pid_t pid_ = getpid();
  std::string rival_ = "another client holds it";  // describes the current holder, for errors
  uint64_t fencing_token_ = 0;
  // The lock key's mod_index (version) when the key was last known to be ours, or 0.
  uint64_t version_ = 0;
  // One of our writes has an unknown outcome, so `version_` may be outdated.
  bool in_doubt_ = false;
  std::vector<WriteId> unsettled_;  // writes that may still take effect

  Mutex mutex_;
  std::condition_variable woken_;
  // When the last successful renewal or the last Create, successful or not, was sent.
  Time sent_at_ TM_GUARDED_BY(mutex_);
  std::string loss_ TM_GUARDED_BY(mutex_);  // why the lock may have been lost
  bool released_ TM_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

// --- Acquiring ---

std::optional<Failure> LockHolder::Acquire() {
  const auto max_wait = std::clamp(options_.max_wait.value_or(kMaxLockTtl), {}, kMaxLockTtl);
  const Time deadline = net::Now() + Duration::Millis(max_wait.count());
  LockTable* const locks = session_.client_->locks();
  bool has_turn = false;
  const absl::Cleanup ends_wait = [&] {
    if (has_turn) locks->EndTurn(key_.text());
    wait_ = {};
  };
  // Do not retry if the first request fails: the endpoints may be wrong, and waiting would hide
  // that.
  const Outcome is_free = IsFree(Time::Never());
  if (const auto* failure = std::get_if<Failure>(&is_free)) return *failure;
  while (!has_turn && net::Now() < deadline && !IsCancelled()) {
    has_turn = locks->TakeTurn(key_.text(), kLockPause);
  }
  if (std::optional<Failure> failure = Contend(is_free, deadline)) return failure;
  fencing_token_ = version_;
  // Renew in a separate session. Otherwise the caller's reads would wait for nodes to apply the
  // renewals.
  auto own = std::make_shared<SessionState>();
  if (const std::optional<Seen> seen = session_.state_->seen()) own->TakeOver(*seen);
  session_ = Session(session_.client_, std::move(own));
  const SignalsBlocked blocked;
  thread_ = std::thread([this] { KeepRenewing(); });
  return std::nullopt;
}

// Tries to acquire the lock until `deadline`, and returns nullopt on success. Reports "lock_held"
// only if a request after the deadline confirms that another client holds the lock.
std::optional<Failure> LockHolder::Contend(Outcome is_free, Time deadline) {
  for (int late_attempts = 0; late_attempts <= kMaxLateAttempts;) {
    if (IsCancelled()) return CancelledWait();
    const bool tries = std::holds_alternative<bool>(is_free) && std::get<bool>(is_free);
    const Outcome acquired = tries ? Create() : is_free;
    if (IsCancelled()) return CancelledWait();
    if (const auto* failure = std::get_if<Failure>(&acquired)) {
      if (!MayPass(*failure) || late_attempts > 0) return *failure;
      ReportBlocked(failure->text);
      std::this_thread::sleep_for(kLockPause);
    } else if (std::get<bool>(acquired)) {
      return std::nullopt;
    } else if (late_attempts > 0 && version_ == 0) {
      return Failure{.kind = Failure::Kind::kConditionFailed,
                     .text = NotAcquired(rival_),
                     .reason = "lock_held"};
    }
    if (net::Now() >= deadline) ++late_attempts;
    is_free = late_attempts > 0 ? IsFree(net::Now() + kLastLookTime) : AwaitFree(deadline);
  }
  return Failure{Failure::Kind::kUnavailable,
                 NotAcquired("the cluster answers too slowly for its ttl")};
}

// Tries to create the lock's key. Returns true if the lock is now held.
LockHolder::Outcome LockHolder::Create() {
  const Time sent_at = net::Now();
  {
    const MutexLock lock(mutex_);
    sent_at_ = sent_at;
  }
  Outcome sent = Send(Write{key_, value_, 0, options_.ttl}, Time::Never());
  if (std::holds_alternative<Failure>(sent) || !std::get<bool>(sent)) return sent;
  // A retried write can report a success from long ago, so the key may expire soon. If half the TTL
  // has passed, return false, so that the caller acquires the lock again.
  if (net::Now() < sent_at + ttl_ / 2) return true;
  ReportBlocked("the cluster answers too slowly for its ttl");
  return false;
}

// Returns whether the lock is free. First deletes the lock's key if an earlier attempt of this
// client left it behind.
LockHolder::Outcome LockHolder::IsFree(Time deadline) {
  CancelUnsettled(deadline);
  Outcome exists = Look(deadline);
  if (std::holds_alternative<Failure>(exists)) return exists;
  if (!std::get<bool>(exists)) return true;
  if (version_ == 0) {
    ReportBlocked(rival_);
    return false;
  }
  Outcome deleted = SendIfOurs(/*deletes=*/true, deadline);
  return std::holds_alternative<Failure>(deleted) ? deleted : true;
}

// Waits until the lock is free. Returns false if `deadline` passes first.
LockHolder::Outcome LockHolder::AwaitFree(Time deadline) {
  const auto soon = [deadline] { return std::max(deadline, net::Now() + kOneSecond); };
  // Get the watch position before reading the key, so that no release is missed.
  Changes request{.key = key_, .keys_only = true, .max_staleness = std::chrono::milliseconds(0)};
  ChangesResult page = Ask<ChangesResult>(request, soon());
  if (const auto* failure = std::get_if<Failure>(&page)) return *failure;
  Outcome is_free = IsFree(soon());
  if (std::holds_alternative<Failure>(is_free) || std::get<bool>(is_free)) return is_free;
  request.max_staleness = std::chrono::milliseconds(kOneSecond.ToMillis());
  while (net::Now() < deadline) {
    request.since = std::get<ChangesOk>(page).since;
    request.max_wait = std::min(kWatchPoll, TimeUntil(deadline));
    page = Ask<ChangesResult>(request, soon());
    if (const auto* failure = std::get_if<Failure>(&page)) return *failure;
    const std::vector<Change>& changes = std::get<ChangesOk>(page).changes;
    if (!changes.empty() && changes.back().kind != Change::Kind::kWrite) return true;
  }
  return false;
}

// --- Calls ---

// Sends a read, and stops waiting for it if the user cancels. Not for writes, whose results matter
// even after a cancellation.
template <typename Result>
Result LockHolder::Ask(const auto& request, Time deadline) {
  if (!wait_.is_cancelled) return session_.Call(request, TimeUntil(deadline));
  const auto promise = std::make_shared<std::promise<Result>>();
  std::future<Result> result = promise->get_future();
  session_.Start(
      request, [promise](Result one) { promise->set_value(std::move(one)); }, TimeUntil(deadline));
  while (result.wait_for(kLockPause) != std::future_status::ready) {
    if (IsCancelled()) return CancelledWait();
  }
  return result.get();
}

// Tries to cancel the writes with an unknown outcome. Otherwise a delayed write could create the
// key after a read has found none.
void LockHolder::CancelUnsettled(Time deadline) {
  while (!unsettled_.empty() && std::holds_alternative<FateOk>(
                                    session_.Call(Fate{unsettled_.back()}, TimeUntil(deadline)))) {
    unsettled_.pop_back();
  }
}

// Reads the lock's key, and returns whether it exists. Sets `version_` to 0 unless the key is ours
// or, while acquiring, one that this client abandoned.
LockHolder::Outcome LockHolder::Look(Time deadline) {
  const auto read = Ask<ReadResult>(ReadRequest(Read{.key = key_, .meta = true}), deadline);
  if (const auto* failure = std::get_if<Failure>(&read)) return *failure;
  const auto& ok = std::get<ReadOk>(read);
  version_ = 0;
  if (!ok.value || !ok.meta) return ok.value.has_value();
  const std::string& holder = ok.value->text();
  if (ok.value == value_ ||
      (fencing_token_ == 0 && session_.client_->locks()->IsAbandoned(holder))) {
    version_ = ok.meta->mod_index;
  } else if (ok.meta->ttl) {
    rival_ = Concat(json::Shortened(holder, 120), " holds it");
  } else {
    rival_ = "its key has no lifetime, so it stays until somebody deletes it";
  }
  return true;
}

WriteResult LockHolder::CallUrgently(const WriteRequest& request, Time deadline) {
  ClientImpl* const client = session_.client_;
  Call call = CallOf(request, session_.state_.get());
  call.plan.is_urgent = true;
  // The callbacks share ownership of the promise, because set_value may still be using it after
  // this function has returned.
  auto result = std::make_shared<std::promise<WriteResult>>();
  client->Start(
      std::move(call), TimeUntil(deadline), session_.state_,
      {[=](const CallResult& ended) { result->set_value(ToWriteResult(ended, client->words())); },
       [=](Failure failure) { result->set_value(std::move(failure)); }});
  return result->get_future().get();
}

// Sends a conditional write or delete. Returns false if the condition does not hold.
LockHolder::Outcome LockHolder::Send(WriteRequest request, Time deadline) {
  const bool deletes = std::holds_alternative<Delete>(request);
  const WriteResult written = fencing_token_ == 0
                                  ? session_.Call(std::move(request), TimeUntil(deadline))
                                  : CallUrgently(request, deadline);
  if (const auto* ok = std::get_if<WriteOk>(&written)) {
    in_doubt_ = false;
    version_ = deletes ? 0 : ok->commit_index;
    return true;
  }
  if (const auto* failure = std::get_if<Failure>(&written)) {
    const bool is_mismatch =
        failure->reason == "index_mismatch" || failure->kind == Failure::Kind::kNoSuchKey;
    if (!is_mismatch) return *failure;
    version_ = 0;
    return false;
  }
  in_doubt_ = true;
  unsettled_.push_back(std::get<Unsettled>(written).write);
  return Failure{
      Failure::Kind::kUnavailable,
      Concat("no node has confirmed the write of the lock ", json::Shortened(key_.text()),
             " in time; if it has taken effect, the lock will expire")};
}

// Renews or deletes the lock's key. Returns false if the key is not ours.
LockHolder::Outcome LockHolder::SendIfOurs(bool deletes, Time deadline) {
  while (true) {
    if (version_ != 0) {
      Outcome sent = deletes ? Send(Delete{key_, version_}, deadline)
                             : Send(Write{key_, value_, version_, options_.ttl}, deadline);
      if (std::holds_alternative<Failure>(sent) || std::get<bool>(sent)) return sent;
    }
    if (!in_doubt_) return false;
    if (Outcome looked = Look(deadline); std::holds_alternative<Failure>(looked)) return looked;
    if (version_ == 0) return false;
  }
}

std::chrono::milliseconds LockHolder::TimeUntil(Time deadline) const {
  const std::chrono::milliseconds left((deadline - net::Now()).ToMillis());
  return std::max(std::min(left, session_.client_->TimeFor({})), std::chrono::milliseconds(1));
}

// --- Holding ---

// Renews the lock until it is released or lost. Each request times out by TrustedUntil(), so that
// on_lost is called in time.
void LockHolder::KeepRenewing() {
  MutexLock lock(mutex_);
  for (Time next = sent_at_ + ttl_ / 3; SleepUntil(next, &lock);) {
    const Time sent_at = net::Now();
    const Time deadline = TrustedUntil();
    lock.unlock();
    const Outcome renewed = SendIfOurs(/*deletes=*/false, deadline);
    lock.lock();
    if (const auto* failure = std::get_if<Failure>(&renewed)) {
      if (failure->kind == Failure::Kind::kHistoryLost) Lose(failure->text);
      next = std::min(net::Now() + ttl_ / 10, TrustedUntil());
    } else if (std::get<bool>(renewed)) {
      sent_at_ = sent_at;
      next = sent_at + ttl_ / 3;
    } else {
      Lose(kKeyWasChanged);
    }
  }
  const std::string why = released_ ? "" : loss_;
  lock.unlock();
  if (!why.empty() && options_.on_lost) options_.on_lost(why);
}

bool LockHolder::SleepUntil(Time time, MutexLock* lock) {
  while (!IsOver() && net::Now() < time) {
    // Wake at least once a second, because wait_for's clock stops while the machine is suspended.
    woken_.wait_for(*lock, std::chrono::microseconds(std::min(time - net::Now(), kOneSecond).us));
  }
  return !IsOver();
}

bool LockHolder::IsOver() {
  if (!released_ && net::Now() >= TrustedUntil()) Lose("it was not renewed in time");
  return released_ || !loss_.empty();
}

// Stops the renewals, and deletes the key if it is ours. Also needed after a failed Acquire, which
// may have created the key.
std::string LockHolder::Release() {
  if (is_in_forked_child()) return "it belongs to the parent of this process";
  {
    const MutexLock lock(mutex_);
    IsOver();
    if (std::exchange(released_, true)) return loss_;
  }
  woken_.notify_all();
  if (thread_.joinable()) thread_.join();
  const Time deadline =
      net::Now() + (fencing_token_ == 0 ? kLastLookTime : std::max(ttl_, kOneSecond));
  CancelUnsettled(deadline);
  Outcome deleted = SendIfOurs(/*deletes=*/true, deadline);
  if (std::holds_alternative<Failure>(deleted) || !unsettled_.empty()) {
    session_.client_->locks()->Abandon(value_.text());
  }
  // If a retry of the deletion has met another cluster, only a read shows the loss.
  if (fencing_token_ != 0 && std::holds_alternative<Failure>(deleted) && in_doubt_ &&
      net::Now() < deadline) {
    if (Outcome looked = Look(deadline); std::holds_alternative<Failure>(looked)) {
      deleted = std::move(looked);
    }
  }
  const MutexLock lock(mutex_);
  if (const auto* failure = std::get_if<Failure>(&deleted)) {
    if (failure->kind == Failure::Kind::kHistoryLost) Lose(failure->text);
  } else if (!std::get<bool>(deleted) && net::Now() < TrustedUntil()) {
    Lose(kKeyWasChanged);
  }
  return loss_;
}

// --- The public classes ---

LockResult Session::Lock(std::string name, LockOptions options) {
  return Lock(std::move(name), std::move(options), {});
}

LockResult Session::Lock(std::string name, LockOptions options, LockWait wait) {
  if (options.ttl < kMinLockTtl || options.ttl > kMaxLockTtl) {
    return Failure{Failure::Kind::kInvalid, "the ttl of a lock must be from 100 ms to ten years"};
  }
  auto holder =
      std::make_unique<LockHolder>(*this, std::move(name), std::move(options), std::move(wait));
  if (std::optional<Failure> failure = holder->Acquire()) return *std::move(failure);
  return HeldLock(std::move(holder));
}

HeldLock::HeldLock(std::unique_ptr<LockHolder> holder) : holder_(std::move(holder)) {}
HeldLock::HeldLock(HeldLock&& other) noexcept = default;
HeldLock& HeldLock::operator=(HeldLock&& other) noexcept = default;
HeldLock::~HeldLock() {
  // In a forked child, leak the holder: its renewal thread does not exist there, so it cannot be
  // joined.
  if (holder_ != nullptr && holder_->is_in_forked_child()) std::ignore = holder_.release();
}

uint64_t HeldLock::fencing_token() const { return holder_->fencing_token(); }
bool HeldLock::lost() const { return holder_->lost(); }
std::string HeldLock::Release() { return holder_->Release(); }

}  // namespace tidemark::client
