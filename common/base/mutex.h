// std::mutex with the annotations of Clang's thread safety analysis, which tools/lint runs.
#ifndef TIDEMARK_COMMON_BASE_MUTEX_H_
#define TIDEMARK_COMMON_BASE_MUTEX_H_

#include <mutex>

#ifdef __clang__
#define TM_THREAD_ANNOTATION(x) __attribute__((x))
#else
#define TM_THREAD_ANNOTATION(x)
#endif
#define TM_GUARDED_BY(mutex) TM_THREAD_ANNOTATION(guarded_by(mutex))
#define TM_REQUIRES(mutex) TM_THREAD_ANNOTATION(requires_capability(mutex))

namespace tidemark {

class TM_THREAD_ANNOTATION(capability("mutex")) Mutex : public std::mutex {
 public:
  bool try_lock() TM_THREAD_ANNOTATION(try_acquire_capability(true)) { return mutex::try_lock(); }
};

// A scoped lock that derives from std::unique_lock, so that condition variables accept it.
class TM_THREAD_ANNOTATION(scoped_lockable) MutexLock : public std::unique_lock<std::mutex> {
 public:
  explicit MutexLock(Mutex& held) TM_THREAD_ANNOTATION(acquire_capability(held))
      : unique_lock(held) {}
  MutexLock(Mutex& held, std::adopt_lock_t adopt) TM_REQUIRES(held) : unique_lock(held, adopt) {}
  ~MutexLock() TM_THREAD_ANNOTATION(release_capability()) {}

  void lock() TM_THREAD_ANNOTATION(acquire_capability()) { unique_lock::lock(); }
  void unlock() TM_THREAD_ANNOTATION(release_capability()) { unique_lock::unlock(); }
};

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_MUTEX_H_
