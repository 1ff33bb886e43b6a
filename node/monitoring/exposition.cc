#include "node/monitoring/exposition.h"

#include <charconv>
#include <cstddef>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark::monitoring {
namespace {

std::string SecondsText(Duration duration) {
  char text[32];
  const double seconds = static_cast<double>(duration.us) / 1e6;
  return {text, std::to_chars(text, text + sizeof text, seconds, std::chars_format::fixed).ptr};
}

}  // namespace

Exposition& Exposition::BeginMetric(std::string_view name, std::string_view help) {
  WriteHeader(name, help, name.ends_with("_total") ? "counter" : "gauge");
  return *this;
}

void Exposition::AddSample(uint64_t value, Labels labels) {
  WriteSample("", labels, Concat(value));
}

void Exposition::AddSample(Duration value, Labels labels) {
  WriteSample("", labels, SecondsText(value));
}

void Exposition::AddHistogram(std::string_view name, std::string_view help,
                              std::span<const int64_t> bounds_us, std::span<const uint64_t> counts,
                              Duration sum, std::optional<Label> label) {
  TM_ASSERT(counts.size() == bounds_us.size() + 1);
  if (name != metric_name_) WriteHeader(name, help, "histogram");
  std::vector<Label> labels;
  if (label) labels.push_back(*label);
  uint64_t cumulative = 0;
  for (size_t i = 0; i < counts.size(); ++i) {
    cumulative += counts[i];
    const std::string bound = i < bounds_us.size() ? SecondsText({bounds_us[i]}) : "+Inf";
    labels.emplace_back("le", bound);
    WriteSample("_bucket", labels, Concat(cumulative));
    labels.pop_back();
  }
  WriteSample("_sum", labels, SecondsText(sum));
  WriteSample("_count", labels, Concat(cumulative));
}

void Exposition::WriteHeader(std::string_view name, std::string_view help, std::string_view type) {
  metric_name_ = name;
  if (form_ == Form::kTerse) return;
  ConcatTo(&text_, "# HELP ", name, " ", help, "\n# TYPE ", name, " ", type, "\n");
}

void Exposition::WriteSample(std::string_view suffix, std::span<const Label> labels,
                             std::string_view value) {
  if (form_ == Form::kTerse && value == "0") return;
  ConcatTo(&text_, metric_name_, suffix);
  std::string_view separator = "{";
  for (const auto& [name, text] : labels) {
    ConcatTo(&text_, std::exchange(separator, ","), name, "=\"");
    for (const char c : OneLine(text)) {
      if (c == '"' || c == '\\') text_ += '\\';
      text_ += c;
    }
    text_ += '"';
  }
  ConcatTo(&text_, labels.empty() ? " " : "} ", value, "\n");
}

}  // namespace tidemark::monitoring
