#include "node/monitoring/service_manager.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>

#include "common/base/concat.h"

namespace tidemark::monitoring {

absl::Status NotifyServiceManager(std::string_view state) {
  const char* const notify_socket = std::getenv("NOTIFY_SOCKET");
  if (notify_socket == nullptr || *notify_socket == 0) return absl::OkStatus();
  const std::string_view path = notify_socket;
  const auto errno_error = [path, state](int error) {
    return absl::ErrnoToStatus(error, Concat("cannot send ", state, " to NOTIFY_SOCKET ", path));
  };
  sockaddr_un address = {.sun_family = AF_UNIX};
  if (path.size() >= sizeof address.sun_path) return errno_error(ENAMETOOLONG);
  path.copy(address.sun_path, path.size());
  if (path.starts_with('@')) address.sun_path[0] = 0;  // Linux abstract socket
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno_error(errno);
  const timeval timeout = {.tv_sec = 1};
  setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  const bool was_sent = sendto(fd, state.data(), state.size(), MSG_NOSIGNAL,
                               reinterpret_cast<const sockaddr*>(&address), length) >= 0;
  const int error = errno;
  close(fd);
  return was_sent ? absl::OkStatus() : errno_error(error);
}

}  // namespace tidemark::monitoring
