// The keys that a client may read and write.
#ifndef TIDEMARK_NODE_NET_CLIENTS_RIGHTS_H_
#define TIDEMARK_NODE_NET_CLIENTS_RIGHTS_H_

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "node/net/clients/access.h"

namespace tidemark::net {

// Keys and prefixes are canonical JSON texts. A copy is cheap, and any thread may use it.
class Rights {
 public:
  // For all keys.
  explicit Rights(Access access = Access::kNone) : access_(access), of_all_keys_(access) {}

  // Parses the access column of a tokens file: the name of an access, or a list such as
  // "write:shop/,read:flags/". Returns InvalidArgument for whatever could be meant in two ways.
  static absl::StatusOr<Rights> Parse(std::string_view text);

  // The highest that it has for any key.
  Access access() const { return access_; }
  bool is_restricted() const { return of_all_keys_ < access_; }

  // Whether it has `access` to `key`. If that is a string, it then has it to all keys that begin
  // with it. An empty text stands for all keys.
  bool Allows(Access access, std::string_view key) const {
    return access <= of_all_keys_ || GrantsAllow(access, key);
  }
  // Whether it may read from `start` to before `end`. An empty text is no bound.
  bool AllowsRange(std::string_view start, std::string_view end) const;
  // Whether it may read each key that `other` may read.
  bool ReadsAllOf(const Rights& other) const;
  // Returns the prefixes to which it has `access`, sorted, without those that lie within another.
  std::vector<std::string> Prefixes(Access access) const;

 private:
  struct Grant {
    Access access = Access::kNone;
    std::string prefix;
    std::string end;  // the prefix with its last byte raised by one, as in "shop0" for "shop/"
  };

  bool GrantsAllow(Access access, std::string_view key) const;
  const std::vector<Grant>& grants() const;

  Access access_;
  Access of_all_keys_;
  std::shared_ptr<const std::vector<Grant>> grants_;  // sorted by prefix; null if there is none
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_RIGHTS_H_
