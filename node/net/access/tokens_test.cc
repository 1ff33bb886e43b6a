#include "node/net/access/tokens.h"

#include <sys/resource.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <tuple>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/tls/sha256.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::string TokenLine(std::string_view id, std::string_view rights = "write",
                      std::string_view rest = "") {
  return Concat(id, " ", rights, " ", Sha256("secret"), rest, "\n");
}

std::string AsUtf16(std::string_view text) {
  std::string wide = "\xFF\xFE";
  for (const char c : text) wide.append({c, '\0'});
  return wide;
}

// The file begins with the tokens a, b and c.
class TokensFileTest : public ::testing::Test {
 protected:
  TokensFileTest() { Restart(); }

  void Restart() {
    Write(all_);
    tokens_ = *Tokens::Load(path_);
  }
  // Replaces the file, so that its version changes even within one tick of the system's clock.
  void Write(std::string_view text) const {
    std::ofstream(path_ + ".new") << text;
    std::filesystem::rename(path_ + ".new", path_);
  }
  Reloaded ReloadAfter(int64_t ms, bool force = false) {
    now_ = now_ + Duration::Millis(ms);
    return tokens_->Reload(force, now_);
  }
  // A character for each of a, b and c: + if it is valid, - if it is denied, ? if it is suspended.
  std::string States() const {
    std::string states;
    for (const char* token : {"a.secret", "b.secret", "c.secret"}) {
      const absl::Status status = tokens_->Authenticate(token).status();
      states += status.ok() ? '+' : absl::IsUnavailable(status) ? '?' : '-';
    }
    return states;
  }

  const std::string path_ = Concat(std::getenv("TEST_TMPDIR"), "/reloaded-tokens");
  const std::string all_ = TokenLine("a") + TokenLine("b") + TokenLine("c");
  std::unique_ptr<Tokens> tokens_;
  Time now_;
};

TEST_F(TokensFileTest, ACleanFileCountsAtOnce) {
  EXPECT_FALSE(ReloadAfter(0).taken);
  Write(TokenLine("a") + TokenLine("c", "read", " # for shop/"));
  const Reloaded reloaded = ReloadAfter(0);
  EXPECT_TRUE(reloaded.taken);
  EXPECT_THAT(reloaded.problems, IsEmpty());
  EXPECT_EQ(States(), "+-+");
}

TEST_F(TokensFileTest, AFaultyFileCountsAfterTwoSecondsAndIsRefusedAtTheStart) {
  const std::string a = TokenLine("a");
  const std::string b = TokenLine("b");
  const struct {
    std::string text;
    const char* problem;
    const char* states;
  } rows[] = {
      {a + TokenLine("b", "wirte"), "line 2: \"wirte\" is no access", "+?-"},
      {TokenLine("b", "write:x/, read:y/") + a, "line 1: expected ID", "+?-"},
      {a + b.substr(0, 20), "line 2: expected ID", "+?-"},
      {a + TokenLine("b", "write", " shop/"), "line 2: \"shop/\" looks like a prefix", "+?-"},
      {a + b + b, "line 3: the id \"b\" is repeated. Remove line 2", "+?-"},
      {a + b + "b read\n", "line 3: expected ID", "+?-"},
      {"b read\n" + a + b, "line 1: expected ID", "+?-"},
      {a + AsUtf16(b), "line 2: the text is UTF-16", "+?-"},
      {AsUtf16(a + b), "line 1: the text is UTF-16", "?\?-"},
      {a + "<<<<<<< HEAD\n" + b, "line 2: expected ID", "++-"},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(row.text);
    Restart();
    Write(row.text);
    EXPECT_THAT(MessageOf(Tokens::Load(path_).status()), HasSubstr(row.problem));
    for (const auto& [ms, taken, states] :
         {std::tuple(0, false, "+++"), std::tuple(1'999, false, "+++"),
          std::tuple(1, true, row.states), std::tuple(1'000, false, row.states)}) {
      const Reloaded reloaded = ReloadAfter(ms);
      EXPECT_EQ(reloaded.taken, taken);
      EXPECT_EQ(States(), states);
      ASSERT_EQ(reloaded.problems.size(), 1u);
      EXPECT_THAT(MessageOf(reloaded.problems[0]), HasSubstr(row.problem));
    }
    Write(all_);
    EXPECT_THAT(ReloadAfter(0).problems, IsEmpty());
    EXPECT_EQ(States(), "+++");
  }
}

TEST_F(TokensFileTest, AFileThatIsWrittenSlowlyRevokesNothing) {
  for (size_t size = 0; size <= all_.size(); ++size) {
    // A cut at the end of a line cannot be told from a clean file.
    if (size > 0 && size < all_.size() && (all_[size] == '\n' || all_[size - 1] == '\n')) continue;
    Write(all_.substr(0, size));
    ReloadAfter(1);
    ReloadAfter(1'999, /*force=*/true);
    ASSERT_EQ(States(), "+++") << size;
  }
}

TEST_F(TokensFileTest, AFileThatIsCaughtEmptyAgainAndAgainRevokesNothing) {
  for (int i = 0; i < 5; ++i) {
    Write("");
    ReloadAfter(1'000);
  }
  EXPECT_EQ(States(), "+++");
  const Reloaded reloaded = ReloadAfter(2'000);
  EXPECT_TRUE(reloaded.taken);
  EXPECT_THAT(reloaded.problems, IsEmpty());
  EXPECT_EQ(States(), "---");
}

TEST_F(TokensFileTest, AFaultyFileThatIsInstalledAgainAndAgainStillCounts) {
  for (int i = 0; i < 3; ++i) {
    Write(TokenLine("a") + TokenLine("b", "wirte"));
    ReloadAfter(1'000);
  }
  EXPECT_EQ(States(), "+?-");
}

TEST_F(TokensFileTest, AMissingFileSuspendsAllTokensUntilItIsBack) {
  const Tokens::Holder holder = *tokens_->Authenticate("a.secret");
  std::filesystem::remove(path_);
  ReloadAfter(0);
  EXPECT_TRUE(tokens_->RightsOf(holder).ok());
  EXPECT_TRUE(ReloadAfter(2'000).taken);
  EXPECT_TRUE(absl::IsUnavailable(tokens_->RightsOf(holder).status()));
  EXPECT_EQ(ReloadAfter(1'000).problems.size(), 1u);
  EXPECT_EQ(States(), "?\?\?");
  Write(all_);
  EXPECT_TRUE(ReloadAfter(0).taken);
  EXPECT_EQ(States(), "+++");
}

// The sanitizers need file descriptors themselves.
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
TEST_F(TokensFileTest, AFailedReadOfAnUnchangedFileRevokesNothing) {
  rlimit descriptors = {};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &descriptors), 0);
  const rlimit none{0, descriptors.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  ReloadAfter(0, /*force=*/true);
  const Reloaded failed = ReloadAfter(60'000);
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &descriptors), 0);
  EXPECT_EQ(failed.problems.size(), 1u);
  EXPECT_EQ(States(), "+++");
  EXPECT_THAT(ReloadAfter(0).problems, IsEmpty());
}
#endif

}  // namespace
}  // namespace tidemark::net
