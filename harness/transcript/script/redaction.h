// Redactions: patterns that replace certain fields in all expected lines of a transcript.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_REDACTION_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_REDACTION_H_

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/json/json.h"

namespace tidemark::transcript {

struct Redaction {
  // The keys from the top of the message to the field; "*" stands for any key, and for any item of
  // a list.
  std::vector<std::string> path;
  std::string pattern;  // "<any>", for example
};

// Parses a path such as "body.nodes.*.age_ms". Errors: InvalidArgument if a part of the path is
// empty, or if `pattern` is none.
absl::StatusOr<Redaction> ParseRedaction(std::string_view path, std::string_view pattern);

// Applies redactions to many messages. If several concern one field, the last one counts.
class Redactor {
 public:
  using Paths = std::set<std::vector<std::string>>;

  // `redactions` must outlive this object.
  explicit Redactor(const std::vector<Redaction>& redactions);

  // Puts the patterns into the fields that the message has. Adds the paths of these redactions to
  // `used`, which may be null.
  json::Json Apply(json::Json message, Paths* used = nullptr) const;

 private:
  // The paths form a tree, whose root is the first of `branches_`.
  struct Branch {
    std::map<std::string, size_t> next;
    const Redaction* redaction = nullptr;  // the last one whose path ends here
  };

  void Descend(json::Json* value, const std::vector<size_t>& branches, Paths* used) const;

  std::vector<Branch> branches_;
};

// The same for a single message.
json::Json Redacted(json::Json message, const std::vector<Redaction>& redactions);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_REDACTION_H_
