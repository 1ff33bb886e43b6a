#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "harness/check/describe.h"
#include "harness/check/findings.h"
#include "harness/check/list_text.h"
#include "harness/check/operation.h"
#include "harness/check/sessions.h"
#include "harness/check/writes_by_value.h"

namespace tidemark::check {
namespace {

constexpr std::string_view kEmptyList = "[]";

absl::string_view ToAbslView(std::string_view text) { return {text.data(), text.size()}; }

// The appends of one element to a key.
struct ElementAppends {
  int attempt_count = 0;  // the number of appends that did not definitely fail
  uint32_t operation = 0;
};

struct KeyLists {
  std::string_view longest_list = kEmptyList;  // the longest list that was read
  uint32_t longest_read_operation = 0;
  absl::flat_hash_map<absl::string_view, ElementAppends> appends_by_element;
  absl::flat_hash_map<absl::string_view, size_t> end_offsets;  // of each element in `longest_list`
};

// Lower bounds on the length of the list that a session may next read from a key. Lengths are in
// bytes of JSON text, without the closing bracket.
struct MinListLengths {
  // The list length needed to include the session's own appends. SIZE_MAX if one of those appends
  // is missing from the longest list that was read.
  size_t appended_bytes = 0;
  uint32_t append_operation = 0;
  size_t read_bytes = 0;
  uint32_t read_operation = 0;
};

class ListChecker {
 public:
  explicit ListChecker(const History& history) : history_(history) {}

  std::vector<Violation> Run() {
    for (TextId key : FindAppendOnlyKeys(history_)) lists_by_key_[key];
    ForEachStep([this](uint32_t i, const Operation& op, TextId key, const TxnStep& step) {
      CollectStep(i, op, key, step);
    });
    for (auto& [key, lists] : lists_by_key_) CheckLongest(key, &lists);
    ForEachStep([this](uint32_t i, const Operation& op, TextId key, const TxnStep& step) {
      CheckStep(i, op, key, step);
    });
    return std::move(findings_).TakeViolations();
  }

 private:
  // Calls `visit` for each transaction step on a key in `lists_by_key_`. A read outside a
  // transaction counts as one step.
  template <typename Visit>
  void ForEachStep(const Visit& visit) const {
    if (lists_by_key_.empty()) return;
    const std::vector<Operation>& operations = history_.operations();
    for (uint32_t i = 0; i < operations.size(); ++i) {
      const Operation& op = operations[i];
      if (!HasSteps(op)) {
        const std::optional<TextId> reported = ReportedValue(op);
        if (reported && lists_by_key_.contains(op.key)) {
          visit(i, op, op.key, TxnStep{TxnStep::Kind::kRead, op.key, *reported});
        }
      } else if (op.txn_id != 0) {
        for (const TxnStep& step : history_.txn(op.txn_id - 1)) {
          if (lists_by_key_.contains(step.key)) visit(i, op, step.key, step);
        }
      }
    }
  }

  static bool HasReadResult(const Operation& op, const TxnStep& step) {
    return OnlyReads(step) && (Succeeded(op) || (IsObservedFailure(op) && !HasSteps(op)));
  }
  std::string_view ListText(TextId value) const {
    return value == kMissing ? kEmptyList : std::string_view(history_.Text(value));
  }

  void CollectStep(uint32_t i, const Operation& op, TextId key, const TxnStep& step) {
    KeyLists& lists = lists_by_key_.find(key)->second;
    if (step.kind == TxnStep::Kind::kAppend) {
      ElementAppends& appends = lists.appends_by_element[ToAbslView(history_.Text(step.value))];
      if (op.outcome != Outcome::kFailed) ++appends.attempt_count;
      appends.operation = i;
    } else if (HasReadResult(op, step) && IsList(ListText(step.value)) &&
               ListText(step.value).size() > lists.longest_list.size()) {
      lists.longest_list = ListText(step.value);
      lists.longest_read_operation = i;
    }
  }

