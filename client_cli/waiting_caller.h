// Waits for the results of calls, and reports calls that take long.
#ifndef TIDEMARK_CLIENT_CLI_WAITING_CALLER_H_
#define TIDEMARK_CLIENT_CLI_WAITING_CALLER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "client_cli/caller.h"
#include "client_cli/calls.h"
#include "client_cli/terminal/pump.h"

namespace tidemark::cli {

using OnSlowCall = std::function<void(const std::vector<size_t>& endpoints)>;

// Replaces a callback for slow calls as long as this object lives.
class [[nodiscard]] SlowCallScope {
 public:
  SlowCallScope(OnSlowCall* callback, OnSlowCall replacement)
      : callback_(callback), before_(std::exchange(*callback, std::move(replacement))) {}
  ~SlowCallScope() { *callback_ = std::move(before_); }
  SlowCallScope(const SlowCallScope&) = delete;
  SlowCallScope& operator=(const SlowCallScope&) = delete;

 private:
  OnSlowCall* const callback_;
  OnSlowCall before_;
};

class WaitingCaller final : public Caller {
 public:
  WaitingCaller(Calls* calls, Pump* pump) : calls_(calls), pump_(pump) {}

  // Sets a callback that is called once for each call that takes longer than a second, with the
  // endpoints that it is waiting for. It is called from within Await, and may itself carry out
  // calls. These are cancelled when the slow call ends.
  void set_on_slow(OnSlowCall on_slow) { on_slow_ = std::move(on_slow); }
  SlowCallScope ReplaceOnSlow(OnSlowCall on_slow) { return {&on_slow_, std::move(on_slow)}; }
  // For a command that asks nodes to wait, or shows its own progress: no call is reported as slow.
  SlowCallScope ExpectSlowCalls() {
    return ReplaceOnSlow([](const std::vector<size_t>&) {});
  }

  // For that callback: waits up to this time, and returns whether the slow call is still awaited.
  bool IsStillSlowAt(Time time);

  // There is one more node from now on.
  void AddNode() { calls_->AddNode(); }

  // See NodeLinks.
  bool is_remote() const { return calls_->nodes()->is_remote(); }
  void AddAddress(net::Address address) { calls_->nodes()->AddAddress(std::move(address)); }

  bool has_client_id() const { return calls_->core().has_client_id(); }

  // See Calls.
  void set_tracer(Calls::Tracer tracer) { calls_->set_tracer(std::move(tracer)); }
  std::vector<uint64_t> StartAll(std::vector<client::Call> calls) {
    return calls_->StartAll(std::move(calls));
  }
  bool HasEnded(uint64_t call) const { return calls_->HasEnded(call); }
  Time ConnectedAt(size_t endpoint) const { return calls_->ConnectedAt(endpoint); }

  // Returns a time, which may change with each event.
  using Limit = std::function<Time()>;
  // Waits until the call has ended, but not beyond `limit`. Returns false if the user interrupts.
  // The call must still be awaited.
  bool WaitForEnd(uint64_t call, const Limit& limit);
  // Like Await, but the call times out at `limit`, and is not reported as slow.
  client::CallResult AwaitUntil(uint64_t call, const Limit& limit);

  // Null for a cluster on this machine.
  client::Routing* routing() const { return calls_->core().routing(); }

  // Ends a call now. It must still be awaited.
  void Cancel(uint64_t call) { calls_->Cancel(call); }
  // Lets the calls go on until `fd` is readable. Returns false if the user interrupts before.
  bool AwaitReadable(int fd) { return WaitFor(fd, Time::Never()); }

  Time Now() const override { return calls_->Now(); }
  uint64_t Start(client::Call call) override { return calls_->Start(std::move(call)); }
  client::CallResult Await(uint64_t call) override;
  bool PauseUntil(Time time) override { return WaitFor(-1, time); }
  std::vector<client::LateReply> TakeLateReplies() override { return calls_->TakeLateReplies(); }
  std::optional<client::WriteId> FindWrite(uint64_t writer, uint64_t seq) const override {
    return calls_->core().FindWrite(writer, seq);
  }

 private:
  bool WaitFor(int fd, Time time);
  void ReportSlow(uint64_t call);

  Calls* const calls_;
  Pump* const pump_;
  OnSlowCall on_slow_;
  std::optional<uint64_t> slow_call_;  // while on_slow_ runs
  // A signal came while on_slow_ ran. It ends the wait from which on_slow_ was called.
  bool interrupted_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_WAITING_CALLER_H_
