// To refuse a long line must not cost more than to take it, or a few of them hold up everybody
// else. The time follows the memory, which is the same in each run.
#include <cstddef>
#include <cstdlib>
#include <new>
#include <string>
#include <string_view>
#include <variant>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "node/wire/gateway.h"

namespace {

size_t allocated = 0;  // bytes, since the program began

}  // namespace

void* operator new(size_t size) {
  allocated += size;
  void* const memory = std::malloc(size);
  if (memory == nullptr) throw std::bad_alloc();
  return memory;
}
void operator delete(void* memory) noexcept { std::free(memory); }
void operator delete(void* memory, size_t) noexcept { std::free(memory); }

namespace tidemark::wire {
namespace {

// Returns how many bytes it takes to decode the line. Sets `refused`.
size_t CostOf(std::string_view line, bool truncated, bool* refused) {
  const size_t before = allocated;
  const DecodedLine in = DecodeLine(line, truncated, {});
  *refused = std::holds_alternative<LineRefusal>(in.message);
  return allocated - before;
}

TEST(RefusalCost, IsNotHigherThanThatOfALineThatIsTaken) {
  std::string line = R"({"src":"c1","dest":"n1","body":{"type":"echo","msg_id":17,"echo":[0)";
  while (line.size() < 1'000'000) line += ",0";
  bool refused = false;
  const size_t taken = CostOf(Concat(line, "]}}"), /*truncated=*/false, &refused);
  EXPECT_FALSE(refused);
  for (const std::string_view end : {"x}}", "]}", "]}}}", R"(],"echo":1}})", ",\"\xff\"]}}"}) {
    EXPECT_LE(CostOf(Concat(line, end), /*truncated=*/false, &refused), 2 * taken) << end;
    EXPECT_TRUE(refused) << end;
  }
  EXPECT_LE(CostOf(line, /*truncated=*/true, &refused), 2 * taken);
  EXPECT_TRUE(refused);
}

}  // namespace
}  // namespace tidemark::wire
