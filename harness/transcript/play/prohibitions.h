// The `never` directives of a transcript. Finds the messages that they forbid, and the directives
// that no message of the run could have matched.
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

  // Puts the `never` at this line of the script in force.
  void Add(size_t line);
  // Returns the line of the first directive that forbids the message, if there is one.
  std::optional<size_t> Check(const std::string& message);

  // To be called at the end, for each request that has no answer. The node could have sent a
  // forbidden answer, so its silence has been checked.
  void NoteSilence(const RequestName& request, std::string_view type);
  std::vector<Warning> Warnings() const;

 private:
  struct Prohibition {
    size_t line = 0;
    // Whether a message was about the same exchange, with the same sender and receiver.
    bool reached = false;
    // Why no such message could match, whatever its values were; empty if one could.
    std::string misfit = {};
  };

  // Places in `in_force_`, each under one of the values that a message must have to concern it.
  using Index = std::map<std::string, std::vector<size_t>>;

  void Note(const json::Json& message, Prohibition* prohibition) const;

  const Script& script_;
  const Captures& captures_;
  std::vector<Prohibition> in_force_;
  Index all_;
  Index doubtful_;  // those that no message so far could have matched
  std::vector<json::Json> missing_answers_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_PLAY_PROHIBITIONS_H_
