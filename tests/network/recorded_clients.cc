#include "tests/network/recorded_clients.h"

#include <algorithm>
#include <cstdio>
#include <string_view>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "harness/check/report.h"

namespace tidemark::network {

using check::Function;
using check::Outcome;

RecordedClients::RecordedClients(const std::vector<std::string>& endpoints, uint32_t client_count) {
  client::Options options{.endpoints = endpoints};
  for (size_t i = 0; i < endpoints.size(); ++i) {
    connections_.push_back(std::make_unique<client::Client>(options));
    std::ranges::rotate(options.endpoints, options.endpoints.begin() + 1);
  }
  for (uint32_t i = 1; i <= client_count; ++i) {
    client::Session session = connections_[i % connections_.size()]->NewSession();
    clients_.push_back(std::make_unique<RecordedClient>(i, std::move(session), &recorder_));
  }
}

std::vector<std::string> RecordedClients::Finish() {
  TM_ASSERT(history_ == nullptr);
  const auto reader_session_number = static_cast<uint32_t>(clients_.size() + 1);
  clients_.clear();
  RecordedClient::ReadAll(reader_session_number, connections_[0]->NewSession(), &recorder_);
  history_ = &recorder_.Finish();
  CountAndPrint();
  std::vector<std::string> problems = recorder_.problems();
  std::vector<std::string_view> checks_run;
  for (const check::Violation& violation : check::CheckHistory(*history_, {}, &checks_run)) {
    problems.push_back(Concat(violation.check, ": ", violation.text));
  }
  for (const std::string_view name : checks_run) {
    std::printf("checked: %.*s\n", static_cast<int>(name.size()), name.data());
  }
  return problems;
}

void RecordedClients::CountAndPrint() {
  for (const check::Operation& operation : history_->operations()) {
    if (operation.outcome == Outcome::kIndeterminate) ++indeterminate_count_;
    if (operation.outcome == Outcome::kFailed && !operation.observed) ++refused_count_;
  }
  std::printf(
      "%zu operations, %llu acknowledged writes, %zu temporary errors, %zu unknown outcomes, the "
      "longest pause %lld ms (%s)\n",
      history_->operations().size(), static_cast<unsigned long long>(recorder_.acked_writes()),
      refused_count_, indeterminate_count_,
      static_cast<long long>(recorder_.longest_pause().ToMillis()),
      recorder_.fault_at_longest_pause().c_str());
}

std::vector<int64_t> RecordedClients::WriteLatenciesUs(Time from, Time to) const {
  TM_ASSERT(history_ != nullptr);
  std::vector<int64_t> latencies_us;
  for (const check::Operation& operation : history_->operations()) {
    const bool is_write =
        operation.function == Function::kWrite || operation.function == Function::kCas;
    if (!is_write || operation.outcome != Outcome::kOk) continue;
    if (operation.invoked < from.us || operation.invoked >= to.us) continue;
    latencies_us.push_back(operation.returned - operation.invoked);
  }
  return latencies_us;
}

}  // namespace tidemark::network
