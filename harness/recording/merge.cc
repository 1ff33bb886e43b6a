#include "harness/recording/merge.h"

#include <set>
#include <string_view>

#include "cluster/fault.h"
#include "common/base/concat.h"
#include "common/json/object_writer.h"
#include "harness/recording/directive_text.h"

namespace tidemark::recording {
namespace {

class Printer {
 public:
  explicit Printer(std::string* out) : out_(out) {}

  void Print(const Event& event) {
    switch (event.kind) {
      case Event::Kind::kNote:
        return ConcatTo(out_, event.text, "\n");
      case Event::Kind::kHeard:
      case Event::Kind::kSaid:
        return Message(event, Concat(event.us));
      case Event::Kind::kPassed:
        return Message(event, Concat("[", event.sent_us, ", ", event.us, "]"));
      case Event::Kind::kLost:
        return Message(event, Concat("[", event.us, ", null]"));
      case Event::Kind::kKill:
        return Directive(event.us, FaultLine(cluster::Kill{event.node}));
      case Event::Kind::kEnd:
        return Directive(event.us, NoteLine(Concat(event.node, " ends")));
      case Event::Kind::kRestart:
        return Directive(event.us, FaultLine(cluster::Restart{event.node, event.wipes}));
    }
  }

  // Prints a transcript directive, such as a fault. Directives have no timestamp, so if time has
  // passed, an advance_ms line is printed first.
  void Directive(int64_t us, std::string_view line) {
    const int64_t ms = us / 1000;
    if (ms > stated_ms_) ConcatTo(out_, AdvanceLine(ms - stated_ms_), "\n");
    stated_ms_ = ms;
    ConcatTo(out_, line, "\n");
  }

 private:
  void Message(const Event& event, std::string_view us) {
    json::AppendEnvelope(event.src, event.dest, out_);
    ConcatTo(out_, event.text, ", \"us\": ", us, "}\n");
  }

  std::string* const out_;
  int64_t stated_ms_ = 0;
};

}  // namespace

std::string Merge(const std::vector<Timeline>& tests) {
  std::set<std::string> names;
  for (const Timeline& test : tests) names.insert(test.recorded.begin(), test.recorded.end());
  std::string out = Concat(R"({"start": )", ListOf(names), "}\n");
  Printer printer(&out);
  std::set<std::string> down;
  for (size_t i = 0; i < tests.size(); ++i) {
    if (tests[i].events.empty()) continue;
    const int64_t us = tests[i].events.front().us;
    if (i > 0) {
      printer.Directive(us, NoteLine(Concat("test ", i + 1, " of ", tests.size(), " begins")));
    }
    // Restart nodes killed in an earlier test, so that the diagram does not show them as still
    // dead.
    for (const std::string& node : tests[i].recorded) {
      if (down.erase(node) > 0)
        printer.Directive(us, FaultLine(cluster::Restart{node, /*wipe=*/true}));
    }
    for (const Event& event : tests[i].events) {
      printer.Print(event);
      if (event.kind == Event::Kind::kKill) down.insert(event.node);
      if (event.kind == Event::Kind::kRestart) down.erase(event.node);
    }
  }
  return out;
}

}  // namespace tidemark::recording
