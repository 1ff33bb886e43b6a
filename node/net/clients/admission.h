// The kinds of request that a node tells apart at its limit on connections.
#ifndef TIDEMARK_NODE_NET_CLIENTS_ADMISSION_H_
#define TIDEMARK_NODE_NET_CLIENTS_ADMISSION_H_

namespace tidemark::net {

// See ClientConnections::Admit.
enum class AdmissionClass {
  kOrdinary,
  kWatch,  // or a subscription to the feed
  kReadiness,
  kMonitoring,  // /livez and /metrics
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_ADMISSION_H_
