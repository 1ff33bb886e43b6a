"""Tests in Python. They run with the machine's python3, so Bazel downloads neither an interpreter nor rules for it."""

load("@rules_shell//shell:sh_test.bzl", "sh_test")

# The folders of loopback.py, idle_clock.py and the package `rig`.
_RIG_IMPORTS = ["cluster", "common/testing", "tests"]

def python_test(name, src = None, args = [], data = [], imports = [], needs = None, tags = [], **kwargs):
    """Runs a Python file at the top of a tree that has its data.

    Args:
      name: of the test
      src: the file, by default <name>.py
      args: its arguments
      data: the files and programs that it uses, including the modules that it imports. It always gets //tests/rig
      imports: the folders of those modules, from the top of the tree
      needs: for a test of the client packages, the names of the other software without which it is skipped. With this list, even
        an empty one, clients/testing/run starts the test and sets its imports
      tags: of the test
      **kwargs: other arguments of sh_test. The size is "medium" by default
    """
    src = src or name + ".py"
    sh_test(
        name = name,
        srcs = ["//:tools/python.sh" if needs == None else "//clients:testing/run"],
        args = ["--with " + need for need in needs or []] + ["$(location %s)" % src] + args,
        data = depset(data + [src, "//tests/rig"]).to_list(),
        env = {"PYTHONPATH": ":".join(imports + _RIG_IMPORTS)},
        # A result is not cached if it may be a skip.
        tags = tags + (["external"] if needs else []),
        **kwargs
    )
