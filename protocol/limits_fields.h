// The Describe function (described.h) that serializes a cluster's limits.
#ifndef TIDEMARK_PROTOCOL_LIMITS_FIELDS_H_
#define TIDEMARK_PROTOCOL_LIMITS_FIELDS_H_

#include "common/base/described.h"
#include "protocol/limits.h"

namespace tidemark {

constexpr CaseLabel LabelOf(Limit limit) {
  switch (limit) {
    case Limit::kLine:
      return {1, NameOf(limit)};
    case Limit::kKey:
      return {2, NameOf(limit)};
    case Limit::kValue:
      return {3, NameOf(limit)};
    case Limit::kAnswer:
      return {4, NameOf(limit)};
  }
  return {};
}
inline constexpr Cases<Limit> kLimits(LabelOf);

template <typename Visitor>
void Describe(Visitor& visit, FieldRef<Visitor, Limits> limits) {
  auto& [line_bytes, key_bytes, value_bytes, answer_bytes] = limits;
  visit.Count(NameOf(Limit::kLine), line_bytes, kMinLimits.line_bytes, kMaxLimits.line_bytes);
  visit.Count(NameOf(Limit::kKey), key_bytes, kMinLimits.key_bytes, kMaxLimits.key_bytes);
  visit.Count(NameOf(Limit::kValue), value_bytes, kMinLimits.value_bytes, kMaxLimits.value_bytes);
  visit.Count(NameOf(Limit::kAnswer), answer_bytes, kMinLimits.answer_bytes,
              kMaxLimits.answer_bytes);
}

}  // namespace tidemark

#endif  // TIDEMARK_PROTOCOL_LIMITS_FIELDS_H_
