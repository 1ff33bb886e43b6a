// GET, SET and WAITAOF of Redis.
#include <algorithm>
#include <deque>
#include <utility>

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

// Has one open request at a time.
class WaitAof : public Dialect {
 public:
  explicit WaitAof(std::string& out) : out_(out), resp_(out) {}

  void Send(Request& request) override { resp_.Send(request); }

  std::optional<Reply> Take(std::string_view& in) override {
    if (syncing_ != nullptr) return TakeCounts(in);
    std::optional<Reply> reply = resp_.Take(in);
    if (!reply || !reply->ok || reply->request->verb != Verb::kWrite) return reply;
    // A WAITAOF that is sent together with its SET can wait for a replica's periodic report.
    out_ += "*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n$1\r\n1\r\n$5\r\n10000\r\n";
    syncing_ = reply->request;
    return std::nullopt;
  }

 private:
  // The reply counts the primaries and the replicas that have synced, even after a timeout.
  std::optional<Reply> TakeCounts(std::string_view& in) {
    const int lines = in.starts_with('*') ? 3 : 1;
    if (std::ranges::count(in, '\n') < lines) return std::nullopt;
    const std::string_view text = std::exchange(in, {});
    return Reply{.request = std::exchange(syncing_, nullptr),
                 .ok = Integer(After(text, "*2\r\n:1\r\n:")) >= 1,
                 .text = text};
  }

  std::string& out_;
  Resp resp_;
  Request* syncing_ = nullptr;
};

}  // namespace

std::unique_ptr<Dialect> RedisResp(std::string& out) { return std::make_unique<Resp>(out); }
std::unique_ptr<Dialect> RedisWaitAof(std::string& out) { return std::make_unique<WaitAof>(out); }

}  // namespace tidemark::generator
