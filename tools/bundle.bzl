"""Compiles several sources together, because most of the cost of each is in the headers that it includes.

A unit is a generated file that joins some sources of a folder. Therefore names in the anonymous
namespaces of two sources must differ, and a source must undefine its macros.
"""

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_cc//cc:cc_test.bzl", "cc_test")

# The most sources of a unit. node/server takes 18 s of CPU as one unit, and 108 s file by file. Tests
# are changed more often, so fewer of them are compiled again with one that changes.
_UNIT = 50
_UNIT_OF_TESTS = 20

# The libraries of a group are small and instantiate the same templates, so they share one unit. No library
# outside a group may lie between two of its members in the dependency graph. verification/mutants must
# list the sources of all members of a group, or of none.
_GROUPS = [
    ["//client:client", "//client:network"],
    ["//cluster:cluster", "//cluster:temp_dir"],
    ["//common/net:connection", "//common/net:sockets", "//common/tls:tls"],
    ["//common/text:files", "//common/text:file_name"],
    ["//harness/check:checkers", "//harness/check:history"],
    ["//node:operator_commands", "//node/flags:settings"],
    ["//node/host:host", "//node/disk_workers:disk_workers", "//node/stdio:stdio", "//node/wire:gateway"],
    ["//node/logging:logging", "//node/log_messages:log_messages", "//node/net:hello"],
    ["//node/monitoring:monitoring", "//node/net/dev:dev"],
    ["//node/net:clients", "//node/net:mailbox", "//node/net:peers", "//node/net:security", "//node/net/http:connection"],
    ["//node/net:roles", "//node/net:access"],
    ["//node/storage:storage", "//node/storage/snapshot:snapshot"],
    ["//node/upgrade:upgrade", "//node/inspect:inspect"],
    ["//node/wire/peer:peer", "//node/wire/disk:disk", "//node/server:interface"],
    ["//protocol:codec", "//protocol:backup_pieces", "//protocol/replica_tree:replica_tree"],
]

# A unit has the text of its sources. If it included them, Bazel would count them as headers, and a change to one
# source would make everything that depends on the library miss the disk cache.
def _unit_impl(ctx):
    ctx.actions.run_shell(
        command = 'out=$1; shift; for source; do echo "#line 1 \\"./$source\\""; echo "$(<"$source")"; done >"$out"',
        arguments = [file.path for file in [ctx.outputs.out] + ctx.files.srcs],
        inputs = ctx.files.srcs,
        outputs = [ctx.outputs.out],
        execution_requirements = {"no-cache": "1", "no-sandbox": "1"},
        mnemonic = "JoinSources",
    )

_unit = rule(
    implementation = _unit_impl,
    attrs = {
        "srcs": attr.label_list(allow_files = [".cc"]),
        "out": attr.output(mandatory = True),
    },
)

def _full_label(label):
    if label.startswith(":"):
        return "//" + native.package_name() + label
    return label if ":" in label else "%s:%s" % (label, label.rpartition("/")[2])

def _member_of_group(name, group, sources, private_headers, hdrs, deps, visibility = None, copts = []):
    """Offers a library's headers and sources to the first member of its group, which compiles them with its own copts."""
    packages = depset([member.partition(":")[0] + ":__pkg__" for member in group]).to_list()
    native.filegroup(name = name + "_sources", srcs = sources, visibility = packages)
    cc_library(
        name = name + "_headers",
        hdrs = hdrs + private_headers,
        visibility = packages,
        deps = [_full_label(dep) + "_headers" if _full_label(dep) in group else dep for dep in deps],
    )
    cc_library(name = name, visibility = visibility, deps = [group[0] + "_group"])
    if _full_label(":" + name) == group[0]:
        _unit(
            name = name + "_unit_1",
            srcs = [member + "_sources" for member in group],
            out = name + "_unit_1.cc",
            visibility = ["//visibility:private"],
        )
        cc_library(
            name = name + "_group",
            srcs = [name + "_unit_1.cc"],
            copts = copts,
            visibility = packages,
            deps = [member + "_headers" for member in group],
        )

def bundled_library(name, srcs, unit_size = _UNIT, **kwargs):
    """A cc_library whose sources are compiled in units.

    Args:
      name: of the library
      srcs: its sources and its private headers
      unit_size: the most sources of a unit
      **kwargs: other arguments of cc_library
    """
    sources = sorted([source for source in srcs if source.endswith(".cc")])
    private_headers = [source for source in srcs if not source.endswith(".cc")]
    for group in _GROUPS:
        if _full_label(":" + name) in group:
            _member_of_group(name, group, sources, private_headers, **kwargs)
            return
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
        srcs = units + private_headers,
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
