// Enforces a transcript's `never` directives, which forbid matching messages. Also finds directives
// that no message could have matched.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_PLAY_PROHIBITIONS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_PLAY_PROHIBITIONS_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/json.h"
#include "harness/transcript/script/pattern.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

class Prohibitions {
 public:
  // Both arguments must outlive this object.
  Prohibitions(const Script& script, const Captures& captures)
      : script_(script), captures_(captures) {}

  // Activates the `never` directive at this script line.
  void Activate(size_t line);
  // Returns the line of the first directive that forbids the message, if there is one.
  std::optional<size_t> FindViolatedLine(const std::string& message);
  // Call for each message between nodes that the transcript does not show. Such a message fails no
  // directive, but causes a warning if a directive forbids it.
  void OnHiddenMessage(std::string_view message);

  // Call at the end for each unanswered request. A `never` directive that forbids the request's
  // reply then counts as tested, since the node could have sent that reply.
  void OnRequestUnanswered(const RequestId& request, std::string_view type);
  std::vector<Warning> Warnings() const;

 private:
  struct Prohibition {
    size_t line = 0;
    // Whether some message had the sender, receiver and in_reply_to that the directive names.
    bool was_reached = false;
    // Why the `never` directive cannot match any real message, such as a misspelled field name.
    // Empty if no such mistake was found.
    std::string mistake = {};
    // The first message of OnHiddenMessage that the directive forbids.
    std::string hidden_match = {};
  };

  // Maps a field value to the indexes in `active_prohibitions_` of directives that require that
  // value.
  using IndexByValue = std::map<std::string, std::vector<size_t>>;

  // Returns the index in `active_prohibitions_` of the first directive that forbids the message, if
  // any.
  std::optional<size_t> FindFirstMatch(const json::Json& message) const;
  void UpdateReachability(const json::Json& message, Prohibition* prohibition) const;

  const Script& script_;
  const Captures& captures_;
  std::vector<Prohibition> active_prohibitions_;
  IndexByValue match_index_;
  IndexByValue unreached_index_;  // directives that no message so far could have matched
  std::vector<json::Json> missing_replies_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_PROHIBITIONS_H_
