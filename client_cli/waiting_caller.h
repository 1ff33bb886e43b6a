// Waits for the results of calls, and reports calls that take long.
#ifndef TIDEMARK_CLIENT_CLI_WAITING_CALLER_H_
#define TIDEMARK_CLIENT_CLI_WAITING_CALLER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "client_cli/call_driver.h"
#include "client_cli/caller.h"
#include "client_cli/terminal/prompt_loop.h"

namespace tidemark::cli {

using OnSlowCall = std::function<void(const std::vector<size_t>& endpoints)>;

// Replaces the slow-call callback for the lifetime of this object.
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
  WaitingCaller(Calls* calls, PromptLoop* prompt_loop) : calls_(calls), prompt_loop_(prompt_loop) {}

  // Sets a callback that runs once when Await has waited a second for a call. It receives the
  // endpoints that the call is waiting for. It may make its own calls, which are cancelled when the
  // slow call ends.
  void set_on_slow(OnSlowCall on_slow) { on_slow_ = std::move(on_slow); }
  SlowCallScope ReplaceOnSlow(OnSlowCall on_slow) { return {&on_slow_, std::move(on_slow)}; }
  // Suppresses slow-call reports, for commands that long-poll or show their own progress.
  SlowCallScope ExpectSlowCalls() {
    return ReplaceOnSlow([](const std::vector<size_t>&) {});
  }

  // Waits until `time` at most, and returns whether the slow call is still pending. Use only in the
  // slow-call callback.
  bool IsStillSlowAt(Time time);

  // After Ctrl-C, every wait ends at once, so that one Ctrl-C ends a command of many calls. Call
  // this function before the next command.
  void ClearInterrupt() { interrupted_ = false; }

  // Adds an endpoint for a new node.
  void AddNode() { calls_->AddNode(); }

  bool is_remote() const { return calls_->nodes()->is_remote(); }
  void AddAddress(net::Address address) { calls_->nodes()->AddAddress(std::move(address)); }

  bool has_client_id() const { return calls_->core().has_client_id(); }

  void set_tracer(Calls::Tracer tracer) { calls_->set_tracer(std::move(tracer)); }
  std::vector<uint64_t> StartAll(std::vector<client::Call> calls) {
    return calls_->StartAll(std::move(calls));
  }
  bool HasEnded(uint64_t call) const { return calls_->HasEnded(call); }
  Time ConnectedAt(size_t endpoint) const { return calls_->ConnectedAt(endpoint); }

  // A function that returns a deadline. It is called again after each event, so the deadline can
  // move.
  using Limit = std::function<Time()>;
  // Waits until the call ends or `limit` passes. Returns false if the user interrupts. Await must
  // still be called.
  bool WaitForEnd(uint64_t call, const Limit& limit);
  // Like Await, but the call times out at `limit`, and is not reported as slow.
  client::CallResult AwaitUntil(uint64_t call, const Limit& limit);

  // Returns the endpoint routing, or null for a local cluster.
  client::Routing* routing() const { return calls_->core().routing(); }

  // Cancels a call. Await must still be called for it.
  void Cancel(uint64_t call) { calls_->Cancel(call); }
  // Waits until `fd` is readable, while calls keep running. Returns false if the user interrupts.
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
  PromptLoop::WakeReason Wait(int fd, Time time);
  bool WaitFor(int fd, Time time);
  void ReportSlow(uint64_t call);

  Calls* const calls_;
  PromptLoop* const prompt_loop_;
  OnSlowCall on_slow_;
  std::optional<uint64_t> slow_call_;  // set while on_slow_ runs
  bool interrupted_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_WAITING_CALLER_H_
