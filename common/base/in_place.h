// Lets a container or variant construct an aggregate in place, without a move. Moving a struct
// costs about thirty instructions for each short string in it.
#ifndef TIDEMARK_COMMON_BASE_IN_PLACE_H_
#define TIDEMARK_COMMON_BASE_IN_PLACE_H_

#include <type_traits>
#include <utility>

namespace tidemark {

// Converts implicitly to the result of `make`. Example:
// replies.emplace_back(InPlace([&] { return Reply{…}; }));
template <typename Make>
class InPlace {
 public:
  explicit InPlace(Make make) : make_(make) {}

  operator std::invoke_result_t<Make>() const { return make_(); }

 private:
  Make make_;
};

// Returns a variant that holds what `make` returns.
template <typename Variant, typename Make>
Variant MakeVariant(const Make& make) {
  return Variant(std::in_place_type<std::invoke_result_t<Make>>, InPlace(make));
}

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_IN_PLACE_H_
