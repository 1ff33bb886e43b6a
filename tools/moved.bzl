"""Keeps the labels working under which a release has offered its programs, tests and libraries."""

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

# buildifier: disable=unnamed-macro
def merged(into, names):
    """Keeps the labels of public libraries that have become part of another one.

    Args:
      into: the library that has their sources now
      names: their names in this package
    """
    for name in names:
        native.alias(name = name, actual = into)
