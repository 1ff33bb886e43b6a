#include "client_cli/shell/unsettled_writes.h"

#include <cstddef>

#include "client_cli/output/render.h"
#include "common/base/concat.h"

namespace tidemark::cli {

void UnsettledWrites::Add(uint64_t call, const std::string& line) {
  constexpr size_t kMaxLines = 100;
  lines_[call] = line;
  if (lines_.size() > kMaxLines) lines_.erase(lines_.begin());
}

std::string UnsettledWrites::Describe(const client::LateReply& late,
                                      const client::EndpointWords& words) {
  const auto line = lines_.extract(late.call);
  const std::string what =
      line.empty() ? Concat("write ", late.write.writer, " ", late.write.seq) : line.mapped();
  const RequestContext context{words.names.at(late.reply.endpoint), 0, late.took.ToMillis()};
  return Concat("late answer to ", what, ": ", RenderReply(context, late.reply.typed));
}

}  // namespace tidemark::cli
