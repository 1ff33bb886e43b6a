// A transport in which the test answers the requests, and time passes without waiting.
#ifndef TIDEMARK_HARNESS_RUN_TESTS_FAKE_TRANSPORT_H_
#define TIDEMARK_HARNESS_RUN_TESTS_FAKE_TRANSPORT_H_

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/testing/fake_node_path.h"
#include "cluster/virtual_world.h"
#include "common/base/concat.h"
#include "harness/run/tests/outcomes.h"
#include "harness/workload/transport.h"

namespace tidemark::run {

class FakeTransport final : public workload::Transport {
 public:
  struct SentRequest {
    std::string client;
    std::string node;
    json::Json body;
    Time sent_at;
  };

  // Returns the fields of the reply. After an empty text, it is asked again when time has passed.
  std::function<std::string(const SentRequest&)> make_reply = [](const SentRequest&) { return ""; };
  bool is_stopped = false;

  cluster::World& world() override { return world_; }
  const std::vector<std::string>& node_names() const override { return node_names_; }
  const workload::Trace& trace() const override { return trace_; }
  Time Now() const override { return now_; }
  bool IsStopped() const override { return is_stopped; }
  std::string NewClientName() override { return Concat("c", ++client_count_); }

  Time Send(const std::string& client, const std::string& node, const json::Json& body) override {
    pending_requests_.push_back({client, node, body, now_});
    return now_;
  }

  void AdvanceTime(Time until) override {
    now_ = std::min(until, now_ + Duration::Millis(10));
    for (SentRequest& sent_request : std::exchange(pending_requests_, {})) {
      const std::string fields = make_reply(sent_request);
      if (fields.empty()) {
        pending_requests_.push_back(std::move(sent_request));
      } else {
        DeliverReply(sent_request.client, sent_request.node, sent_request.body, fields);
      }
    }
  }

  void DeliverReply(const std::string& client, const std::string& node, const json::Json& request,
                    const std::string& fields) {
    const std::string id = request.Find("msg_id")->ToMessageText();
    now_ = now_ + Duration{1};
    on_reply({client, node, ParseFields(Concat(fields, R"(, "in_reply_to": )", id)), now_});
  }

 private:
  const std::vector<std::string> node_names_ = {"n1", "n2", "n3"};
  cluster::VirtualWorld world_{{.node_names = node_names_, .command = {cluster::FakeNodePath()}}};
  workload::Trace trace_;
  std::vector<SentRequest> pending_requests_;
  Time now_;
  int client_count_ = 0;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_TESTS_FAKE_TRANSPORT_H_
