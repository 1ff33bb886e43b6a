#include "verification/simulation/steady/testbed.h"

#include <utility>

#include "absl/strings/str_format.h"
#include "common/base/concat.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation::steady {
namespace {

constexpr int64_t kMaxStartSeconds = 60;

std::string FormatLargestKinds(const BytesByKind& traffic) {
  std::string text;
  for (const auto& [kind, bytes] : traffic) {
    if (bytes >= 5'000) ConcatTo(&text, text.empty() ? " " : ", ", kind, " ", bytes / 1'000);
  }
  return text;
}

}  // namespace

Testbed::Testbed(const Scenario* scenario, uint64_t seed, bool records_log)
    : scenario_(*scenario),
      random_(seed),
      regions_(scenario, random_.Next(), &scheduler_, MakeListener(records_log)),
      users_(scenario, random_.Next(), &scheduler_, &regions_),
      applications_(scenario, seed, &scheduler_, &regions_, &users_) {}

Regions::Listener Testbed::MakeListener(bool records_log) {
  Regions::Listener listener{[this](protocol::Reply&& reply) {
    if (!applications_.HandleReply(reply)) users_.HandleReply(reply);
  }};
  if (records_log) listener.on_log = [this](const std::string& text) { Log(text); };
  return listener;
}

// Starts each replica only after its upstreams are ready, as an operator would.
bool Testbed::Start() {
  const auto wait_until = [this](const auto& is_done) {
    while (!is_done() && elapsed_seconds() < kMaxStartSeconds) AdvanceOneSecond();
    return is_done();
  };
  const auto wait_until_ready = [&](int from, int to) {
    for (; from < to; ++from) {
      if (!wait_until([&] { return regions_.IsReady(from); })) return false;
    }
    return true;
  };
  const int process_count = static_cast<int>(scenario_.processes.size());
  const int voter_count = scenario_.voter_count();
  for (int voter = 0; voter < voter_count; ++voter) regions_.Start(voter);
  if (!wait_until_ready(0, voter_count)) return false;
  users_.WriteInitialKeys();
  applications_.WriteInitialKeys();
  if (!wait_until([this] { return users_.acked_count() == users_.write_count(); })) return false;
  for (int replica = voter_count; replica < process_count; ++replica) {
    regions_.Start(replica);
    if (replica == voter_count && !wait_until_ready(replica, replica + 1)) return false;
  }
  // A follower in the far region reports that it is ready before it has received the keys. So also
  // wait until the keys have crossed the link and the link is nearly idle.
  return wait_until_ready(voter_count, process_count) && wait_until([this] {
           const int64_t last_second_bytes = totals_by_second_.back().outbound_bytes -
                                             LinkTotalsAt(elapsed_seconds() - 1).outbound_bytes;
           return last_second_bytes < scenario_.bytes_per_second / 10 &&
                  regions_.outbound_wire().carried_bytes() >= DataBytes();
         });
}

void Testbed::AdvanceOneSecond() {
  scheduler_.RunFor(Duration{kSecondUs});
  totals_by_second_.push_back({regions_.outbound_wire().carried_bytes(),
                               regions_.inbound_wire().carried_bytes(),
                               regions_.outbound_wire().TakeTraffic()});
}

void Testbed::Log(const std::string& text) {
  absl::StrAppendFormat(&log_by_second_[scheduler_.now().us / kSecondUs], "%10.3f %s\n",
                        static_cast<double>(scheduler_.now().us) / kSecondUs, text);
}

ScenarioResult Testbed::MakeResult(std::optional<check::Violation> violation) const {
  if (regions_.violation()) violation = regions_.violation();
  if (users_.violation()) violation = users_.violation();
  return {std::move(violation), scheduler_.now(), scheduler_.event_count()};
}

std::string Testbed::FormatTimeline(
    std::string_view heading, const std::function<std::string(int64_t)>& format_columns) const {
  std::string table = Concat("second ", heading, "   kB out  kB back  most kB out\n");
  for (int64_t second = 0; second < elapsed_seconds(); ++second) {
    if (const auto logged = log_by_second_.find(second); logged != log_by_second_.end()) {
      table += logged->second;
    }
    const LinkTotals& before = LinkTotalsAt(second);
    const LinkTotals& after = LinkTotalsAt(second + 1);
    absl::StrAppendFormat(&table, "%6d %s %8d %8d %s\n", second, format_columns(second),
                          (after.outbound_bytes - before.outbound_bytes) / 1'000,
                          (after.inbound_bytes - before.inbound_bytes) / 1'000,
                          FormatLargestKinds(after.last_second_outbound));
  }
  return table;
}

int64_t Testbed::DataBytes() const {
  int64_t bytes = scenario_.key_count * scenario_.written_value_bytes + scenario_.read_value_bytes;
  if (!scenario_.mix) return bytes;
  for (const Application& application : scenario_.mix->applications) {
    bytes += application.key_count * application.value_bytes;
  }
  return bytes;
}

}  // namespace tidemark::simulation::steady
