#include "node/flags/settings.h"

#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/flags/node_flags.h"
#include "node/logging/log.h"
#include "node/logging/notice.h"

namespace tidemark::flags {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class SettingsTest : public ::testing::Test {
 protected:
  SettingsTest() {
    app_.add_option("--id", id_);
    app_.add_option("--data-dir", data_dir_);
    app_.add_option("--times", times_)->expected(2)->capture_default_str();
    app_.add_flag("--in-memory", in_memory_);
  }
  ~SettingsTest() override {
    for (const char* name : {"TIDEMARK_ID", "TIDEMARK_DATA_DIR", "TIDEMARK_TIMES",
                             "TIDEMARK_IN_MEMORY", "TIDEMARK_CONFIG"}) {
      unsetenv(name);
    }
  }

  std::string File(const std::string& text) {
    std::string path = std::string(std::getenv("TEST_TMPDIR")) + "/config";
    std::ofstream(path) << text;
    return path;
  }

  CLI::App app_;
  std::string id_;
  std::string data_dir_;
  std::vector<int64_t> times_ = {1, 2};
  bool in_memory_ = false;
};

TEST_F(SettingsTest, TheCommandLineCountsBeforeTheEnvironmentAndThatBeforeTheFile) {
  const std::string file = File("id = \"file\"\ndata-dir = \"file\"\ntimes = [5, 6]\n");
  setenv("TIDEMARK_CONFIG", file.c_str(), 1);
  setenv("TIDEMARK_ID", "environment", 1);
  setenv("TIDEMARK_DATA_DIR", "environment", 1);
  Settings settings(&app_);
  settings.Parse({"--id", "command"});
  EXPECT_EQ(id_, "command");
  EXPECT_EQ(data_dir_, "environment");
  EXPECT_EQ(times_, (std::vector<int64_t>{5, 6}));
}

TEST_F(SettingsTest, SayWhereEachValueComesFrom) {
  const std::string file = File("data-dir = \"file\"\n");
  setenv("TIDEMARK_IN_MEMORY", "true", 1);
  Settings settings(&app_);
  settings.Parse({"--config", file, "--id=a \"b\"", "--print-config"});
  EXPECT_TRUE(settings.should_print_config());
  EXPECT_TRUE(in_memory_);
  EXPECT_EQ(settings.FormatAsConfig(),
            "id = \"a \\\"b\\\"\"  # the command line\n"
            "data-dir = \"file\"  # " +
                file +
                "\n"
                "times = [1,2]  # default\n"
                "in-memory = \"true\"  # TIDEMARK_IN_MEMORY\n");
}

TEST_F(SettingsTest, AnOptionWithSeveralValuesHasWordsForThemInTheEnvironment) {
  setenv("TIDEMARK_TIMES", "7 8", 1);
  Settings settings(&app_);
  settings.Parse({});
  EXPECT_EQ(times_, (std::vector<int64_t>{7, 8}));
}

TEST_F(SettingsTest, OnlyAListMayBeEmptyInTheFile) {
  std::vector<std::string> names;
  app_.add_option("--names", names)->delimiter(',');
  Settings settings(&app_);
  settings.Parse({"--config", File("names = []\nid = \"a\"\n")});
  EXPECT_TRUE(names.empty());
  EXPECT_EQ(id_, "a");
  for (const char* line : {"data-dir = []", "times = []", "unknown = []"}) {
    EXPECT_THROW(settings.Parse({"--config", File(line)}), CLI::ParseError) << line;
  }
}

TEST_F(SettingsTest, ShowTheWordsThatWereGiven) {
  NodeFlags flags;
  CLI::App app;
  AddLogFlags(&app, &flags.log);
  Settings settings(&app);
  settings.Parse({"--log-level=Warning", "--log-format=json"});
  EXPECT_EQ(flags.log.min_level, logging::Level::kWarning);
  EXPECT_EQ(flags.log.format, logging::Format::kJson);
  EXPECT_EQ(settings.FormatAsConfig(),
            "log-level = \"warning\"  # the command line\n"
            "log-format = \"json\"  # the command line\n");
}

TEST_F(SettingsTest, AnEmptyVariableIsNotSet) {
  setenv("TIDEMARK_DATA_DIR", "", 1);
  setenv("TIDEMARK_TIMES", "", 1);
  setenv("TIDEMARK_IN_MEMORY", "", 1);
  setenv("TIDEMARK_CONFIG", "", 1);
  Settings settings(&app_);
  settings.Parse({"--id", "a"});
  EXPECT_EQ(data_dir_, "");
  EXPECT_EQ(times_, (std::vector<int64_t>{1, 2}));
  EXPECT_FALSE(in_memory_);
  EXPECT_THAT(settings.FormatAsConfig(), Not(HasSubstr("TIDEMARK_")));
}

TEST_F(SettingsTest, NoOptionTakesAnotherOneFromTheEnvironmentForItsValue) {
  setenv("TIDEMARK_IN_MEMORY", "true", 1);
  {
    Settings settings(&app_);
    EXPECT_THROW(settings.Parse({"--data-dir"}), CLI::ArgumentMismatch);
  }
  EXPECT_EQ(data_dir_, "");
}

TEST_F(SettingsTest, AVariableWithTooFewValuesIsRefused) {
  setenv("TIDEMARK_TIMES", "7", 1);
  setenv("TIDEMARK_IN_MEMORY", "true", 1);
  Settings settings(&app_);
  EXPECT_THROW(settings.Parse({}), CLI::ArgumentMismatch);
}

// Otherwise the data would be somewhere else after the next start.
TEST_F(SettingsTest, WhatTheyPrintCanBeReadAgain) {
  const std::string odd = "/srv/\"db\" #1, \\n";
  const std::string file = [&] {
    CLI::App app;
    std::string data_dir;
    app.add_option("--data-dir", data_dir);
    Settings settings(&app);
    settings.Parse({"--data-dir", odd});
    return File(settings.FormatAsConfig());
  }();
  Settings settings(&app_);
  settings.Parse({"--config", file});
  EXPECT_EQ(data_dir_, odd);
}

TEST_F(SettingsTest, AFileMustNotGiveAnOptionTwice) {
  const std::string file = File("data-dir = \"/a\"\nin-memory = true\ndata-dir = \"/b\"\n");
  Settings settings(&app_);
  try {
    settings.Parse({"--config", file});
    FAIL() << "taken";
  } catch (const CLI::ParseError& error) {
    EXPECT_THAT(error.what(), HasSubstr("file, line 3: data-dir is given again, after line 1"));
  }
}

TEST_F(SettingsTest, AFlagInTheFileNeedsAValue) {
  const std::string file = File("in-memory = \"\"\n");
  Settings settings(&app_);
  try {
    settings.Parse({"--config", file});
    FAIL() << "taken";
  } catch (const CLI::ParseError& error) {
    EXPECT_THAT(error.what(), HasSubstr("gives in-memory no value: give it one, or leave it out"));
  }
}

// The node would start without the options in it, and perhaps let everybody do everything.
TEST_F(SettingsTest, AFileThatCannotBeReadIsNoEmptyOne) {
  Settings settings(&app_);
  const std::string file = "/proc/self/mem";  // it can be opened, and there is nothing at address 0
  try {
    settings.Parse({"--config", file});
    FAIL() << "taken";
  } catch (const CLI::ParseError& error) {
    EXPECT_THAT(error.what(), HasSubstr("cannot read /proc/self/mem: Input/output error"));
  }
}

TEST_F(SettingsTest, AFileWithAnUnknownNameIsRefused) {
  const std::string file = File("data-dri = \"file\"\n");
  Settings settings(&app_);
  try {
    settings.Parse({"--config", file});
    FAIL() << "taken";
  } catch (const CLI::ParseError& error) {
    EXPECT_THAT(error.what(), HasSubstr(file + ": there is no option \"data-dri\""));
  }
}

}  // namespace
}  // namespace tidemark::flags
