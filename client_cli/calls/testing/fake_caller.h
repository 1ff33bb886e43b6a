// Calls to fake endpoints, in virtual time.
#ifndef TIDEMARK_CLIENT_CLI_CALLS_TESTING_FAKE_CALLER_H_
#define TIDEMARK_CLIENT_CLI_CALLS_TESTING_FAKE_CALLER_H_

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "client/testing/fake_endpoints.h"
#include "client_cli/calls/caller.h"

namespace tidemark::cli {

class FakeCaller final : public Caller {
 public:
  Time Now() const override { return fake_endpoints.Now(); }
  uint64_t Start(client::Call call) override { return fake_endpoints.StartCall(std::move(call)); }
  client::CallResult Await(uint64_t call_id) override {
    return fake_endpoints.AwaitResult(call_id);
  }
  bool PauseUntil(Time time) override { return fake_endpoints.AdvanceTimeTo(time); }
  std::vector<client::LateReply> TakeLateReplies() override {
    return fake_endpoints.TakeLateReplies();
  }
  std::optional<client::WriteId> FindWriteId(uint64_t, uint64_t) const override { return {}; }

  client::FakeEndpoints fake_endpoints{3};
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CALLS_TESTING_FAKE_CALLER_H_
