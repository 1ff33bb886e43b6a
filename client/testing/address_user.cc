// Increments one counter through each endpoint, with a client for each. See
// clients/testing/address_faults_test.py, which also slows the clock down.
//
//   address_user SLOWDOWN [ENDPOINT warm|cold]...
#include <future>
#include <iostream>
#include <list>
#include <string>
#include <variant>
#include <vector>

#include "client/client.h"

using namespace tidemark::client;

namespace {

struct CounterClient {
  explicit CounterClient(const std::string& endpoint)
      : key(endpoint), client({.endpoints = {endpoint}}) {}

  std::string Increment() {
    const IncrementResult sum = client.NewSession().Increment(key, 1);
    if (const auto* ok = std::get_if<IncrementOk>(&sum)) return std::to_string(ok->value);
    const auto* const failure = std::get_if<Failure>(&sum);
    return failure != nullptr ? failure->text : std::get<Unsettled>(sum).text;
  }

  std::string key;
  Client client;
};

}  // namespace

int main(int argc, char** argv) {
  std::list<CounterClient> users;
  for (int i = 2; i + 1 < argc; i += 2) {
    CounterClient& user = users.emplace_back(argv[i]);
    if (std::string(argv[i + 1]) == "warm") user.Increment();
  }
  std::cout << "ready\n" << std::flush;
  std::vector<std::future<std::string>> results;
  results.reserve(users.size());
  for (CounterClient& user : users) {
    std::cin.get();
    results.push_back(std::async(std::launch::async, &CounterClient::Increment, &user));
  }
  for (std::future<std::string>& result : results) std::cout << result.get() << '\n' << std::flush;
}
