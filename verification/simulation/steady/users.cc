#include "verification/simulation/steady/users.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation::steady {
namespace {

constexpr char kReadKey[] = R"("page")";
constexpr Duration kMaxStaleness = Duration::Millis(1'000);
// A read is prompt if it takes at most this and two round trips.
constexpr Duration kPromptReadMargin = Duration::Millis(300);
constexpr Duration kPollWait = Duration::Millis(5'000);
constexpr Duration kPauseAfterError = Duration::Millis(500);

std::string WrittenKey(int64_t number) { return Concat("\"k", number, "\""); }

}  // namespace

Users::Users(const Scenario* scenario, uint64_t seed, Scheduler* scheduler, Regions* regions)
    : scenario_(*scenario), scheduler_(*scheduler), regions_(*regions), random_(seed) {}

void Users::WriteInitialKeys() {
  Write(kReadKey, scenario_.read_value_bytes);
  for (int64_t key = 0; key < scenario_.key_count; ++key) {
    Write(WrittenKey(key), scenario_.written_value_bytes);
  }
}

void Users::BeginLoad() {
  RepeatAtRate(scenario_.writes_per_second, [this] {
    Write(WrittenKey(random_.Between(0, scenario_.key_count - 1)), scenario_.written_value_bytes);
  });
  if (scenario_.mix) return;
  for (int process = 0; process < std::ssize(scenario_.processes); ++process) {
    if (!scenario_.processes[static_cast<size_t>(process)].has_readers) continue;
    RepeatAtRate(scenario_.reads_per_second, [this, process] { BeginRead(process); });
    while (std::ssize(watchers_) < scenario_.watcher_count) {
      const std::string name = Concat("w", watchers_.size());
      Poll(&(watchers_[name] = {name, process}));
    }
  }
}

void Users::RepeatAtRate(int64_t per_second, const Action& action) {
  const int64_t mean_us = kSecondUs / per_second;
  scheduler_.RunAfter(Duration{random_.Between(mean_us / 2, mean_us * 3 / 2)},
                      [this, per_second, action] {
                        action();
                        RepeatAtRate(per_second, action);
                      });
}

void Users::Write(std::string key, int64_t bytes) {
  std::string value(static_cast<size_t>(bytes) + 2, static_cast<char>('a' + write_count_ % 26));
  value.front() = value.back() = '"';
  regions_.DeliverRequest(
      0, {{"c1", ++write_count_, /*has_session=*/true},
          protocol::WriteRequest{protocol::Write{std::move(key), std::move(value)}}});
}

void Users::BeginRead(int process) {
  protocol::RywReadRequest read{.key = kReadKey, .prefer_follower = true};
  protocol::Session token = acked_writes_.front().token;
  protocol::LogIndex min_index = 0;
  switch (scenario_.shape.read_kind) {
    case ReadKind::kToken:
      token = NewestTokenOlderThan(scenario_.round_trip / 2);
      min_index = token.index;
      break;
    case ReadKind::kLinearizable:
      read.bounds.max_staleness = Duration();
      min_index = NewestTokenOlderThan(Duration()).index;
      break;
    case ReadKind::kBounded:
      read.bounds.max_staleness = kMaxStaleness;
      min_index = NewestTokenOlderThan(kMaxStaleness).index;
      break;
  }
  ++CountsAt(scheduler_.now()).started;
  reads_.push_back({scheduler_.now(), process, min_index});
  regions_.DeliverRequest(
      process, {{"c2", std::ssize(reads_) - 1, /*has_session=*/true}, std::move(read), token});
}

void Users::Poll(Watcher* watcher) {
  const protocol::ChangesRequest poll{
      .watch = {.since = watcher->since}, .max_wait = kPollWait, .bounds = {kMaxStaleness}};
  ++watcher->last_request_id;
  if (!regions_.DeliverRequest(watcher->process,
                               {{watcher->name, watcher->last_request_id}, poll})) {
    PollAfter(kPauseAfterError, watcher);
  }
}

void Users::OnProcessStopped(int process) {
  for (auto& [name, watcher] : watchers_) {
    if (watcher.process == process) PollAfter(kPauseAfterError, &watcher);
  }
}

// Nothing happens if the watcher has sent another poll by then.
void Users::PollAfter(Duration duration, Watcher* watcher) {
  scheduler_.RunAfter(duration, [this, watcher, request = watcher->last_request_id] {
    if (watcher->last_request_id == request) Poll(watcher);
  });
}

void Users::HandleChangesReply(const protocol::Reply& reply) {
  Watcher* const watcher = &watchers_.at(reply.to.client);
  if (const auto* const ok = std::get_if<protocol::ChangesOk>(&reply.body)) {
    watcher->since = ok->page.since;
    return PollAfter(Duration::Millis(1), watcher);
  }
  if (std::get<protocol::Error>(reply.body).reason == protocol::Reason::kCompacted) {
    watcher->since.reset();
  }
  PollAfter(kPauseAfterError, watcher);
}

const protocol::Session& Users::NewestTokenOlderThan(Duration min_age) const {
  const auto first_newer = std::ranges::upper_bound(acked_writes_, scheduler_.now() - min_age, {},
                                                    &AckedWrite::acked_at);
  return (first_newer == acked_writes_.begin() ? first_newer : first_newer - 1)->token;
}

void Users::HandleReply(const protocol::Reply& reply) {
  if (watchers_.contains(reply.to.client)) return HandleChangesReply(reply);
  if (std::holds_alternative<protocol::WriteOk>(reply.body)) {
    return acked_writes_.push_back({scheduler_.now(), *reply.session});
  }
  const auto* const ok = std::get_if<protocol::RywReadOk>(&reply.body);
  if (ok == nullptr) return;
  const Read& read = reads_[static_cast<size_t>(reply.to.msg_id)];
  const bool is_local = CheckServed(read.process, read.min_index, *reply.session, ok->served);
  const bool is_prompt =
      scheduler_.now() <= read.started_at + kPromptReadMargin + scenario_.round_trip * 2;
  ReadCounts& counts = CountsAt(read.started_at);
  ++(!is_local ? counts.forwarded : is_prompt ? counts.local_prompt : counts.local_late);
}

bool Users::CheckServed(int process, protocol::LogIndex min_index,
                        const protocol::Session& reply_token,
                        const protocol::ServedByNode& served) {
  const std::string& process_name = scenario_.processes[static_cast<size_t>(process)].name;
  if (reply_token.index < min_index && !violation_) {
    violation_ = {"stale read", Concat(process_name, " answered a read from index ",
                                       reply_token.index, ", which needed ", min_index)};
  }
  return std::visit([&](const auto& by) { return by.served_by == process_name; }, served);
}

ReadCounts& Users::CountsAt(Time time) {
  const auto second = static_cast<size_t>(time.us / kSecondUs);
  counts_by_second_.resize(std::max(counts_by_second_.size(), second + 1));
  return counts_by_second_[second];
}

ReadCounts Users::ReadCountsOf(int64_t second) const {
  return second < std::ssize(counts_by_second_) ? counts_by_second_[static_cast<size_t>(second)]
                                                : ReadCounts();
}

}  // namespace tidemark::simulation::steady
