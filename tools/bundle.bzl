"""Compiles several sources together, because most of the cost of each is in the headers that it includes.

A unit is a generated file that joins some sources of a library. Therefore names in the anonymous
namespaces of two sources must differ, and a source must undefine its macros.
"""

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")

# The most sources of a unit. node/server takes 18 s of CPU as one unit, and 108 s file by file. Tests
# are changed more often, so fewer of them are compiled again with one that changes.
_UNIT = 50
_UNIT_OF_TESTS = 20

_OUR_PACKAGES = ["//:__subpackages__"]

# Copies that editors, file managers and `git mergetool` leave beside a source.
STRAY = ["**/.*/**", "**/* *", "**/flycheck_*"] + ["**/*_%s_*" % side for side in ["BACKUP", "BASE", "LOCAL", "REMOTE"]]

def sources(include = None, exclude = []):
    """Like glob, but returns only C++ sources and headers, and no *_test.cc.

    Args:
      include: patterns. The default is the whole package, except its folder `testing`
      exclude: patterns, or the result of another call

    Returns:
      The files.
    """
    code = native.glob(["**/*.cc", "**/*.h"], exclude = exclude + STRAY + ["**/*_test.cc"], allow_empty = True)
    included = native.glob(include, allow_empty = False) if include else native.glob(["**"], exclude = ["testing/**"])
    return [file for file in included if file in code]

# A unit has the text of its sources. If it included them, Bazel would count them as headers, and a change to one
# source would make everything that depends on the library miss the disk cache.
def _units_impl(ctx):
    srcs = ctx.files.srcs
    count = (len(srcs) + ctx.attr.unit_size - 1) // ctx.attr.unit_size
    units = [ctx.actions.declare_file("%s_%d.cc" % (ctx.label.name, number + 1)) for number in range(count)]
    for number, unit in enumerate(units):
        joined = srcs[number * len(srcs) // count:(number + 1) * len(srcs) // count]
        ctx.actions.run_shell(
            command = 'out=$1; shift; for source; do echo "#line 1 \\"./$source\\""; echo "$(<"$source")"; done >"$out"',
            arguments = [file.path for file in [unit] + joined],
            inputs = joined,
            outputs = [unit],
            execution_requirements = {"no-cache": "1", "no-sandbox": "1"},
            mnemonic = "JoinSources",
        )
    return [DefaultInfo(files = depset(units))]

_units = rule(
    implementation = _units_impl,
    attrs = {
        "srcs": attr.label_list(allow_files = [".cc"]),
        "unit_size": attr.int(),
    },
)

def _with_suffix(label, suffix):
    return (label if ":" in label else "%s:%s" % (label, label.rpartition("/")[2])) + suffix

def sources_of(library):
    """Returns the label of the *.cc files that a bundled_library has, including those of its `also_compiles`."""
    return _with_suffix(library, "_sources")

def bundled_library(name, srcs, hdrs = None, deps = [], also_compiles = [], compiled_in = None, unit_size = _UNIT, **kwargs):
    """A cc_library whose sources are compiled in units.

    Small libraries of different packages that instantiate the same templates can share a unit. One of them names the
    others in `also_compiles`, and the others name that one in `compiled_in`. To use each other, these libraries depend
    on <name>_headers. No other library may lie between two of them in the dependency graph.

    Args:
      name: of the library
      srcs: its sources and headers, usually from sources()
      hdrs: its public headers, by default all headers in srcs
      deps: of the library
      also_compiles: other libraries, whose sources are compiled in this library's unit and with its flags
      compiled_in: the library that compiles this library's sources
      unit_size: the most sources of a unit
      **kwargs: other arguments of cc_library
    """
    testonly = kwargs.get("testonly")
    headers = [file for file in srcs if file.endswith(".h")]
    native.filegroup(
        name = name + "_sources",
        testonly = testonly,
        srcs = sorted([file for file in srcs if file not in headers]) + [sources_of(other) for other in also_compiles],
        visibility = _OUR_PACKAGES,
    )
    hdrs = hdrs or headers
    private_headers = [file for file in headers if file not in hdrs]
    if also_compiles or compiled_in:
        cc_library(name = name + "_headers", testonly = testonly, srcs = private_headers, hdrs = hdrs, visibility = _OUR_PACKAGES, deps = deps)
    if compiled_in:
        cc_library(name = name, deps = [compiled_in], **kwargs)
        return
    _units(name = name + "_unit", testonly = testonly, srcs = [name + "_sources"], unit_size = unit_size, visibility = ["//visibility:private"])
    cc_library(
        name = name,
        srcs = [name + "_unit"] + private_headers,
        hdrs = hdrs,
        deps = deps + [_with_suffix(other, "_headers") for other in also_compiles if _with_suffix(other, "_headers") not in deps],
        **kwargs
    )

def bundled_tests(name, deps, exclude = [], visibility = None, **kwargs):
    """A cc_test of all *_test.cc in the package.

    Args:
      name: of the test; the library <name>_lib contains its test cases
      deps: of all the tests
      exclude: patterns of the files that other targets have
      visibility: of the library
      **kwargs: other arguments of cc_test
    """
    bundled_library(
        name = name + "_lib",
        testonly = True,
        srcs = native.glob(["**/*_test.cc"], exclude = exclude + STRAY, allow_empty = False),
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
