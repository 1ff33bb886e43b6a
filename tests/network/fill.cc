#include "tests/network/fill.h"

#include <optional>
#include <string>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/random.h"
#include "common/testing/client.h"

namespace tidemark::network {
namespace {

// A request contains as many keys as come to this many bytes, and at least one.
constexpr size_t kRequestBytes = 100'000;

// Returns random characters that need no escapes in JSON. Each contains six bits.
std::string RandomText(Random* random, size_t bytes) {
  constexpr char kCharacters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string text(bytes, '\0');
  uint64_t bits = 0;
  for (size_t i = 0; i < bytes; ++i, bits >>= 6) {
    if (i % 10 == 0) bits = random->Next();
    text[i] = kCharacters[bits & 63];
  }
  return text;
}

}  // namespace

void FillWithKeys(uint16_t port, uint64_t key_count, size_t value_bytes) {
  net::Client client(port);
  Random random(1);
  for (uint64_t i = 0; i < key_count;) {
    std::string writes;
    for (; i < key_count && writes.size() < kRequestBytes; ++i) {
      ConcatTo(&writes, writes.empty() ? "" : ", ", R"(["w", "filled )", i, R"(", ")",
               RandomText(&random, value_bytes), "\"]");
    }
    const std::optional<std::string> reply = client.SendAndReadLine(
        Concat(R"({"body": {"msg_id": 1, "type": "txn", "txn": [)", writes, "]}}"));
    TM_ASSERT(reply && reply->contains("txn_ok"));
  }
}

}  // namespace tidemark::network
