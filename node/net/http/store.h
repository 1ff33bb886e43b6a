// The handlers of the key-value store's HTTP routes.
#ifndef TIDEMARK_NODE_NET_HTTP_STORE_H_
#define TIDEMARK_NODE_NET_HTTP_STORE_H_

#include "node/net/http/exchange.h"

namespace tidemark::http {

// Defined in keys.cc.
void GetKey(Exchange* exchange);
void PutKey(Exchange* exchange);
void DeleteKey(Exchange* exchange);
void PostBatchRead(Exchange* exchange);
void PostTxn(Exchange* exchange);
void PostClient(Exchange* exchange);
void PutLimit(Exchange* exchange);

// Defined in backup.cc.
void GetBackup(Exchange* exchange);

// Defined in lists.cc.
void GetKeys(Exchange* exchange);
void GetChanges(Exchange* exchange);

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_STORE_H_
