// Reads the commands `increment KEY` and `get KEY` from stdin, and runs them with the C++ client.
// The client's options come from environment variables. Used by
// tests/network/one_name_test.py.
#include <chrono>
#include <iostream>
#include <string>
#include <variant>

#include "client/client.h"

using namespace tidemark::client;

int main() {
  constexpr std::chrono::seconds kTimeout{100};
  Client client;
  Session session = client.NewSession();
  for (std::string verb, key; std::cin >> verb >> key; std::cout << '\n' << std::flush) {
    if (verb == "get") {
      const ReadResult read = session.Call(RywRead{key}, kTimeout);
      const auto* const ok = std::get_if<ReadOk>(&read);
      std::cout << (ok ? ok->value.value_or("missing").text() : std::get<Failure>(read).text);
      continue;
    }
    const IncrementResult sum = session.Increment(key, 1, {}, kTimeout);
    if (const auto* ok = std::get_if<IncrementOk>(&sum)) std::cout << ok->value;
    if (const auto* failure = std::get_if<Failure>(&sum)) std::cout << failure->text;
    if (const auto* unsettled = std::get_if<Unsettled>(&sum)) std::cout << unsettled->text;
  }
}
