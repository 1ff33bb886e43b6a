// Linked into every program by --config=tsan. Unlike a suppressions file, this also reaches the
// nodes that a test starts in another directory or with another environment.

// Copies of an absl::Status share their message through an atomic reference count. The system's
// abseil is not instrumented, so ThreadSanitizer does not see the count being decremented, and
// reports a race when the last copy frees the message. The function's name depends on the version.
extern "C" const char* __tsan_default_suppressions() {
  return "race:^absl::*::Status::Unref\n"
         "race:^absl::*::StatusRep::Unref\n";
}
