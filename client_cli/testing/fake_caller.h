// Calls to fake endpoints, in virtual time.
#ifndef TIDEMARK_CLIENT_CLI_TESTING_FAKE_CALLER_H_
#define TIDEMARK_CLIENT_CLI_TESTING_FAKE_CALLER_H_

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "client/testing/fake_endpoints.h"
#include "client_cli/caller.h"

namespace tidemark::cli {

class FakeCaller final : public Caller {
 public:
  Time Now() const override { return played.Now(); }
  uint64_t Start(client::Call call) override { return played.Start(std::move(call)); }
  client::CallResult Await(uint64_t call) override { return played.Await(call); }
  bool PauseUntil(Time time) override { return played.PassUntil(time); }
  std::vector<client::LateReply> TakeLateReplies() override { return played.TakeLateReplies(); }
  std::optional<client::WriteId> FindWrite(uint64_t, uint64_t) const override { return {}; }

  client::FakeEndpoints played{3};
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_TESTING_FAKE_CALLER_H_
