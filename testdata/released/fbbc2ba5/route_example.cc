// Uses what release 0.7 has added to the C++ library: route_example ENDPOINT
#include <iostream>
#include <string>

#include "client/client.h"

using namespace tidemark::client;

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  const Client ordered({.endpoints = {argv[1]}}, /*token_file=*/std::string(),
                       Client::Route::kOrdered);
  Client nearest({.endpoints = {argv[1]}}, Client::Route::kNearest);
  nearest.OnRouteChange([](const Client::RouteInUse& /*route*/) {});
  const WriteResult written = nearest.NewSession().Call(Write{"greeting", "hello"});
  const auto [endpoint, reason] = nearest.route();
  std::cout << endpoint << ' ' << reason << '\n';
  return std::holds_alternative<WriteOk>(written) && ordered.route().endpoint == endpoint ? 0 : 1;
}
