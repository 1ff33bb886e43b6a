#include "verification/simulation/steady/applications.h"

#include <string>
#include <utility>
#include <variant>

#include "common/base/concat.h"

namespace tidemark::simulation::steady {
namespace {

constexpr char kApplicationClient[] = "c3";
constexpr Duration kBoundOfApplications = Duration::Millis(1'000);
constexpr Duration kOwnMaxWait = Duration::Millis(20);

std::string KeyOf(const Application& one, int64_t number) {
  return Concat("\"", one.name, "/", number, "\"");
}

template <typename Request>
Request WithOption(Application::Option option, Request request) {
  using Option = Application::Option;
  request.prefer_follower = option != Option::kPreferLeader;
  if (option == Option::kMaxWait) request.max_wait = kOwnMaxWait;
  if (option == Option::kBounded) request.bounds.max_staleness = kBoundOfApplications;
  if (option == Option::kLinearizable) request.bounds.max_staleness = Duration();
  if (option == Option::kRedirect) request.bounds.if_behind = protocol::IfBehind::kRedirect;
  if (option == Option::kWait) request.bounds.if_behind = protocol::IfBehind::kWait;
  if (option == Option::kFail) request.bounds.if_behind = protocol::IfBehind::kFail;
  return request;
}

protocol::RequestBody RequestOf(const Application& one, Random* random) {
  protocol::BatchRead batch;
  switch (one.query) {
    case Application::Query::kGet:
      return WithOption(one.option,
                        protocol::RywReadRequest{KeyOf(one, random->Between(0, one.keys - 1))});
    case Application::Query::kScan:
      return WithOption(one.option,
                        protocol::ScanRequest{protocol::Scan{Concat("\"", one.name, "/\"")}});
    case Application::Query::kBatch:
      for (int64_t key = 0; key < one.keys; ++key) batch.keys.push_back(KeyOf(one, key));
      break;
  }
  return WithOption(one.option, protocol::ScanRequest{std::move(batch)});
}

}  // namespace

Applications::Applications(const Scenario* scenario, uint64_t seed, Agenda* agenda,
                           Regions* regions, Users* users)
    : scenario_(*scenario), agenda_(*agenda), regions_(*regions), users_(*users), random_(~seed) {}

void Applications::Fill() {
  if (!scenario_.mix) return;
  for (const Application& one : scenario_.mix->applications) {
    for (int64_t key = 0; key < one.keys; ++key) users_.Write(KeyOf(one, key), one.value_bytes);
  }
}

void Applications::Begin(size_t application) {
  ReadAfter(Duration{random_.Between(0, At(application).interval.us)}, application);
}

void Applications::EnsureReads(Time from, Time to) {
  agenda_.At(from, [this, from, to] {
    for (const auto& [number, next] : next_read_at_) {
      if (next < to || to <= from) continue;
      agenda_.At(Time{random_.Between(from.us, to.us - 1)},
                 [this, application = number] { Send(application, /*added=*/true); });
    }
  });
}

void Applications::ReadAfter(Duration span, size_t application) {
  next_read_at_[application] = agenda_.now() + span;
  agenda_.After(span, [this, application] {
    Send(application, /*added=*/false);
    const int64_t mean_us = At(application).interval.us;
    ReadAfter(Duration{random_.Between(mean_us / 2, mean_us * 3 / 2)}, application);
  });
}

void Applications::Send(size_t application, bool added) {
  const Application& one = At(application);
  Read read{.application = application, .at = agenda_.now(), .added = added};
  do {
    read.process = static_cast<int>(random_.Between(0, std::ssize(scenario_.processes) - 1));
  } while (!scenario_.processes[static_cast<size_t>(read.process)].has_readers);

  const bool is_bounded = one.option == Application::Option::kBounded;
  const bool is_linearizable = one.option == Application::Option::kLinearizable;
  // A session token needs half a round trip to travel from the leader to the far region. So a read
  // there carries the token of a write that is at least that old, and need not see newer writes.
  const Duration seen_ago = is_bounded        ? kBoundOfApplications
                            : is_linearizable ? Duration()
                                              : scenario_.round_trip / 2;
  read.must_see = users_.TokenOf(seen_ago).index;
  const protocol::Session token =
      users_.TokenOf(is_bounded || is_linearizable ? agenda_.now() - Time() : seen_ago);
  reads_.push_back(read);
  const protocol::ClientRef from{kApplicationClient, std::ssize(reads_) - 1, /*in_session=*/true};
  if (!regions_.Ask(read.process, {from, RequestOf(one, &random_), token})) reads_.pop_back();
}

bool Applications::Take(const protocol::Reply& reply) {
  if (reply.to.client != kApplicationClient) return false;
  const auto* const value = std::get_if<protocol::RywReadOk>(&reply.body);
  const auto* const page = std::get_if<protocol::ScanOk>(&reply.body);
  if (value == nullptr && page == nullptr) return true;
  Read& read = reads_[static_cast<size_t>(reply.to.request)];
  read.served_after = agenda_.now() - read.at;
  read.forwarded = !users_.CheckServed(read.process, read.must_see, *reply.session,
                                       value != nullptr ? value->served : page->served);
  return true;
}

}  // namespace tidemark::simulation::steady
