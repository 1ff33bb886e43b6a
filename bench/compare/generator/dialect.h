// What the load generator needs of a store's protocol.
#ifndef TIDEMARK_BENCH_COMPARE_GENERATOR_DIALECT_H_
#define TIDEMARK_BENCH_COMPARE_GENERATOR_DIALECT_H_

#include <charconv>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tidemark::generator {

enum class Verb { kRead, kWrite, kDelete, kIncrement, kSetTtl };

// What a read promises: the session's writes (by their token or their bare index), nothing, or all
// acknowledged writes. kRepeated gets the session's writes from etcd, by repeating a local read
// until it has the last write's revision.
enum class Reading { kToken, kIndex, kLocal, kLinearizable, kRepeated };

// A value that begins with a brace is a JSON object. It has this at its end, and nowhere else.
inline constexpr std::string_view kEndOfObject = "}]}";

struct Pair {
  std::string key;
  std::string value;  // of a write
};

// A client's one open request. It stays at its address.
struct Request {
  size_t client = 0;
  Verb verb = Verb::kRead;
  Reading reading = Reading::kLocal;
  std::vector<Pair> pairs;  // only kWrite and kSetTtl take several pairs, as one transaction
  uint64_t ttl_ms = 0;      // for kWrite and kSetTtl; zero means that the keys do not expire
  std::string token;        // with kToken: that of the last reply, kept by the dialect
  int64_t index = 0;        // that of the last write, likewise
};

// Its views hold until the next call of the dialect.
struct Reply {
  Request* request = nullptr;
  bool ok = false;
  std::string_view value;  // of a read
  std::string_view text;   // to show if it is not as expected
};

// The state of one connection. It appends what is to be sent to the string that it was made with.
class Dialect {
 public:
  virtual ~Dialect() = default;
  virtual void Send(Request& request) = 0;
  // Consumes `in` up to the end of the next reply, or as far as it can if there is none yet.
  virtual std::optional<Reply> Take(std::string_view& in) = 0;
};

std::unique_ptr<Dialect> TidemarkLines(std::string& out);
std::unique_ptr<Dialect> TidemarkHttp(std::string& out);
std::unique_ptr<Dialect> EtcdGrpc(std::string& out);
std::unique_ptr<Dialect> EtcdGateway(std::string& out);
std::unique_ptr<Dialect> RedisResp(std::string& out);
// A write succeeds only when the primary and one replica have synced it.
std::unique_ptr<Dialect> RedisWaitAof(std::string& out);

// The number at the start of `text`, or -1.
inline int64_t Integer(std::string_view text, int base = 10) {
  int64_t number = -1;
  std::from_chars(text.data(), text.data() + text.size(), number, base);
  return number;
}

// What follows the first `mark`, or nothing.
inline std::string_view After(std::string_view text, std::string_view mark) {
  const size_t at = text.find(mark);
  return at == std::string_view::npos ? std::string_view() : text.substr(at + mark.size());
}

inline std::string_view Before(std::string_view text, char end) {
  return text.substr(0, text.find(end));
}

// Appends the lowest 32 bits of `number` as eight hex digits.
inline void AppendHex(uint64_t number, std::string& to) {
  for (int shift = 28; shift >= 0; shift -= 4) to += "0123456789abcdef"[number >> shift & 15];
}

// Appends the value of a Pair as JSON.
inline void AppendValue(std::string_view value, std::string& out) {
  const std::string_view quote = value.starts_with('{') ? "" : "\"";
  out.append(quote).append(value).append(quote);
}

// Returns the value that AppendValue wrote at the start of `text`. Ignores any text after it.
inline std::string_view ValueAtStart(std::string_view text) {
  if (text.starts_with('"')) return Before(text.substr(1), '"');
  const size_t end = text.find(kEndOfObject);
  return text.substr(0, end == std::string_view::npos ? 0 : end + kEndOfObject.size());
}

}  // namespace tidemark::generator

#endif  // TIDEMARK_BENCH_COMPARE_GENERATOR_DIALECT_H_
