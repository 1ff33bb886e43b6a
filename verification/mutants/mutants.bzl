"""Mutants: the product with bugs planted in its files, of which one at a time is active.

The rows of the tables describe them. Each file that a row changes is compiled a second time with all its
mutants, together with the other files of its library. They come before the product's own archives when the
program is linked, so the archive members with the same symbols are not used.
"""

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//:tools/bundle.bzl", "bundled_library", "sources_of")

_GENERATOR = [
    "functions.py",
    "generate.py",
]

def _switched_copies_impl(ctx):
    copies = [ctx.actions.declare_file("%s/%s" % (ctx.label.name, file.path)) for file in ctx.files.srcs]
    ctx.actions.run_shell(
        command = 'python3 "$@"',
        arguments = [
            ctx.files.generator[-1].path,
            "switch",
            "--into=" + copies[0].path[:-len(ctx.files.srcs[0].path)],
            "--sources=" + " ".join([file.path for file in ctx.files.srcs]),
        ] + [table.path for table in ctx.files.tables],
        inputs = ctx.files.srcs + ctx.files.tables + ctx.files.generator,
        outputs = copies,
        use_default_shell_env = True,
        mnemonic = "PlantMutants",
    )
    return [DefaultInfo(files = depset(copies))]

_switched_copies = rule(
    implementation = _switched_copies_impl,
    attrs = {
        "generator": attr.label_list(allow_files = [".py"], doc = "Its modules, and last its program."),
        "srcs": attr.label_list(allow_files = [".cc"]),
        "tables": attr.label_list(allow_files = [".toml"]),
    },
)

def switched_sources(name, libraries, tables, checks, invariants):
    """Makes copies of the product's libraries with their mutants in them, and the list of mutants.

    Args:
      name: the name of the library of all; <name>/node/kv is the copy of //node/kv, and <name>_list makes list.cc
      libraries: lists of bundled libraries. The copy of a library includes those in its `also_compiles`
      tables: the tables
      checks: the page that names the checks which may catch mutants
      invariants: the file with the assertions that are made at the end of each step
    """
    originals = [library for together in libraries for library in together]
    copies = {name + together[0][1:]: together for together in libraries}
    for copy, together in copies.items():
        _switched_copies(
            name = copy + "_copies",
            generator = _GENERATOR,
            srcs = [sources_of(library) for library in together],
            tables = tables,
        )
        bundled_library(
            name = copy,
            testonly = True,
            srcs = [copy + "_copies"],
            copts = ["-w"],
            deps = originals + [":active"],
            alwayslink = True,
        )
    cc_library(name = name, testonly = True, deps = copies.keys())
    native.genrule(
        name = name + "_list",
        testonly = True,
        srcs = [checks, invariants] + tables + _GENERATOR + [sources_of(library) for library in originals],
        outs = ["list.cc"],
        cmd = "python3 $(location generate.py) list --into=$@ --sources='$(SRCS)' --checks=$(location %s) --invariants=$(location %s) %s" % (
            checks,
            invariants,
            " ".join(["$(location %s)" % table for table in tables]),
        ),
    )

def mutant_tests(name, program, tables, shards):
    """Makes a test <table>_test for each table: all its mutants must be caught by what their rows say.

    Args:
      name: the name of the suite of all these tests
      program: the program that hunts mutants
      tables: the tables
      shards: the number of shards of each test
    """
    for table in tables:
        area = table[:-len(".toml")]
        sh_test(
            name = area + "_test",
            size = "medium",
            srcs = [program],
            args = ["--area=" + area],
            shard_count = shards,
            tags = ["full"],
        )
    native.test_suite(
        name = name,
        tests = [":%s_test" % table[:-len(".toml")] for table in tables],
    )
