// Combines one function per alternative of a variant, for std::visit. Do not add a catch-all
// (`auto`) function, so that the compiler reports each unhandled alternative.
#ifndef TIDEMARK_COMMON_BASE_OVERLOADED_H_
#define TIDEMARK_COMMON_BASE_OVERLOADED_H_

namespace tidemark {

template <typename... Functions>
struct Overloaded : Functions... {
  using Functions::operator()...;
};
template <typename... Functions>
Overloaded(Functions...) -> Overloaded<Functions...>;

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_OVERLOADED_H_
