// etcd's Put, Range and Txn, with as much of gRPC, HTTP/2 and protocol buffers as they need. A
// general client would take more CPU than those of the other stores, on the servers' cores.
#include <algorithm>
#include <deque>
#include <unordered_map>
#include <utility>

#include "bench/compare/generator/dialect.h"
#include "bench/compare/generator/link.h"

namespace tidemark::generator {
namespace {

void PutField(std::string& to, int field, std::string_view bytes) {
  to += static_cast<char>(field << 3 | 2);
  size_t size = bytes.size();
  for (; size > 127; size >>= 7) to += static_cast<char>(size | 128);
  to += static_cast<char>(size);
  to += bytes;
}

uint64_t TakeVarint(std::string_view& in) {
  uint64_t number = 0;
  for (int shift = 0; !in.empty() && shift < 64; shift += 7) {
    const auto byte = static_cast<uint8_t>(in[0]);
    in.remove_prefix(1);
    number |= static_cast<uint64_t>(byte & 127) << shift;
    if (byte < 128) break;
  }
  return number;
}

// The first field of this number that has a length.
std::string_view Field(std::string_view message, uint64_t field) {
  while (!message.empty()) {
    const uint64_t tag = TakeVarint(message);
    const uint64_t size = TakeVarint(message);
    if ((tag & 7) != 2) continue;
    if (tag >> 3 == field) return message.substr(0, size);
    message.remove_prefix(std::min(size, message.size()));
  }
  return {};
}

// That of the store when it answered. All fields of a reply's header are numbers.
int64_t RevisionOf(std::string_view reply) {
  for (std::string_view header = Field(reply, 1); !header.empty();) {
    const uint64_t tag = TakeVarint(header);
    const uint64_t number = TakeVarint(header);
    if (tag >> 3 == 3) return static_cast<int64_t>(number);
  }
  return 0;
}

std::string BigEndian(size_t number) {
  return {static_cast<char>(number >> 24), static_cast<char>(number >> 16),
          static_cast<char>(number >> 8), static_cast<char>(number)};
}

uint32_t FromBigEndian(std::string_view bytes) {
  uint32_t number = 0;
  for (const char byte : bytes.substr(0, 4)) number = number << 8 | static_cast<uint8_t>(byte);
  return number;
}

std::string PutRequest(const Pair& pair) {
  std::string message;
  PutField(message, 1, pair.key);
  PutField(message, 2, pair.value);
  return message;
}

// The method and its argument.
std::pair<std::string_view, std::string> CallOf(const Request& request) {
  std::string message;
  if (request.verb == Verb::kRead) {
    PutField(message, 1, request.pairs[0].key);
    if (request.reading == Reading::kLocal || request.reading == Reading::kRepeated) {
      message += "\x38\x01";  // serializable
    }
    return {"Range", std::move(message)};
  }
  if (request.pairs.size() == 1) return {"Put", PutRequest(request.pairs[0])};
  for (const Pair& pair : request.pairs) {
    std::string operation;
    PutField(operation, 2, PutRequest(pair));
    PutField(message, 2, operation);
  }
  return {"Txn", std::move(message)};
}

class Grpc : public Dialect {
 public:
  explicit Grpc(std::string& out) : out_(out) {
    out_ += "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    PutFrame(kSettings, 0, 0, std::string{0, kInitialWindow} + BigEndian(kOurWindow));
    PutFrame(kWindowUpdate, 0, 0, BigEndian(kOurWindow));
  }

  void Send(Request& request) override {
    const auto [method, message] = CallOf(request);
    // HPACK: the first call of a method puts path, authority, content-type and te into the table,
    // at 65 to 62, and the following ones refer to them.
    std::string headers = "\x83\x86\xc1\xc0\xbf\xbe";
    if (std::exchange(method_, method) != method) {
      const std::string path = "/etcdserverpb.KV/" + std::string(method);
      headers = std::string("\x83\x86\x44") + static_cast<char>(path.size()) + path +
                "\x41\x09localhost\x5f\x10" + "application/grpc\x40\x02te\x08trailers";
    }
    PutFrame(kHeaders, kEndHeaders, next_stream_, headers);
    streams_[next_stream_] = {.request = &request,
                              .window = stream_window_,
                              .unsent = '\0' + BigEndian(message.size()) + message};
    sending_.push_back(next_stream_);
    next_stream_ += 2;
    SendData();
  }

  std::optional<Reply> Take(std::string_view& in) override {
    while (in.size() >= kHeaderBytes && in.size() >= kHeaderBytes + (FromBigEndian(in) >> 8)) {
      const std::string_view frame = in.substr(0, kHeaderBytes + (FromBigEndian(in) >> 8));
      in.remove_prefix(frame.size());
      if (auto reply = OnFrame(frame[3], frame[4], FromBigEndian(frame.substr(5)),
                               frame.substr(kHeaderBytes))) {
        return reply;
      }
    }
    return std::nullopt;
  }

