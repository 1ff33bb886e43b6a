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

// Parses a path such as "body.nodes.*.age_ms". Returns InvalidArgument if a path component is
// empty, or if `pattern` is a $capture or not a valid pattern.
absl::StatusOr<Redaction> ParseRedaction(std::string_view path, std::string_view pattern);

// Replaces fields of messages by patterns. If several redactions match one field, the last one
// wins.
class Redactor {
 public:
  using Paths = std::set<std::vector<std::string>>;

  // `redactions` must outlive this object.
  explicit Redactor(const std::vector<Redaction>& redactions);

  // Returns `message` with each redacted field replaced by its pattern. Adds the paths that matched
  // to `matched_paths`, which may be null.
  json::Json Apply(json::Json message, Paths* matched_paths = nullptr) const;

 private:
  // A node in the trie of redaction paths. The root is `trie_[0]`.
  struct TrieNode {
    std::map<std::string, size_t> children;
    const Redaction* redaction = nullptr;  // the last redaction whose path ends here
  };

  void RedactRecursively(json::Json* value, const std::vector<size_t>& trie_nodes,
                         Paths* matched_paths) const;

  std::vector<TrieNode> trie_;
};

// Applies the redactions to a single message.
json::Json RedactMessage(json::Json message, const std::vector<Redaction>& redactions);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_REDACTION_H_
