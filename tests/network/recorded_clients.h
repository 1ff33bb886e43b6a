// Clients that use a cluster at the same time, while something is done to it, and the verdict on
// what they saw.
#ifndef TIDEMARK_TESTS_NETWORK_RECORDED_CLIENTS_H_
#define TIDEMARK_TESTS_NETWORK_RECORDED_CLIENTS_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "client/client.h"
#include "common/base/time.h"
#include "tests/network/recorded_client.h"

namespace tidemark::network {

class RecordedClients {
 public:
  // `endpoints` are the addresses of the nodes. Each node is the first choice of some clients.
  RecordedClients(const std::vector<std::string>& endpoints, uint32_t client_count);

  HistoryRecorder& recorder() { return recorder_; }

  // Ends the clients and reads all keys. Prints how much was done, and returns what must not have
  // happened: an error that is not temporary, a lost write, a stale read.
  std::vector<std::string> Finish();

  // The following are for the time after Finish.

  // Returns how long each acknowledged write took that was begun in this time, in microseconds.
  std::vector<int64_t> WriteLatenciesUs(Time from, Time to) const;
  // How many operations had no effect because the cluster could not do them in time, and of how
  // many writes it is unknown whether they had one.
  size_t refused_count() const { return refused_count_; }
  size_t indeterminate_count() const { return indeterminate_count_; }

 private:
  void CountAndPrint();

  HistoryRecorder recorder_;
  std::vector<std::unique_ptr<client::Client>> connections_;
  std::vector<std::unique_ptr<RecordedClient>> clients_;
  const check::History* history_ = nullptr;
  size_t refused_count_ = 0;
  size_t indeterminate_count_ = 0;
};

}  // namespace tidemark::network

#endif  // TIDEMARK_TESTS_NETWORK_RECORDED_CLIENTS_H_
