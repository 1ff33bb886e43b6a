#include "node/net/event_loop.h"

#include <utility>

#include "absl/status/status.h"
#include "asio/executor_work_guard.hpp"
#include "asio/io_context.hpp"
#include "asio/ip/tcp.hpp"
#include "asio/posix/stream_descriptor.hpp"
#include "asio/post.hpp"
#include "asio/steady_timer.hpp"
#include "node/base/assert.h"
#include "node/base/concat.h"

namespace tidemark::net {
namespace {

using Wait = asio::posix::stream_descriptor::wait_type;

}  // namespace

struct EventLoop::Asio {
  asio::io_context context{1};
  asio::executor_work_guard<asio::io_context::executor_type> guard{context.get_executor()};
};

struct Descriptor::Asio {
  asio::posix::stream_descriptor descriptor;
};

EventLoop::EventLoop() : asio_(std::make_unique<Asio>()) {}
EventLoop::~EventLoop() = default;

void EventLoop::Run() { asio_->context.run(); }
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
  // One thread resolves all names, and one name may keep it waiting for long.
  asio::error_code is_name;
  const asio::ip::address number = asio::ip::make_address(address.host, is_name);
  if (!is_name) {
    const asio::ip::tcp::endpoint at(number, address.port);
    return Post([done = std::move(done), endpoint = Endpoint(at.data(), at.size())] {
      done(std::vector<Endpoint>{endpoint});
    });
  }
  auto resolver = std::make_shared<asio::ip::tcp::resolver>(asio_->context);
  const auto found = [resolver, address, done = std::move(done)](
                         const asio::error_code& error,
                         const asio::ip::tcp::resolver::results_type& results) {
    if (error == asio::error::operation_aborted) return;
    std::vector<Endpoint> endpoints;
    for (const auto& result : results) {
      endpoints.emplace_back(result.endpoint().data(), result.endpoint().size());
    }
    if (!endpoints.empty()) return done(std::move(endpoints));
    done(absl::UnavailableError(
        Concat("\"", address.host, "\" is not a known host: ", error.message())));
  };
  resolver->async_resolve(address.host, Concat(address.port), found);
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
