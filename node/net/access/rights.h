// The keys that a client may read and write.
#ifndef TIDEMARK_NODE_NET_ACCESS_RIGHTS_H_
#define TIDEMARK_NODE_NET_ACCESS_RIGHTS_H_

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "node/net/access/access.h"

namespace tidemark::net {

// The access that a client has to keys. Keys and prefixes are passed as canonical JSON. Rights
// objects are cheap to copy, and can be read from any thread.
class Rights {
 public:
  // Grants `access` to all keys.
  explicit Rights(Access access = Access::kNone)
      : max_access_(access), access_to_all_keys_(access) {}

  // Parses the access column of a tokens file: an access name, or a list such as
  // "write:shop/,read:flags/". Returns InvalidArgument if `text` is malformed or ambiguous.
  static absl::StatusOr<Rights> Parse(std::string_view text);

  // Returns the highest access level granted for any key.
  Access access() const { return max_access_; }
  bool is_restricted() const { return access_to_all_keys_ < max_access_; }

  // Returns whether `access` to `key` is granted. Access to a string key implies access to all keys
  // that start with it. An empty `key` means all keys.
  bool Allows(Access access, std::string_view key) const {
    return access <= access_to_all_keys_ || GrantsAllow(access, key);
  }
  // Returns whether the range [start, end) may be read. An empty bound is unlimited.
  bool AllowsRange(std::string_view start, std::string_view end) const;
  // Returns whether these rights allow reading every key that `other` may read.
  bool CanReadAllOf(const Rights& other) const;
  // Returns the sorted prefixes for which `access` is granted, omitting those nested within
  // another.
  std::vector<std::string> GrantedPrefixes(Access access) const;

 private:
  struct Grant {
    Access access = Access::kNone;
    std::string prefix;
    // Where the prefix's key range ends: the prefix with its last byte raised by one, as in "shop0"
    // for "shop/".
    std::string range_end;
  };

  bool GrantsAllow(Access access, std::string_view key) const;
  const std::vector<Grant>& grants() const;

  Access max_access_;
  Access access_to_all_keys_;
  std::shared_ptr<const std::vector<Grant>> grants_;  // sorted by prefix; may be null
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_ACCESS_RIGHTS_H_
