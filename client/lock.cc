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
constexpr Duration kFinalReadTimeout = Duration::Millis(3'000);
constexpr int kMaxAttemptsPastDeadline = 3;
constexpr std::chrono::milliseconds kLockPollInterval{50};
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

bool IsTransient(const Failure& failure) {
  return failure.kind == Failure::Kind::kUnavailable || failure.reason == "compacted";
}

// A wait takes at most a second, because wait_for's clock stops while the machine is suspended.
std::chrono::microseconds NextWaitBefore(Time time) {
  return std::chrono::microseconds(std::min(time - net::Now(), kOneSecond).us);
}

Failure CancelledWaitFailure() {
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
        wait_callbacks_(std::move(wait)),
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
    return CheckIfReleasedOrLost();
  }

 private:
  // The result of a step: a Failure, or a bool whose meaning each function documents.
  using BoolOrFailure = std::variant<bool, Failure>;

  std::optional<Failure> AcquireByDeadline(BoolOrFailure is_free, Time deadline);
  BoolOrFailure TryCreateKey();
  BoolOrFailure CheckIfFree(Time deadline);
  BoolOrFailure AwaitFree(Time deadline);
  bool IsCancelled() const {
    return wait_callbacks_.is_cancelled && wait_callbacks_.is_cancelled();
  }
  void ReportBlocked(const std::string& reason) const {
    if (wait_callbacks_.on_blocked) wait_callbacks_.on_blocked(reason);
  }
  std::string NotAcquiredMessage(const std::string& reason) const {
    return Concat("the lock ", json::Shortened(key_.text()),
                  " could not be acquired in time: ", reason);
  }

  template <typename Result>
  Result CallCancellably(const auto& request, Time deadline);
  void CancelUnsettledWrites(Time deadline);
  BoolOrFailure ReadLockKey(Time deadline);
  BoolOrFailure SendConditionalWrite(WriteRequest request, Time deadline);
  BoolOrFailure RenewOrDeleteIfOurs(bool is_delete, Time deadline);
  std::chrono::milliseconds TimeUntil(Time deadline) const;

  WriteResult CallUrgently(const WriteRequest& request, Time deadline);
  template <typename Result>
  Result AwaitWhileHolding(std::future<Result> future, Time deadline);
  void RunRenewalLoop();
  void ReportIfLost();
  // Sleeps until `time`. Returns false if the lock is released or lost by then.
  bool SleepUntil(Time time, MutexLock* lock) TM_REQUIRES(mutex_);
  // Returns until when the lock is safely held. Only 90 % of the TTL counts, because this machine's
  // clock may run slower than the leader's.
  Time SafelyHeldUntil() const TM_REQUIRES(mutex_) { return lease_started_at_ + ttl_ / 10 * 9; }
  bool CheckIfReleasedOrLost() TM_REQUIRES(mutex_);
  void MarkLost(const std::string& reason) TM_REQUIRES(mutex_) {
    if (loss_reason_.empty()) loss_reason_ = reason;
  }

  Session session_;
  const Json key_;
  const Json holder_name_ = NewHolderName();
  const LockOptions options_;
  LockWait wait_callbacks_;  // the user's callbacks for the wait; cleared when Acquire returns
  const Duration ttl_;
  const pid_t pid_ = getpid();
  std::string holder_description_ = "another client holds it";  // for error messages
  uint64_t fencing_token_ = 0;
  // The lock key's mod_index when the key was last known to be ours, or 0.
  uint64_t our_mod_index_ = 0;
  // One of our writes has an unknown outcome, so `our_mod_index_` may be outdated.
  bool has_write_in_doubt_ = false;
  std::vector<WriteId> unsettled_writes_;  // writes that may still take effect

  Mutex mutex_;
  std::condition_variable released_signal_;
  // When the last successful renewal or the last TryCreateKey, successful or not, was sent.
  Time lease_started_at_ TM_GUARDED_BY(mutex_);
  std::string loss_reason_ TM_GUARDED_BY(mutex_);  // why the lock may have been lost
  bool is_released_ TM_GUARDED_BY(mutex_) = false;
  bool has_reported_loss_ TM_GUARDED_BY(mutex_) = false;
  std::thread renewal_thread_;
};

