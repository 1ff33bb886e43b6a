#include "client_cli/calls/unsettled_writes.h"

#include <cstddef>

#include "client_cli/output/render.h"
#include "common/base/concat.h"

namespace tidemark::cli {

void UnsettledWrites::Add(uint64_t call_id, const std::string& command_line) {
  constexpr size_t kMaxLines = 100;
  command_lines_by_call_[call_id] = command_line;
  if (command_lines_by_call_.size() > kMaxLines) {
    command_lines_by_call_.erase(command_lines_by_call_.begin());
  }
}

std::string UnsettledWrites::TakeLateReplyMessage(const client::LateReply& late_reply,
                                                  const client::EndpointNames& endpoint_names) {
  const auto line = command_lines_by_call_.extract(late_reply.call_id);
  const std::string command_text =
      line.empty() ? Concat("write ", late_reply.write_id.writer, " ", late_reply.write_id.seq)
                   : line.mapped();
  const RequestContext context{endpoint_names.names.at(late_reply.reply.endpoint), 0,
                               late_reply.duration.ToMillis()};
  return Concat("late answer to ", command_text, ": ",
                RenderReply(context, late_reply.reply.decoded));
}

}  // namespace tidemark::cli
