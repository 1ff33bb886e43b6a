// A call of the library, from its start until its callback has returned.
#ifndef TIDEMARK_CLIENT_PENDING_CALL_H_
#define TIDEMARK_CLIENT_PENDING_CALL_H_

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "client/client.h"
#include "client/core.h"
#include "client/describe.h"
#include "common/base/mutex.h"

namespace tidemark::client {

// For a session from StaleIfError: the age limit for stale answers, and the greatest age seen.
class StaleReads {
 public:
  explicit StaleReads(std::chrono::milliseconds max_age) : max_age_(max_age) {}

  std::chrono::milliseconds max_age() const { return max_age_; }
  std::optional<std::chrono::milliseconds> greatest_age() const {
    const MutexLock lock(mutex_);
    return greatest_age_;
  }
  void RecordStaleness(const std::optional<protocol::Staleness>& staleness) {
    if (!staleness) return;
    const auto age =
        staleness->age ? std::chrono::milliseconds(staleness->age->ToMillis()) : kAnyAge;
    const MutexLock lock(mutex_);
    greatest_age_ = std::max(greatest_age_.value_or(age), age);
  }

 private:
  const std::chrono::milliseconds max_age_;
  mutable Mutex mutex_;
  std::optional<std::chrono::milliseconds> greatest_age_ TM_GUARDED_BY(mutex_);
};

class Waiter;

struct PendingCall {
  PendingCall(Call&& new_call, std::chrono::milliseconds call_timeout,
              std::shared_ptr<SessionState> call_session)
      : call(std::move(new_call)), timeout(call_timeout), session(std::move(call_session)) {}
  virtual ~PendingCall() = default;

  // Exactly one of these is called, unless ClientImpl::Start ignores the call during destruction.
  // The session is updated from the reply before OnDone is called.
  virtual void OnDone(CallResult&& result, const EndpointNames& endpoint_names) = 0;
  virtual void OnRefused(Failure failure) = 0;  // the call cannot be started

  Call call;  // ClientImpl overwrites every field of its plan except `is_urgent`
  std::chrono::milliseconds timeout;        // zero means Options::timeout
  std::shared_ptr<SessionState> session;    // keeps `call.session` alive
  std::shared_ptr<StaleReads> stale_reads;  // if not null, learns the age of a stale reply

  // ClientImpl sets the following fields.
  size_t request_bytes = 0;
  std::optional<Failure> refusal;
  Waiter* waiter = nullptr;  // null unless a thread waits in ClientImpl::Run
};

// One of the functions in results.h.
template <typename Result>
using ResultConverter = std::move_only_function<Result(CallResult&&, const EndpointNames&)>;

// A call whose callback takes a `Result`.
template <typename Result>
class PendingCallFor final : public PendingCall {
 public:
  PendingCallFor(Call&& new_call, std::chrono::milliseconds call_timeout,
                 std::shared_ptr<SessionState> call_session, ResultConverter<Result> convert,
                 std::function<void(Result)> done)
      : PendingCall(std::move(new_call), call_timeout, std::move(call_session)),
        convert_(std::move(convert)),
        done_(std::move(done)) {}

  void OnDone(CallResult&& result, const EndpointNames& endpoint_names) override {
    done_(convert_(std::move(result), endpoint_names));
  }
  void OnRefused(Failure failure) override { done_(std::move(failure)); }

 private:
  ResultConverter<Result> convert_;
  std::function<void(Result)> done_;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_PENDING_CALL_H_
