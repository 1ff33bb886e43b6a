#include "client_cli/output/explanation.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "client/reply.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

using wire::Json;

// The node compares the expected times of waiting and of asking the leader if it knows both;
// otherwise only the time that has passed decides.
std::string_view WaitOrRedirect(const Json& explain, bool waits) {
  const std::optional<uint64_t> wait = UintOf(explain, "expected_wait_us");
  const std::optional<uint64_t> redirect = UintOf(explain, "expected_redirect_us");
  if (waits) {
    return wait && redirect ? "the missing entries are expected before an answer from the leader"
                            : "the missing entries may still arrive, and it is not known yet when, "
                              "or how fast the leader would answer";
  }
  return wait && redirect && *redirect < *wait
             ? "the leader is expected to answer before the missing entries arrive"
             : "the missing entries have not arrived in time";
}

std::string Decided(const Json& explain) {
  const std::string decision = StringOf(explain, "decision");
  if (decision == "wait" || decision == "redirect") {
    return Concat(decision, ", because ", WaitOrRedirect(explain, decision == "wait"));
  }
  static const auto& words = *new std::map<std::string_view, std::string_view>{
      {"serve", "it has applied the entries that the read needs"},
      {"prove", "its log has the entry that the session's token names"},
      {"leader_preferred", "the client prefers an answer from the leader"},
      {"lead", "this node leads"},
      {"no_leader", "it knows no leader and waits for one"},
  };
  auto found = words.find(decision);
  return found == words.end() ? decision : Concat(decision, ", because ", found->second);
}

std::string Number(const std::optional<uint64_t>& number) { return number ? Concat(*number) : "?"; }

std::string Ms(const std::optional<uint64_t>& us) {
  return us ? Concat(*us / 1000, ".", *us / 100 % 10, " ms") : "not known";
}

bool IsTrue(const Json& object, std::string_view member) {
  const Json* value = object.Find(member);
  return value != nullptr && value->is_bool() && value->bool_value();
}

std::string Needed(const Json& explain) {
  return Concat("needed: index ", Number(UintOf(explain, "need")),
                IsTrue(explain, "entry_in_log") ? ", which is in its log" : ", not in its log",
                "; applied: ", Number(UintOf(explain, "applied_index")),
                "; end of its log: ", Number(UintOf(explain, "last_index")));
}

std::string Measured(const Json& explain) {
  const std::optional<uint64_t> speed = UintOf(explain, "entries_per_second");
  return Concat("measured: round trip to the leader ", Ms(UintOf(explain, "round_trip_us")),
                "; catch-up speed ", speed ? Concat(*speed, " entries a second") : "not known");
}

std::string Expected(const Json& explain) {
  return Concat("expected: waiting here ", Ms(UintOf(explain, "expected_wait_us")),
                "; asking the leader ", Ms(UintOf(explain, "expected_redirect_us")));
}

}  // namespace

std::string RenderExplanation(const Json& explain) {
  return Concat("  decision: ", Decided(explain), "\n  ", Needed(explain), "\n  ",
                Measured(explain), "\n  ", Expected(explain));
}

}  // namespace tidemark::cli
