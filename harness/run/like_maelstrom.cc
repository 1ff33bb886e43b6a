#include "harness/run/like_maelstrom.h"

#include <algorithm>
#include <cstdio>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/atomic_file.h"
#include "common/text/one_line.h"
#include "harness/check/describe.h"
#include "harness/check/formats/jsonl.h"
#include "harness/run/nemesis.h"
#include "harness/workload/clients.h"

namespace tidemark::run {
namespace {

using check::Function;
using json::Json;
using workload::Call;
using workload::Client;
using workload::Clients;
using workload::Reply;
using workload::Request;

// Returns why the reply violates Maelstrom's schema; empty if it is valid.
std::string Malformed(const Call& call, const Json& reply) {
  const Json* const type = reply.Find("type");
  if (type != nullptr && *type == Json::String("error")) {
    return call.ErrorCode() ? "" : "an error has an integer as its code";
  }
  const std::string ok = Concat(check::FunctionName(call.function), "_ok");
  if (type == nullptr || *type != Json::String(ok)) return Concat("its type is not ", ok);
  const bool reads = call.function == Function::kRead;
  const bool numbered = reply.Find("msg_id") != nullptr;
  if (reply.members().size() != 2U + (reads ? 1 : 0) + (numbered ? 1 : 0) || !call.ok) {
    return Concat("it must have exactly in_reply_to, type", reads ? ", value" : "",
                  ", and may have msg_id");
  }
  return !numbered || call.Integer("msg_id") ? "" : "msg_id is not an integer";
}

class MaelstromEmulation {
 public:
  MaelstromEmulation(const Options& options, const Place& place)
      : options_(options), bed_(options, place), clients_(&bed_), random_(options.seed + 1) {
    bed_.on_reply = [this](const Reply& reply) { Hear(reply); };
    bed_.complain = [this](const std::string& topic, const std::string& text) {
      if (!complaints_.insert(topic).second) return;
      std::fprintf(stderr, "%5d ms  %s\n", static_cast<int>(bed_.Now().us / 1000), text.c_str());
    };
  }

  Verdict Run() {
    Launch();
    const Time ready = bed_.Now();
    const uint64_t between = bed_.between();
    if (!Over()) Work(ready + options_.time_limit);
    if (!Over()) Finish(ready, bed_.between() - between);
    if (!bed_.trouble().empty()) std::fprintf(stderr, "%s\n", bed_.trouble().c_str());
    if (!bed_.trouble().empty())
      return {{.headline = "The run could not be completed."}, Status::kBroken};
    if (!complaints_.empty()) {
      return {{.headline = "Maelstrom would reject the output that is shown above."},
              Status::kBroken};
    }
    if (Over()) return {{.headline = "Interrupted."}, Status::kNoVerdict};
    if (replies_ == 0)
      return {{.headline = "No request was answered in time."}, Status::kNoVerdict};
    return {{.headline = Concat("Maelstrom would accept the form of every message, in a run with ",
                                replies_, replies_ == 1 ? " reply" : " replies",
                                ". The answers were not checked.")},
            Status::kKept};
  }

 private:
  bool Over() const { return bed_.Stopped(); }

