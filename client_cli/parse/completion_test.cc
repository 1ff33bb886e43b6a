#include "client_cli/parse/completion.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

using Texts = std::vector<std::string>;

const Texts& Nodes() {
  static const auto& nodes = *new Texts{"n1", "n2", "n3"};
  return nodes;
}

TEST(Completions, OfCommands) {
  EXPECT_EQ(FindCompletions("wri", Nodes()), Texts{"write"});
  EXPECT_EQ(FindCompletions("  wri", Nodes()), Texts{"write"});
  EXPECT_EQ(FindCompletions("re", Nodes()), (Texts{"read", "replicas", "restart", "record"}));
  EXPECT_EQ(FindCompletions("xyz", Nodes()), Texts{});
  EXPECT_EQ(FindCompletions("help par", Nodes()), Texts{"partition"});
  EXPECT_GT(FindCompletions("", Nodes()).size(), 10u);
}

TEST(Completions, OfNodes) {
  EXPECT_EQ(FindCompletions("use ", Nodes()), (Texts{"n1", "n2", "n3", "leader", "follower"}));
  EXPECT_EQ(FindCompletions("lag ", Nodes()), Nodes());
  EXPECT_EQ(FindCompletions("hold n", Nodes()), Nodes());
  EXPECT_EQ(FindCompletions("hold n2 -", Nodes()), Texts{"--until-read"});
  EXPECT_EQ(FindCompletions("kill n2", Nodes()), Texts{"n2"});
  EXPECT_EQ(FindCompletions("partition n1 | n", Nodes()), Nodes());
  EXPECT_EQ(FindCompletions("partition n1|n3", Nodes()), Texts{"n3"});
  EXPECT_EQ(FindCompletions("write n", Nodes()), Texts{}) << "keys are not known here";
}

TEST(Completions, OfWhatElseACommandTakes) {
  EXPECT_EQ(FindCompletions("session r", Nodes()), Texts{"reset"});
  EXPECT_EQ(FindCompletions("get x --e", Nodes()), Texts{"--explain"});
  EXPECT_EQ(FindCompletions("ryw x --", Nodes()).size(), 8u);
  EXPECT_EQ(FindCompletions("incr n --t", Nodes()), (Texts{"--ttl", "--trace"}));
  EXPECT_EQ(FindCompletions("txn r x se", Nodes()), (Texts{"set_ttl", "set_ttl_if_none"}));
  for (const char* line : {"mget a u", "take u", "incr u", "delete-prefix u", "txn add u"}) {
    EXPECT_EQ(KeyPrefixBeforeCursor(line), "u") << line;
  }
  EXPECT_EQ(FindCompletions("members re", Nodes()), (Texts{"remove", "replace"}));
  EXPECT_EQ(FindCompletions("members remove n", Nodes()), Nodes());
}

TEST(Completions, OfOptions) {
  EXPECT_EQ(FindCompletions("import f --if", Nodes()), Texts{"--if-missing"});
  EXPECT_EQ(FindCompletions("lock a --c", Nodes()), Texts{"--conflict-exit-code"});
  EXPECT_EQ(FindCompletions("write x 1 --tr", Nodes()), Texts{"--trace"});
  EXPECT_EQ(FindCompletions("write x 1 --m", Nodes()), Texts{}) << "the help mentions get --meta";
  EXPECT_EQ(FindCompletions("keys --", Nodes()), FindCompletions("scan --", Nodes()));
}

TEST(Completions, OfEachOptionInTheHelpOfEachCommand) {
  const std::set<std::string> of_something_else = {"write --meta", "hold --node", "members --wipe",
                                                   "record --replayable", "diagram --replayable"};
  for (const CommandHelp& command : AllCommands()) {
    const std::string help = HelpText(command.name);
    for (const absl::string_view word : absl::StrSplit(help, absl::ByAnyChar(" \n[](),.:;`"))) {
      const std::string option(word);
      if (option.size() <= 2 || !option.starts_with("--")) continue;
      const std::string line = Concat(command.name, " ", option);
      EXPECT_EQ(std::ranges::count(FindCompletions(line, Nodes()), option),
                of_something_else.contains(line) ? 0 : 1)
          << line;
    }
  }
}

TEST(Completions, TheWordThatIsTyped) {
  EXPECT_EQ(WordBeforeCursor("use n"), "n");
  EXPECT_EQ(WordBeforeCursor("us"), "us");
  EXPECT_EQ(WordBeforeCursor("use "), "");
  EXPECT_EQ(WordBeforeCursor(""), "");
}

TEST(Completions, CommonBeginning) {
  EXPECT_EQ(LongestCommonPrefix({"n1", "n2"}), "n");
  EXPECT_EQ(LongestCommonPrefix({"n1", "n12"}), "n1");
  EXPECT_EQ(LongestCommonPrefix({"n12", "n1"}), "n1");
  EXPECT_EQ(LongestCommonPrefix({"write"}), "write");
  EXPECT_EQ(LongestCommonPrefix({}), "");
}

}  // namespace
}  // namespace tidemark::cli
