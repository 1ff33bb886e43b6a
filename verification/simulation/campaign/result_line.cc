#include "verification/simulation/campaign/result_line.h"

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "common/base/concat.h"
#include "verification/simulation/campaign/reseeds.h"

namespace tidemark::simulation {
namespace {

// Visits every count of a result in a fixed order.
template <typename ResultType, typename Visit>
void VisitCounts(ResultType& result, Visit visit) {
  visit(result.undecided_runs);
  visit(result.event_count);
  visit(result.message_count);
  visit(result.election_count);
  visit(result.committed_entries);
  visit(result.injection_count);
  visit(result.runs_without_quorum);
  for (auto& count : result.fault_counts) visit(count);
  visit(result.clients.invoked_calls);
  visit(result.clients.ok_calls);
  visit(result.clients.failed_calls);
  visit(result.clients.indeterminate_calls);
  visit(result.clients.session_reads);
  visit(result.clients.follower_reads);
  visit(result.clients.proved_reads);
  visit(result.clients.linearizable_reads);
  visit(result.clients.received_tokens);
  visit(result.clients.writes_with_id);
  visit(result.clients.write_retries);
  visit(result.clients.fate_replies);
  visit(result.clients.cancellations);
  visit(result.clients.forged_tokens);
  visit(result.clients.scan_pages);
  visit(result.clients.received_changes);
  visit(result.clients.expiries);
  visit(result.clients.bounded_reads);
  visit(result.clients.failed_conditions);
  visit(result.programs.invoked_calls);
  visit(result.programs.concurrent_calls);
  visit(result.programs.served_calls);
  visit(result.programs.refused_calls);
  visit(result.programs.status_replies);
  visit(result.replicas.local_replies);
  visit(result.replicas.forwarded_requests);
  visit(result.replicas.copy_loads);
  visit(result.replicas.copy_drops);
  visit(result.replicas.lost_history_replies);
}

}  // namespace

std::string FormatResultLine(const RunResult& result) {
  std::string line =
      Concat(result.trace_hash, "\t", result.ended_at_us, "\t", result.operation_count, "\t",
             FormatReseeds(result.reseeds), "\t", FormatRunCoverage(result.coverage));
  VisitCounts(result, [&](uint64_t count) { ConcatTo(&line, "\t", count); });
  if (result.violation) {
    ConcatTo(&line, "\t", absl::CEscape(result.violation->check), "\t",
             absl::CEscape(result.violation->text));
  }
  return line;
}

bool ParseResultLine(const std::string& line, RunResult* result) {
  const std::vector<std::string> fields = absl::StrSplit(line, '\t');
  size_t next_field = 0;
  bool is_valid = true;
  const auto parse_next = [&](auto* number) {
    is_valid =
        is_valid && next_field < fields.size() && absl::SimpleAtoi(fields[next_field++], number);
  };
  parse_next(&result->trace_hash);
  parse_next(&result->ended_at_us);
  parse_next(&result->operation_count);
  if (!is_valid || next_field + 2 > fields.size()) return false;
  auto reseeds = ParseReseeds(fields[next_field++]);
  std::optional<RunCoverage> coverage = ParseRunCoverage(fields[next_field++]);
  if (!reseeds.ok() || !coverage) return false;
  result->reseeds = *std::move(reseeds);
  result->coverage = *coverage;
  VisitCounts(*result, [&](uint64_t& count) { parse_next(&count); });
  if (!is_valid || next_field == fields.size()) return is_valid;
  if (next_field + 2 != fields.size()) return false;
  check::Violation violation;
  if (!absl::CUnescape(fields[next_field], &violation.check)) return false;
  if (!absl::CUnescape(fields[next_field + 1], &violation.text)) return false;
  result->violation = violation;
  return true;
}

void AddCounts(const RunResult& from, RunResult* to) {
  std::vector<uint64_t> counts;
  VisitCounts(from, [&](uint64_t count) { counts.push_back(count); });
  size_t index = 0;
  VisitCounts(*to, [&](uint64_t& count) { count += counts[index++]; });
  to->coverage.Merge(from.coverage);
}

}  // namespace tidemark::simulation
