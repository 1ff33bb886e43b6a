// Replaces node names in new expected lines by role variables such as $L, so that an updated
// transcript passes whichever node wins the election.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_ROLES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_ROLES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "common/json/json.h"
#include "harness/transcript/match/comparer.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

class RoleSubstituter {
 public:
  // `script` must outlive this object. `captures` holds the capture values of the run being
  // recorded.
  RoleSubstituter(const Script& script, const CapturesByLine& captures);

  // Returns `expected`, the new line for the message `actual`, with node names replaced by the role
  // captures in effect at `line`. Any other string that contains a node name becomes "<any>".
  // Strings that a client has sent are normally kept.
  json::Json Apply(json::Json expected, const std::string& actual, size_t line) const;

 private:
  struct RoleBindings {
    Captures node_by_role;
    // Each node has its latest role capture, such as "$L".
    std::map<std::string, std::string> role_by_node;
    std::string request_dest;  // the `dest` of the request: a role or a name
  };

  std::string FindRequestDest(const std::string& reply, size_t line) const;
  json::Json SubstituteInJson(json::Json value, std::string_view field,
                              const RoleBindings& bindings) const;
  std::string SubstituteInString(const std::string& text, std::string_view field,
                                 const RoleBindings& bindings) const;

  const Script& script_;
  // Keyed by the line of each `roles` directive.
  std::map<size_t, RoleBindings> bindings_by_line_;
  // The `dest` of each request, by its client and msg_id, and then by its line.
  std::map<std::pair<std::string, std::optional<int64_t>>, std::map<size_t, std::string>>
      request_dests_;
  std::set<std::string> client_strings_;  // the strings that clients have sent, and may get back
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_ROLES_H_
