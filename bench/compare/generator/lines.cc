// Tidemark's lines of JSON. Replies have a fixed layout, so fields are searched for: a parser would
// take the servers' CPU.
#include <unordered_map>
#include <utility>

#include "bench/compare/generator/dialect.h"
#include "bench/compare/generator/link.h"

namespace tidemark::generator {
namespace {

bool SendsIndex(const Request& request) {
  return request.reading == Reading::kToken || request.reading == Reading::kIndex;
}

std::string_view TypeOf(const Request& request) {
  switch (request.verb) {
    case Verb::kRead:
      return request.reading == Reading::kLinearizable ? "read" : "ryw_read";
    case Verb::kWrite:
      return request.pairs.size() > 1 ? "txn" : "write";
    case Verb::kDelete:
      return "delete";
    case Verb::kIncrement:
    case Verb::kSetTtl:
      return "txn";
  }
  Fail("no such verb");
}

class Lines : public Dialect {
 public:
  explicit Lines(std::string& out) : out_(out) {}

  void Send(Request& request) override {
    open_[request.client] = &request;
    const std::string_view type = TypeOf(request);
    out_.append(R"({"body":{"type":")").append(type);
    out_.append(R"(","msg_id":)").append(std::to_string(request.client));
    if (request.verb == Verb::kIncrement) {
      out_.append(R"(,"txn":[["add",")").append(request.pairs[0].key).append(R"(",1]])");
    } else if (type == "txn") {
      out_ += R"(,"txn":[)";
      for (const auto& [key, value] : request.pairs) {
        if (request.verb == Verb::kWrite) {
          out_.append(R"(["w",")").append(key).append(R"(",)");
          AppendValue(value, out_);
          out_ += "],";
        }
        if (request.ttl_ms == 0) continue;
        out_.append(R"(["set_ttl",")").append(key).append(R"(",)");
        out_.append(std::to_string(request.ttl_ms)) += "],";
      }
      out_.back() = ']';
    } else {
      out_.append(R"(,"key":")").append(request.pairs[0].key) += '"';
    }
    if (type == "write") AppendValue(request.pairs[0].value, out_.append(R"(,"value":)"));
    if (type == "write" && request.ttl_ms > 0)
      out_.append(R"(,"ttl_ms":)").append(std::to_string(request.ttl_ms));
    const bool session = request.reading == Reading::kToken;
    if (type == "ryw_read") {
      out_.append(R"(,"last_write_index":)")
          .append(std::to_string(SendsIndex(request) ? request.index : 0));
    }
    if (session) {
      out_.append(R"(,"session":)");
      out_.append(request.token.empty() ? std::string_view("{}") : request.token);
    }
    out_ += "}}\n";
  }

  std::optional<Reply> Take(std::string_view& in) override {
    const size_t end = in.find('\n', std::exchange(searched_, 0));
    if (end == std::string_view::npos) {
      searched_ = in.size();
      return std::nullopt;
    }
    const std::string_view line = in.substr(0, end);
    in.remove_prefix(end + 1);
    const auto found = open_.find(static_cast<size_t>(Integer(After(line, "\"in_reply_to\": "))));
    if (found == open_.end() || !found->second) {
      Fail("a reply to no request: " + std::string(line.substr(0, 300)));
    }
    Request& request = *std::exchange(found->second, nullptr);
    Reply reply = {.request = &request, .text = line};
    const std::string_view type = Before(After(line, "\"type\": \""), '"');
    reply.ok = type.ends_with("_ok") && type.substr(0, type.size() - 3) == TypeOf(request);
    if (!reply.ok) {
      // A missing key is no failure: a read has the wrong value, and a delete was repeated.
      reply.ok = request.verb != Verb::kWrite && Integer(After(line, "\"code\": ")) == 20;
      return reply;
    }
    std::string_view rest = line;
    if (request.verb == Verb::kRead) {
      rest = After(line, "\"value\": ");
      reply.value = ValueAtStart(rest);
      rest.remove_prefix(reply.value.size());
    }
    if (SendsIndex(request) && request.verb != Verb::kRead)
      request.index = Integer(After(rest, "\"commit_index\": "));
    if (request.reading == Reading::kToken) {
      const std::string_view token = Before(After(rest, "\"session\": "), '}');
      reply.ok = !token.empty();
      if (reply.ok) request.token.assign(token) += '}';
    }
    return reply;
  }

 private:
  std::string& out_;
  std::unordered_map<size_t, Request*> open_;  // by msg_id; null once it is answered
  size_t searched_ = 0;                        // bytes of the input that have no end of a line
};

}  // namespace

std::unique_ptr<Dialect> TidemarkLines(std::string& out) { return std::make_unique<Lines>(out); }

}  // namespace tidemark::generator
