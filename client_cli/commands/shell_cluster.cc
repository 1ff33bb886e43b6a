// The shell: commands for a cluster that the client has started itself.
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client_cli/shell/shell.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"

namespace tidemark::cli {
namespace {

using json::Json;

}  // namespace

void Shell::Do(const Kill& kill) {
  const std::optional<size_t> endpoint = FindByNameOrRole(kill.node);
  if (!endpoint) return;
  const std::string node = nodes()[*endpoint];
  UpdateWiped();
  const absl::StatusOr<std::string> killed = cluster_->Kill(node);
  if (!killed.ok()) return out_.Fail("not_running", killed.status());
  const std::string text = Concat("killed ", node, MoveOn(), *killed);
  out_.Print(text,
             {TypeMember("kill_ok"), TextMember("node", node), TextMember("using", in_use())});
}

void Shell::Do(const Restart& restart) {
  const std::optional<size_t> endpoint = FindByNameOrRole(restart.node);
  if (!endpoint) return;
  const std::string node = nodes()[*endpoint];
  // After `kill follower`, the same word names another node, which the user hardly means.
  const bool is_role = node != restart.node;
  for (const std::string& other : nodes()) {
    if (!is_role || cluster_->Runs(other)) continue;
    return out_.Fail("not_possible", Concat(other, " is not running, and \"", restart.node,
                                            "\" now means ", node, ": name the node to restart"));
  }
  UpdateWiped();
  const absl::StatusOr<std::string> restarted = cluster_->Restart(node, restart.wipe);
  if (!restarted.ok()) {
    const std::string text = Concat(MessageOf(restarted.status()), MoveOn());
    return out_.Fail("cannot_start", absl::Status(restarted.status().code(), text));
  }
  const std::string text = Concat("restarted ", node, *restarted, MoveOn());
  out_.Print(text, {TypeMember("restart_ok"),
                    TextMember("node", node),
                    {"wiped", Json::Bool(restart.wipe)},
                    TextMember("using", in_use())});
}

void Shell::Do(const Partition& partition) {
  std::vector<std::vector<std::string>> groups = partition.groups;
  std::set<std::string> named;
  std::vector<std::string*> roles;
  for (auto& group : groups) {
    for (std::string& word : group) {
      if (IsRole(word)) {
        roles.push_back(&word);
      } else if (Find(word)) {
        named.insert(word);
      } else {
        return;
      }
    }
  }
  for (std::string* const role : roles) {
    const std::optional<size_t> endpoint = FindByRole(*role, named);
    if (!endpoint) return;
    const std::string& node = nodes()[*endpoint];
    if (!named.insert(node).second) {
      return out_.Fail("not_possible", Concat(node, " is named twice, because it is the ", *role));
    }
    *role = node;
  }
  if (const absl::Status done = cluster_->Partition(groups); !done.ok()) {
    return out_.Fail("not_possible", done);
  }
  out_.Print(Concat("partition: ", cluster_->partition()),
             {TypeMember("partition_ok"), {"groups", ToJson(groups)}});
}

void Shell::Do(const Lag& lag) {
  const std::optional<size_t> endpoint = FindByNameOrRole(lag.node);
  if (!endpoint) return;
  const std::string node = nodes()[*endpoint];
  const absl::Status done = cluster_->Lag(node, Duration::Millis(static_cast<int64_t>(lag.ms)));
  if (!done.ok()) return out_.Fail("not_possible", done);
  out_.Print(Concat("messages to and from ", node, " are ",
                    lag.ms == 0 ? "on time" : Concat(lag.ms, " ms late until `heal`")),
             {TypeMember("lag_ok"), TextMember("node", node), {"ms", Json::Number(lag.ms)}});
}

void Shell::Do(const Hold& hold) {
  const std::optional<size_t> endpoint = FindByNameOrRole(hold.node);
  if (!endpoint) return;
  const std::string node = nodes()[*endpoint];
  const absl::Status done = cluster_->Hold(node, hold.until_read);
  if (!done.ok()) return out_.Fail("not_possible", done);
  const std::string remark = RemarkOnHold(*endpoint);
  const bool leads = remark.starts_with(node + " leads");
  out_.Print(leads ? remark
                   : Concat(node, " gets no entries until ",
                            hold.until_read ? "shortly after it is asked for a read" : "`heal`"),
             {TypeMember("hold_ok"),
              TextMember("node", node),
              {"until_read", Json::Bool(hold.until_read)}});
  if (!leads && !remark.empty()) {
    out_.Hint(Concat(out_.Where(), "note: ", remark));
  }
}

void Shell::Do(const Heal&) {
  if (const absl::Status done = cluster_->Heal(); !done.ok())
    return out_.Fail("not_possible", done);
  out_.Print("healed", {TypeMember("heal_ok")});
}

void Shell::Do(const Record& record) {
  if (!ClaimOutput(record.file, /*is_backup=*/false)) return;
  if (const absl::Status done = cluster_->Record(record.file); !done.ok()) {
    return out_.Fail("cannot_record", done);
  }
  out_.Print(Concat("this session is recorded from its beginning to its end in ", record.file),
             {TypeMember("record_ok"), TextMember("file", record.file)});
}

void Shell::Do(const Diagram& diagram) {
  if (!ClaimOutput(diagram.file, /*is_backup=*/false)) return;
  if (const absl::Status done = cluster_->Draw(diagram.file); !done.ok()) {
    return out_.Fail("cannot_draw", done);
  }
  out_.Print(Concat("a picture of this session, for a browser: ", diagram.file),
             {TypeMember("diagram_ok"), TextMember("file", diagram.file)});
}

}  // namespace tidemark::cli
