"""Keeps the labels working under which a release has documented its programs and tests."""

# buildifier: disable=unnamed-macro
def moved(programs = {}, tests = {}):
    """Gives each its former label. `bazel test` does not follow an alias, and `bazel run` no suite.

    Args:
      programs: the present label of what is for `bazel run`, by its name in this package
      tests: the same for `bazel test`
    """
    for name, label in programs.items():
        native.alias(name = name, testonly = True, actual = label, tags = ["manual"])
    for name, label in tests.items():
        native.test_suite(name = name, tests = [label])
