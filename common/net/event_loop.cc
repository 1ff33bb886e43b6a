#include "common/net/event_loop.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/mutex.h"
#include "common/net/clock.h"

namespace tidemark::net {
namespace {

using Task = std::function<void()>;
using Endpoints = absl::StatusOr<std::vector<Endpoint>>;

// Each costs a thread.
constexpr size_t kMaxLookups = 128;
// Tasks and timers run again after this many descriptors.
constexpr size_t kMaxEvents = 128;
constexpr Duration kMaxSleep = Duration::Millis(60'000);

// A lookup cannot be interrupted, so its thread may outlive the loop that waits for it.
struct LoopHandle {
  Mutex mutex;
  EventLoop* loop TM_GUARDED_BY(mutex) = nullptr;  // null once it is gone
};

int Checked(int result) {
  if (result < 0) throw std::system_error(errno, std::generic_category(), "no room for events");
  return result;
}

// Who waits for a descriptor.
struct Watch {
  uint32_t wanted() const { return (reader ? EPOLLIN : 0u) | (writer ? EPOLLOUT : 0u); }

  std::shared_ptr<ReadyHandler> reader;
  std::shared_ptr<ReadyHandler> writer;
  // What epoll reports. A handler usually waits again, so this is reduced only when epoll has
  // reported something that nobody wants.
  uint32_t armed = 0;
};

}  // namespace

struct EventLoop::State {
  State() : epoll(Checked(epoll_create1(EPOLL_CLOEXEC))), bell(Checked(eventfd(0, EFD_CLOEXEC))) {
    // Each write is an edge, so the bell is never read.
    epoll_event event{.events = EPOLLIN | EPOLLET, .data = {.fd = bell}};
    Checked(epoll_ctl(epoll, EPOLL_CTL_ADD, bell, &event));
  }
  ~State() {
    close(bell);
    close(epoll);
  }

  void Turn(Duration longest);
  int SleepMs(Duration longest);
  Time NextTimer() const { return timers.empty() ? Time::Never() : timers.begin()->first; }
  void TakeHandlers(const epoll_event& event);
  void RunTasks();
  void Await(int fd, std::shared_ptr<ReadyHandler> Watch::*who,
             std::shared_ptr<ReadyHandler> handler);
  void Arm(int fd, uint32_t events);