  void CheckLongest(TextId key, KeyLists* lists) {
    for (const ListElement& element : SplitList(lists->longest_list)) {
      auto appends = lists->appends_by_element.find(ToAbslView(element.text));
      if (appends == lists->appends_by_element.end()) {
        ReportBadElement("invented value", key, *lists, element, "which nobody appended");
      } else if (appends->second.attempt_count == 0) {
        ReportBadElement("definite errors", key, *lists, element, "whose append was refused");
      } else if (!lists->end_offsets.emplace(ToAbslView(element.text), element.end).second &&
                 appends->second.attempt_count == 1) {
        ReportBadElement("at most once", key, *lists, element,
                         "which is there twice but was appended once");
      }
    }
  }

  void CheckStep(uint32_t i, const Operation& op, TextId key, const TxnStep& step) {
    const KeyLists& lists = lists_by_key_.find(key)->second;
    if (step.kind == TxnStep::Kind::kAppend) {
      if (Succeeded(op)) RecordOwnAppend(i, op, lists, step);
    } else if (HasReadResult(op, step)) {
      CheckRead(i, op, key, lists, ListText(step.value));
    }
  }

  void RecordOwnAppend(uint32_t i, const Operation& op, const KeyLists& lists,
                       const TxnStep& step) {
    const absl::string_view element = ToAbslView(history_.Text(step.value));
    // Skip an element that was appended more than once: a list cannot show which append took
    // effect.
    if (lists.appends_by_element.find(element)->second.attempt_count > 1) return;
    auto end = lists.end_offsets.find(element);
    const size_t length_bytes = end == lists.end_offsets.end() ? SIZE_MAX : end->second;
    MinListLengths& min_lengths = min_lengths_[{op.session, step.key}];
    if (length_bytes > min_lengths.appended_bytes) {
      min_lengths.appended_bytes = length_bytes;
      min_lengths.append_operation = i;
    }
  }

  void CheckRead(uint32_t i, const Operation& op, TextId key, const KeyLists& lists,
                 std::string_view list) {
    if (!IsList(list) || !IsListPrefix(list, lists.longest_list)) {
      return ReportDiverged(i, key, lists);
    }
    MinListLengths& min_lengths = min_lengths_[{op.session, key}];
    const size_t length_bytes = WithoutClosingBracket(list).size();
    if (length_bytes < min_lengths.appended_bytes) {
      ReportTooShort("read-your-writes", i, key, "what the session itself appended in",
                     min_lengths.append_operation);
    }
    if (length_bytes < min_lengths.read_bytes) {
      ReportTooShort("monotonic reads", i, key, "what the session had already read in",
                     min_lengths.read_operation);
    }
    if (op.carried && length_bytes > min_lengths.read_bytes) {
      min_lengths.read_bytes = length_bytes;
      min_lengths.read_operation = i;
    }
  }

  void ReportBadElement(std::string_view check, TextId key, const KeyLists& lists,
                        const ListElement& element, std::string_view detail) {
    findings_.Add(check, lists.longest_read_operation, [&] {
      return Compose(Describe(history_, lists.longest_read_operation), ": the list at ",
                     KeyText(history_, key), " contains ", element.text, ", ", detail);
    });
  }
  void ReportDiverged(uint32_t i, TextId key, const KeyLists& lists) {
    findings_.Add("strict serializability", i, [&] {
      return Compose(Describe(history_, i), " and ",
                     Describe(history_, lists.longest_read_operation), " read lists at ",
                     KeyText(history_, key), ", but neither list begins with the other");
    });
  }
  void ReportTooShort(std::string_view check, uint32_t i, TextId key, std::string_view detail,
                      uint32_t earlier_operation) {
    findings_.Add(check, i, [&] {
      return Compose(Describe(history_, i), ": the list at ", KeyText(history_, key), " lacks ",
                     detail, " ", Describe(history_, earlier_operation));
    });
  }

  const History& history_;
  absl::flat_hash_map<TextId, KeyLists> lists_by_key_;
  // By session and key.
  absl::flat_hash_map<std::pair<uint64_t, TextId>, MinListLengths> min_lengths_;
  Findings findings_;
};

}  // namespace

std::vector<Violation> CheckLists(const History& history) { return ListChecker(history).Run(); }

}  // namespace tidemark::check
