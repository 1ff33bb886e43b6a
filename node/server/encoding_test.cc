// Counts how often a write is encoded and decoded in a cluster of three. The linker redirects calls
// of kv::EncodeCommand and kv::DecodeTrustedInto to the functions below (--wrap, in BUILD), so the
// product needs no counters.
#include <string>

#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/server/testing/cluster.h"

#define ENCODE "_ZN8tidemark2kv13EncodeCommandERKNS_8protocol7CommandE"
#define DECODE "_ZN8tidemark2kv17DecodeTrustedIntoERKNS_11SharedBytesEPNS_8protocol7CommandE"

namespace tidemark::server {

using protocol::WriteOk;

int encodings = 0;
int decodings = 0;

SharedBytes RealEncode(const protocol::Command& command) __asm__("__real_" ENCODE);
SharedBytes CountedEncode(const protocol::Command& command) __asm__("__wrap_" ENCODE);
SharedBytes CountedEncode(const protocol::Command& command) {
  ++encodings;
  return RealEncode(command);
}

void RealDecode(const SharedBytes& bytes, protocol::Command* command) __asm__("__real_" DECODE);
void CountedDecode(const SharedBytes& bytes, protocol::Command* command) __asm__("__wrap_" DECODE);
void CountedDecode(const SharedBytes& bytes, protocol::Command* command) {
  ++decodings;
  RealDecode(bytes, command);
}

namespace {

class Encoding : public ::testing::Test {
 protected:
  // Afterwards every node has a writer, and no messages are on their way.
  Encoding() : cluster_({}) {
    for (const char* node : {"n1", "n2", "n3"}) cluster_.Write(node, "x", "0");
    cluster_.AdvanceTime(1'000);
  }
  void ExpectOneEncodingAndThreeDecodings(const NodeId& node) {
    encodings = decodings = 0;
    EXPECT_TRUE(std::holds_alternative<WriteOk>(cluster_.Write(node, "x", "1")));
    cluster_.AdvanceTime(1'000);
    EXPECT_EQ(encodings, 1);
    EXPECT_EQ(decodings, 3);
  }

  testing::Cluster cluster_;
};

TEST_F(Encoding, WriteAtTheLeaderIsEncodedOnce) {
  ExpectOneEncodingAndThreeDecodings(cluster_.leader());
}

TEST_F(Encoding, ForwardedWriteIsEncodedOnce) {
  ExpectOneEncodingAndThreeDecodings(cluster_.follower());
}

}  // namespace
}  // namespace tidemark::server
