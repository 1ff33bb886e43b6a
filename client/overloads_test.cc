// Checks at compile time that calls with bare braces, as the manual has them, are not ambiguous.
#include <concepts>

#include "client/client.h"

namespace tidemark::client {
namespace {

template <typename Caller, typename Owner>
constexpr bool kTakesUntypedBraces = requires(Caller session) {
  { session.Call({.key = "x"}) } -> std::same_as<ChangesResult>;
  { session.Call({.prefix = "a", .reverse = true}) } -> std::same_as<ScanResult>;
  { session.Call({.meta = true}) } -> std::same_as<ScanResult>;
  { session.Call({.prefer_follower = false}) } -> std::same_as<ScanResult>;
  { session.Call({.to = "n1"}) } -> std::same_as<TransferResult>;
  session.Start({.meta = true}, [](auto) {});
  Owner({});
  Owner({.endpoints = {"db1"}});
  Owner(Options(), {});
  Owner(Options(), {"token"});
};
static_assert(kTakesUntypedBraces<Session, Client>);

}  // namespace
}  // namespace tidemark::client
