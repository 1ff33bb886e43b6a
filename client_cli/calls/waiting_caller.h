// Waits for the results of calls, and reports calls that take long.
#ifndef TIDEMARK_CLIENT_CLI_CALLS_WAITING_CALLER_H_
#define TIDEMARK_CLIENT_CLI_CALLS_WAITING_CALLER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "client_cli/calls/call_driver.h"
#include "client_cli/calls/caller.h"
#include "client_cli/terminal/prompt_loop.h"

namespace tidemark::cli {

using SlowCallCallback = std::function<void(const std::vector<size_t>& endpoints)>;

// Replaces the slow-call callback for the lifetime of this object.
class [[nodiscard]] SlowCallScope {
 public:
  SlowCallScope(SlowCallCallback* callback, SlowCallCallback replacement)
      : callback_(callback), previous_(std::exchange(*callback, std::move(replacement))) {}
  ~SlowCallScope() { *callback_ = std::move(previous_); }
  SlowCallScope(const SlowCallScope&) = delete;
  SlowCallScope& operator=(const SlowCallScope&) = delete;

 private:
  SlowCallCallback* const callback_;
  SlowCallCallback previous_;
};

class WaitingCaller final : public Caller {
 public:
  WaitingCaller(CallDriver* call_driver, PromptLoop* prompt_loop)
      : call_driver_(call_driver), prompt_loop_(prompt_loop) {}

  // Sets a callback that runs once when Await has waited a second for a call. It receives the
  // endpoints that the call is waiting for. It may make its own calls, which are cancelled when the
  // slow call ends.
  void set_slow_call_callback(SlowCallCallback on_slow) { on_slow_call_ = std::move(on_slow); }
  SlowCallScope OverrideSlowCallCallback(SlowCallCallback on_slow) {
    return {&on_slow_call_, std::move(on_slow)};
  }
  // Suppresses slow-call reports, for commands that long-poll or show their own progress.
  SlowCallScope SuppressSlowCallReports() {
    return OverrideSlowCallCallback([](const std::vector<size_t>&) {});
  }

  // Waits until `time` at most, and returns whether the slow call is still pending. Use only in the
  // slow-call callback.
  bool IsStillSlowAt(Time time);

  // After Ctrl-C, every wait ends at once, so that one Ctrl-C ends a command of many calls. Call
  // this function before the next command.
  void ClearInterrupt() { is_interrupted_ = false; }

  // Adds an endpoint for a new node.
  void AddNode() { call_driver_->AddNode(); }

  bool is_remote() const { return call_driver_->node_links()->is_remote(); }
  void AddAddress(net::Address address) {
    call_driver_->node_links()->AddAddress(std::move(address));
  }

  bool has_client_id() const { return call_driver_->core().has_client_id(); }

  void set_tracer(CallDriver::Tracer tracer) { call_driver_->set_tracer(std::move(tracer)); }
  std::vector<uint64_t> StartAll(std::vector<client::Call> calls) {
    return call_driver_->StartAll(std::move(calls));
  }
  bool HasEnded(uint64_t call_id) const { return call_driver_->HasEnded(call_id); }
  Time ConnectedAt(size_t endpoint) const { return call_driver_->ConnectedAt(endpoint); }

  // A function that returns a deadline. It is called again after each event, so the deadline can
  // move.
  using DeadlineFunction = std::function<Time()>;
  // Waits until the call ends or `deadline` passes. Returns false if the user interrupts. Await
  // must still be called.
  bool WaitForCallEnd(uint64_t call_id, const DeadlineFunction& deadline);
  // Like Await, but the call times out at `deadline`, and is not reported as slow.
  client::CallResult AwaitUntil(uint64_t call_id, const DeadlineFunction& deadline);

  // Returns the endpoint routing, or null for a local cluster.
  client::Routing* routing() const { return call_driver_->core().routing(); }

  // Cancels a call. Await must still be called for it.
  void Cancel(uint64_t call_id) { call_driver_->Cancel(call_id); }
  // Waits until `fd` is readable, while calls keep running. Returns false if the user interrupts.
  bool AwaitReadable(int fd) { return WaitForFdOrDeadline(fd, Time::Never()); }

  Time Now() const override { return call_driver_->Now(); }
  uint64_t Start(client::Call call) override { return call_driver_->Start(std::move(call)); }
  client::CallResult Await(uint64_t call_id) override;
  bool PauseUntil(Time time) override { return WaitForFdOrDeadline(-1, time); }
  std::vector<client::LateReply> TakeLateReplies() override {
    return call_driver_->TakeLateReplies();
  }
  std::optional<client::WriteId> FindWriteId(uint64_t writer, uint64_t seq) const override {
    return call_driver_->core().FindWriteId(writer, seq);
  }

 private:
  PromptLoop::WakeReason WaitForEvent(int fd, Time time);
  bool WaitForFdOrDeadline(int fd, Time time);
  void ReportSlowCall(uint64_t call_id);

  CallDriver* const call_driver_;
  PromptLoop* const prompt_loop_;
  SlowCallCallback on_slow_call_;
  std::optional<uint64_t> slow_call_id_;  // set while on_slow_call_ runs
  bool is_interrupted_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CALLS_WAITING_CALLER_H_
