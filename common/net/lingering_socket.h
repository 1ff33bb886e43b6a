// Closes a socket without losing what was written to it. If input is unread at close(), or arrives
// afterwards, the system resets the connection and drops whatever it has not delivered yet. So the
// socket stays open, and its input is thrown away, until the other side has acknowledged everything
// (RFC 9112, section 9.6).
#ifndef TIDEMARK_COMMON_NET_LINGERING_SOCKET_H_
#define TIDEMARK_COMMON_NET_LINGERING_SOCKET_H_

#include <functional>

#include "common/net/event_loop.h"

namespace tidemark::net {

// Takes ownership of `fd`. Calls `closed` when it is closed, perhaps at once, and after half a
// minute at the latest. For the loop's thread only.
//
// If the other side `still_writes`, the socket also stays until that ends its output or has paused
// for two seconds. Otherwise it would see its write fail, and never read what it was told.
void CloseWhenDelivered(EventLoop* loop, int fd, std::function<void()> closed,
                        bool still_writes = false);

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_NET_LINGERING_SOCKET_H_
