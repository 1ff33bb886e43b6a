"""Keeps the labels working under which a release has offered its libraries."""

# buildifier: disable=unnamed-macro
def merged(into, names):
    """Keeps the labels of public libraries that have become part of another one.

    Args:
      into: the library that has their sources now
      names: their names in this package
    """
    for name in names:
        native.alias(name = name, actual = into)