// --- Acquiring ---

std::optional<Failure> LockHolder::Acquire() {
  const auto max_wait = std::clamp(options_.max_wait.value_or(kMaxLockTtl), {}, kMaxLockTtl);
  const Time deadline = net::Now() + Duration::Millis(max_wait.count());
  LockTable* const locks = session_.client_->locks();
  bool has_turn = false;
  const absl::Cleanup end_wait = [&] {
    if (has_turn) locks->EndTurn(key_.text());
    wait_callbacks_ = {};
  };
  // Do not retry if the first request fails: the endpoints may be wrong, and waiting would hide
  // that.
  const BoolOrFailure is_free = CheckIfFree(Time::Never());
  if (const auto* failure = std::get_if<Failure>(&is_free)) return *failure;
  while (!has_turn && net::Now() < deadline && !IsCancelled()) {
    has_turn = locks->AwaitTurn(key_.text(), kLockPollInterval);
  }
  if (std::optional<Failure> failure = AcquireByDeadline(is_free, deadline)) return failure;
  fencing_token_ = our_mod_index_;
  // Renew in a separate session. Otherwise the caller's reads would wait for nodes to apply the
  // renewals.
  auto renewal_state = std::make_shared<SessionState>();
  if (const std::optional<SessionPosition> position = session_.state_->position()) {
    renewal_state->ContinueFrom(*position);
  }
  session_ = Session(session_.client_, std::move(renewal_state));
  const SignalsBlocked signals_blocked;
  renewal_thread_ = std::thread([this] { RunRenewalLoop(); });
  return std::nullopt;
}

// Tries to acquire the lock until `deadline`, and returns nullopt on success. Reports "lock_held"
// only if a request after the deadline confirms that another client holds the lock.
std::optional<Failure> LockHolder::AcquireByDeadline(BoolOrFailure is_free, Time deadline) {
  for (int late_attempts = 0; late_attempts <= kMaxAttemptsPastDeadline;) {
    if (IsCancelled()) return CancelledWaitFailure();
    const bool should_create = std::holds_alternative<bool>(is_free) && std::get<bool>(is_free);
    const BoolOrFailure was_acquired = should_create ? TryCreateKey() : is_free;
    if (IsCancelled()) return CancelledWaitFailure();
    if (const auto* failure = std::get_if<Failure>(&was_acquired)) {
      if (!IsTransient(*failure) || late_attempts > 0) return *failure;
      ReportBlocked(failure->text);
      std::this_thread::sleep_for(kLockPollInterval);
    } else if (std::get<bool>(was_acquired)) {
      return std::nullopt;
    } else if (late_attempts > 0 && our_mod_index_ == 0) {
      return Failure{.kind = Failure::Kind::kConditionFailed,
                     .text = NotAcquiredMessage(holder_description_),
                     .reason = "lock_held"};
    }
    if (net::Now() >= deadline) ++late_attempts;
    is_free = late_attempts > 0 ? CheckIfFree(net::Now() + kFinalReadTimeout) : AwaitFree(deadline);
  }
  return Failure{Failure::Kind::kUnavailable,
                 NotAcquiredMessage("the cluster answers too slowly for its ttl")};
}

// Tries to create the lock's key. Returns true if the lock is now held.
LockHolder::BoolOrFailure LockHolder::TryCreateKey() {
  const Time sent_at = net::Now();
  {
    const MutexLock lock(mutex_);
    lease_started_at_ = sent_at;
  }
  BoolOrFailure was_written =
      SendConditionalWrite(Write{key_, holder_name_, 0, options_.ttl}, Time::Never());
  if (std::holds_alternative<Failure>(was_written) || !std::get<bool>(was_written)) {
    return was_written;
  }
  // A retried write can report a success from long ago, so the key may expire soon. If half the TTL
  // has passed, return false, so that the caller acquires the lock again.
  if (net::Now() < sent_at + ttl_ / 2) return true;
  ReportBlocked("the cluster answers too slowly for its ttl");
  return false;
}

