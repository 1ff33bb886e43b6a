#include "harness/recording/merge.h"

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "cluster/service.h"
#include "common/base/concat.h"
#include "common/json/from_node.h"
#include "common/json/json.h"
#include "common/json/object_writer.h"
#include "harness/recording/message_text.h"
#include "harness/transcript/script/fill_in.h"

namespace tidemark::recording {
namespace {

constexpr int64_t kUsPerMs = 1'000;

struct Event {
  size_t node = 0;
  int64_t us = 0;
  bool sent = false;
  std::string src;  // empty: this is a note
  std::string dest;
  std::string type;
  std::string body;          // canonical, to compare
  std::string text;          // of the body; of the whole line if this is a note
  Event* sending = nullptr;  // of a message that another recorded node has sent
  bool arrives = false;      // this is such a sending, and it has an arrival
  bool done = false;
};

Event EventOf(size_t node, const Conversation::Line& line) {
  Event event{.node = node, .us = line.us, .sent = line.sent, .text = line.text};
  const absl::StatusOr<wire::Json> json = wire::ParseJson(line.text, wire::kFromNode);
  const wire::Json* const body = json.ok() ? json->Find("body") : nullptr;
  if (body == nullptr) return event;
  event.src = TextAt(*json, "src");
  event.dest = TextAt(*json, "dest");
  event.type = TextAt(*body, "type");
  body->AppendCanonical(&event.body);
  event.text = body->Spaced();
  return event;
}

class Merger {
 public:
  Merger(const std::vector<Conversation>& conversations, Show show) : show_(show) {
    for (const Conversation& one : conversations) names_.insert(one.node);
    for (size_t node = 0; node < conversations.size(); ++node) {
      std::deque<Event>& events = events_.emplace_back();
      for (const auto& line : conversations[node].lines) {
        events.push_back(EventOf(node, line));
        const std::string& dest = events.back().dest;
        if (cluster::IsServiceName(dest)) services_.insert(dest);
      }
    }
    FindSendings();
  }

  std::string Run() {
    Begin();
    next_.resize(events_.size());
    while (Event* const event = Next()) {
      now_us_ = std::max(now_us_, event->us);
      if (!began_us_) began_us_ = now_us_;
      event->us = now_us_;
      event->done = true;
      ++next_[event->node];
      show_ == Show::kRequests ? PrintRequest(*event) : Print(*event);
    }
    return std::move(out_);
  }

 private:
  bool IsNode(const std::string& name) const { return names_.contains(name); }

  // Finds for each arrival the first sending of the same message that has no arrival yet.
  void FindSendings() {
    std::map<std::string, std::deque<Event*>> sendings;
    const auto key = [](const Event& event) {
      return Concat(event.src, "\n", event.dest, "\n", event.body);
    };
    for (std::deque<Event>& events : events_) {
      for (Event& event : events) {
        if (event.sent && IsNode(event.dest)) sendings[key(event)].push_back(&event);
      }
    }
    for (std::deque<Event>& events : events_) {
      for (Event& event : events) {
        if (event.sent) continue;
        std::deque<Event*>& same = sendings[key(event)];
        if (same.empty()) continue;
        event.sending = same.front();
        event.sending->arrives = true;
        same.pop_front();
      }
    }
  }

  // The earliest of the nodes' next events that does not wait for a sending. If all wait, which
  // only happens if messages were mistaken for each other, the earliest.
  Event* Next() {
    Event* next = nullptr;
    bool next_waits = false;
    for (size_t node = 0; node < events_.size(); ++node) {
      if (next_[node] == events_[node].size()) continue;
      Event& event = events_[node][next_[node]];
      const bool waits = event.sending != nullptr && !event.sending->done;
      if (next != nullptr && std::pair(waits, event.us) >= std::pair(next_waits, next->us))
        continue;
      next = &event;
      next_waits = waits;
    }
    return next;
  }

  void Begin() {
    wire::ObjectWriter object(&out_);
    object.Strings("start", {names_.begin(), names_.end()});
    if (show_ == Show::kRequests && !services_.empty()) {
      object.Strings("services", {services_.begin(), services_.end()});
    }
    object.Close();
    out_ += '\n';
  }

  int64_t Since(int64_t us) const { return us - *began_us_; }

  void Print(const Event& event) {
    if (event.src.empty()) {
      ConcatTo(&out_, event.text, "\n");
    } else if (!event.sent || !IsNode(event.dest)) {
      const std::string sent =
          event.sending == nullptr ? "" : Concat("[", Since(event.sending->us), ", ");
      PrintMessage(event, Concat(sent, Since(event.us), sent.empty() ? "" : "]"));
    } else if (!event.arrives) {
      PrintMessage(event, Concat("[", Since(event.us), ", null]"));
    }
  }

  void PrintMessage(const Event& event, std::string_view us) {
    wire::AppendEnvelope(event.src, event.dest, &out_);
    ConcatTo(&out_, event.text, ", \"us\": ", us, "}\n");
  }

  // The harness sends `init` itself, and runs Maelstrom's services. What a node has passed on, the
  // nodes will pass on again.
  void PrintRequest(const Event& event) {
    const bool from_client =
        !event.src.empty() && !IsNode(event.src) && !services_.contains(event.src);
    const bool asks = !event.sent && event.sending == nullptr && from_client;
    if (!asks || event.type == "init") return;
    const int64_t ms = Since(event.us) / kUsPerMs;
    if (ms > printed_ms_) ConcatTo(&out_, "{\"advance_ms\": ", ms - printed_ms_, "}\n");
    printed_ms_ = ms;
    wire::AppendEnvelope(event.src, event.dest, &out_);
    ConcatTo(&out_, transcript::KeepFromFilling(event.text), "}\n");
  }

  const Show show_;
  std::set<std::string> names_;
  std::set<std::string> services_;         // Maelstrom's, which the nodes asked
  std::vector<std::deque<Event>> events_;  // by node; pointers to them stay valid
  std::vector<size_t> next_;
  int64_t now_us_ = 0;
  std::optional<int64_t> began_us_;
  int64_t printed_ms_ = 0;
  std::string out_;
};

}  // namespace

std::string Merge(const std::vector<Conversation>& conversations, Show show) {
  return Merger(conversations, show).Run();
}

}  // namespace tidemark::recording
