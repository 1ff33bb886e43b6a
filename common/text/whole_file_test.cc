#include "common/text/whole_file.h"

#include <fstream>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

std::string ErrorOfReading(const std::string& path) {
  return std::string(ReadWholeFile(path).status().message());
}

TEST(WholeFileTest, HasAllBytes) {
  const std::string path = ::testing::TempDir() + "/whole_file";
  const std::string text = std::string(50'000, 'x') + '\0' + "\n";
  std::ofstream(path) << text;
  EXPECT_EQ(ReadWholeFile(path).value(), text);
  std::ofstream(path).close();
  EXPECT_EQ(ReadWholeFile(path).value(), "");
}

TEST(WholeFileTest, AFileThatCannotBeReadIsNamed) {
  EXPECT_THAT(ErrorOfReading("/nowhere/file"),
              AllOf(HasSubstr("/nowhere/file"), HasSubstr("No such file")));
  EXPECT_THAT(ErrorOfReading("/proc"), AllOf(HasSubstr("/proc"), HasSubstr("Is a directory")));
  // It can be opened, and there is nothing at address 0.
  EXPECT_THAT(ErrorOfReading("/proc/self/mem"), HasSubstr("Input/output error"));
}

}  // namespace
}  // namespace tidemark
