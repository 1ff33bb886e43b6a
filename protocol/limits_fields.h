// The description (described.h) of a cluster's limits.
#ifndef TIDEMARK_PROTOCOL_LIMITS_FIELDS_H_
#define TIDEMARK_PROTOCOL_LIMITS_FIELDS_H_

#include "common/base/described.h"
#include "protocol/limits.h"

namespace tidemark {

constexpr Word WordOf(Limit limit) {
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
inline constexpr Cases<Limit> kLimits(WordOf);

template <typename Visitor>
void Describe(Visitor& visit, Given<Visitor, Limits> limits) {
  auto& [line, key, value, answer] = limits;
  visit.Count(NameOf(Limit::kLine), line, kLeastLimits.line, kMostLimits.line);
  visit.Count(NameOf(Limit::kKey), key, kLeastLimits.key, kMostLimits.key);
  visit.Count(NameOf(Limit::kValue), value, kLeastLimits.value, kMostLimits.value);
  visit.Count(NameOf(Limit::kAnswer), answer, kLeastLimits.answer, kMostLimits.answer);
}

}  // namespace tidemark

#endif  // TIDEMARK_PROTOCOL_LIMITS_FIELDS_H_
