#include "bench/compare/generator/load.h"

#include <poll.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace tidemark::generator {
namespace {

constexpr double kTimeoutSeconds = 60;

bool InputHasEnded() {
  pollfd input = {.fd = STDIN_FILENO};
  return poll(&input, 1, 0) > 0;
}

// The same in each run, because one run checks what another has written.
std::string Noise(size_t size) {
  std::mt19937 same;
  std::string noise(size, ' ');
  for (char& one : noise) {
    one = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"[same() & 63];
  }
  return noise;
}

// In the layout of Tidemark's replies, so that these can be compared byte by byte.
std::string Items(uint64_t count) {
  std::string items;
  for (uint64_t i = 0; i < count; ++i) {
    items.append(i == 0 ? "" : ", ").append(R"({"count": )").append(std::to_string(i));
    items.append(R"(, "gift": false, "name": "an item", "price": 12.5, "tags": ["new", "sale"]})");
  }
  return items;
}

}  // namespace

double Now() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

Load::Load(Plan plan)
    : plan_(std::move(plan)),
      epoll_(epoll_create1(0)),
      random_(std::random_device()()),
      noise_(Noise(2 * plan_.bytes + (4 << 20))) {
  if (plan_.items > 0) {
    before_text_ = R"({"id": ")";
    after_text_ = R"(", "items": [)" + Items(plan_.items) + "]}";
  }
  if (plan_.session_bytes > 0) sessions_.emplace(plan_.bytes, plan_.session_bytes);
  const auto connect = [this](int port) { return &connections_.emplace_back(plan_, port, epoll_); };
  for (size_t i = 0; i < plan_.connections; ++i) {
    Client client = {.request = {.reading = plan_.reading}};
    if (plan_.work != Work::kRead || i == 0) client.writes_at = connect(plan_.write_port);
    if (plan_.work == Work::kRead || plan_.work == Work::kSession) {
      client.reads_at = connect(plan_.read_ports[i % plan_.read_ports.size()]);
    }
    for (size_t j = 0; j < plan_.depth; ++j) {
      client.request.client = clients_.size();
      clients_.push_back(client);
    }
  }
  if (plan_.work == Work::kRead) {
    Prepare(clients_[0], Verb::kWrite, 0);
    Drain();
    if (faults_.errors > 0) Fail("the first write has failed: " + faults_.first);
    for (Client& client : clients_) {
      client.request.token = clients_[0].request.token;
      client.request.index = clients_[0].request.index;
    }
  }
  running_ = true;
  for (Client& client : clients_) Next(client);
}

Times Load::Run(double seconds) {
  times_ = {};
  last_success_ = Now();
  const double end = last_success_ + seconds;
  while (open_ + paused_.size() > 0 &&
         (HasEnd() || (Now() < end && (plan_.until_eof == 0 || !InputHasEnded())) ||
          times_.writes.size() + times_.reads.size() < 2 * clients_.size())) {
    if (Now() > last_success_ + kTimeoutSeconds) Fail("no request succeeds: " + faults_.first);
    Poll();
  }
  times_.longest_gap = std::max(times_.longest_gap, Now() - last_success_);
  return std::exchange(times_, {});
}

Faults Load::Finish() {
  running_ = false;
  Drain();
  return faults_;
}

void Load::Drain() {
  for (const double end = Now() + kTimeoutSeconds; open_ > 0 && Now() < end;) Poll();
  faults_.errors += open_;
  if (open_ > 0 && faults_.first.empty()) faults_.first = "no reply";
}

// A value is its key, a version, and this text, which hardly compresses.
std::string_view Load::Padding(uint32_t version) const {
  return std::string_view(noise_).substr(version % (noise_.size() - plan_.bytes), plan_.bytes - 16);
}

void Load::SetPair(uint64_t key, Verb verb, uint32_t version, Pair& pair) const {
  if (sessions_) {
    SetSessionKey(static_cast<uint32_t>(key), pair.key);
    if (verb == Verb::kWrite) sessions_->Set(static_cast<uint32_t>(key), version, pair.value);
    return;
  }
  pair.key = "key:0000";
  AppendHex(key, pair.key);
  if (verb != Verb::kWrite) return;
  pair.value = before_text_;
  AppendHex(key, pair.value);
  AppendHex(version, pair.value);
  pair.value.append(Padding(version)).append(after_text_);
}

std::optional<uint32_t> Load::VersionOf(uint32_t key, std::string_view value) {
  if (sessions_) return sessions_->VersionOf(key, value);
  if (value.size() != before_text_.size() + plan_.bytes + after_text_.size() ||
      !value.starts_with(before_text_) || !value.ends_with(after_text_)) {
    return std::nullopt;
  }
  const std::string_view text = value.substr(before_text_.size(), plan_.bytes);
  const auto version = static_cast<uint32_t>(Integer(text.substr(8, 8), 16));
  if (Integer(text.substr(0, 8), 16) != key || text.substr(16) != Padding(version))
    return std::nullopt;
  return version;
}

