#include "common/net/event_loop.h"

#include <cstddef>
#include <map>
#include <mutex>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "asio/executor_work_guard.hpp"
#include "asio/io_context.hpp"
#include "asio/posix/stream_descriptor.hpp"
#include "asio/post.hpp"
#include "asio/steady_timer.hpp"
#include "common/base/assert.h"
#include "common/base/concat.h"

namespace tidemark::net {
namespace {

using Wait = asio::posix::stream_descriptor::wait_type;
using Endpoints = absl::StatusOr<std::vector<Endpoint>>;

// Each costs a thread.
constexpr size_t kMostLookups = 128;

// A lookup cannot be interrupted, so its thread may outlive the loop that waits for it.
struct WayBack {
  std::mutex mutex;
  EventLoop* loop = nullptr;  // null once it is gone
};

}  // namespace

struct EventLoop::Asio {
  asio::io_context context{1};
  asio::executor_work_guard<asio::io_context::executor_type> guard{context.get_executor()};
  const std::shared_ptr<WayBack> way_back = std::make_shared<WayBack>();
  std::map<std::string, std::vector<ResolveCallback>> lookups;  // who waits for each address
};

struct Descriptor::Asio {
  asio::posix::stream_descriptor descriptor;
};

EventLoop::EventLoop() : asio_(std::make_unique<Asio>()) { asio_->way_back->loop = this; }

EventLoop::~EventLoop() {
  const std::lock_guard lock(asio_->way_back->mutex);
  asio_->way_back->loop = nullptr;
}

void EventLoop::Run() { asio_->context.run(); }
void EventLoop::RunOne(Duration time) {
  asio_->context.run_one_for(std::chrono::microseconds(time.us));
}
void EventLoop::Stop() { asio_->context.stop(); }

void EventLoop::Post(std::function<void()> task) {
  TM_ASSERT(task != nullptr);
  asio::post(asio_->context, std::move(task));
}

void EventLoop::RunAfter(Duration delay, std::function<void()> task) {
  TM_ASSERT(task != nullptr);
  auto timer =
      std::make_shared<asio::steady_timer>(asio_->context, std::chrono::microseconds(delay.us));
  timer->async_wait([timer, task = std::move(task)](const asio::error_code& error) {
    if (!error) task();
  });
}

void EventLoop::Resolve(const Address& address, ResolveCallback done) {
  TM_ASSERT(done != nullptr);
  if (Endpoints number = LookUp(address, /*only_number=*/true); number.ok()) {
    return Post([done = std::move(done), number = std::move(number)] { done(number); });
  }
  // A name server may be silent for long. So no name waits for another, and none is asked for
  // twice.
  std::vector<ResolveCallback>& waiting = asio_->lookups[ToString(address)];
  waiting.push_back(std::move(done));
  if (waiting.size() > 1) return;
  const auto finish = [this, address](const Endpoints& found) {
    const auto lookup = asio_->lookups.extract(ToString(address));
    for (const ResolveCallback& callback : lookup.mapped()) callback(found);
  };
  const auto refuse = [&](const char* why) {
    const std::string text = Concat("\"", address.host, "\" cannot be looked up now: ", why);
    Post([finish, text] { finish(absl::UnavailableError(text)); });
  };
  if (asio_->lookups.size() > kMostLookups) return refuse("too many other names have no answer");
  try {
    std::thread([way_back = asio_->way_back, address, finish] {
      const Endpoints found = LookUp(address);
      const std::lock_guard lock(way_back->mutex);
      if (way_back->loop != nullptr) way_back->loop->Post([finish, found] { finish(found); });
    }).detach();
  } catch (const std::system_error& error) {
    refuse(error.what());
  }
}

Descriptor::Descriptor(EventLoop* loop, int fd)
    : asio_(new Asio{asio::posix::stream_descriptor(loop->asio_->context, fd)}) {
  TM_ASSERT(fd >= 0);
}
Descriptor::~Descriptor() = default;

int Descriptor::fd() const {
  return asio_->descriptor.is_open() ? asio_->descriptor.native_handle() : -1;
}

void Descriptor::AwaitReadable(std::shared_ptr<ReadyHandler> handler) {
  asio_->descriptor.async_wait(Wait::wait_read,
                               [handler = std::move(handler)](const asio::error_code& error) {
                                 if (!error) handler->OnReadable();
                               });
}

void Descriptor::AwaitWritable(std::shared_ptr<ReadyHandler> handler) {
  asio_->descriptor.async_wait(Wait::wait_write,
                               [handler = std::move(handler)](const asio::error_code& error) {
                                 if (!error) handler->OnWritable();
                               });
}

int Descriptor::Release() { return asio_->descriptor.release(); }

void Descriptor::Close() {
  asio::error_code ignored;  // the descriptor is gone either way
  asio_->descriptor.close(ignored);
}

}  // namespace tidemark::net
