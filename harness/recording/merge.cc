#include "harness/recording/merge.h"

#include <set>
#include <string_view>

#include "cluster/fault.h"
#include "common/base/concat.h"
#include "common/json/object_writer.h"
#include "harness/recording/directive_text.h"

namespace tidemark::recording {
namespace {

class EventPrinter {
 public:
  explicit EventPrinter(std::string* out) : out_(out) {}

  void Print(const Event& event) {
    switch (event.kind) {
      case Event::Kind::kNote:
        return ConcatTo(out_, event.text, "\n");
      case Event::Kind::kFromOutside:
      case Event::Kind::kToOutside:
        return PrintMessage(event, Concat(event.time_us));
      case Event::Kind::kDelivered:
        return PrintMessage(event, Concat("[", event.sent_us, ", ", event.time_us, "]"));
      case Event::Kind::kLost:
        return PrintMessage(event, Concat("[", event.time_us, ", null]"));
      case Event::Kind::kKill:
        return PrintDirective(event.time_us, FormatFault(cluster::Kill{event.node}));
      case Event::Kind::kExit:
        return PrintDirective(event.time_us, NoteLine(Concat(event.node, " ends")));
      case Event::Kind::kRestart:
        return PrintDirective(event.time_us,
                              FormatFault(cluster::Restart{event.node, event.is_wipe}));
    }
  }

  // Prints a transcript directive, such as a fault. Directives have no timestamp, so if time has
  // passed, an advance_ms line is printed first.
  void PrintDirective(int64_t time_us, std::string_view line) {
    const int64_t time_ms = time_us / 1000;
    if (time_ms > written_ms_) ConcatTo(out_, AdvanceLine(time_ms - written_ms_), "\n");
    written_ms_ = time_ms;
    ConcatTo(out_, line, "\n");
  }

 private:
  void PrintMessage(const Event& event, std::string_view times_text) {
    json::AppendEnvelope(event.src, event.dest, out_);
    ConcatTo(out_, event.text, ", \"us\": ", times_text, "}\n");
  }

  std::string* const out_;
  int64_t written_ms_ = 0;
};

}  // namespace

std::string MergeToTranscript(const std::vector<Timeline>& tests) {
  std::set<std::string> node_names;
  for (const Timeline& test : tests) {
    node_names.insert(test.recorded_nodes.begin(), test.recorded_nodes.end());
  }
  std::string out = Concat(R"({"start": )", ToJsonList(node_names), "}\n");
  EventPrinter printer(&out);
  std::set<std::string> killed_nodes;
  for (size_t i = 0; i < tests.size(); ++i) {
    if (tests[i].events.empty()) continue;
    const int64_t start_us = tests[i].events.front().time_us;
    if (i > 0) {
      printer.PrintDirective(start_us,
                             NoteLine(Concat("test ", i + 1, " of ", tests.size(), " begins")));
    }
    // Restart nodes killed in an earlier test, so that the diagram does not show them as still
    // dead.
    for (const std::string& node : tests[i].recorded_nodes) {
      if (killed_nodes.erase(node) > 0) {
        printer.PrintDirective(start_us, FormatFault(cluster::Restart{node, /*wipe=*/true}));
      }
    }
    for (const Event& event : tests[i].events) {
      printer.Print(event);
      if (event.kind == Event::Kind::kKill) killed_nodes.insert(event.node);
      if (event.kind == Event::Kind::kRestart) killed_nodes.erase(event.node);
    }
  }
  return out;
}

}  // namespace tidemark::recording