uint64_t Load::TtlOf(Verb verb) const {
  if (verb != Verb::kSetTtl) return plan_.ttl_ms;
  const auto passed_ms = static_cast<uint64_t>(1e3 * (Now() - began_));
  if (passed_ms >= plan_.ttl_ms) Fail("the deadline has passed before all keys have got it");
  return plan_.ttl_ms - passed_ms;
}

// Makes the client's request one for `count` keys from `key` on, and sends it.
void Load::Prepare(Client& client, Verb verb, uint64_t key, uint64_t count) {
  client.key = static_cast<uint32_t>(key);
  client.request.verb = verb;
  client.request.ttl_ms = TtlOf(verb);
  client.request.pairs.resize(count);
  for (Pair& pair : client.request.pairs) {
    if (verb == Verb::kWrite) client.version = static_cast<uint32_t>(random_());
    SetPair(key++, verb, client.version, pair);
  }
  Send(client);
}

void Load::Send(Client& client) {
  Connection* const at = client.request.verb == Verb::kRead ? client.reads_at : client.writes_at;
  client.sent_at = Now();
  ++open_;
  if (unflushed_.empty() || unflushed_.back() != at) unflushed_.push_back(at);
  at->dialect->Send(client.request);
}

void Load::Next(Client& client) {
  if (!running_) return;
  switch (plan_.work) {
    case Work::kWrite:
      paused_.push_back(&client);
      return SendDueWrites();
    case Work::kIncrement:
      return Prepare(client, Verb::kIncrement, random_() % plan_.keys);
    case Work::kRead:
      return Prepare(client, Verb::kRead, random_() % plan_.keys);
    case Work::kSession:
      if (client.reads_left > 0) {
        --client.reads_left;
        return Prepare(client, Verb::kRead, client.key);
      }
      client.reads_left = plan_.reads;
      paused_.push_back(&client);
      return SendDueWrites();
    case Work::kFill:
    case Work::kExpire: {
      const Verb verb = plan_.work == Work::kFill ? Verb::kWrite : Verb::kSetTtl;
      const uint64_t count = std::min(plan_.batch, plan_.keys - next_key_);
      if (count > 0) Prepare(client, verb, plan_.first_key + next_key_, count);
      next_key_ += count;
      return;
    }
    case Work::kThin:
      if (next_key_ % 10 == 0) ++next_key_;
      if (next_key_ < plan_.keys) Prepare(client, Verb::kDelete, next_key_++);
      return;
  }
}

void Load::SendDueWrites() {
  while (running_ && !paused_.empty() && (plan_.rate == 0 || Now() >= due_at_)) {
    if (plan_.rate > 0) due_at_ += 1 / static_cast<double>(plan_.rate);
    Client& client = *paused_.front();
    const uint64_t key =
        plan_.work == Work::kSession
            ? random_() % (plan_.keys / clients_.size()) * clients_.size() + client.request.client
            : plan_.first_key + random_() % plan_.keys;
    Prepare(client, Verb::kWrite, key);
    paused_.pop_front();
  }
}

void Load::Check(const Client& client, const Reply& reply) {
  const auto count = [&](size_t& faults) {
    ++faults;
    if (faults_.first.empty()) faults_.first = reply.text.substr(0, 300);
  };
  if (!reply.ok) return count(faults_.errors);
  if (client.request.verb != Verb::kRead) return;
  ++faults_.reads;
  const std::optional<uint32_t> version = VersionOf(client.key, reply.value);
  if (!version) return count(faults_.wrong);
  if (plan_.work == Work::kSession && version != client.version) count(faults_.stale);
}

void Load::OnReply(const Reply& reply) {
  Client& client = clients_[reply.request->client];
  --open_;
  Check(client, reply);
  if (reply.ok) {
    const double now = Now();
    (client.request.verb == Verb::kRead ? times_.reads : times_.writes)
        .push_back(static_cast<float>(now - client.sent_at));
    times_.longest_gap = std::max(times_.longest_gap, now - std::exchange(last_success_, now));
  } else if (HasEnd()) {
    return Send(client);  // no key may be left out
  } else {
    client.reads_left = 0;  // nobody knows what the key holds
  }
  Next(client);
}

void Load::Poll() {
  SendDueWrites();
  for (Connection* connection : unflushed_) connection->link.Flush();
  unflushed_.clear();
  epoll_event events[512];
  const int ready = epoll_wait(epoll_, events, 512, paused_.empty() ? 5 : 1);
  for (int i = 0; i < ready; ++i) {
    Connection& connection = *static_cast<Connection*>(events[i].data.ptr);
    Link& link = connection.link;
    link.Receive();
    std::string_view in = link.in;
    while (const std::optional<Reply> reply = connection.dialect->Take(in)) OnReply(*reply);
    link.in.erase(0, link.in.size() - in.size());
    link.Flush();
  }
}

}  // namespace tidemark::generator
