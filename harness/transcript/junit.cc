#include "harness/transcript/junit.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <string_view>

#include "common/base/concat.h"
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

std::string Case(const Result& result) {
  const std::filesystem::path path = result.path;
  const std::string begin =
      Concat("  <testcase classname=\"", Escaped(path.parent_path().string()), "\" name=\"",
             Escaped(path.stem().string()), "\" time=\"", Seconds(result.ms), "\"");
  if (result.skipped) {
    return Concat(begin, ">\n    <skipped message=\"", Escaped(result.text),
                  "\"/>\n  </testcase>\n");
  }
  if (result.verdict == Verdict::kPassed) return begin + "/>\n";
  const std::string_view kind = result.verdict == Verdict::kMismatch ? "failure" : "error";
  const std::string headline = result.text.substr(0, result.text.find('\n'));
  return Concat(begin, ">\n    <", kind, " message=\"", Escaped(headline), "\">",
                Escaped(result.text), "</", kind, ">\n  </testcase>\n");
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
  for (const Result& result : results) xml += Case(result);
  return xml + "</testsuite>\n</testsuites>\n";
}

}  // namespace tidemark::transcript
