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

constexpr std::chrono::milliseconds kHurry{100};

std::string Outcome(const auto& result) {
  return result.index() == 0 ? "ok" : "error: " + ErrorText(result);
}

class User {
 public:
  explicit User(Options options) : client_(std::move(options)), session_(client_.NewSession()) {}

  std::string Run(const std::string& verb, const std::string& key) {
    if (verb == "get") return Outcome(session_.Call(Read{key}));
    if (verb == "put") return Outcome(session_.Call(Write{key, 1}));
    if (verb == "hurried_get" || verb == "hurried_gets") {
      return Outcome(session_.Call(Read{key}, kHurry));
    }
    if (verb == "hurried_put") return Outcome(session_.Call(Write{key, 1}, kHurry));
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
      held_.emplace(std::get<HeldLock>(session_.Lock(key, {.ttl = std::chrono::hours(1)})));
      return "ok";
    }
    return verb == "release" && held_ && held_->Release().empty() ? "ok" : "lost";
  }

 private:
  std::string WatchBriefly(const std::string& prefix) {
    if (!watcher_) {
      watcher_.emplace(std::get<Watcher>(session_.Watch({.prefix = prefix, .max_wait = kHurry})));
    }
    watcher_->Next();
    return watcher_->since();
  }

  std::string PutMany(const std::string& key) {
    outcomes_ = std::vector<std::promise<std::string>>(200);
    for (std::promise<std::string>& outcome : outcomes_) {
      session_.Start(Write{key, 1},
                     [&outcome](const WriteResult& one) { outcome.set_value(Outcome(one)); });
    }
    std::set<std::string> different;
    for (std::promise<std::string>& one : outcomes_) different.insert(one.get_future().get());
    std::string text;
    for (const std::string& one : different) text.append(one).append("\t");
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
  std::optional<HeldLock> held_;
  std::optional<Watcher> watcher_;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  Options options{.timeout = std::chrono::milliseconds(std::stoll(argv[2]))};
  std::istringstream endpoints(argv[1]);
  for (std::string one; std::getline(endpoints, one, ',');) options.endpoints.push_back(one);
  User user(std::move(options));
  for (std::string verb, key; std::cin >> verb >> key;) {
    std::cout << user.Run(verb, key) << '\n' << std::flush;
  }
}
