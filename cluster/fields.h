// Reads the members of a JSON object one by one and remembers the first error. Members that were
// never asked for are errors too.
#ifndef TIDEMARK_CLUSTER_FIELDS_H_
#define TIDEMARK_CLUSTER_FIELDS_H_

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "common/json/json.h"

namespace tidemark::cluster {

class Fields {
 public:
  explicit Fields(const json::Json& object) : object_(object) {}

  const json::Json& object() const { return object_; }
  bool Has(std::string_view key) const { return object_.Find(key) != nullptr; }

  // Each of these returns the member's value. If it is missing or malformed, that is remembered as
  // an error, and the result is meaningless.
  std::string String(std::string_view key);
  int64_t Natural(std::string_view key);  // reads an integer from 0 to 2^40
  bool Bool(std::string_view key);
  std::vector<std::string> Strings(std::string_view key);
  std::vector<int64_t> Integers(std::string_view key);
  std::vector<std::vector<std::string>> Groups(std::string_view key);
  const json::Json& Object(std::string_view key);
  void Anything(std::string_view key) { Take(key, "a value"); }

  // Consumes the member and returns true if its value is `true`. Any other value stays unread.
  bool IsTrue(std::string_view key) {
    return Has(key) && *object_.Find(key) == json::Json::Bool(true) && Bool(key);
  }

  // The first error so far.
  const absl::Status& status() const { return status_; }
  // Returns the first error. If there was none, reports a member that was never read as unknown.
  absl::Status Finish();

 private:
  const json::Json* Take(std::string_view key, std::string_view expected);
  void Wrong(std::string_view key, std::string_view expected, const json::Json* actual);
  bool TakeStrings(const json::Json& array, std::vector<std::string>* out);

  const json::Json& object_;
  std::set<std::string, std::less<>> taken_;
  absl::Status status_;
};

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_FIELDS_H_