// Returns whether the lock is free. First deletes the lock's key if an earlier attempt of this
// client left it behind.
LockHolder::BoolOrFailure LockHolder::CheckIfFree(Time deadline) {
  CancelUnsettledWrites(deadline);
  BoolOrFailure key_exists = ReadLockKey(deadline);
  if (std::holds_alternative<Failure>(key_exists)) return key_exists;
  if (!std::get<bool>(key_exists)) return true;
  if (our_mod_index_ == 0) {
    ReportBlocked(holder_description_);
    return false;
  }
  BoolOrFailure was_deleted = RenewOrDeleteIfOurs(/*is_delete=*/true, deadline);
  return std::holds_alternative<Failure>(was_deleted) ? was_deleted : true;
}

// Waits until the lock is free. Returns false if `deadline` passes first.
LockHolder::BoolOrFailure LockHolder::AwaitFree(Time deadline) {
  const auto call_deadline = [deadline] { return std::max(deadline, net::Now() + kOneSecond); };
  // Get the watch position before reading the key, so that no release is missed.
  Changes request{.key = key_, .keys_only = true, .max_staleness = std::chrono::milliseconds(0)};
  ChangesResult page = CallCancellably<ChangesResult>(request, call_deadline());
  if (const auto* failure = std::get_if<Failure>(&page)) return *failure;
  BoolOrFailure is_free = CheckIfFree(call_deadline());
  if (std::holds_alternative<Failure>(is_free) || std::get<bool>(is_free)) return is_free;
  request.max_staleness = std::chrono::milliseconds(kOneSecond.ToMillis());
  while (net::Now() < deadline) {
    request.since = std::get<ChangesOk>(page).since;
    request.max_wait = std::min(kWatchPollDuration, TimeUntil(deadline));
    page = CallCancellably<ChangesResult>(request, call_deadline());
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
Result LockHolder::CallCancellably(const auto& request, Time deadline) {
  const bool is_acquired = fencing_token_ != 0;
  if (!is_acquired && !wait_callbacks_.is_cancelled)
    return session_.Call(request, TimeUntil(deadline));
  const auto promise = std::make_shared<std::promise<Result>>();
  std::future<Result> future = promise->get_future();
  session_.Start(
      request, [promise](Result value) { promise->set_value(std::move(value)); },
      TimeUntil(deadline));
  if (is_acquired) return AwaitWhileHolding(std::move(future), deadline);
  while (future.wait_for(kLockPollInterval) != std::future_status::ready) {
    if (IsCancelled()) return CancelledWaitFailure();
  }
  return future.get();
}

// Tries to cancel the writes with an unknown outcome. Otherwise a delayed write could create the
// key after a read has found none.
void LockHolder::CancelUnsettledWrites(Time deadline) {
  while (!unsettled_writes_.empty() && std::holds_alternative<FateOk>(session_.Call(
                                           Fate{unsettled_writes_.back()}, TimeUntil(deadline)))) {
    unsettled_writes_.pop_back();
  }
}

// Reads the lock's key, and returns whether it exists. Sets `our_mod_index_` to 0 unless the key is
// ours or, while acquiring, one that this client abandoned.
LockHolder::BoolOrFailure LockHolder::ReadLockKey(Time deadline) {
  const auto read =
      CallCancellably<ReadResult>(ReadRequest(Read{.key = key_, .meta = true}), deadline);
  if (const auto* failure = std::get_if<Failure>(&read)) return *failure;
  const auto& read_ok = std::get<ReadOk>(read);
  our_mod_index_ = 0;
  if (!read_ok.value || !read_ok.meta) return read_ok.value.has_value();
  const std::string& holder = read_ok.value->text();
  if (read_ok.value == holder_name_ ||
      (fencing_token_ == 0 && session_.client_->locks()->IsAbandoned(holder))) {
    our_mod_index_ = read_ok.meta->mod_index;
  } else if (read_ok.meta->ttl) {
    holder_description_ = Concat(json::Shortened(holder, 120), " holds it");
  } else {
    holder_description_ = "its key has no lifetime, so it stays until somebody deletes it";
  }
  return true;
}

WriteResult LockHolder::CallUrgently(const WriteRequest& request, Time deadline) {
  Call call = MakeCall(request, session_.state_.get());
  call.plan.is_urgent = true;
  // The callback shares ownership of the promise, because set_value may still be using it after
  // this function has returned.
  auto promise = std::make_shared<std::promise<WriteResult>>();
  std::future<WriteResult> future = promise->get_future();
  session_.client_->Start(std::make_unique<PendingCallFor<WriteResult>>(
      std::move(call), TimeUntil(deadline), session_.state_, ToWriteResult,
      [promise](WriteResult result) { promise->set_value(std::move(result)); }));
  return AwaitWhileHolding(std::move(future), deadline);
}

// Waits for a call, and reports a loss of the lock at `deadline` even if the call has not ended. A
// thread that is suspended while it has borrowed the client's loop delays all timeouts.
template <typename Result>
Result LockHolder::AwaitWhileHolding(std::future<Result> future, Time deadline) {
  while (net::Now() < deadline) {
    if (future.wait_for(NextWaitBefore(deadline)) == std::future_status::ready) return future.get();
  }
  ReportIfLost();
  return future.get();
}

// Sends a conditional write or delete. Returns false if the condition does not hold.
LockHolder::BoolOrFailure LockHolder::SendConditionalWrite(WriteRequest request, Time deadline) {
  const bool is_delete = std::holds_alternative<Delete>(request);
  const WriteResult write_result = fencing_token_ == 0
                                       ? session_.Call(std::move(request), TimeUntil(deadline))
                                       : CallUrgently(request, deadline);
  if (const auto* ok = std::get_if<WriteOk>(&write_result)) {
    has_write_in_doubt_ = false;
    our_mod_index_ = is_delete ? 0 : ok->commit_index;
    return true;
  }
  if (const auto* failure = std::get_if<Failure>(&write_result)) {
    const bool is_mismatch =
        failure->reason == "index_mismatch" || failure->kind == Failure::Kind::kNoSuchKey;
    if (!is_mismatch) return *failure;
    our_mod_index_ = 0;
    return false;
  }
  has_write_in_doubt_ = true;
  unsettled_writes_.push_back(std::get<Unsettled>(write_result).write);
  return Failure{
      Failure::Kind::kUnavailable,
      Concat("no node has confirmed the write of the lock ", json::Shortened(key_.text()),
             " in time; if it has taken effect, the lock will expire")};
}

// Renews or deletes the lock's key. Returns false if the key is not ours.
LockHolder::BoolOrFailure LockHolder::RenewOrDeleteIfOurs(bool is_delete, Time deadline) {
  while (true) {
    if (our_mod_index_ != 0) {
      BoolOrFailure was_written =
          is_delete ? SendConditionalWrite(Delete{key_, our_mod_index_}, deadline)
                    : SendConditionalWrite(Write{key_, holder_name_, our_mod_index_, options_.ttl},
                                           deadline);
      if (std::holds_alternative<Failure>(was_written) || std::get<bool>(was_written)) {
        return was_written;
      }
    }
    if (!has_write_in_doubt_) return false;
    if (BoolOrFailure key_read = ReadLockKey(deadline); std::holds_alternative<Failure>(key_read)) {
      return key_read;
    }
    if (our_mod_index_ == 0) return false;
  }
}

std::chrono::milliseconds LockHolder::TimeUntil(Time deadline) const {
  const std::chrono::milliseconds time_left((deadline - net::Now()).ToMillis());
  return std::max(std::min(time_left, session_.client_->EffectiveTimeout({})),
                  std::chrono::milliseconds(1));
}

// --- Holding ---

// Renews the lock until it is released or lost. Each request's deadline is SafelyHeldUntil(), so
// that on_lost is called in time.
void LockHolder::RunRenewalLoop() {
  MutexLock lock(mutex_);
  for (Time next_renewal_at = lease_started_at_ + ttl_ / 3; SleepUntil(next_renewal_at, &lock);) {
    const Time sent_at = net::Now();
    const Time deadline = SafelyHeldUntil();
    lock.unlock();
    const BoolOrFailure was_renewed = RenewOrDeleteIfOurs(/*is_delete=*/false, deadline);
    lock.lock();
    if (const auto* failure = std::get_if<Failure>(&was_renewed)) {
      if (failure->kind == Failure::Kind::kHistoryLost) MarkLost(failure->text);
      next_renewal_at = std::min(net::Now() + ttl_ / 10, SafelyHeldUntil());
    } else if (std::get<bool>(was_renewed)) {
      lease_started_at_ = sent_at;
      next_renewal_at = sent_at + ttl_ / 3;
    } else {
      MarkLost(kKeyWasChanged);
    }
  }
  lock.unlock();
  ReportIfLost();
}

void LockHolder::ReportIfLost() {
  MutexLock lock(mutex_);
  if (is_released_ || has_reported_loss_ || !CheckIfReleasedOrLost()) return;
  has_reported_loss_ = true;
  const std::string reason = loss_reason_;
  lock.unlock();
  if (options_.on_lost) options_.on_lost(reason);
}

bool LockHolder::SleepUntil(Time time, MutexLock* lock) {
  while (!CheckIfReleasedOrLost() && net::Now() < time) {
    released_signal_.wait_for(*lock, NextWaitBefore(time));
  }
  return !CheckIfReleasedOrLost();
}

bool LockHolder::CheckIfReleasedOrLost() {
  if (!is_released_ && net::Now() >= SafelyHeldUntil()) MarkLost("it was not renewed in time");
  return is_released_ || !loss_reason_.empty();
}

// Stops the renewals, and deletes the key if it is ours. Also needed after a failed Acquire, which
// may have created the key.
std::string LockHolder::Release() {
  if (is_in_forked_child()) return "it belongs to the parent of this process";
  {
    const MutexLock lock(mutex_);
    CheckIfReleasedOrLost();
    if (std::exchange(is_released_, true)) return loss_reason_;
  }
  released_signal_.notify_all();
  if (renewal_thread_.joinable()) renewal_thread_.join();
  const Time deadline =
      net::Now() + (fencing_token_ == 0 ? kFinalReadTimeout : std::max(ttl_, kOneSecond));
  CancelUnsettledWrites(deadline);
  BoolOrFailure was_deleted = RenewOrDeleteIfOurs(/*is_delete=*/true, deadline);
  if (std::holds_alternative<Failure>(was_deleted) || !unsettled_writes_.empty()) {
    session_.client_->locks()->MarkAbandoned(holder_name_.text());
  }
  // If a retry of the deletion has met another cluster, only a read shows the loss.
  if (fencing_token_ != 0 && std::holds_alternative<Failure>(was_deleted) && has_write_in_doubt_ &&
      net::Now() < deadline) {
    if (BoolOrFailure key_read = ReadLockKey(deadline); std::holds_alternative<Failure>(key_read)) {
      was_deleted = std::move(key_read);
    }
  }
  const MutexLock lock(mutex_);
  if (const auto* failure = std::get_if<Failure>(&was_deleted)) {
    if (failure->kind == Failure::Kind::kHistoryLost) MarkLost(failure->text);
  } else if (!std::get<bool>(was_deleted) && net::Now() < SafelyHeldUntil()) {
    MarkLost(kKeyWasChanged);
  }
  return loss_reason_;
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
