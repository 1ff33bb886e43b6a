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
  struct Sent {
    std::string client;
    std::string node;
    json::Json body;
    Time at;
  };

  // Returns the fields of the reply. After an empty text, it is asked again when time has passed.
  std::function<std::string(const Sent&)> answer = [](const Sent&) { return ""; };
  bool stopped = false;

  cluster::World& world() override { return world_; }
  const std::vector<std::string>& names() const override { return names_; }
  const workload::Trace& trace() const override { return trace_; }
  Time Now() const override { return now_; }
  bool Stopped() const override { return stopped; }
  std::string NewClient() override { return Concat("c", ++clients_); }

  Time Send(const std::string& client, const std::string& node, const json::Json& body) override {
    open_.push_back({client, node, body, now_});
    return now_;
  }

  void Pass(Time until) override {
    now_ = std::min(until, now_ + Duration::Millis(10));
    for (Sent& sent : std::exchange(open_, {})) {
      const std::string fields = answer(sent);
      if (fields.empty()) {
        open_.push_back(std::move(sent));
      } else {
        Reply(sent.client, sent.node, sent.body, fields);
      }
    }
  }

  void Reply(const std::string& client, const std::string& node, const json::Json& request,
             const std::string& fields) {
    const std::string id = request.Find("msg_id")->Spaced();
    now_ = now_ + Duration{1};
    on_reply({client, node, ObjectWith(Concat(fields, R"(, "in_reply_to": )", id)), now_});
  }

 private:
  const std::vector<std::string> names_ = {"n1", "n2", "n3"};
  cluster::VirtualWorld world_{{.names = names_, .command = {cluster::FakeNodePath()}}};
  workload::Trace trace_;
  std::vector<Sent> open_;
  Time now_;
  int clients_ = 0;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_TESTS_FAKE_TRANSPORT_H_
