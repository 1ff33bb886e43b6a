// The kinds of warnings that `replay` and `run` give, and which of them fail a test.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_WARNING_KIND_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_WARNING_KIND_H_

#include <cstdint>

namespace tidemark::transcript {

// From the mildest to the gravest.
enum class Severity : uint8_t {
  kAdvice,    // a correct node and a sound test can cause it
  kWeakTest,  // the test checks less than it says
  kNodeBug,   // the node is wrong
};

enum class WarningKind : uint8_t {
  // In a test that has run.
  kLooseLine,         // a line that cannot fail, or that checks less than it seems to
  kIdleFault,         // a fault that did not do what its line says
  kQuietLink,         // a fault on links that merely happened to carry no message
  kSkippedStep,       // a step or a file that was not played
  kConflictingReply,  // a request got two different replies
  kRepeatedReply,     // a request got the same reply twice
  kIgnoredRequest,    // a healthy cluster never answered a request
  kImplausibleField,  // a reply's served_by, reason or waited_ms
  // In the changes of an update.
  kStaleRead,
  kCrash,
  kWeakerLine,      // the new line demands less than the old one
  kSuspiciousLine,  // the new line probably records an accident of timing
  kUpdateNote,      // explains what the update has done
};

constexpr Severity SeverityOf(WarningKind kind) {
  switch (kind) {
    case WarningKind::kQuietLink:
    case WarningKind::kRepeatedReply:
    case WarningKind::kImplausibleField:
    case WarningKind::kUpdateNote:
      return Severity::kAdvice;
    case WarningKind::kLooseLine:
    case WarningKind::kIdleFault:
    case WarningKind::kSkippedStep:
    case WarningKind::kWeakerLine:
    case WarningKind::kSuspiciousLine:
      return Severity::kWeakTest;
    case WarningKind::kConflictingReply:
    case WarningKind::kIgnoredRequest:
    case WarningKind::kStaleRead:
    case WarningKind::kCrash:
      break;
  }
  return Severity::kNodeBug;
}

// Returns whether such a warning fails the test. Advice does so only with --fail-on-warning.
constexpr bool IsFailingWarning(WarningKind kind, bool fail_on_warning) {
  return fail_on_warning || SeverityOf(kind) != Severity::kAdvice;
}

// Returns whether --accept-weaker lets an update make a change that gets such a warning.
constexpr bool CanBeAccepted(WarningKind kind) {
  return kind == WarningKind::kWeakerLine || kind == WarningKind::kSuspiciousLine ||
         kind == WarningKind::kUpdateNote;
}

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_WARNING_KIND_H_
