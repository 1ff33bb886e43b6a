// Lists the values of an enumeration, so that a test notices when there is a new one.
#ifndef TIDEMARK_NODE_WIRE_TESTING_ENUMERATORS_H_
#define TIDEMARK_NODE_WIRE_TESTING_ENUMERATORS_H_

#include <string_view>
#include <utility>
#include <vector>

namespace tidemark::wire {

// The compiler writes a value without a name as a cast: "kValue = (tidemark::Limit)9".
template <auto kValue>
constexpr bool HasName() {
  return !std::string_view(__PRETTY_FUNCTION__).contains("kValue = (");
}

template <typename Enum, int... kNumber>
std::vector<Enum> NamedEnumerators(std::integer_sequence<int, kNumber...> /*numbers*/) {
  std::vector<Enum> enumerators;
  ((HasName<static_cast<Enum>(kNumber)>() ? enumerators.push_back(static_cast<Enum>(kNumber))
                                          : void()),
   ...);
  return enumerators;
}

// Returns all values of `Enum` from 0 to 99.
template <typename Enum>
std::vector<Enum> Enumerators() {
  return NamedEnumerators<Enum>(std::make_integer_sequence<int, 100>());
}

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_TESTING_ENUMERATORS_H_
