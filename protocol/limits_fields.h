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
  auto& [line, key, value, answer] = limits;
  visit.Count(NameOf(Limit::kLine), line, kMinLimits.line, kMaxLimits.line);
  visit.Count(NameOf(Limit::kKey), key, kMinLimits.key, kMaxLimits.key);
  visit.Count(NameOf(Limit::kValue), value, kMinLimits.value, kMaxLimits.value);
  visit.Count(NameOf(Limit::kAnswer), answer, kMinLimits.answer, kMaxLimits.answer);
}

}  // namespace tidemark

#endif  // TIDEMARK_PROTOCOL_LIMITS_FIELDS_H_
