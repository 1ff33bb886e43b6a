// An HttpSession without a socket and without a node: the test plays both.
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
  explicit FakeChannel(const HttpConfig* http_config) : http_session(http_config, this) {}

  void Send(std::string_view bytes) {
    http_session.OnBytesReceived(bytes);
    http_session.Process();
  }
  void Answer(protocol::ReplyBody body, std::optional<protocol::Session> session = std::nullopt) {
    http_session.OnReply({.body = std::move(body), .session = session});
    http_session.Process();
  }
  std::string TakeOutput() { return std::exchange(output, {}); }

  HttpSession http_session;
  std::string output;
  std::vector<protocol::ClientRequest> submitted_requests;
  size_t max_unsent_bytes = SIZE_MAX;
  uint64_t max_body_bytes = uint64_t{1} << 20;

 private:
  std::string* Output() override { return &output; }
  bool IsCongested() const override { return output.size() >= max_unsent_bytes; }
  uint64_t MaxBodyBytes() const override { return max_body_bytes; }
  std::string_view DateHeader() const override { return "Sun, 06 Nov 1994 08:49:37 GMT"; }
  std::optional<Problem> CheckAdmission(net::AdmissionClass /*admission_class*/) override {
    return {};
  }
  // The name of a role is its access token.
  absl::StatusOr<net::Rights> Authenticate(std::optional<std::string_view> authorization) override {
    return net::Rights::Parse(authorization.value_or("admin"));
  }
  void Submit(protocol::ClientRequest&& request, size_t /*bytes*/) override {
    submitted_requests.push_back(std::move(request));
  }
  ResumeCallback MakeResumeCallback() override {
    return [this](const Continuation& continuation) {
      http_session.RunContinuation(continuation);
      http_session.Process();
    };
  }
  void LogRefusal(const std::string& /*problem*/) override {}
};

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_TESTING_FAKE_CHANNEL_H_
