// Runs a command in a process group of its own. The group gets the signals that this process gets,
// and is killed if this process is.
#ifndef TIDEMARK_CLIENT_CLI_LOCK_SUPERVISOR_H_
#define TIDEMARK_CLIENT_CLI_LOCK_SUPERVISOR_H_

#include <chrono>
#include <functional>
#include <string>
#include <vector>

namespace tidemark::cli {

class Supervisor {
 public:
  struct Job {
    std::vector<std::string> words;
    std::vector<std::string> variables;  // NAME=VALUE, in addition to the environment
    std::function<bool()> must_end;      // is asked after each Wake
    std::chrono::milliseconds grace;     // between SIGTERM and SIGKILL
  };
  struct Result {
    int status = 0;            // as a shell reports it
    bool was_ended = false;    // because of Job::must_end
    std::string problem = {};  // why it could not be started
  };

  Supervisor();
  ~Supervisor();
  Supervisor(const Supervisor&) = delete;
  Supervisor& operator=(const Supervisor&) = delete;

  // Waits until the command and all others in its process group have ended. The signals that it
  // forwards stay blocked, so that they do not keep the caller from cleaning up. REQUIRES: they are
  // blocked in all other threads.
  Result Run(const Job& job) const;
  // For any thread.
  void Wake() const;

 private:
  const int wake_fd_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCK_SUPERVISOR_H_
