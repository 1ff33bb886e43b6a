// Tests that frames of the last release can still be read. Each line of
// testdata/frames/version_N.txt has a frame in hexadecimal digits and the message as JSON.
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "common/base/concat.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/server/peer_messages.h"
#include "node/wire/peer/frame.h"
#include "node/wire/peer/messages.h"
#include "node/wire/peer/peer_codec.h"
#include "node/wire/testing/random_messages.h"

namespace tidemark::wire {
namespace {

std::string JsonOf(const server::PeerMessage& message) {
  std::string json;
  AppendPeerMessage(message, &json);
  return json;
}

std::string LineOf(const server::PeerMessage& message, uint8_t version) {
  std::string frame;
  AppendFrame(message, version, &frame);
  return Concat(absl::BytesToHexString(frame), " ", JsonOf(message));
}

// Returns the line of a random message whose JSON contains `text`.
std::string LineWith(std::string_view text, uint8_t version) {
  Random random(1);
  for (int i = 0; i < 100'000; ++i) {
    const server::PeerMessage message = RandomPeerMessage(&random);
    if (JsonOf(message).contains(text)) return LineOf(message, version);
  }
  return "none was drawn";
}

std::string BytesOf(std::string_view hex) {
  std::string bytes;
  for (size_t i = 0; i + 1 < hex.size(); i += 2) {
    uint8_t byte = 0;
    std::from_chars(hex.data() + i, hex.data() + i + 2, byte, 16);
    bytes.push_back(static_cast<char>(byte));
  }
  return bytes;
}

class RecordedFrames : public ::testing::TestWithParam<int> {
 protected:
  uint8_t version() const { return static_cast<uint8_t>(GetParam()); }
  std::string path() const { return Concat("testdata/frames/version_", GetParam(), ".txt"); }
};

TEST_P(RecordedFrames, MeanWhatTheyMeant) {
  std::ifstream lines(path());
  std::set<uint8_t> kinds;
  for (std::string line; std::getline(lines, line);) {
    const size_t space = line.find(' ');
    const std::string frame = BytesOf(std::string_view(line).substr(0, space));
    const absl::StatusOr<server::PeerMessage> message = DecodeFrame(frame);
    ASSERT_TRUE(message.ok()) << message.status() << "\n" << line;
    EXPECT_EQ(JsonOf(*message), line.substr(space + 1));
    EXPECT_EQ(LineOf(*message, version()), line);
    kinds.insert(LabelOfBody(message->body).number);
  }
  for (const PeerMessageKind& kind : PeerMessageKinds()) {
    EXPECT_TRUE(kinds.contains(kind.label.number))
        << path() << " has no " << kind.label.name << ". This is one:\n"
        << LineWith(Concat("\"type\": \"", kind.label.name, "\""), version());
  }
}

TEST_P(RecordedFrames, HaveTheOptionalFields) {
  std::ifstream lines(path());
  std::string all;
  std::getline(lines, all, '\0');
  for (const char* const text :
       {R"("scan": {"prefix")", R"("scan": {"start")", R"("changes": {"key")",
        R"("changes": {"changes": [{)", R"("page": {"items": [{)", "compacted", "max_staleness_us",
        "mod_stamp", "elapsed_ms", "if_stamp", "index_mismatch", "leader_boot_id"}) {
    EXPECT_NE(all.find(text), std::string::npos) << "This is one:\n" << LineWith(text, version());
  }
}

INSTANTIATE_TEST_SUITE_P(Versions, RecordedFrames,
                         ::testing::Range<int>(kOldestPeerVersion, kNewestPeerVersion + 1));

}  // namespace
}  // namespace tidemark::wire
