#include <fcntl.h>
#include <unistd.h>

#include <cstdlib>
#include <string>
#include <thread>

#include "common/posix/descriptors.h"
#include "common/posix/terminal.h"
#include "gtest/gtest.h"

namespace tidemark {
namespace {

TEST(WriteAll, WaitsForTheReaderOfANonBlockingPipe) {
  Pipe pipe;
  ASSERT_EQ(pipe.Open(), 0);
  ASSERT_EQ(fcntl(pipe.write_end, F_SETFL, O_NONBLOCK), 0);
  size_t sent = 0;
  while (write(pipe.write_end, "x", 1) == 1) ++sent;
  size_t received = 0;
  std::thread reader([&] {
    for (char byte = 0; read(pipe.read_end, &byte, 1) == 1;) ++received;
  });
  EXPECT_TRUE(WriteAll(pipe.write_end, std::string(sent, 'x')));
  pipe.CloseWriteEnd();
  reader.join();
  EXPECT_EQ(received, 2 * sent);
}

TEST(Terminal, ShowsColoursUnlessItIsDumbOrNoColorHasAValue) {
  struct Case {
    const char* term;
    const char* no_colour;
    bool shows_colours;
  };
  const int terminal = posix_openpt(O_RDWR | O_NOCTTY);
  ASSERT_GE(terminal, 0);
  for (const Case& one : {Case{"xterm", "", true}, Case{"xterm", "1", false},
                          Case{"dumb", "", false}, Case{"", "", false}}) {
    setenv("TERM", one.term, 1);
    setenv("NO_COLOR", one.no_colour, 1);
    EXPECT_EQ(ShowsColours(terminal), one.shows_colours) << one.term << one.no_colour;
  }
  close(terminal);
}

}  // namespace
}  // namespace tidemark