  const int epoll;
  const int bell;
  std::atomic<bool> stopped = false;
  Mutex mutex;
  std::vector<Task> posted TM_GUARDED_BY(mutex);
  bool sleeps TM_GUARDED_BY(mutex) = false;  // and nobody has rung the bell
  // Held by the thread that runs tasks and handlers. It protects them and everything below, which
  // they use without seeing the lock.
  Mutex turn;
  Time wakes_at TM_GUARDED_BY(turn);  // for the next timer
  bool rearmed = false;               // since the loop fell asleep
  std::vector<Task> running;
  std::multimap<Time, Task> timers;
  std::vector<Watch> watches;  // by descriptor
  std::vector<Watch> ready;
  const std::shared_ptr<LoopHandle> loop_handle = std::make_shared<LoopHandle>();
  std::map<std::string, std::vector<ResolveCallback>> lookups;  // who waits for each address
};

void EventLoop::State::Turn(Duration longest) {
  epoll_event events[kMaxEvents];
  MutexLock own(turn);
  const int sleep_ms = SleepMs(longest);
  wakes_at = NextTimer();
  rearmed = false;
  own.unlock();
  int count = epoll_wait(epoll, events, std::size(events), sleep_ms);
  TM_ASSERT(count >= 0 || errno == EINTR);
  own.lock();
  // TryRun may have closed a descriptor of these events, and got its number for another one.
  if (rearmed) count = epoll_wait(epoll, events, std::size(events), 0);
  // A timeout must not strike before the descriptors have been asked once more.
  const Time now = Now();
  // All before the first call, which may close a descriptor and get its number for another one.
  for (int i = 0; i < count; ++i) {
    if (events[i].data.fd != bell) TakeHandlers(events[i]);
  }
  // What was posted before a request arrived, such as "refuse from now on", holds for it.
  RunTasks();
  for (const Watch& one : ready) {
    if (one.writer != nullptr && !stopped) one.writer->OnWritable();
    if (one.reader != nullptr && !stopped) one.reader->OnReadable();
  }
  ready.clear();
  while (!timers.empty() && timers.begin()->first < now && !stopped) {
    timers.extract(timers.begin()).mapped()();
  }
  // Twice, so that what a task hands on, such as the replies of a step, needs no further turn.
  RunTasks();
  RunTasks();
}

int EventLoop::State::SleepMs(Duration longest) {
  if (!timers.empty()) longest = std::min(longest, timers.begin()->first - Now());
  const MutexLock lock(mutex);
  sleeps = posted.empty() && longest.us > 0;
  return sleeps ? static_cast<int>((longest.us + 999) / 1'000) : 0;
}

void EventLoop::State::TakeHandlers(const epoll_event& event) {
  Watch& watch = watches[static_cast<size_t>(event.data.fd)];
  const bool ended = (event.events & (EPOLLERR | EPOLLHUP)) != 0;
  const uint32_t happened = ended ? watch.armed : event.events;
  if ((happened & ~watch.wanted()) != 0) Arm(event.data.fd, watch.wanted());
  Watch& taken = ready.emplace_back();
  if ((happened & EPOLLIN) != 0) taken.reader = std::move(watch.reader);
  if ((happened & EPOLLOUT) != 0) taken.writer = std::move(watch.writer);
}

void EventLoop::State::RunTasks() {
  {
    const MutexLock lock(mutex);
    sleeps = false;
    running.swap(posted);
  }
  for (Task& task : running) {
    if (!stopped) std::exchange(task, nullptr)();
  }
  running.clear();
}

void EventLoop::State::Await(int fd, std::shared_ptr<ReadyHandler> Watch::*who,
                             std::shared_ptr<ReadyHandler> handler) {
  const auto place = static_cast<size_t>(fd);
  if (place >= watches.size()) watches.resize(place + 1);
  Watch& watch = watches[place];
  watch.*who = std::move(handler);
  if ((watch.wanted() & ~watch.armed) != 0) Arm(fd, watch.armed | watch.wanted());
}

// Epoll reports errors whatever it is asked for, so a descriptor without events leaves it.
void EventLoop::State::Arm(int fd, uint32_t events) {
  const uint32_t before = std::exchange(watches[static_cast<size_t>(fd)].armed, events);
  if (events == before) return;
  rearmed = true;
  epoll_event event{.events = events, .data = {.fd = fd}};
  const int change = before == 0 ? EPOLL_CTL_ADD : events == 0 ? EPOLL_CTL_DEL : EPOLL_CTL_MOD;
  Checked(epoll_ctl(epoll, change, fd, &event));
}

EventLoop::EventLoop() : state_(std::make_shared<State>()) { state_->loop_handle->loop = this; }

// Handlers and tasks own descriptors, which need the loop when they are destroyed.
EventLoop::~EventLoop() {
  {
    const MutexLock lock(state_->loop_handle->mutex);
    state_->loop_handle->loop = nullptr;
  }
  state_->stopped = true;
  for (Watch& watch : state_->watches) state_->ready.push_back(std::move(watch));
  state_->ready.clear();
  state_->lookups.clear();
  state_->timers.clear();
  while (!state_->posted.empty()) state_->RunTasks();
}

void EventLoop::Run() {
  while (!state_->stopped) state_->Turn(kMaxSleep);
}

void EventLoop::RunOne(Duration time) { state_->Turn(std::min(time, kMaxSleep)); }

void EventLoop::Stop() {
  state_->stopped = true;
  eventfd_write(state_->bell, 1);
}

void EventLoop::Post(std::function<void()> task) {
  TM_ASSERT(task != nullptr);
  const std::shared_ptr<State> state = state_;  // the task may lead to the end of the loop
  {
    const MutexLock lock(state->mutex);
    state->posted.push_back(std::move(task));
    if (!std::exchange(state->sleeps, false)) return;
  }
  eventfd_write(state->bell, 1);
}

bool EventLoop::sleeps() const {
  const MutexLock lock(state_->mutex);
  return state_->sleeps;
}

bool EventLoop::TryRun(absl::FunctionRef<void()> task) {
  State& state = *state_;
  if (!state.turn.try_lock()) return false;
  MutexLock own(state.turn, std::adopt_lock);
  MutexLock lock(state.mutex);
  if (state.stopped || !std::exchange(state.sleeps, false)) return false;
  lock.unlock();
  task();
  state.RunTasks();
  lock.lock();
  const bool sleeps_on = state.sleeps = state.posted.empty() && state.NextTimer() >= state.wakes_at;
  lock.unlock();
  own.unlock();
  if (!sleeps_on) eventfd_write(state.bell, 1);
  return true;
}

void EventLoop::RunAfter(Duration delay, std::function<void()> task) {
  TM_ASSERT(task != nullptr);
  state_->timers.emplace(Now() + std::max(delay, Duration()), std::move(task));
}

void EventLoop::Resolve(const Address& address, ResolveCallback done) {
  TM_ASSERT(done != nullptr);
  if (Endpoints number = LookUp(address, /*only_number=*/true); number.ok()) {
    return Post([done = std::move(done), number = std::move(number)] { done(number); });
  }
  // A name server may be silent for long. So no name waits for another, and none is asked for
  // twice.
  std::vector<ResolveCallback>& waiting = state_->lookups[ToString(address)];
  waiting.push_back(std::move(done));
  if (waiting.size() > 1) return;
  const auto finish = [this, address](const Endpoints& found) {
    const auto lookup = state_->lookups.extract(ToString(address));
    for (const ResolveCallback& callback : lookup.mapped()) callback(found);
  };
  const auto refuse = [&](const char* why) {
    const std::string text = Concat("\"", address.host, "\" cannot be looked up now: ", why);
    Post([finish, text] { finish(absl::UnavailableError(text)); });
  };
  if (state_->lookups.size() > kMaxLookups) return refuse("too many other names have no answer");
  try {
    std::thread([loop_handle = state_->loop_handle, address, finish] {
      const Endpoints found = LookUp(address);
      const MutexLock lock(loop_handle->mutex);
      if (loop_handle->loop != nullptr) loop_handle->loop->Post([finish, found] { finish(found); });
    }).detach();
  } catch (const std::system_error& error) {
    refuse(error.what());
  }
}

Descriptor::Descriptor(EventLoop* loop, int fd) : loop_(loop), fd_(fd) { TM_ASSERT(fd >= 0); }

Descriptor::~Descriptor() { Close(); }

void Descriptor::AwaitReadable(std::shared_ptr<ReadyHandler> handler) {
  watched_ = fd_ >= 0;
  if (watched_) loop_->state_->Await(fd_, &Watch::reader, std::move(handler));
}

void Descriptor::AwaitWritable(std::shared_ptr<ReadyHandler> handler) {
  watched_ = fd_ >= 0;
  if (watched_) loop_->state_->Await(fd_, &Watch::writer, std::move(handler));
}

int Descriptor::Release() {
  if (std::exchange(watched_, false)) {
    loop_->state_->Arm(fd_, 0);
    Watch& watch = loop_->state_->watches[static_cast<size_t>(fd_)];
    // A handler is kept a little longer, because the caller may be a part of it.
    if (watch.wanted() != 0) loop_->Post([kept = std::move(watch)] {});
  }
  return std::exchange(fd_, -1);
}

void Descriptor::Close() {
  if (fd_ >= 0) close(Release());
}

}  // namespace tidemark::net
