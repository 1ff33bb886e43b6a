"""Keeps the labels working under which a release has documented its programs."""

# buildifier: disable=unnamed-macro
def moved(programs):
    """Makes an alias for each program.

    Args:
      programs: the present label of each, by its name in this package
    """
    for name, label in programs.items():
        native.alias(name = name, testonly = True, actual = label, tags = ["manual"])
