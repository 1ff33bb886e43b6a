#include "harness/report/links.h"

#include <algorithm>
#include <utility>

#include "common/base/concat.h"

namespace tidemark::report {
namespace {

void AddName(const std::string& name, std::string* list) {
  ConcatTo(list, list->empty() ? "" : ", ", name);
}

}  // namespace

void Links::Cut(int64_t now_us, const std::map<std::string, int64_t>& lanes, std::set<Link> cut) {
  cut_ = std::move(cut);
  // If some nodes have lost a majority, it is enough to say so there.
  const bool split = std::any_of(lanes.begin(), lanes.end(), [&](const auto& lane) {
    return LosesMajority(lane.first, lanes);
  });
  for (const auto& [node, lane] : lanes) {
    const bool tell = !split || LosesMajority(node, lanes);
    Change(now_us, lane, Kind::kCut, tell ? TextFor(node, lanes) : "");
  }
}

bool Links::LosesMajority(const std::string& node,
                          const std::map<std::string, int64_t>& lanes) const {
  const auto lost = std::count_if(lanes.begin(), lanes.end(), [&](const auto& other) {
    return cut_.contains({node, other.first}) || cut_.contains({other.first, node});
  });
  return 2 * static_cast<size_t>(lost) >= lanes.size();
}

void Links::Down(int64_t now_us, int64_t lane) {
  SetPaused(now_us, lane, false);
  Change(now_us, lane, Kind::kDown, "down");
}

void Links::Up(int64_t now_us, int64_t lane) {
  SetPaused(now_us, lane, false);
  Change(now_us, lane, Kind::kDown, "");
}

void Links::SetPaused(int64_t now_us, int64_t lane, bool paused) {
  Change(now_us, lane, Kind::kPaused, paused ? "paused" : "");
}

void Links::Hold(int64_t now_us, const std::map<std::string, int64_t>& lanes, std::set<Link> held) {
  held_ = std::move(held);
  for (const auto& [node, lane] : lanes) {
    std::string senders;
    for (const auto& [from, to] : held_) {
      if (to == node) AddName(from, &senders);
    }
    Change(now_us, lane, Kind::kHeld,
           senders.empty() ? "" : Concat("messages from ", senders, " are held"));
  }
}

void Links::SetEntriesHeld(int64_t now_us, int64_t lane, bool held) {
  Change(now_us, lane, Kind::kEntriesHeld, held ? "gets no entries" : "");
}

void Links::Change(int64_t now_us, int64_t lane, Kind kind, const std::string& text) {
  const auto open = open_.find({lane, kind});
  if (open != open_.end()) {
    if (open->second.text == text) return;
    (*bands_)[open->second.band].to_us = now_us;
    open_.erase(open);
  }
  if (text.empty()) return;
  open_[{lane, kind}] = {bands_->size(), text};
  bands_->push_back({now_us, kNone, lane, text});
}

std::string Links::TextFor(const std::string& node,
                           const std::map<std::string, int64_t>& lanes) const {
  std::string both;
  std::string out;
  std::string in;
  for (const auto& [other, lane] : lanes) {
    const bool sends = !cut_.contains({node, other});
    const bool hears = !cut_.contains({other, node});
    if (!sends && !hears) AddName(other, &both);
    if (!sends && hears) AddName(other, &out);
    if (sends && !hears) AddName(other, &in);
  }
  std::string text;
  if (!both.empty()) text = Concat("cut off from ", both);
  if (!out.empty()) ConcatTo(&text, text.empty() ? "" : "; ", "cannot reach ", out);
  if (!in.empty()) ConcatTo(&text, text.empty() ? "" : "; ", "cannot hear ", in);
  return text;
}

}  // namespace tidemark::report
