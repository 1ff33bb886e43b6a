// Lets clients/testing/routing_test.py play the world of a Router. Each line of stdin is `NOW VERB
// ARGUMENT…`, with times in milliseconds, and is answered with the home and the reason.
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "client/router.h"

namespace tidemark::client {
namespace {

template <typename T>
T Take(std::istream& words) {
  T word{};
  words >> word;
  return word;
}

Duration TakeDuration(std::istream& words) { return Duration::Millis(Take<int64_t>(words)); }

// Returns the endpoints that the verb yields, or nullopt if it is unknown.
std::optional<std::vector<size_t>> Apply(const std::string& verb, std::istream& words, Time now,
                                         Router* router) {
  if (verb == "due") return router->Due(now);
  if (verb == "order") return router->Order(now);
  if (verb == "settle") {
    router->Settle(now);
  } else if (verb == "wrote") {
    router->Wrote(now);
  } else if (verb == "failed") {
    router->Failed(Take<size_t>(words), now);
  } else if (verb == "rescued") {
    router->Rescued(Take<size_t>(words), now);
  } else if (verb == "probed") {
    const auto at = Take<size_t>(words);
    const auto state = Take<std::string>(words);
    const Duration took = TakeDuration(words);
    router->Probed(at, state == "ready", state == "silent" ? std::nullopt : std::optional(took),
                   now);
  } else if (verb == "read") {
    const auto at = Take<size_t>(words);
    const Duration took = TakeDuration(words);
    const Duration waited = TakeDuration(words);
    router->Sampled(at, took, waited, Take<std::string>(words) == "forwarded", now);
  } else {
    return std::nullopt;
  }
  return std::vector<size_t>();
}

int Play() {
  double random = 0;
  std::optional<Router> router;
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words(line);
    const Time now = Time{} + TakeDuration(words);
    const auto verb = Take<std::string>(words);
    std::optional<std::vector<size_t>> endpoints = std::vector<size_t>();
    if (verb == "new") {
      const bool is_nearest = Take<std::string>(words) == "nearest";
      random = 0;
      router.emplace(Take<size_t>(words), is_nearest, [&random] { return random; });
    } else if (verb == "random") {
      random = Take<double>(words) / 100;
    } else if (router) {
      endpoints = Apply(verb, words, now, &*router);
    }
    if (!router || !endpoints) {
      std::cerr << "cannot do this: " << line << '\n';
      return 2;
    }
    std::cout << router->home() << ' ' << NameOf(router->reason());
    for (const size_t endpoint : *endpoints) std::cout << ' ' << endpoint;
    std::cout << '\n' << std::flush;
  }
  return 0;
}

}  // namespace
}  // namespace tidemark::client

int main() { return tidemark::client::Play(); }
