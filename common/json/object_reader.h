// Reads the members of a JSON object one by one and remembers the first error. Members that were
// never asked for are errors too.
#ifndef TIDEMARK_COMMON_JSON_OBJECT_READER_H_
#define TIDEMARK_COMMON_JSON_OBJECT_READER_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "common/json/json.h"

namespace tidemark::json {

class ObjectReader {
 public:
  explicit ObjectReader(const Json& object) : object_(object) {}

  const Json& object() const { return object_; }
  const Json* Peek(std::string_view key) const { return object_.Find(key); }
  bool Has(std::string_view key) const { return Peek(key) != nullptr; }

  // Each of these returns the member's value. If it is missing or malformed, that is remembered as
  // an error, and the result is meaningless.
  std::string String(std::string_view key);
  int64_t Integer(std::string_view key, int64_t min, int64_t max);
  int64_t Natural(std::string_view key);  // reads an integer from 0 to 2^40
  bool Bool(std::string_view key);
  std::vector<std::string> Strings(std::string_view key);
  std::vector<int64_t> Integers(std::string_view key);
  std::vector<std::vector<std::string>> Groups(std::string_view key);
  const Json& Object(std::string_view key);
  void Anything(std::string_view key) {
    if (Take(key) == nullptr) Wrong(key, "a value", nullptr);
  }

  // Consumes the member and returns true if its value is `true`. Any other value stays unread.
  bool IsTrue(std::string_view key) {
    return Has(key) && *object_.Find(key) == Json::Bool(true) && Bool(key);
  }

  // Remembers that the member must be `expected` but is `actual` (null: missing), unless there is
  // an error already.
  void Wrong(std::string_view key, std::string_view expected, const Json* actual);
  // The first error so far.
  const absl::Status& status() const { return status_; }
  // Returns the first error. If there was none, reports a member that was never read as unknown.
  absl::Status Finish();

 protected:
  // Marks the member as read, and returns its value or null.
  const Json* Take(std::string_view key);
  void Fail(const absl::Status& error) { status_.Update(error); }

 private:
  const Json& object_;
  std::vector<const Json*> taken_;
  absl::Status status_;
};

}  // namespace tidemark::json

#endif  // TIDEMARK_COMMON_JSON_OBJECT_READER_H_
