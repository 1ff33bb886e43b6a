#include "verification/simulation/steady/testbed.h"

#include <utility>

#include "absl/strings/str_format.h"
#include "common/base/concat.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation::steady {
namespace {

constexpr int64_t kLongestStartSeconds = 60;

std::string Largest(const Traffic& traffic) {
  std::string text;
  for (const auto& [kind, bytes] : traffic) {
    if (bytes >= 5'000) ConcatTo(&text, text.empty() ? " " : ", ", kind, " ", bytes / 1'000);
  }
  return text;
}

}  // namespace

World::World(const Scenario* scenario, uint64_t seed, bool logs)
    : scenario_(*scenario),
      random_(seed),
      regions_(scenario, random_.Next(), &agenda_, ListenerFor(logs)),
      users_(scenario, random_.Next(), &agenda_, &regions_),
      applications_(scenario, seed, &agenda_, &regions_, &users_) {}

Regions::Listener World::ListenerFor(bool logs) {
  Regions::Listener listener{[this](protocol::Reply&& reply) {
    if (!applications_.Take(reply)) users_.Take(reply);
  }};
  if (logs) listener.log = [this](const std::string& text) { Log(text); };
  return listener;
}

// Starts each replica only after its upstreams are ready, as an operator would.
bool World::Start() {
  const auto await = [this](const auto& is_done) {
    while (!is_done() && seconds() < kLongestStartSeconds) PassSecond();
    return is_done();
  };
  const auto await_ready = [&](int from, int to) {
    for (; from < to; ++from) {
      if (!await([&] { return regions_.IsReady(from); })) return false;
    }
    return true;
  };
  const int all = static_cast<int>(scenario_.processes.size());
  const int voters = scenario_.voters();
  for (int voter = 0; voter < voters; ++voter) regions_.Start(voter);
  if (!await_ready(0, voters)) return false;
  users_.Fill();
  applications_.Fill();
  if (!await([this] { return users_.acknowledged() == users_.writes(); })) return false;
  for (int replica = voters; replica < all; ++replica) {
    regions_.Start(replica);
    if (replica == voters && !await_ready(replica, replica + 1)) return false;
  }
  // A follower in the far region reports that it is ready before it has received the keys. So also
  // wait until the keys have crossed the link and the link is nearly idle.
  return await_ready(voters, all) && await([this] {
           const int64_t last = carried_.back().outward - CarriedUntil(seconds() - 1).outward;
           return last < scenario_.bytes_per_second / 10 &&
                  regions_.outward().carried() >= DataBytes();
         });
}

void World::PassSecond() {
  agenda_.RunFor(Duration{kSecondUs});
  carried_.push_back({regions_.outward().carried(), regions_.homeward().carried(),
                      regions_.outward().TakeTraffic()});
}

void World::Log(const std::string& text) {
  absl::StrAppendFormat(&log_[agenda_.now().us / kSecondUs], "%10.3f %s\n",
                        static_cast<double>(agenda_.now().us) / kSecondUs, text);
}

Outcome World::OutcomeWith(std::optional<check::Violation> violation) const {
  if (regions_.violation()) violation = regions_.violation();
  if (users_.violation()) violation = users_.violation();
  return {std::move(violation), agenda_.now(), agenda_.events()};
}

std::string World::Timeline(std::string_view heading,
                            const std::function<std::string(int64_t)>& columns) const {
  std::string text = Concat("second ", heading, "   kB out  kB back  most kB out\n");
  for (int64_t second = 0; second < seconds(); ++second) {
    if (const auto logged = log_.find(second); logged != log_.end()) text += logged->second;
    const Carried& before = CarriedUntil(second);
    const Carried& after = CarriedUntil(second + 1);
    absl::StrAppendFormat(&text, "%6d %s %8d %8d %s\n", second, columns(second),
                          (after.outward - before.outward) / 1'000,
                          (after.homeward - before.homeward) / 1'000, Largest(after.last_outward));
  }
  return text;
}

int64_t World::DataBytes() const {
  int64_t bytes = scenario_.keys * scenario_.written_bytes + scenario_.read_bytes;
  if (!scenario_.mix) return bytes;
  for (const Application& one : scenario_.mix->applications) bytes += one.keys * one.value_bytes;
  return bytes;
}

}  // namespace tidemark::simulation::steady
