// Keeps track of which nodes are down or paused and which links are cut or held, and turns that
// into bands.
#ifndef TIDEMARK_HARNESS_REPORT_LINKS_H_
#define TIDEMARK_HARNESS_REPORT_LINKS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "harness/report/run.h"

namespace tidemark::report {

class Links {
 public:
  using Link = std::pair<std::string, std::string>;  // from, to

  // Bands are added to `*bands`, which must outlive this object.
  explicit Links(std::vector<Band>* bands) : bands_(bands) {}

  // `lanes` has the lane of each node. The cut links replace those that were cut before.
  void Cut(int64_t now_us, const std::map<std::string, int64_t>& lanes, std::set<Link> cut);
  const std::set<Link>& cut() const { return cut_; }

  void Down(int64_t now_us, int64_t lane);
  void Up(int64_t now_us, int64_t lane);
  bool IsDown(int64_t lane) const { return open_.contains({lane, Kind::kDown}); }
  void SetPaused(int64_t now_us, int64_t lane, bool paused);

  // The held links replace those that were held before.
  void Hold(int64_t now_us, const std::map<std::string, int64_t>& lanes, std::set<Link> held);
  const std::set<Link>& held() const { return held_; }
  void SetEntriesHeld(int64_t now_us, int64_t lane, bool held);

 private:
  enum class Kind { kDown, kPaused, kCut, kHeld, kEntriesHeld };
  struct Open {
    size_t band = 0;
    std::string text;
  };

  // Lets the lane's band under `kind` end, and begins one with `text` if that is not empty.
  void Change(int64_t now_us, int64_t lane, Kind kind, const std::string& text);
  bool LosesMajority(const std::string& node, const std::map<std::string, int64_t>& lanes) const;
  std::string TextFor(const std::string& node, const std::map<std::string, int64_t>& lanes) const;

  std::vector<Band>* const bands_;
  std::set<Link> cut_;
  std::set<Link> held_;
  std::map<std::pair<int64_t, Kind>, Open> open_;  // by lane
};

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_LINKS_H_
