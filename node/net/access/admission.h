// The classes of requests that a node treats differently when it is at its connection limit.
#ifndef TIDEMARK_NODE_NET_ACCESS_ADMISSION_H_
#define TIDEMARK_NODE_NET_ACCESS_ADMISSION_H_

namespace tidemark::net {

// ClientConnections::AdmitRequest decides by this class whether to serve a connection beyond the
// limit.
enum class AdmissionClass {
  kOrdinary,
  kWatch,  // a watch, or a read replica's subscription
  kReadiness,
  kMonitoring,  // /livez and /metrics
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_ACCESS_ADMISSION_H_
