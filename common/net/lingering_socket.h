// Closes a socket without losing data that was written to it. If input is unread at close(), or
// arrives later, the kernel resets the connection and drops undelivered data. So the socket stays
// open, and its input is discarded, until the peer has acknowledged everything (RFC 9112, section
// 9.6).
#ifndef TIDEMARK_COMMON_NET_LINGERING_SOCKET_H_
#define TIDEMARK_COMMON_NET_LINGERING_SOCKET_H_

#include <functional>

#include "common/net/event_loop.h"

namespace tidemark::net {

// Takes ownership of `fd`, closes it within 30 s (perhaps at once), and then calls `closed`. Call
// only in the loop's thread.
//
// Set `still_writes` if the peer may still be sending. The socket then also stays open until the
// peer ends its output or pauses for two seconds. Otherwise the peer's write would fail, and it
// would never read our reply.
void CloseWhenDelivered(EventLoop* loop, int fd, std::function<void()> closed,
                        bool still_writes = false);

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_NET_LINGERING_SOCKET_H_
