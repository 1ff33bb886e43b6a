#include "client_cli/terminal/completion.h"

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
  EXPECT_EQ(Completions("wri", Nodes()), Texts{"write"});
  EXPECT_EQ(Completions("  wri", Nodes()), Texts{"write"});
  EXPECT_EQ(Completions("re", Nodes()), (Texts{"read", "replicas", "restart", "record"}));
  EXPECT_EQ(Completions("xyz", Nodes()), Texts{});
  EXPECT_EQ(Completions("help par", Nodes()), Texts{"partition"});
  EXPECT_GT(Completions("", Nodes()).size(), 10u);
}

TEST(Completions, OfNodes) {
  EXPECT_EQ(Completions("use ", Nodes()), (Texts{"n1", "n2", "n3", "leader", "follower"}));
  EXPECT_EQ(Completions("lag ", Nodes()), Nodes());
  EXPECT_EQ(Completions("hold n", Nodes()), Nodes());
  EXPECT_EQ(Completions("hold n2 -", Nodes()), Texts{"--until-read"});
  EXPECT_EQ(Completions("kill n2", Nodes()), Texts{"n2"});
  EXPECT_EQ(Completions("partition n1 | n", Nodes()), Nodes());
  EXPECT_EQ(Completions("partition n1|n3", Nodes()), Texts{"n3"});
  EXPECT_EQ(Completions("write n", Nodes()), Texts{}) << "keys are not known here";
}

TEST(Completions, OfWhatElseACommandTakes) {
  EXPECT_EQ(Completions("session r", Nodes()), Texts{"reset"});
  EXPECT_EQ(Completions("get x --e", Nodes()), Texts{"--explain"});
  EXPECT_EQ(Completions("ryw x --", Nodes()).size(), 8u);
  EXPECT_EQ(Completions("incr n --t", Nodes()), (Texts{"--ttl", "--trace"}));
  EXPECT_EQ(Completions("txn r x se", Nodes()), (Texts{"set_ttl", "set_ttl_if_none"}));
  for (const char* line : {"mget a u", "take u", "incr u", "delete-prefix u", "txn add u"}) {
    EXPECT_EQ(KeyBefore(line), "u") << line;
  }
  EXPECT_EQ(Completions("members re", Nodes()), (Texts{"remove", "replace"}));
  EXPECT_EQ(Completions("members remove n", Nodes()), Nodes());
}

TEST(Completions, OfOptions) {
  EXPECT_EQ(Completions("import f --if", Nodes()), Texts{"--if-missing"});
  EXPECT_EQ(Completions("lock a --c", Nodes()), Texts{"--conflict-exit-code"});
  EXPECT_EQ(Completions("write x 1 --tr", Nodes()), Texts{"--trace"});
  EXPECT_EQ(Completions("write x 1 --m", Nodes()), Texts{}) << "the help mentions get --meta";
  EXPECT_EQ(Completions("keys --", Nodes()), Completions("scan --", Nodes()));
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
      EXPECT_EQ(std::ranges::count(Completions(line, Nodes()), option),
                of_something_else.contains(line) ? 0 : 1)
          << line;
    }
  }
}

TEST(Completions, TheWordThatIsTyped) {
  EXPECT_EQ(WordBefore("use n"), "n");
  EXPECT_EQ(WordBefore("us"), "us");
  EXPECT_EQ(WordBefore("use "), "");
  EXPECT_EQ(WordBefore(""), "");
}

TEST(Completions, CommonBeginning) {
  EXPECT_EQ(CommonBeginning({"n1", "n2"}), "n");
  EXPECT_EQ(CommonBeginning({"n1", "n12"}), "n1");
  EXPECT_EQ(CommonBeginning({"n12", "n1"}), "n1");
  EXPECT_EQ(CommonBeginning({"write"}), "write");
  EXPECT_EQ(CommonBeginning({}), "");
}

}  // namespace
}  // namespace tidemark::cli
