// Programs of release 3293cd5b unpack the library's structs with structured bindings, so the number
// of fields must not change.
#include <type_traits>
#include <utility>

#include "client/client.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

// Programs of release 1d17fce3 have these calls without a type, which a new overload could make
// ambiguous.
template <typename Caller, typename Owner>
constexpr bool kTakesUntypedBraces = requires(Caller session) {
  { session.Call({.key = "x"}) } -> std::same_as<ChangesResult>;
  { session.Call({.prefix = "a", .reverse = true}) } -> std::same_as<ScanResult>;
  { session.Call({.meta = true}) } -> std::same_as<ScanResult>;
  { session.Call({.prefer_follower = false}) } -> std::same_as<ScanResult>;
  { session.Call({.to = "n1"}) } -> std::same_as<TransferResult>;
  session.Start({.meta = true}, [](auto) {});
  Owner({});
  Owner(Options(), {});
  Owner(Options(), {"token"});
};
static_assert(kTakesUntypedBraces<Session, Client>);

TEST(Bindings, OfRequests) {
  const auto [key, value] = Write{"x", 1, 7};
  EXPECT_EQ(key, Json("x"));
  EXPECT_EQ(value, Json(1));
  const auto [deleted] = Delete{"d"};
  EXPECT_EQ(deleted, Json("d"));
  const auto [read] = Read{"r"};
  EXPECT_EQ(read, Json("r"));
  const auto [asked, prefer_follower, max_wait, explain, index] =
      RywRead{"y", false, std::chrono::milliseconds(5), true, 9};
  EXPECT_EQ(asked, Json("y"));
  EXPECT_FALSE(prefer_follower);
  EXPECT_EQ(max_wait, std::chrono::milliseconds(5));
  EXPECT_TRUE(explain);
  EXPECT_EQ(index, 9U);
}

TEST(Bindings, OfResultsAndOptions) {
  const ReadOk ok{Json(1), "n2", "{}"};
  const auto& [value, served_by, explanation] = ok;
  EXPECT_EQ(&value, &ok.value);
  EXPECT_EQ(&served_by, &ok.served_by);
  EXPECT_EQ(&explanation, &ok.explanation);
  static_assert(std::is_same_v<decltype(served_by), const std::string>);
  Failure failure;
  auto& [kind, text] = failure;
  kind = Failure::Kind::kInvalid;
  text = "why";
  EXPECT_EQ(failure.kind, Failure::Kind::kInvalid);
  EXPECT_EQ(failure.text, "why");
  auto [ca, certificate, key] = Tls{"a", "b", "c"};
  EXPECT_EQ(ca + certificate + key, "abc");
}

}  // namespace
}  // namespace tidemark::client
