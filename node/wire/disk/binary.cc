#include "node/wire/disk/binary.h"

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/byte_reader.h"
#include "common/base/byte_writer.h"
#include "common/base/described.h"
#include "node/raft/types.h"
#include "node/server/records.h"
#include "node/wire/disk/record_fields.h"
#include "node/wire/peer/message_bytes.h"

namespace tidemark::wire {
namespace {

class RecordByteWriter : public MessageByteWriter<std::string> {
 public:
  using MessageByteWriter::MessageByteWriter;
  void MemberOrNull(std::string_view name, const Member& member) {
    NameOrNull(name, member.id);
    Bits(name, member.incarnation);
  }
};

class RecordByteReader : public MessageByteReader {
 public:
  using MessageByteReader::MessageByteReader;
  void MemberOrNull(std::string_view name, Member& member) {
    NameOrNull(name, member.id);
    Bits(name, member.incarnation);
  }
};

}  // namespace

void AppendRecord(const server::Record& record, std::string* out) {
  ByteWriter writer(out);
  RecordByteWriter fields(&writer);
  DescribeAlternative(fields, "record", record, server::kRecords);
}

absl::StatusOr<server::Record> DecodeRecord(std::string_view bytes) {
  ByteReader in(bytes);
  RecordByteReader fields(&in);
  server::Record record;
  DescribeAlternative(fields, "record", record, server::kRecords);
  absl::Status status = in.Finish();
  if (!status.ok()) return status;
  return record;
}

}  // namespace tidemark::wire
