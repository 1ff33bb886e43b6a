#include "harness/transcript/recording.h"

#include <algorithm>

#include "common/base/concat.h"

namespace tidemark::transcript {
namespace {

constexpr int64_t kApartUs = 20;

}  // namespace

void Recording::Directive(Time now, std::string_view line) {
  const int64_t ms = Moment(now) / 1000;
  if (ms > stated_ms_) ConcatTo(&text_, R"({"advance_ms": )", ms - stated_ms_, "}\n");
  stated_ms_ = ms;
  ConcatTo(&text_, line, "\n");
}

void Recording::Message(Time now, std::string_view line) { Print(line, Concat(Moment(now))); }

void Recording::Sent(uint64_t number, Time now) { sent_us_[number] = Moment(now); }

void Recording::Arrived(uint64_t number, const cluster::Network::Delivery& delivery, Time now) {
  Print(delivery.line, Concat("[", sent_us_[number], ", ", Moment(now), "]"));
  sent_us_.erase(number);
}

void Recording::Lost(uint64_t number, const cluster::Network::Delivery& delivery, Time /*now*/) {
  Print(delivery.line, Concat("[", sent_us_[number], ", null]"));
  sent_us_.erase(number);
}

int64_t Recording::Moment(Time now) {
  last_us_ = std::max(now.us, last_us_ + kApartUs);
  return last_us_;
}

void Recording::Print(std::string_view line, std::string_view us) {
  const size_t brace = line.rfind('}');
  if (brace == line.npos) return;  // not a JSON message
  ConcatTo(&text_, line.substr(0, brace), R"(, "us": )", us, "}\n");
}

}  // namespace tidemark::transcript
