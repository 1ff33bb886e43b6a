// HTTP/1.1: Tidemark's routes for keys, and etcd's JSON gateway.
#include <openssl/evp.h>

#include <deque>

#include "bench/compare/generator/dialect.h"
#include "bench/compare/generator/link.h"

namespace tidemark::generator {
namespace {

class Http : public Dialect {
 public:
  explicit Http(std::string& out) : out_(out) {}

  std::optional<Reply> Take(std::string_view& in) override {
    const size_t end = in.find("\r\n\r\n");
    if (end == std::string_view::npos) return std::nullopt;
    const std::string_view head = in.substr(0, end + 4);
    const int64_t length = Integer(After(head, "\nContent-Length: "));
    if (open_.empty() || length < 0) Fail("an unexpected reply: " + std::string(head));
    const size_t size = head.size() + static_cast<size_t>(length);
    if (in.size() < size) return std::nullopt;
    Reply reply = {
        .request = open_.front(), .ok = head.starts_with("HTTP/1.1 2"), .text = in.substr(0, size)};
    in.remove_prefix(size);
    open_.pop_front();
    if (reply.ok) Read(head, reply.text.substr(head.size()), reply);
    return reply;
  }

 protected:
  void Ask(Request& request, const std::string& target, std::string_view body) {
    out_.append(target).append(" HTTP/1.1\r\nHost: 127.0.0.1\r\n");
    if (!request.token.empty()) out_.append("Tidemark-Session: ").append(request.token) += "\r\n";
    if (!body.empty()) out_.append("Content-Length: " + std::to_string(body.size())) += "\r\n";
    out_.append("\r\n").append(body);
    open_.push_back(&request);
  }

 private:
  virtual void Read(std::string_view head, std::string_view body, Reply& reply) = 0;

  std::string& out_;
  std::deque<Request*> open_;
};

class Routes : public Http {
 public:
  using Http::Http;

  void Send(Request& request) override {
    const auto& [key, value] = request.pairs[0];
    if (request.verb == Verb::kRead) return Ask(request, "GET /v1/keys/" + key, "");
    std::string body;
    AppendValue(value, body);
    const std::string ttl = request.ttl_ms > 0 ? "?ttl_ms=" + std::to_string(request.ttl_ms) : "";
    Ask(request, "PUT /v1/keys/" + key + ttl, body);
  }

 private:
  void Read(std::string_view head, std::string_view body, Reply& reply) override {
    reply.value = ValueAtStart(body);
    if (reply.request->reading != Reading::kToken) return;
    reply.request->token = Before(After(head, "\nTidemark-Session: "), '\r');
    reply.ok = !reply.request->token.empty();
  }
};

// Applies EVP_EncodeBlock or EVP_DecodeBlock.
std::string Base64(int (*convert)(unsigned char*, const unsigned char*, int),
                   std::string_view text) {
  std::string result(2 * text.size() + 4, '\0');
  const int size =
      convert(reinterpret_cast<unsigned char*>(result.data()),
              reinterpret_cast<const unsigned char*>(text.data()), static_cast<int>(text.size()));
  result.resize(size < 0 ? 0 : static_cast<size_t>(size));
  return result;
}

class Gateway : public Http {
 public:
  using Http::Http;

  void Send(Request& request) override {
    const auto& [key, value] = request.pairs[0];
    const std::string start = R"({"key":")" + Base64(EVP_EncodeBlock, key);
    if (request.verb == Verb::kRead) {
      const bool local = request.reading == Reading::kLocal;
      return Ask(request, "POST /v3/kv/range",
                 start + (local ? R"(","serializable":true})" : "\"}"));
    }
    Ask(request, "POST /v3/kv/put",
        start + R"(","value":")" + Base64(EVP_EncodeBlock, value) + "\"}");
  }

 private:
  void Read(std::string_view /*head*/, std::string_view body, Reply& reply) override {
    value_ = Base64(EVP_DecodeBlock, Before(After(body, R"("value":")"), '"'));
    reply.value = Before(value_, '\0');  // the padding is decoded as zeros
  }

  std::string value_;
};

}  // namespace

std::unique_ptr<Dialect> TidemarkHttp(std::string& out) { return std::make_unique<Routes>(out); }
std::unique_ptr<Dialect> EtcdGateway(std::string& out) { return std::make_unique<Gateway>(out); }

}  // namespace tidemark::generator
