// Most JSON libraries return 19.9 for 19.90, but a replay compares numbers as text. So a recording
// saves each number in a spelling that the node keeps.
#ifndef TIDEMARK_CLIENT_CLI_RECORD_NUMBER_SPELLINGS_H_
#define TIDEMARK_CLIENT_CLI_RECORD_NUMBER_SPELLINGS_H_

#include <map>
#include <set>
#include <string>
#include <utility>

#include "common/json/json.h"

namespace tidemark::cli {

class NumberSpellings {
 public:
  // Both take the bodies of a request and its reply. Add the whole session first, in its order.
  void Add(json::Json request, json::Json reply);
  void Respell(json::Json* request, json::Json* reply);

 private:
  struct Spellings {
    std::set<std::string> typed;
    std::string of_node;  // one that nobody had typed when the node took it as equal
    bool was_read = false;
  };

  // Calls `visit(number, amount, spellings)` for each number in that field of `body`.
  void ForEachNumber(const json::Json& request, json::Json* body, const char* field, auto visit);

  std::map<std::pair<std::string, long double>, Spellings> by_key_and_amount_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_RECORD_NUMBER_SPELLINGS_H_
