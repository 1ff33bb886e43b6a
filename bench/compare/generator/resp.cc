// GET and SET of Redis.
#include <deque>

#include "bench/compare/generator/dialect.h"
#include "bench/compare/generator/link.h"

namespace tidemark::generator {
namespace {

class Resp : public Dialect {
 public:
  explicit Resp(std::string& out) : out_(out) {}

  void Send(Request& request) override {
    const bool write = request.verb == Verb::kWrite;
    const bool expires = write && request.ttl_ms > 0;
    out_ += expires ? "*5\r\n" : write ? "*3\r\n" : "*2\r\n";
    out_ += write ? "$3\r\nSET\r\n" : "$3\r\nGET\r\n";
    PutString(request.pairs[0].key);
    if (write) PutString(request.pairs[0].value);
    if (expires) {
      PutString("PX");
      PutString(std::to_string(request.ttl_ms));
    }
    open_.push_back(&request);
  }

  std::optional<Reply> Take(std::string_view& in) override {
    const size_t end = in.find("\r\n");
    if (end == std::string_view::npos) return std::nullopt;
    if (open_.empty()) Fail("a reply to no request");
    Reply reply = {.request = open_.front()};
    size_t size = end + 2;
    if (const int64_t length = in[0] == '$' ? Integer(in.substr(1)) : -1; length >= 0) {
      reply.value = in.substr(size, static_cast<size_t>(length));
      size += static_cast<size_t>(length) + 2;
    }
    if (in.size() < size) return std::nullopt;
    reply.text = in.substr(0, size);
    reply.ok = reply.request->verb == Verb::kWrite ? reply.text == "+OK\r\n" : in[0] == '$';
    in.remove_prefix(size);
    open_.pop_front();
    return reply;
  }

 private:
  void PutString(const std::string& text) {
    out_.append("$").append(std::to_string(text.size())).append("\r\n").append(text) += "\r\n";
  }

  std::string& out_;
  std::deque<Request*> open_;
};

}  // namespace

std::unique_ptr<Dialect> RedisResp(std::string& out) { return std::make_unique<Resp>(out); }

}  // namespace tidemark::generator
