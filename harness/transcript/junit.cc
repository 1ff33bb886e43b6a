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

std::string FormatSeconds(double ms) {
  char text[40];
  std::snprintf(text, sizeof text, "%.3f", ms / 1000);
  return text;
}

std::string EscapeXml(std::string_view text) { return XmlText(WithoutColours(text)); }

size_t CountFailed(const std::vector<TestCaseResult>& results, bool count_errors) {
  return static_cast<size_t>(std::ranges::count_if(results, [=](const TestCaseResult& result) {
    return result.verdict != ReplayVerdict::kPassed &&
           (result.verdict == ReplayVerdict::kMismatch) != count_errors;
  }));
}

// Returns the XML attributes `classname` and `name` for each test case. Makes them unique, because
// CI systems merge test cases that have the same attributes.
std::vector<std::string> UniqueCaseAttributes(const std::vector<TestCaseResult>& results) {
  const auto format_attributes = [](const std::filesystem::path& path, const std::string& name) {
    return Concat("classname=\"", EscapeXml(path.parent_path().string()), "\" name=\"",
                  EscapeXml(name));
  };
  // Finds transcripts whose test names would collide, such as a.json and a.jsonl in one folder.
  // These transcripts keep their file extension in their test name.
  std::map<std::string, std::set<std::string>> paths_by_name;
  for (const TestCaseResult& result : results) {
    paths_by_name[format_attributes(result.path, std::filesystem::path(result.path).stem())].insert(
        result.path);
  }
  std::vector<std::string> names;
  std::set<std::string> used_names;
  std::map<std::string, int> repeat_counts;
  for (const TestCaseResult& result : results) {
    const std::filesystem::path path = result.path;
    std::string base_name = format_attributes(path, path.stem());
    if (paths_by_name[base_name].size() > 1) base_name = format_attributes(path, path.filename());
    std::string name = base_name;
    while (!used_names.insert(name).second) {
      name = Concat(base_name, " (", ++repeat_counts[base_name] + 1, ")");
    }
    names.push_back(name + "\"");
  }
  return names;
}

std::string FormatTestCase(const TestCaseResult& result, const std::string& attributes) {
  const std::string start_tag =
      Concat("  <testcase ", attributes, " time=\"", FormatSeconds(result.elapsed_ms), "\"");
  if (result.is_skipped) {
    return Concat(start_tag, ">\n    <skipped message=\"", EscapeXml(result.report_text),
                  "\"/>\n  </testcase>\n");
  }
  if (result.verdict == ReplayVerdict::kPassed && result.warning_count > 0) {
    return Concat(start_tag, ">\n    <system-out>", EscapeXml(result.report_text),
                  "</system-out>\n  </testcase>\n");
  }
  if (result.verdict == ReplayVerdict::kPassed) return start_tag + "/>\n";
  const std::string_view tag_name =
      result.verdict == ReplayVerdict::kMismatch ? "failure" : "error";
  const std::string headline = result.report_text.substr(0, result.report_text.find('\n'));
  return Concat(start_tag, ">\n    <", tag_name, " message=\"", EscapeXml(headline), "\">",
                EscapeXml(result.report_text), "</", tag_name, ">\n  </testcase>\n");
}

bool IsJunitStream(const std::string& path) {
  std::error_code error;
  return DescriptorNamed(path, STDOUT_FILENO) || std::filesystem::is_other(path, error);
}

absl::Status WriteJunitError(const std::string& path, std::string_view suite,
                             std::string_view reason) {
  return WriteFileAtomically(
      path, JunitXml({{"start", ReplayVerdict::kCannotRun, std::string(reason)}}, suite));
}

}  // namespace

std::string JunitXml(const std::vector<TestCaseResult>& results, std::string_view suite) {
  const auto skipped_count = std::ranges::count_if(results, &TestCaseResult::is_skipped);
  double total_ms = 0;
  for (const TestCaseResult& result : results) total_ms += result.elapsed_ms;
  std::string xml = Concat(
      "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites>\n<testsuite name=\"", suite,
      "\" tests=\"", results.size(), "\" failures=\"", CountFailed(results, false), "\" errors=\"",
      CountFailed(results, true), skipped_count == 0 ? "" : Concat("\" skipped=\"", skipped_count),
      "\" time=\"", FormatSeconds(total_ms), "\">\n");
  const std::vector<std::string> names = UniqueCaseAttributes(results);
  for (size_t i = 0; i < results.size(); ++i) xml += FormatTestCase(results[i], names[i]);
  return xml + "</testsuite>\n</testsuites>\n";
}

absl::Status WritePlaceholderJunit(const std::string& path, std::string_view suite) {
  if (path.empty()) return absl::OkStatus();
  if (!IsJunitStream(path)) {
    std::error_code error;  // writing the file reports a folder that cannot be made
    std::filesystem::create_directories(std::filesystem::path(path).parent_path(), error);
    return WriteJunitError(path, suite, "The tests did not finish.");
  }
  // Check the permission without opening the file: opening and closing a named pipe would send its
  // reader an end-of-file.
  if (!DescriptorNamed(path, STDOUT_FILENO) && access(path.c_str(), W_OK) == 0) {
    return absl::OkStatus();
  }
  return AtomicFile(path, 0644).status();
}

void ReplaceOldJunit(const std::string& path, std::string_view suite, std::string_view reason) {
  if (IsJunitStream(path)) return;
  const absl::StatusOr<std::string> old_report = ReadWholeFile(path);
  if (old_report.ok() && old_report->starts_with('<') && old_report->contains("<testsuite")) {
    WriteJunitError(path, suite, reason).IgnoreError();  // the command fails anyway
  }
}

}  // namespace tidemark::transcript
