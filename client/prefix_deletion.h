// Deletes the keys with a prefix, for the library and for the command line.
#ifndef TIDEMARK_CLIENT_PREFIX_DELETION_H_
#define TIDEMARK_CLIENT_PREFIX_DELETION_H_

#include <functional>
#include <string>

#include "client/requests.h"

namespace tidemark::client {

// Implements Session::DeletePrefix. `send_scan` and `send_write` must send their requests in the
// same session.
DeletePrefixResult DeleteByPages(const std::string& prefix,
                                 const std::function<ScanResult(const Scan&)>& send_scan,
                                 const std::function<WriteResult(const WriteRequest&)>& send_write);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_PREFIX_DELETION_H_
