// The first steps of the routes of the store.
#ifndef TIDEMARK_NODE_NET_HTTP_STORE_H_
#define TIDEMARK_NODE_NET_HTTP_STORE_H_

#include "node/net/http/exchange.h"

namespace tidemark::http {

// keys.cc
void GetKey(Exchange* exchange);
void PutKey(Exchange* exchange);
void DeleteKey(Exchange* exchange);
void PostBatchRead(Exchange* exchange);
void PostTxn(Exchange* exchange);
void PostClient(Exchange* exchange);
void PutLimit(Exchange* exchange);

// backup.cc
void GetBackup(Exchange* exchange);

// lists.cc
void GetKeys(Exchange* exchange);
void GetChanges(Exchange* exchange);

}  // namespace tidemark::http

#endif  // TIDEMARK_NODE_NET_HTTP_STORE_H_
