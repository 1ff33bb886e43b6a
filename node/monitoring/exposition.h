// Prometheus' text format for metrics.
#ifndef TIDEMARK_NODE_MONITORING_EXPOSITION_H_
#define TIDEMARK_NODE_MONITORING_EXPOSITION_H_

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/time.h"

namespace tidemark::monitoring {

class Exposition {
 public:
  // kTerse omits the HELP and TYPE lines, and samples whose value is zero.
  enum class Form : uint8_t { kFull, kTerse };
  using Label = std::pair<std::string_view, std::string_view>;
  using Labels = std::initializer_list<Label>;

  explicit Exposition(Form form) : form_(form) {}
  Form form() const { return form_; }

  // Begins a metric; the following AddSample() calls are its samples. It is a counter if its name
  // ends with _total, and otherwise a gauge. `name` must stay valid until the next metric begins.
  Exposition& BeginMetric(std::string_view name, std::string_view help);
  void AddSample(uint64_t value, Labels labels = {});
  void AddSample(Duration value, Labels labels = {});  // written in seconds
  // Writes a histogram. counts[i] is the non-cumulative count of the bucket that ends at
  // bounds_us[i]; the extra last count is for +Inf. Consecutive calls with the same name and
  // different `label` values form one metric.
  void AddHistogram(std::string_view name, std::string_view help,
                    std::span<const int64_t> bounds_us, std::span<const uint64_t> counts,
                    Duration sum, std::optional<Label> label = std::nullopt);

  std::string TakeText() { return std::move(text_); }

 private:
  void WriteHeader(std::string_view name, std::string_view help, std::string_view type);
  void WriteSample(std::string_view suffix, std::span<const Label> labels, std::string_view value);

  const Form form_;
  std::string_view metric_name_;
  std::string text_;
};

}  // namespace tidemark::monitoring

#endif  // TIDEMARK_NODE_MONITORING_EXPOSITION_H_
