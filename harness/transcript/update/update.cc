#include "harness/transcript/update/update.h"

#include <filesystem>
#include <system_error>
#include <vector>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/one_line.h"
#include "common/text/whole_file.h"
#include "harness/transcript/advice.h"
#include "harness/transcript/files.h"
#include "harness/transcript/hints.h"
#include "harness/transcript/judge.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/update/line_diff.h"
#include "harness/transcript/update/pending.h"
#include "harness/transcript/update/settle.h"
#include "harness/transcript/update/update_warnings.h"
#include "harness/transcript/warning_list.h"

namespace tidemark::transcript {
namespace {

class Updater {
 public:
  Updater(const std::string& path, const ReplayOptions& options) : path_(path), options_(options) {}

  Replayed Update(const std::string& before) {
    const absl::StatusOr<Script> original = ParseScript(before);
    if (!original.ok()) return judge_.Unreadable(original.status());
    absl::StatusOr<Settled> settled = Settle(before, options_.play, options_.confirmations);
    if (absl::IsUnavailable(settled.status())) {
      return {Verdict::kMismatch, OneLine(Concat(path_, ": ", MessageOf(settled.status()))) + "\n"};
    }
    if (!settled.ok()) return judge_.Unreadable(settled.status());
    const Script& script = settled->script;
    const std::vector<Change> changes = FindChanges(before, settled->text);
    const std::vector<Warning> warnings =
        WarningsOfUpdate(*original, changes, *settled, options_.play.real_clock);
    const bool refuses = options_.fail_on_warning && !warnings.empty() && settled->text != before;
    if (!settled->finished || refuses) return Refuse(*original, changes, warnings, &*settled);
    if (settled->text != before && WasEdited(before, settled->text)) {
      return {Verdict::kMismatch,
              Concat(OneLine(path_), " has been changed since the update began, so it was not ",
                     "updated. Run the update again.\n")};
    }
    Replayed replayed = Write(before, settled->text, script, settled->played);
    judge_.AddWarnings(Renumbered(warnings, script.bytes, settled->text), &replayed);
    return replayed;
  }

 private:
  // Reports why the update was not written, in terms of the file that the user still has.
  Replayed Refuse(const Script& original, const std::vector<Change>& changes,
                  const std::vector<Warning>& warnings, Settled* settled) const {
    NumberAsIn(original.bytes, settled);
    Script& script = settled->script;
    const Played& played = settled->played;
    script.expects |= original.expects;
    Replayed replayed = judge_.Run(script, played);
    replayed.text +=
        judge_.Hint(script, played, played.mismatch ? AdviceOnExit(*settled, changes) : "");
    judge_.AddWarnings(Renumbered(warnings, script.bytes, original.bytes), &replayed);
    ConcatTo(&replayed.text, OneLine(path_), " was not updated.\n");
    return replayed;
  }

  // Returns whether the file has neither text by now. Another job may have written the second.
  bool WasEdited(const std::string& before, const std::string& after) const {
    std::error_code error;
    if (std::filesystem::is_other(path_, error)) return false;  // a pipe can be read only once
    const absl::StatusOr<std::string> now = ReadWholeFile(path_);
    return !now.ok() || (*now != before && *now != after);
  }

  // Writes the updated file, and reports what has changed and what is still wrong.
  Replayed Write(const std::string& before, const std::string& text, const Script& script,
                 const Played& played) const {
    Replayed replayed = judge_.Run(script, played);
    std::string hint = judge_.Hint(script, played);
    if (hint.empty() && AddsError(FindChanges(before, text)))
      hint = Paragraph(HoldHint(script, script.lines.size()));
    replayed.text += hint.empty() && text != before ? RaceHint(played) : hint;
    if (options_.keep_pending) ForgetPending(path_);
    if (text == before) return replayed;
    if (absl::Status status = WriteFileAtomically(path_, text); !status.ok()) {
      return {Verdict::kCannotRun, Concat(OneLine(MessageOf(status)), "\n")};
    }
    replayed.text = Concat("updated ", OneLine(path_),
                           ". Check each changed line, because the test now expects it:\n",
                           ChangedLines(before, text), replayed.text);
    return replayed;
  }

  std::string ChangedLines(const std::string& before, const std::string& after) const {
    const std::vector<Change> changes = FindChanges(before, after);
    std::vector<Change> renumbered;
    for (const size_t i : Renumberings(changes)) renumbered.push_back(changes[i]);
    if (renumbered.empty()) return DiffLines(before, after, options_.colour);
    return Concat(DiffLines(ApplyChanges(before, renumbered), after, options_.colour), "  ",
                  renumbered.size(), " lines have only a new msg_id, and are not shown.\n");
  }

  const std::string& path_;
  const ReplayOptions& options_;
  const Judge judge_{path_, options_};
};

}  // namespace

Replayed UpdateFile(const std::string& path, const ReplayOptions& options,
                    const std::string& before) {
  return Updater(path, options).Update(before);
}

}  // namespace tidemark::transcript
