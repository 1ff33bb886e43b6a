// Watches as `tidemark watch` does, with the loop of docs/cpp.md. See
// clients/testing/watches_test.py.
//
//   watch_user PREFIX SINCE TIMEOUT_MS ENDPOINT...
#include <chrono>
#include <iostream>
#include <string>
#include <variant>

#include "client/client.h"

using namespace tidemark::client;

int main(int argc, char** argv) {
  if (argc < 5) return 2;
  Client client({.endpoints = {argv + 4, argv + argc}});
  WatchResult watch_result = client.NewSession().Watch(
      {.prefix = argv[1], .since = argv[2]}, std::chrono::milliseconds(std::stoi(argv[3])));
  auto* const watcher = std::get_if<Watcher>(&watch_result);
  if (watcher == nullptr) return 3;
  while (true) {
    const ChangesResult result = watcher->Next();
    if (const auto* ok = std::get_if<ChangesOk>(&result)) {
      for (const auto& change : ok->changes) std::cout << change.key.text() << '\n' << std::flush;
    } else if (std::get<Failure>(result).kind != Failure::Kind::kUnavailable) {
      std::cerr << std::get<Failure>(result).reason << '\n';
      return 1;
    } else {
      std::cerr << "the watch waits for the cluster\n";
    }
  }
}
