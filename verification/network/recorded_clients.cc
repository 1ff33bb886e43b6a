#include "verification/network/recorded_clients.h"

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

RecordedClients::RecordedClients(const std::vector<std::string>& endpoints, uint32_t clients) {
  client::Options options{.endpoints = endpoints};
  for (size_t i = 0; i < endpoints.size(); ++i) {
    connections_.push_back(std::make_unique<client::Client>(options));
    std::rotate(options.endpoints.begin(), options.endpoints.begin() + 1, options.endpoints.end());
  }
  for (uint32_t i = 1; i <= clients; ++i) {
    client::Session session = connections_[i % connections_.size()]->NewSession();
    clients_.push_back(std::make_unique<RecordedClient>(i, std::move(session), &recorder_));
  }
}

std::vector<std::string> RecordedClients::Finish() {
  TM_ASSERT(history_ == nullptr);
  const auto reader = static_cast<uint32_t>(clients_.size() + 1);
  clients_.clear();
  RecordedClient::ReadAll(reader, connections_[0]->NewSession(), &recorder_);
  history_ = &recorder_.Finish();
  Count();
  std::vector<std::string> problems = recorder_.problems();
  std::vector<std::string_view> ran;
  for (const check::Violation& violation : check::CheckHistory(*history_, {}, &ran)) {
    problems.push_back(Concat(violation.check, ": ", violation.text));
  }
  for (const std::string_view name : ran) {
    std::printf("checked: %.*s\n", static_cast<int>(name.size()), name.data());
  }
  return problems;
}

void RecordedClients::Count() {
  for (const check::Operation& operation : history_->operations()) {
    if (operation.outcome == Outcome::kIndeterminate) ++unsettled_;
    if (operation.outcome == Outcome::kFailed && !operation.observed) ++refused_;
  }
  std::printf(
      "%zu operations, %llu acknowledged writes, %zu temporary errors, %zu unknown outcomes, the "
      "longest pause %lld ms (%s)\n",
      history_->operations().size(),
      static_cast<unsigned long long>(recorder_.acknowledged_writes()), refused_, unsettled_,
      static_cast<long long>(recorder_.longest_pause().ToMillis()),
      recorder_.fault_of_pause().c_str());
}

std::vector<int64_t> RecordedClients::WriteTimes(Time from, Time to) const {
  TM_ASSERT(history_ != nullptr);
  std::vector<int64_t> times;
  for (const check::Operation& operation : history_->operations()) {
    const bool writes =
        operation.function == Function::kWrite || operation.function == Function::kCas;
    if (!writes || operation.outcome != Outcome::kOk) continue;
    if (operation.invoked < from.us || operation.invoked >= to.us) continue;
    times.push_back(operation.returned - operation.invoked);
  }
  return times;
}

}  // namespace tidemark::network
