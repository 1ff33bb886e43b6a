#include "harness/transcript/junit.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <map>
#include <set>
#include <string_view>
#include <system_error>

#include "common/base/concat.h"
#include "common/text/atomic_file.h"
#include "common/text/streams.h"
#include "common/text/whole_file.h"
#include "common/text/xml_text.h"
#include "harness/transcript/match/difference_text.h"

namespace tidemark::transcript {
namespace {

std::string Seconds(double ms) {
  char text[40];
  std::snprintf(text, sizeof text, "%.3f", ms / 1000);
  return text;
}

std::string Escaped(std::string_view text) { return XmlText(WithoutColours(text)); }

size_t Count(const std::vector<Result>& results, bool errors) {
  return static_cast<size_t>(std::count_if(results.begin(), results.end(), [=](const Result& one) {
    return one.verdict != Verdict::kPassed && (one.verdict == Verdict::kMismatch) != errors;
  }));
}

// Returns the XML attributes `classname` and `name` for each test case. Makes them unique, because
// CI systems merge test cases that have the same attributes.
std::vector<std::string> CaseNames(const std::vector<Result>& results) {
  const auto attributes = [](const std::filesystem::path& path, const std::string& name) {
    return Concat("classname=\"", Escaped(path.parent_path().string()), "\" name=\"",
                  Escaped(name));
  };
  // Finds transcripts whose test names would collide, such as a.json and a.jsonl in one folder.
  // These transcripts keep their file extension in their test name.
  std::map<std::string, std::set<std::string>> paths;
  for (const Result& result : results)
    paths[attributes(result.path, std::filesystem::path(result.path).stem())].insert(result.path);
  std::vector<std::string> names;
  std::set<std::string> taken;
  std::map<std::string, int> repeats;
  for (const Result& result : results) {
    const std::filesystem::path path = result.path;
    std::string plain = attributes(path, path.stem());
    if (paths[plain].size() > 1) plain = attributes(path, path.filename());
    std::string name = plain;
    while (!taken.insert(name).second) name = Concat(plain, " (", ++repeats[plain] + 1, ")");
    names.push_back(name + "\"");
  }
  return names;
}

std::string Case(const Result& result, const std::string& name) {
  const std::string begin = Concat("  <testcase ", name, " time=\"", Seconds(result.ms), "\"");
  if (result.skipped) {
    return Concat(begin, ">\n    <skipped message=\"", Escaped(result.text),
                  "\"/>\n  </testcase>\n");
  }
  if (result.verdict == Verdict::kPassed && result.warnings > 0) {
    return Concat(begin, ">\n    <system-out>", Escaped(result.text),
                  "</system-out>\n  </testcase>\n");
  }
  if (result.verdict == Verdict::kPassed) return begin + "/>\n";
  const std::string_view kind = result.verdict == Verdict::kMismatch ? "failure" : "error";
  const std::string headline = result.text.substr(0, result.text.find('\n'));
  return Concat(begin, ">\n    <", kind, " message=\"", Escaped(headline), "\">",
                Escaped(result.text), "</", kind, ">\n  </testcase>\n");
}

bool IsJunitStream(const std::string& path) {
  std::error_code error;
  return DescriptorNamed(path, STDOUT_FILENO) || std::filesystem::is_other(path, error);
}

absl::Status WriteJunitError(const std::string& path, std::string_view suite,
                             std::string_view why) {
  return WriteFileAtomically(path,
                             JunitXml({{"start", Verdict::kCannotRun, std::string(why)}}, suite));
}

}  // namespace

std::string JunitXml(const std::vector<Result>& results, std::string_view suite) {
  const auto skipped = std::ranges::count_if(results, &Result::skipped);
  double ms = 0;
  for (const Result& result : results) ms += result.ms;
  std::string xml =
      Concat("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites>\n<testsuite name=\"", suite,
             "\" tests=\"", results.size(), "\" failures=\"", Count(results, false), "\" errors=\"",
             Count(results, true), skipped == 0 ? "" : Concat("\" skipped=\"", skipped),
             "\" time=\"", Seconds(ms), "\">\n");
  const std::vector<std::string> names = CaseNames(results);
  for (size_t i = 0; i < results.size(); ++i) xml += Case(results[i], names[i]);
  return xml + "</testsuite>\n</testsuites>\n";
}

absl::Status BeginJunit(const std::string& path, std::string_view suite) {
  if (path.empty()) return absl::OkStatus();
  if (!IsJunitStream(path)) {
    std::error_code error;  // writing the file reports a folder that cannot be made
    std::filesystem::create_directories(std::filesystem::path(path).parent_path(), error);
    return WriteJunitError(path, suite, "The tests did not finish.");
  }
  // Check the permission without opening the file: opening and closing a named pipe would send its
  // reader an end-of-file.
  if (!DescriptorNamed(path, STDOUT_FILENO) && access(path.c_str(), W_OK) == 0)
    return absl::OkStatus();
  return AtomicFile(path, 0644).status();
}

void ReplaceOldJunit(const std::string& path, std::string_view suite, std::string_view why) {
  if (IsJunitStream(path)) return;
  const absl::StatusOr<std::string> old = ReadWholeFile(path);
  if (old.ok() && old->starts_with('<') && old->find("<testsuite") != std::string::npos)
    WriteJunitError(path, suite, why).IgnoreError();  // the command fails anyway
}

}  // namespace tidemark::transcript
