// Sorts operations by invocation time, as History requires. Among those invoked at the same time,
// instantaneous and indeterminate operations come first. Other ties keep the file order.
#ifndef TIDEMARK_HARNESS_CHECK_FORMATS_SORT_H_
#define TIDEMARK_HARNESS_CHECK_FORMATS_SORT_H_

#include <algorithm>
#include <tuple>

#include "harness/check/history.h"
#include "harness/check/operation.h"

namespace tidemark::check {

inline void SortByInvocation(History* history) {
  std::ranges::stable_sort(history->operations(), [](const Operation& a, const Operation& b) {
    const bool a_ends_later = !IsIndeterminate(a) && a.returned > a.invoked;
    const bool b_ends_later = !IsIndeterminate(b) && b.returned > b.invoked;
    return std::tie(a.invoked, a_ends_later) < std::tie(b.invoked, b_ends_later);
  });
}

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_FORMATS_SORT_H_
