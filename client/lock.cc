// Session::Lock and HeldLock. A lock is a key with a lifetime, as in docs/store.md.
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <random>
#include <thread>
#include <utility>
#include <variant>

#include "client/client.h"
#include "client/client_impl.h"
#include "client/request_text.h"
#include "client/signals_blocked.h"
#include "common/base/concat.h"
#include "common/base/time.h"
#include "common/json/excerpt.h"
#include "common/net/clock.h"
#include "common/text/one_line.h"
#include "protocol/command.h"

namespace tidemark::client {
namespace {

constexpr std::chrono::milliseconds kMinLockTtl{100};
constexpr std::chrono::milliseconds kMaxLockTtl{protocol::kMaxTtlMs};
constexpr Duration kOneSecond = Duration::Millis(1'000);
constexpr char kKeyWasChanged[] = "its key was changed or deleted";

// Tells people who holds the lock, and tells the holder that the key is its own.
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

}  // namespace

// One acquisition of a lock. Between Acquire and Release, only its thread makes calls.
class LockHolder {
 public:
  LockHolder(const Session& session, std::string name, LockOptions options)
      : session_(session),
        key_(name),
        options_(std::move(options)),
        ttl_(Duration::Millis(options_.ttl.count())) {}
  ~LockHolder() { Release(); }

  // Returns nullopt if it has the lock.
  std::optional<Failure> Acquire();
  std::string Release();
  uint64_t fencing_token() const { return fencing_token_; }
  bool lost() {
    const std::lock_guard lock(mutex_);
    return IsOver();
  }

 private:
  // The result of a step that has not failed is whether it has found what it was after.
  using Outcome = std::variant<bool, Failure>;

  Outcome AwaitFree(Time deadline);
  Outcome Look(Time deadline);
  Outcome Send(WriteRequest request, Time deadline);
  Outcome SendIfOurs(bool deletes, Time deadline);
  Outcome DeleteIfOurs() { return SendIfOurs(true, net::Now() + std::max(ttl_, kOneSecond)); }
  std::chrono::milliseconds TimeUntil(Time deadline) const;

  void KeepRenewing();
  // Returns false if the lock is released or lost before this time.
  bool SleepUntil(Time time);
  // Only nine tenths count, because this machine's clock may be slower than the leader's.
  Time TrustedUntil() const { return sent_at_ + Duration{ttl_.us / 10 * 9}; }
  // These two require the mutex.
  bool IsOver();
  void Lose(const std::string& why) {
    if (loss_.empty()) loss_ = why;
  }

  Session session_;
  const Json key_;
  const Json value_ = NewHolderName();
  const LockOptions options_;
  const Duration ttl_;
  uint64_t fencing_token_ = 0;
  uint64_t version_ = 0;   // of the key when it was last known to be ours; 0 if it is not
  bool in_doubt_ = false;  // a write with an unknown outcome may have given it another one