 private:
  // Types of frames, their flags, and a setting.
  static constexpr char kData = 0, kHeaders = 1, kReset = 3, kSettings = 4, kPing = 6, kGoAway = 7,
                        kWindowUpdate = 8;
  static constexpr char kEndStream = 1, kAck = 1, kEndHeaders = 4;
  static constexpr char kInitialWindow = 4;
  static constexpr size_t kHeaderBytes = 9, kOurWindow = 1 << 30;
  static constexpr int64_t kFrameBytes = 16'384;

  struct Stream {
    Request* request = nullptr;
    int64_t window = 0;
    std::string unsent;
    std::string received;
  };

  void PutFrame(char type, char flags, uint32_t stream, std::string_view payload) {
    out_.append(BigEndian(payload.size()), 1).append({type, flags});
    out_.append(BigEndian(stream)).append(payload);
  }

  // Sends what the server's windows allow.
  void SendData() {
    for (; !sending_.empty(); sending_.pop_front()) {
      const auto found = streams_.find(sending_.front());
      if (found == streams_.end()) continue;
      Stream& stream = found->second;
      std::string_view rest = stream.unsent;
      while (!rest.empty() && window_ > 0 && stream.window > 0) {
        const std::string_view piece =
            rest.substr(0, static_cast<size_t>(std::min({kFrameBytes, window_, stream.window})));
        rest.remove_prefix(piece.size());
        PutFrame(kData, rest.empty() ? kEndStream : 0, found->first, piece);
        window_ -= std::ssize(piece);
        stream.window -= std::ssize(piece);
      }
      stream.unsent.erase(0, stream.unsent.size() - rest.size());
      if (!stream.unsent.empty()) return;
    }
  }

  void OnSettings(std::string_view settings) {
    for (; settings.size() >= 6; settings.remove_prefix(6)) {
      if (settings[1] != kInitialWindow) continue;
      const int64_t size = FromBigEndian(settings.substr(2));
      for (auto& [id, stream] : streams_) stream.window += size - stream_window_;
      stream_window_ = size;
    }
    PutFrame(kSettings, kAck, 0, "");
  }

  std::optional<Reply> OnFrame(char type, char flags, uint32_t id, std::string_view payload) {
    const auto found = streams_.find(id);
    Stream* const stream = found == streams_.end() ? nullptr : &found->second;
    if (type == kGoAway) Fail("etcd has ended a connection");
    if (type == kPing && !(flags & kAck)) PutFrame(kPing, kAck, 0, payload);
    if (type == kSettings && !(flags & kAck)) OnSettings(payload);
    if (type == kWindowUpdate && id == 0) window_ += FromBigEndian(payload);
    if (type == kWindowUpdate && stream) stream->window += FromBigEndian(payload);
    if (type == kWindowUpdate || type == kSettings) SendData();
    if (type == kData) {
      if (stream) stream->received += payload;
      consumed_ += payload.size();
      if (consumed_ > kOurWindow / 4) {
        PutFrame(kWindowUpdate, 0, 0, BigEndian(std::exchange(consumed_, 0)));
      }
    }
    const bool ends = type == kReset || (type == kHeaders && (flags & kEndStream) != 0);
    if (!stream || !ends) {
      return std::nullopt;
    }
    // A call that fails has trailers and no message. Each message begins with a header, field 1.
    message_.assign(stream->received, std::min<size_t>(5, stream->received.size()));
    const Reply reply = {.request = stream->request,
                         .ok = type == kHeaders && !Field(message_, 1).empty(),
                         .value = Field(Field(message_, 2), 5),
                         .text = "an error of gRPC, or another value"};
    streams_.erase(found);
    if (Request& request = *reply.request; reply.ok && request.reading == Reading::kRepeated) {
      if (request.verb != Verb::kRead) {
        request.index = RevisionOf(message_);
      } else if (RevisionOf(message_) < request.index) {
        Send(request);
        return std::nullopt;
      }
    }
    return reply;
  }

  std::string& out_;
  std::unordered_map<uint32_t, Stream> streams_;
  std::deque<uint32_t> sending_;
  uint32_t next_stream_ = 1;
  int64_t window_ = 65'535;
  int64_t stream_window_ = 65'535;  // with which a stream begins
  size_t consumed_ = 0;             // of our window
  std::string_view method_;         // of the last call
  std::string message_;             // of the last reply
};

}  // namespace

std::unique_ptr<Dialect> EtcdGrpc(std::string& out) { return std::make_unique<Grpc>(out); }

}  // namespace tidemark::generator
