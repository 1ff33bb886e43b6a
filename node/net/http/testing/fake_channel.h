// A Conversation without a socket and without a node: the test plays both.
#ifndef TIDEMARK_NODE_NET_HTTP_TESTING_FAKE_CHANNEL_H_
#define TIDEMARK_NODE_NET_HTTP_TESTING_FAKE_CHANNEL_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/net/http/http_session.h"

namespace tidemark::http {

class FakeChannel final : public Channel {
 public:
  explicit FakeChannel(const Site* site) : conversation(site, this) {}

  void Send(std::string_view bytes) {
    conversation.Receive(bytes);
    conversation.Advance();
  }
  void Answer(protocol::ReplyBody body, std::optional<protocol::Session> session = std::nullopt) {
    conversation.Answer({.body = std::move(body), .session = session});
    conversation.Advance();
  }
  std::string Take() { return std::exchange(output, {}); }

  Conversation conversation;
  std::string output;
  std::vector<protocol::ClientRequest> asked;
  size_t max_unsent = SIZE_MAX;
  uint64_t max_body_bytes = uint64_t{1} << 20;

 private:
  std::string* Output() override { return &output; }
  bool Congested() const override { return output.size() >= max_unsent; }
  uint64_t MaxBodyBytes() const override { return max_body_bytes; }
  std::string_view Date() const override { return "Sun, 06 Nov 1994 08:49:37 GMT"; }
  std::optional<Problem> CheckAdmission(net::AdmissionClass /*request*/) override { return {}; }
  // The name of a role is its access token.
  absl::StatusOr<net::Rights> RightsWith(std::optional<std::string_view> authorization) override {
    return net::Rights::Parse(authorization.value_or("admin"));
  }
  void Submit(protocol::ClientRequest&& request, size_t /*bytes*/) override {
    asked.push_back(std::move(request));
  }
  Resume NewResume() override {
    return [this](const Step& step) {
      conversation.Run(step);
      conversation.Advance();
    };
  }
  void Report(const std::string& /*problem*/) override {}
};

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_TESTING_FAKE_CHANNEL_H_
