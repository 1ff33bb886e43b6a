// Runs the commands of clients/testing/parity_test.py with the C++ library.
//
//   parity_user ENDPOINTS TIMEOUT_MS
#include <chrono>
#include <future>
#include <iostream>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "client/client.h"

using namespace tidemark::client;

namespace {

constexpr std::chrono::milliseconds kShortTimeout{100};

std::string DescribeOutcome(const auto& result) {
  return result.index() == 0 ? "ok" : "error: " + ErrorText(result);
}

class ParityClient {
 public:
  explicit ParityClient(Options options)
      : client_(std::move(options)), session_(client_.NewSession()) {}

  std::string Run(const std::string& verb, const std::string& key) {
    if (verb == "get") return DescribeOutcome(session_.Call(Read{key}));
    if (verb == "put") return DescribeOutcome(session_.Call(Write{key, 1}));
    if (verb == "hurried_get" || verb == "hurried_gets") {
      return DescribeOutcome(session_.Call(Read{key}, kShortTimeout));
    }
    if (verb == "hurried_put") return DescribeOutcome(session_.Call(Write{key, 1}, kShortTimeout));
    if (verb == "hurried_watch") return WatchBriefly(key);
    if (verb == "puts") return PutMany(key);
    if (verb == "scan") return CountByScanning(key);
    if (verb == "delete_prefix") {
      return std::holds_alternative<DeletePrefixOk>(session_.DeletePrefix(key)) ? "ok" : "error";
    }
    if (verb == "update") {
      const auto to_two = [](const std::optional<Json>&) { return std::optional<Json>(2); };
      return std::holds_alternative<UpdateOk>(session_.Update(key, to_two)) ? "ok" : "error";
    }
    if (verb == "lock") {
      held_lock_.emplace(std::get<HeldLock>(session_.Lock(key, {.ttl = std::chrono::hours(1)})));
      return "ok";
    }
    return verb == "release" && held_lock_ && held_lock_->Release().empty() ? "ok" : "lost";
  }

 private:
  std::string WatchBriefly(const std::string& prefix) {
    if (!watcher_) {
      watcher_.emplace(
          std::get<Watcher>(session_.Watch({.prefix = prefix, .max_wait = kShortTimeout})));
    }
    watcher_->Next();
    return watcher_->since();
  }

  std::string PutMany(const std::string& key) {
    outcomes_ = std::vector<std::promise<std::string>>(200);
    for (std::promise<std::string>& outcome : outcomes_) {
      session_.Start(Write{key, 1}, [&outcome](const WriteResult& result) {
        outcome.set_value(DescribeOutcome(result));
      });
    }
    std::set<std::string> distinct_outcomes;
    for (std::promise<std::string>& outcome : outcomes_) {
      distinct_outcomes.insert(outcome.get_future().get());
    }
    std::string text;
    for (const std::string& outcome : distinct_outcomes) text.append(outcome).append("\t");
    return text;
  }

  std::string CountByScanning(const std::string& prefix) {
    size_t count = 0;
    for (Scanner pages = session_.Pages({.prefix = prefix, .limit = 3}); !pages.done();) {
      count += std::get<ScanOk>(pages.Next()).items.size();
    }
    return std::to_string(count);
  }

  std::vector<std::promise<std::string>> outcomes_;  // must outlive the callbacks
  Client client_;
  Session session_;
  std::optional<HeldLock> held_lock_;
  std::optional<Watcher> watcher_;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  Options options{.timeout = std::chrono::milliseconds(std::stoll(argv[2]))};
  std::istringstream endpoints(argv[1]);
  for (std::string endpoint; std::getline(endpoints, endpoint, ',');) {
    options.endpoints.push_back(endpoint);
  }
  ParityClient driver(std::move(options));
  for (std::string verb, key; std::cin >> verb >> key;) {
    std::cout << driver.Run(verb, key) << '\n' << std::flush;
  }
}
