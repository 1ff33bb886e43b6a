#include "harness/run/report_run.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "cluster/third_party_reply.h"
#include "common/base/concat.h"
#include "harness/report/message_summary.h"
#include "harness/report/service.h"
#include "harness/report/time_scale.h"

namespace tidemark::run {
namespace {

using workload::Call;
using workload::Trace;

class PictureBuilder {
 public:
  explicit PictureBuilder(const workload::Result& result) : result_(result) {}

  report::Run Paint(const Verdict& verdict) && {
    const Trace& trace = result_.trace;
    run_.title = Concat(NameOf(result_.workload), ": ", verdict.headline);
    for (const std::string& name : result_.names) LaneOf(name, true);
    for (size_t i = 0; i < result_.calls.size(); ++i) AddCall(i);
    for (const Trace::Message& message : trace.messages()) AddMessage(message);
    for (const cluster::FaultPeriod& period : result_.faults.periods()) AddFaultPeriod(period);
    if (!trace.has_all_messages()) run_.left_out = "Only the last messages are shown.";
    std::stable_sort(run_.events.begin(), run_.events.end(),
                     [](const auto& a, const auto& b) { return a.at_us < b.at_us; });
    if (verdict.status != Status::kKept) AddProblem(verdict);
    report::PutNodesFirst(&run_);
    return std::move(run_);
  }

 private:
  int64_t LaneOf(const std::string& name, bool is_node = false) {
    const auto [lane, is_new] = lanes_.try_emplace(name, static_cast<int64_t>(lanes_.size()));
    if (is_new) run_.lanes.push_back({name, is_node});
    return lane->second;
  }

  void AddCall(size_t number) {
    const Call& call = result_.calls[number];
    const check::Operation& judged = result_.history.operations()[number];
    report::Operation& op = run_.operations.emplace_back();
    op.lane = LaneOf(call.client);
    op.node = LaneOf(call.node);
    op.invoked_us = call.invoked.us;
    op.asked = report::AskedText(call.request);
    op.keys = report::KeysOf(call.request);
    op.writes = report::IsWrite(report::TextAt(call.request, "type"));
    op.need = judged.need;
    if (!call.reply) return;
    op.returned_us = call.ended.us;
    op.outcome = call.ok ? report::Operation::Outcome::kOk : report::Operation::Outcome::kFailed;
    const json::Json reply = cluster::NormalizeReply(*call.reply);
    op.answered = report::AnsweredText(reply);
    op.service =
        report::ServiceOf(reply, call.node, report::MillisText(op.returned_us - op.invoked_us));
    op.index = op.writes ? report::NumberAt(reply, "commit_index") : judged.index;
  }

  void AddMessage(const Trace::Message& message) {
    report::Event& event = run_.events.emplace_back();
    event.lost = message.arrived == Time::Never();
    event.sent_us = message.sent.us;
    event.at_us = event.lost ? message.sent.us : message.arrived.us;
    event.from = LaneOf(message.from);
    event.to = LaneOf(message.to);
    event.kind = message.type;
    event.text = message.body;
  }

  void AddFaultPeriod(const cluster::FaultPeriod& period) {
    const int64_t lane = period.node.empty() ? report::kNone : LaneOf(period.node);
    run_.bands.push_back({period.from.us, period.to == Time::Never() ? report::kNone : period.to.us,
                          lane, period.text});
    report::Event& event = run_.events.emplace_back();
    event.sent_us = event.at_us = period.from.us;
    event.from = event.to = lane;
    event.kind = "fault";
    event.text = period.text;
  }

  void AddProblem(const Verdict& verdict) {
    report::Problem& problem = run_.problems.emplace_back();
    problem.check = verdict.status == Status::kBroken ? verdict.guarantee : "not tested";
    problem.text = verdict.headline;
    if (!verdict.cause.empty()) problem.diff.push_back({"cause", {verdict.cause}});
    problem.operations = verdict.calls;
    for (const size_t number : verdict.calls) {
      const report::Operation& op = run_.operations[number];
      problem.at_us = std::max({problem.at_us, op.invoked_us, op.returned_us});
    }
    if (verdict.calls.empty()) {
      problem.at_us = run_.end_us();
    } else {
      run_.operations[verdict.calls.front()].wrong = true;
    }
  }

  const workload::Result& result_;
  report::Run run_;
  std::map<std::string, int64_t> lanes_;
};

}  // namespace

report::Run PictureOf(const workload::Result& result, const Verdict& verdict) {
  return PictureBuilder(result).Paint(verdict);
}

}  // namespace tidemark::run
