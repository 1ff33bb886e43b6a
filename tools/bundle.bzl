"""Compiles several sources together, because most of the cost of each is in the headers that it includes.

A unit is a generated file that includes some sources of a folder. Therefore names in the anonymous
namespaces of two sources must differ, and a source must undefine its macros.
"""

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")

# The most sources of a unit. node/server takes 18 s of CPU as one unit, and 108 s file by file. Tests
# are changed more often, so fewer of them are compiled again with one that changes.
_UNIT = 50
_UNIT_OF_TESTS = 20

def _include_path(source):
    # In another repository's build, the short path begins with ../ and the name of ours.
    return source.short_path.split("/", 2)[2] if source.short_path.startswith("../") else source.short_path

def _unit_impl(ctx):
    ctx.actions.write(
        ctx.outputs.out,
        "".join(['#include "%s"\n' % _include_path(source) for source in ctx.files.srcs]),
    )

_unit = rule(
    implementation = _unit_impl,
    attrs = {
        "srcs": attr.label_list(allow_files = [".cc"]),
        "out": attr.output(mandatory = True),
    },
)

def bundled_library(name, srcs, unit_size = _UNIT, **kwargs):
    """A cc_library whose sources are compiled in groups.

    Args:
      name: of the library
      srcs: its sources and its private headers
      unit_size: the most sources of a group
      **kwargs: other arguments of cc_library
    """
    sources = sorted([source for source in srcs if source.endswith(".cc")])
    count = (len(sources) + unit_size - 1) // unit_size
    units = ["%s_unit_%d.cc" % (name, number + 1) for number in range(count)]
    for number, unit in enumerate(units):
        _unit(
            name = unit[:-len(".cc")],
            testonly = kwargs.get("testonly"),
            srcs = sources[number * len(sources) // count:(number + 1) * len(sources) // count],
            out = unit,
            visibility = ["//visibility:private"],
        )
    cc_library(
        name = name,
        srcs = units + [source for source in srcs if not source.endswith(".cc")],
        textual_hdrs = sources,
        **kwargs
    )

def _tests_of_no_target():
    found = {}
    for rule in native.existing_rules().values():
        if rule["kind"] == "_unit" or rule["kind"].startswith("cc_"):
            for source in rule.get("srcs") or []:
                found[source.lstrip(":")] = True
    return [source for source in native.glob(["**/*_test.cc"]) if source not in found]

def no_other_tests():
    """Fails if the folder has a *_test.cc that no target above contains. For folders without bundled_tests."""
    forgotten = _tests_of_no_target()
    if forgotten:
        fail("No target is made of %s." % ", ".join(forgotten))

def bundled_tests(name, deps, visibility = None, **kwargs):
    """A cc_test of all *_test.cc in the package that no target above contains. It must be the last target.

    Args:
      name: of the test; the library <name>_lib contains its test cases
      deps: of all the tests
      visibility: of the library
      **kwargs: other arguments of cc_test
    """
    srcs = _tests_of_no_target()
    if not srcs:
        fail("All tests of this folder are in targets above: no_other_tests() holds them to it.")
    bundled_library(
        name = name + "_lib",
        testonly = True,
        srcs = srcs,
        unit_size = _UNIT_OF_TESTS,
        visibility = visibility,
        deps = deps,
        alwayslink = True,
    )
    cc_test(
        name = name,
        deps = [":%s_lib" % name],
        **kwargs
    )
