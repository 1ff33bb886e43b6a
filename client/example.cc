// Writes a key at one node, and reads it at another one, which answers with that write or a newer
// one:
//
//   bazel run //client:example -- 127.0.0.1:7411 127.0.0.1:7421
#include <iostream>

#include "client/client.h"

using namespace tidemark::client;

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  Client client({.endpoints = {argv[1]}});
  Session session = client.NewSession();
  const WriteResult written = session.Call(Write{"greeting", "hello"});
  if (!std::holds_alternative<WriteOk>(written)) {
    std::cerr << ErrorText(written) << '\n';
    return 1;
  }
  // Print the session token, which is all that another process needs to continue the session.
  std::cout << "session " << session.token() << '\n';
  Client other({.endpoints = {argv[2]}});
  const ReadResult read = other.ContinueSession(session.token())->Call(RywRead{"greeting"});
  const ReadOk* ok = std::get_if<ReadOk>(&read);
  std::cout << (ok != nullptr ? ok->value.value_or("nothing").text() : ErrorText(read)) << '\n';
}
