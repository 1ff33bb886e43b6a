#include "harness/run/report_run.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "cluster/third_party_reply.h"
#include "common/base/concat.h"
#include "harness/report/message_summary.h"
#include "harness/report/read_replay.h"
#include "harness/report/service.h"
#include "harness/report/time_scale.h"

namespace tidemark::run {
namespace {

using workload::Call;
using workload::Trace;

class ReportRunBuilder {
 public:
  explicit ReportRunBuilder(const workload::TrialResult& result) : result_(result) {}

  report::Run Build(const WorkloadVerdict& verdict) && {
    const Trace& trace = result_.trace;
    run_.title = Concat(NameOf(result_.workload), ": ", verdict.headline);
    for (const std::string& name : result_.node_names) FindOrAddLane(name, true);
    for (size_t i = 0; i < result_.calls.size(); ++i) AddCall(i);
    for (const Trace::Message& message : trace.messages()) AddMessage(message);
    for (const cluster::FaultPeriod& period : result_.faults.periods()) AddFaultPeriod(period);
    if (!trace.has_all_messages()) run_.notice = "Only the last messages are shown.";
    std::ranges::stable_sort(run_.events,
                             [](const auto& a, const auto& b) { return a.time_us < b.time_us; });
    if (verdict.status != ExitStatus::kPassed) AddProblem(verdict);
    report::PutNodesFirst(&run_);
    return std::move(run_);
  }

 private:
  int64_t FindOrAddLane(const std::string& name, bool is_node = false) {
    const auto [lane, is_new] =
        lane_by_name_.try_emplace(name, static_cast<int64_t>(lane_by_name_.size()));
    if (is_new) run_.lanes.push_back({name, is_node});
    return lane->second;
  }

  void AddCall(size_t call_index) {
    const Call& call = result_.calls[call_index];
    const check::Operation& history_op = result_.history.operations()[call_index];
    report::Operation& op = run_.operations.emplace_back();
    op.lane = FindOrAddLane(call.client);
    op.node = FindOrAddLane(call.node);
    op.invoked_us = call.invoked_at.us;
    op.request_text = report::SummarizeRequest(call.request);
    op.keys = report::KeysOf(call.request);
    op.is_write = report::IsWrite(report::FieldText(call.request, "type"));
    op.min_index = history_op.min_index;
    if (!call.reply) return;
    op.returned_us = call.ended_at.us;
    op.outcome =
        call.succeeded ? report::Operation::Outcome::kOk : report::Operation::Outcome::kFailed;
    const json::Json reply = cluster::NormalizeReply(*call.reply);
    op.reply_text = report::SummarizeReply(reply);
    op.read_service = report::DescribeReadService(
        reply, call.node, report::FormatMillis(op.returned_us - op.invoked_us));
    op.reply_index = op.is_write ? report::FieldNumber(reply, "commit_index") : history_op.index;
  }

  // Returns whether the link is held at the end, and no other fault can have lost the message.
  bool IsStillHeld(const Trace::Message& message) const {
    const auto is_lag = [](const auto* period) { return period->kind == FaultKind::kLag; };
    return result_.faults.state().HoldStateOf({message.from, message.to}) !=
               cluster::FaultState::HoldState::kNone &&
           std::ranges::all_of(result_.faults.PeriodsDuring(message.sent_at, Time::Never()),
                               is_lag);
  }

  void AddMessage(const Trace::Message& message) {
    report::Event& event = run_.events.emplace_back();
    event.is_lost = message.arrived_at == Time::Never();
    event.is_held = event.is_lost && IsStillHeld(message);
    event.sent_us = message.sent_at.us;
    event.time_us = event.is_lost ? message.sent_at.us : message.arrived_at.us;
    event.from = FindOrAddLane(message.from);
    event.to = FindOrAddLane(message.to);
    event.kind = message.type;
    event.text = message.body;
  }

  void AddFaultPeriod(const cluster::FaultPeriod& period) {
    const int64_t lane = period.node.empty() ? report::kNone : FindOrAddLane(period.node);
    run_.fault_bands.push_back({period.begins_at.us,
                                period.ends_at == Time::Never() ? report::kNone : period.ends_at.us,
                                lane, period.description});
    report::Event& event = run_.events.emplace_back();
    event.sent_us = event.time_us = period.begins_at.us;
    event.from = event.to = lane;
    event.kind = "fault";
    event.text = period.description;
  }

  void AddProblem(const WorkloadVerdict& verdict) {
    report::Problem& problem = run_.problems.emplace_back();
    problem.check = verdict.status == ExitStatus::kFailed ? verdict.guarantee : "not tested";
    problem.text = verdict.headline;
    if (!verdict.cause_text.empty()) problem.diff.push_back({"cause", {verdict.cause_text}});
    problem.operations = verdict.call_indexes;
    for (const size_t call_index : verdict.call_indexes) {
      const report::Operation& op = run_.operations[call_index];
      problem.time_us = std::max({problem.time_us, op.invoked_us, op.returned_us});
    }
    if (verdict.call_indexes.empty()) {
      problem.time_us = run_.end_us();
    } else {
      for (const size_t call : report::FindWrongCalls(result_, verdict.call_indexes.front())) {
        run_.operations[call].is_wrong = true;
      }
    }
  }

  const workload::TrialResult& result_;
  report::Run run_;
  std::map<std::string, int64_t> lane_by_name_;
};

}  // namespace

report::Run ToReportRun(const workload::TrialResult& result, const WorkloadVerdict& verdict) {
  return ReportRunBuilder(result).Build(verdict);
}

}  // namespace tidemark::run