  std::mutex mutex_;
  std::condition_variable woken_;
  Time sent_at_;      // of the last successful write
  std::string loss_;  // why the lock may have been lost
  bool released_ = false;
  std::thread thread_;
};

// --- Acquiring ---

std::optional<Failure> LockHolder::Acquire() {
  const auto max_wait = std::clamp(options_.max_wait.value_or(kMaxLockTtl), {}, kMaxLockTtl);
  const Time deadline = net::Now() + Duration::Millis(max_wait.count());
  for (bool has_waited = false;; has_waited = true) {
    sent_at_ = net::Now();
    Outcome outcome = Send(Write{key_, value_, 0, options_.ttl}, Time::Never());
    // A retry can report a success of long ago. Such a lock is given up and acquired again.
    if (version_ != 0 && net::Now() < sent_at_ + Duration{ttl_.us / 2}) break;
    // If the first attempt fails, the endpoints may be wrong, and waiting would hide that.
    const auto* failure = std::get_if<Failure>(&outcome);
    if (failure != nullptr && (!has_waited || !MayPass(*failure))) return *failure;
    while (true) {
      if (net::Now() >= deadline && failure != nullptr) return *failure;
      if (net::Now() >= deadline) {
        return Failure{.kind = Failure::Kind::kConditionFailed,
                       .text = Concat("the lock ", json::Shortened(key_.text()),
                                      " could not be acquired in time"),
                       .reason = "lock_held"};
      }
      outcome = AwaitFree(deadline);
      failure = std::get_if<Failure>(&outcome);
      if (failure == nullptr && std::get<bool>(outcome)) break;
      if (failure == nullptr) continue;
      if (!MayPass(*failure)) return *failure;
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
  }
  fencing_token_ = version_;
  // Renewals must not advance the caller's session, whose reads would then wait for them.
  auto own = std::make_shared<SessionState>();
  if (const std::optional<Seen> seen = session_.state_->seen()) own->TakeOver(*seen);
  session_ = Session(session_.client_, std::move(own));
  const SignalsBlocked blocked;
  thread_ = std::thread([this] { KeepRenewing(); });
  return std::nullopt;
}

// False: the time is over.
LockHolder::Outcome LockHolder::AwaitFree(Time deadline) {
  const auto soon = [deadline] { return std::max(deadline, net::Now() + kOneSecond); };
  // The position comes before the read, so no release can fall between the two.
  Changes request{.key = key_, .keys_only = true, .max_staleness = std::chrono::milliseconds(0)};
  ChangesResult page = session_.Call(request, TimeUntil(soon()));
  if (const auto* failure = std::get_if<Failure>(&page)) return *failure;
  Outcome exists = Look(soon());
  if (std::holds_alternative<Failure>(exists)) return exists;
  if (!std::get<bool>(exists)) return true;
  if (version_ != 0) {
    Outcome deleted = DeleteIfOurs();
    return std::holds_alternative<Failure>(deleted) ? deleted : true;
  }
  request.max_staleness = std::chrono::milliseconds(kOneSecond.ToMillis());
  while (net::Now() < deadline) {
    request.since = std::get<ChangesOk>(page).since;
    request.max_wait = std::min(kWatchPoll, TimeUntil(deadline));
    page = session_.Call(request, TimeUntil(soon()));
    if (const auto* failure = std::get_if<Failure>(&page)) return *failure;
    const std::vector<Change>& changes = std::get<ChangesOk>(page).changes;
    if (!changes.empty() && changes.back().kind != Change::Kind::kWrite) return true;
  }
  return false;
}

// --- Calls ---

// True: the key exists. Learns its version if it is ours.
LockHolder::Outcome LockHolder::Look(Time deadline) {
  const ReadResult read = session_.Call(Read{.key = key_, .meta = true}, TimeUntil(deadline));
  if (const auto* failure = std::get_if<Failure>(&read)) return *failure;
  const auto& ok = std::get<ReadOk>(read);
  version_ = ok.value == value_ && ok.meta ? ok.meta->mod_index : 0;
  return ok.value.has_value();
}

// False: the condition does not hold.
LockHolder::Outcome LockHolder::Send(WriteRequest request, Time deadline) {
  const bool deletes = std::holds_alternative<Delete>(request);
  const WriteResult written = session_.Call(std::move(request), TimeUntil(deadline));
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
  return Failure{
      Failure::Kind::kUnavailable,
      Concat("no node has confirmed the write of the lock ", json::Shortened(key_.text()),
             " in time; if it has taken effect, the lock will expire")};
}

// Renews or deletes the key. False: it is not ours.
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

// No call lasts beyond TrustedUntil, so on_lost is not late.
void LockHolder::KeepRenewing() {
  for (Time next = sent_at_ + Duration{ttl_.us / 3}; SleepUntil(next);) {
    const Time sent_at = net::Now();
    const Outcome renewed = SendIfOurs(/*deletes=*/false, TrustedUntil());
    const std::lock_guard lock(mutex_);
    if (const auto* failure = std::get_if<Failure>(&renewed)) {
      if (failure->kind == Failure::Kind::kHistoryLost) Lose(failure->text);
      next = std::min(net::Now() + Duration{ttl_.us / 10}, TrustedUntil());
    } else if (std::get<bool>(renewed)) {
      sent_at_ = sent_at;
      next = sent_at + Duration{ttl_.us / 3};
    } else {
      Lose(kKeyWasChanged);
    }
  }
  std::unique_lock lock(mutex_);
  const std::string why = released_ ? "" : loss_;
  lock.unlock();
  if (!why.empty() && options_.on_lost) options_.on_lost(why);
}

bool LockHolder::SleepUntil(Time time) {
  std::unique_lock lock(mutex_);
  while (!IsOver() && net::Now() < time) {
    // The clock of this wait stops while the machine is suspended.
    woken_.wait_for(lock, std::chrono::microseconds(std::min(time - net::Now(), kOneSecond).us));
  }
  return !IsOver();
}

bool LockHolder::IsOver() {
  if (!released_ && net::Now() >= TrustedUntil()) Lose("it was not renewed in time");
  return released_ || !loss_.empty();
}

// Also after a failure of Acquire, which may have left the key.
std::string LockHolder::Release() {
  {
    const std::lock_guard lock(mutex_);
    IsOver();
    if (std::exchange(released_, true)) return loss_;
  }
  woken_.notify_all();
  if (thread_.joinable()) thread_.join();
  const Outcome deleted = DeleteIfOurs();
  const std::lock_guard lock(mutex_);
  if (const auto* failure = std::get_if<Failure>(&deleted)) {
    if (failure->kind == Failure::Kind::kHistoryLost) Lose(failure->text);
  } else if (!std::get<bool>(deleted) && net::Now() < TrustedUntil()) {
    Lose(kKeyWasChanged);
  }
  return loss_;
}

// --- The public classes ---

LockResult Session::Lock(std::string name, LockOptions options) {
  if (options.ttl < kMinLockTtl || options.ttl > kMaxLockTtl) {
    return Failure{Failure::Kind::kInvalid, "the ttl of a lock must be from 100 ms to ten years"};
  }
  auto holder = std::make_unique<LockHolder>(*this, std::move(name), std::move(options));
  if (std::optional<Failure> failure = holder->Acquire()) return *std::move(failure);
  return HeldLock(std::move(holder));
}

HeldLock::HeldLock(std::unique_ptr<LockHolder> holder) : holder_(std::move(holder)) {}
HeldLock::HeldLock(HeldLock&& other) noexcept = default;
HeldLock& HeldLock::operator=(HeldLock&& other) noexcept = default;
HeldLock::~HeldLock() = default;

uint64_t HeldLock::fencing_token() const { return holder_->fencing_token(); }
bool HeldLock::lost() const { return holder_->lost(); }
std::string HeldLock::Release() { return holder_->Release(); }

}  // namespace tidemark::client