  // Starts the nodes at random times within about 200 ms. The first node in the list usually starts
  // last.
  void Launch() {
    std::multimap<Time, std::string> order;
    for (const std::string& name : bed_.names()) {
      const bool last = name == bed_.names().front() && random_.Between(0, 9) > 0;
      order.emplace(last ? Time::Never() : Time{random_.Between(0, 190'000)}, name);
    }
    for (const auto& [drawn, name] : order) {
      const Time at = drawn == Time::Never() ? bed_.Now() + Duration::Millis(3) : drawn;
      while (bed_.Now() < at && !Over()) bed_.Pass(at);
      bed_.Launch(name);
    }
    while (bed_.AwaitsInit() && !Over()) bed_.Pass(Time::Never());
  }

  void Work(Time end) {
    for (size_t i = 0; i < 2 * bed_.names().size(); ++i) pool_.push_back(clients_.Add());
    Nemesis nemesis(options_, &bed_);
    Time next = bed_.Now();
    // A verdict needs at least one reply, so a slow node gets more time.
    const auto until = [&] { return replies_ > 0 ? end : end + options_.init_limit; };
    while (bed_.Now() < until() && !Over()) {
      nemesis.Act();
      clients_.Expire();
      if (bed_.Now() >= next) {
        Ask();
        next = std::max(next, bed_.Now() - Duration::Millis(20)) +
               Duration{random_.Between(0, static_cast<int64_t>(2e6 / options_.rate))};
      }
      bed_.Pass(std::min({until(), next, nemesis.Next(), clients_.NextDeadline()}));
    }
  }

  // Sends a request from a random idle client. Each node has two clients: one for reads, one for
  // writes and cas.
  void Ask() {
    std::vector<size_t> idle;
    for (size_t i = 0; i < pool_.size(); ++i) {
      if (!pool_[i]->open) idle.push_back(i);
    }
    if (idle.empty()) return;
    const size_t i = idle[random_.Next() % idle.size()];
    const size_t nodes = bed_.names().size();
    const Function update = random_.Between(0, 2) == 0 ? Function::kWrite : Function::kCas;
    const Request request = {i < nodes ? Function::kRead : update, Json::Number(int64_t{0}),
                             Json::Number(random_.Between(0, 4)),
                             Json::Number(random_.Between(0, 4))};
    clients_.Ask(pool_[i], bed_.names()[i % nodes], request,
                 std::max(Duration::Millis(1000), options_.latency * 10));
  }

  void Hear(const Reply& reply) {
    const Call* const call = clients_.Hear(reply);
    if (call == nullptr) return;
    ++replies_;
    if (call->served) served_.push_back(call->ended);
    const std::string wrong = Malformed(*call, reply.body);
    if (wrong.empty()) return;
    bed_.complain(Concat(check::FunctionName(call->function), wrong),
                  OneLine(Concat(reply.node, " answered ", call->request.Spaced(), " with ",
                                 reply.body.Spaced(), ": ", wrong)));
  }

  void Finish(Time ready, uint64_t messages) {
    size_t outcomes[3] = {};
    size_t unanswered_reads = 0;
    const std::deque<Call>& calls = clients_.calls();
    for (size_t i = 0; i < calls.size(); ++i) {
      if (calls[i].ended == Time::Never()) continue;
      ++outcomes[static_cast<size_t>(clients_.history().operations()[i].outcome)];
      if (calls[i].function == Function::kRead && !calls[i].reply) ++unanswered_reads;
    }
    Duration gap;
    Time last = ready;
    for (const Time at : served_) gap = std::max(gap, at - std::exchange(last, at));
    gap = std::max(gap, ready + options_.time_limit - last);

    clients_.GiveUp();
    std::string history;
    check::AppendJsonl(clients_.history(), &history);
    const absl::Status written = WriteFileAtomically(options_.store + "/run.history", history);
    if (!written.ok()) return bed_.Fail(OneLine(MessageOf(written)));
    const std::string figures = Concat(
        R"({"ready_ms": )", ready.us / 1000, R"(, "first_ok_ms": )",
        served_.empty() ? "null" : Concat(served_.front().us / 1000), R"(, "longest_gap_ms": )",
        gap.ToMillis(), R"(, "ok": )", outcomes[0], R"(, "failed": )", outcomes[1],
        R"(, "indeterminate": )", outcomes[2], R"(, "no_answer_to_a_read": )", unanswered_reads);
    std::printf(
        "%s, \"messages_an_operation\": %.2f}\n", figures.c_str(),
        static_cast<double>(messages) / static_cast<double>(std::max<size_t>(1, calls.size())));
  }

  const Options& options_;
  Testbed bed_;
  Clients clients_;
  Random random_;
  std::vector<Client*> pool_;
  std::set<std::string> complaints_;
  std::vector<Time> served_;
  size_t replies_ = 0;
};

}  // namespace

Verdict RunLikeMaelstrom(const Options& options, const Place& place) {
  return MaelstromEmulation(options, place).Run();
}

}  // namespace tidemark::run
