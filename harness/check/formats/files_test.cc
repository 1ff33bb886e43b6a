#include "harness/check/formats/files.h"

#include <fstream>
#include <string>

#include "absl/strings/str_replace.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/testing/saved_forms.h"
#include "common/text/whole_file.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/check/formats/jsonl.h"

namespace tidemark::check {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

constexpr char kJsonEvents[] =
    R"({"process": 0, "type": "invoke", "f": "write", "value": ["x", "],\"}"]}
{"process": 0, "type": "ok", "f": "write", "value": ["x", "],\"}"]}
)";

// Returns the operations in a file with these bytes, or the error.
std::string OperationsOf(const std::string& bytes, const std::string& name = "history") {
  const std::string path = Concat(testing::TempDir(), "/", name);
  std::ofstream(path) << bytes;
  const absl::StatusOr<History> history = ReadHistory(path);
  if (!history.ok()) return MessageOf(history.status()).substr(path.size());
  std::string operations;
  AppendJsonl(*history, &operations);
  return operations;
}

std::string Sample(const std::string& name) {
  return ReadWholeFile("testdata/histories/" + name).value();
}

std::string InAnArray(const std::string& lines, const std::string& blank) {
  return Concat("[", blank, absl::StrReplaceAll(lines, {{"}\n{", "}," + blank + "{"}}), "]\n");
}

TEST(HistoryFile, EveryFormGivesTheSameOperationsUnderAnyName) {
  for (const std::string& clean :
       {Sample("sessions.history"), Sample("lin_kv.edn"), Sample("cas_register.edn"),
        Sample("list_append.edn"), std::string(kJsonEvents), InAnArray(kJsonEvents, "\n")}) {
    const std::string expected = OperationsOf(clean);
    ASSERT_THAT(expected, StartsWith(R"({"session")"));
    for (const SavedForm& form : EquivalentSavedForms(clean)) {
      for (const char* name : {"h.edn", "h.jsonl"}) {
        EXPECT_EQ(OperationsOf(form.bytes, name), expected) << form.name;
      }
    }
    for (const SavedForm& form : WideEncodedForms(clean)) {
      EXPECT_THAT(OperationsOf(form.bytes), HasSubstr(form.name.substr(0, 6))) << form.name;
    }
  }
}

TEST(HistoryFile, JsonMayBeAnArrayOrIndented) {
  for (const std::string& lines : {Sample("sessions.history"), std::string(kJsonEvents)}) {
    const std::string indented = absl::StrReplaceAll(lines, {{", \"", ",\n  \""}});
    for (const std::string& form : {InAnArray(lines, ""), InAnArray(indented, "\n"), indented,
                                    "[]\n" + InAnArray(lines, " ")}) {
      EXPECT_EQ(OperationsOf(form), OperationsOf(lines)) << form;
    }
  }
}

TEST(HistoryFile, KeysOfEdnMayBeStrings) {
  EXPECT_THAT(OperationsOf(R"({"type" :invoke, "f" :read, "process" 3})"),
              StartsWith(R"({"session": 3)"));
}

TEST(HistoryFile, ErrorsNameTheLineOfTheFile) {
  const std::string event = R"({"process": 0, "type": "invoke", "f": "read"})";
  EXPECT_THAT(OperationsOf("\uFEFF\r\n{\"process\": 0,\r\n\r\n" + event),
              StartsWith(": line 2: byte 15"));
  EXPECT_THAT(OperationsOf(Concat("[", event, ",\n\n {}]")), StartsWith(": line 3, column 1"));
  EXPECT_EQ(OperationsOf(Concat("[\n", event, "\n", event, "]")),
            ": line 3: byte 1: expected ',' or ']'");
  EXPECT_THAT(OperationsOf(Concat("[", event)), HasSubstr("expected ',' or ']'"));
  EXPECT_THAT(OperationsOf("\r\r{:type :ok}"), StartsWith(": line 3, column 1"));
}

}  // namespace
}  // namespace tidemark::check
