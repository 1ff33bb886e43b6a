#include "verification/simulation/steady/users.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation::steady {
namespace {

constexpr char kReadKey[] = R"("page")";
constexpr Duration kBound = Duration::Millis(1'000);
// A read is prompt if it takes at most this and two round trips.
constexpr Duration kPrompt = Duration::Millis(300);
constexpr Duration kPollWait = Duration::Millis(5'000);
constexpr Duration kPauseAfterError = Duration::Millis(500);

std::string WrittenKey(int64_t number) { return Concat("\"k", number, "\""); }

}  // namespace

Users::Users(const Scenario* scenario, uint64_t seed, Agenda* agenda, Regions* regions)
    : scenario_(*scenario), agenda_(*agenda), regions_(*regions), random_(seed) {}

void Users::Fill() {
  Write(kReadKey, scenario_.read_bytes);
  for (int64_t key = 0; key < scenario_.keys; ++key)
    Write(WrittenKey(key), scenario_.written_bytes);
}

void Users::Begin() {
  Repeat(scenario_.writes_per_second, [this] {
    Write(WrittenKey(random_.Between(0, scenario_.keys - 1)), scenario_.written_bytes);
  });
  if (scenario_.mix) return;
  for (int process = 0; process < std::ssize(scenario_.processes); ++process) {
    if (!scenario_.processes[static_cast<size_t>(process)].has_readers) continue;
    Repeat(scenario_.reads_per_second, [this, process] { BeginRead(process); });
    while (std::ssize(watchers_) < scenario_.watchers) {
      const std::string name = Concat("w", watchers_.size());
      Poll(&(watchers_[name] = {name, process}));
    }
  }
}

void Users::Repeat(int64_t per_second, const Action& action) {
  const int64_t mean_us = kSecondUs / per_second;
  agenda_.After(Duration{random_.Between(mean_us / 2, mean_us * 3 / 2)},
                [this, per_second, action] {
                  action();
                  Repeat(per_second, action);
                });
}

void Users::Write(std::string key, int64_t bytes) {
  std::string value(static_cast<size_t>(bytes) + 2, static_cast<char>('a' + writes_ % 26));
  value.front() = value.back() = '"';
  regions_.Ask(0, {{"c1", ++writes_, /*in_session=*/true},
                   protocol::WriteRequest{protocol::Write{std::move(key), std::move(value)}}});
}

void Users::BeginRead(int process) {
  protocol::RywReadRequest read{.key = kReadKey, .prefer_follower = true};
  protocol::Session token = acknowledged_.front().token;
  protocol::LogIndex must_see = 0;
  switch (scenario_.shape.reads) {
    case Reads::kToken:
      token = TokenOf(scenario_.round_trip / 2);
      must_see = token.index;
      break;
    case Reads::kLinearizable:
      read.bounds.max_staleness = Duration();
      must_see = TokenOf(Duration()).index;
      break;
    case Reads::kBounded:
      read.bounds.max_staleness = kBound;
      must_see = TokenOf(kBound).index;
      break;
  }
  ++CountsAt(agenda_.now()).begun;
  reads_.push_back({agenda_.now(), process, must_see});
  regions_.Ask(process,
               {{"c2", std::ssize(reads_) - 1, /*in_session=*/true}, std::move(read), token});
}

void Users::Poll(Watcher* watcher) {
  const protocol::ChangesRequest poll{
      .watch = {.since = watcher->since}, .max_wait = kPollWait, .bounds = {kBound}};
  ++watcher->request;
  if (!regions_.Ask(watcher->process, {{watcher->name, watcher->request}, poll}))
    PollAfter(kPauseAfterError, watcher);
}

void Users::Stopped(int process) {
  for (auto& [name, watcher] : watchers_) {
    if (watcher.process == process) PollAfter(kPauseAfterError, &watcher);
  }
}

// Nothing happens if the watcher has sent another poll by then.
void Users::PollAfter(Duration span, Watcher* watcher) {
  agenda_.After(span, [this, watcher, request = watcher->request] {
    if (watcher->request == request) Poll(watcher);
  });
}

void Users::TakeChanges(const protocol::Reply& reply) {
  Watcher* const watcher = &watchers_.at(reply.to.client);
  if (const auto* const ok = std::get_if<protocol::ChangesOk>(&reply.body)) {
    watcher->since = ok->page.since;
    return PollAfter(Duration::Millis(1), watcher);
  }
  if (std::get<protocol::Error>(reply.body).reason == protocol::Reason::kCompacted)
    watcher->since.reset();
  PollAfter(kPauseAfterError, watcher);
}

const protocol::Session& Users::TokenOf(Duration ago) const {
  const auto later =
      std::ranges::upper_bound(acknowledged_, agenda_.now() - ago, {}, &Acknowledged::at);
  return (later == acknowledged_.begin() ? later : later - 1)->token;
}

void Users::Take(const protocol::Reply& reply) {
  if (watchers_.contains(reply.to.client)) return TakeChanges(reply);
  if (std::holds_alternative<protocol::WriteOk>(reply.body))
    return acknowledged_.push_back({agenda_.now(), *reply.session});
  const auto* const ok = std::get_if<protocol::RywReadOk>(&reply.body);
  if (ok == nullptr) return;
  const Read& read = reads_[static_cast<size_t>(reply.to.request)];
  const bool is_local = CheckServed(read.process, read.must_see, *reply.session, ok->served);
  const bool is_prompt = agenda_.now() <= read.at + kPrompt + scenario_.round_trip * 2;
  ReadCounts& counts = CountsAt(read.at);
  ++(!is_local ? counts.forwarded : is_prompt ? counts.local : counts.late);
}

bool Users::CheckServed(int process, protocol::LogIndex must_see, const protocol::Session& seen,
                        const protocol::Served& served) {
  const std::string& asked = scenario_.processes[static_cast<size_t>(process)].name;
  if (seen.index < must_see && !violation_) {
    violation_ = {"stale read", Concat(asked, " answered a read from index ", seen.index,
                                       ", which needed ", must_see)};
  }
  return std::visit([&](const auto& by) { return by.served_by == asked; }, served);
}

ReadCounts& Users::CountsAt(Time time) {
  const auto second = static_cast<size_t>(time.us / kSecondUs);
  by_second_.resize(std::max(by_second_.size(), second + 1));
  return by_second_[second];
}

ReadCounts Users::ReadsOf(int64_t second) const {
  return second < std::ssize(by_second_) ? by_second_[static_cast<size_t>(second)] : ReadCounts();
}

}  // namespace tidemark::simulation::steady
