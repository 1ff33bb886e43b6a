#include "verification/simulation/steady/workload_mix.h"

#include <algorithm>
#include <array>

#include "common/base/concat.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation::steady {
namespace {

using Option = Application::ReadOption;

constexpr int64_t kMaxAnswerBytes = 1'000'000;
constexpr int64_t kItemOverheadBytes = 100;
constexpr Duration kMinReadInterval = Duration::Millis(20);

// Returns a random number from `low` to `low` * 10^`powers`. Each order of magnitude is about
// equally likely.
int64_t DrawMagnitude(Random* random, int64_t low, int64_t powers) {
  for (int64_t power = random->Between(1, powers); power > 1; --power) low *= 10;
  return ChancePercent(random, 10) ? low * 10
                                   : random->Between(low, random->Between(low, low * 10));
}

Application DrawApplication(size_t number, int64_t answer_bytes, Option last_option,
                            Random* random) {
  constexpr std::array kNames = {"carts", "flags", "media", "pages", "users", "zones"};
  Application application{kNames.at(number)};
  application.option = static_cast<Option>(random->Between(0, static_cast<int64_t>(last_option)));
  if (ChancePercent(random, 40)) {
    application.query =
        ChancePercent(random, 50) ? Application::Query::kBatch : Application::Query::kScan;
    application.key_count = std::min(random->Between(2, 40), answer_bytes / 10);
    application.value_bytes = answer_bytes / application.key_count;
  } else {
    application.key_count = std::clamp<int64_t>(100'000 / answer_bytes, 1, 20);
    application.value_bytes = answer_bytes;
  }
  return application;
}

void SetRate(int64_t bytes_per_second, Application* application) {
  application->interval = std::max(
      kMinReadInterval, Duration{application->answer_bytes() * kSecondUs / bytes_per_second});
}

const char* NameOf(Option option) {
  switch (option) {
    case Option::kToken:
      return "a token";
    case Option::kBounded:
      return "a bound";
    case Option::kLinearizable:
      return "a bound of zero";
    case Option::kRedirect:
      return "if_behind: redirect";
    case Option::kMaxWait:
      return "max_wait_ms";
    case Option::kPreferLeader:
      return "prefer_follower: false";
    case Option::kWait:
      return "if_behind: wait";
    case Option::kFail:
      return "if_behind: fail";
  }
  return "";
}

const char* NameOf(Application::Query query) {
  switch (query) {
    case Application::Query::kGet:
      return "a get";
    case Application::Query::kBatch:
      return "a batch";
    case Application::Query::kScan:
      return "a scan";
  }
  return "";
}

}  // namespace

int64_t Application::answer_bytes() const {
  return kMessageOverheadBytes +
         (query == Query::kGet ? value_bytes : key_count * (value_bytes + kItemOverheadBytes));
}

bool Application::chooses_upstream() const {
  return option == ReadOption::kRedirect || option == ReadOption::kMaxWait ||
         option == ReadOption::kPreferLeader;
}

WorkloadMix DrawWorkloadMix(int64_t link_bytes_per_second, int64_t writes_percent, bool has_disk,
                            Random* random) {
  WorkloadMix mix{.writes_percent = writes_percent};
  mix.backlog =
      ChancePercent(random, 50) ? WorkloadMix::Backlog::kImport : WorkloadMix::Backlog::kRestart;
  if (has_disk && ChancePercent(random, 15)) mix.backlog = WorkloadMix::Backlog::kSlowDisk;
  mix.imported_value_bytes = random->Between(10, 200) * 1'000;
  const int64_t spare_bytes_per_second = link_bytes_per_second * (100 - writes_percent) / 100;
  mix.imported_value_count =
      spare_bytes_per_second * random->Between(8, 14) / mix.imported_value_bytes;

  const int64_t application_count = random->Between(2, 5);
  const int64_t reads_percent = ChancePercent(random, 50) ? 20 : random->Between(5, 20);
  for (int64_t i = 0; i < application_count; ++i) {
    const int64_t bytes = std::min(DrawMagnitude(random, 10, 5), kMaxAnswerBytes - 10'000);
    Application application =
        DrawApplication(mix.applications.size(), bytes, Option::kFail, random);
    SetRate(link_bytes_per_second * reads_percent / 100 / application_count, &application);
    mix.applications.push_back(application);
  }
  if (mix.backlog != WorkloadMix::Backlog::kSlowDisk && ChancePercent(random, 40)) {
    const int64_t bytes = std::min(DrawMagnitude(random, 10'000, 2), kMaxAnswerBytes - 10'000);
    Application application =
        DrawApplication(mix.applications.size(), bytes, Option::kPreferLeader, random);
    application.overloads_link = true;
    SetRate(link_bytes_per_second * random->Between(50, 300) / 100, &application);
    mix.applications.push_back(application);
  }
  return mix;
}

std::string Describe(const Application& application) {
  return Concat(application.name, " (", NameOf(application.query), " of ",
                application.answer_bytes(), " bytes with ", NameOf(application.option), " every ",
                application.interval.ToMillis(), " ms",
                application.overloads_link ? ", which overloads the link)" : ")");
}

std::string Describe(const WorkloadMix& mix) {
  std::string text =
      Concat("an import of ", mix.imported_value_count, " x ", mix.imported_value_bytes, " bytes",
             mix.backlog == WorkloadMix::Backlog::kRestart ? " and a restart" : "");
  if (mix.backlog == WorkloadMix::Backlog::kSlowDisk) text = "a slow disk";
  for (const Application& app : mix.applications) ConcatTo(&text, "\n    ", Describe(app));
  return text;
}

}  // namespace tidemark::simulation::steady
