"""Mutants: the product with bugs planted in its files, of which one at a time is active.

The rows of the tables describe them. Each file that a row changes is compiled a second time with all its
mutants, together with the other files of its library. They come before the product's own archives when the
program is linked, so the archive members with the same symbols are not used.
"""

load("@rules_cc//cc:cc_library.bzl", "cc_library")
load("@rules_shell//shell:sh_test.bzl", "sh_test")
load("//:tools/bundle.bzl", "bundled_library")

_GENERATOR = [
    "functions.py",
    "generate.py",
]

# These folders have few files, which include the same headers. They are compiled with another one.
_TOGETHER = {
    "node/disk_workers": "node/host",
    "node/recorder": "node/host",
    "node/stdio": "node/host",
    "node/storage": "node/storage/snapshot",
    "node/storage/files": "node/storage/wal",
    "node/wire": "common/json",
}

def _path(label):
    return label[2:].replace(":", "/")

def _generate(name, command, srcs, tables, **kwargs):
    native.genrule(
        name = name,
        testonly = True,
        srcs = srcs + tables + _GENERATOR,
        cmd = "python3 $(location generate.py) %s %s" % (
            command,
            " ".join(["$(location %s)" % table for table in tables]),
        ),
        **kwargs
    )

def switched_sources(name, sources, tables, checks, invariants, deps):
    """Makes libraries of the product's files with their mutants in them, and the list of mutants.

    Args:
      name: the name of the library of all; <name>/node/kv is that of one folder, and <name>_list makes list.cc
      sources: all files of the product's libraries of which rows of the tables change a file. If one is missing, the
        linker finds symbols of that library twice
      tables: the tables
      checks: the page that names the checks which may catch mutants
      invariants: the file with the assertions that are made at the end of each step
      deps: the libraries that the files need
    """
    paths = [_path(source) for source in sources]
    _generate(
        name = name + "_sources",
        command = "switch --into=$(RULEDIR)/%s --sources=%s" % (name, ",".join(paths)),
        srcs = sources,
        tables = tables,
        outs = ["%s/%s" % (name, path) for path in paths],
    )
    _generate(
        name = name + "_list",
        command = "list --into=$@ --sources=%s --checks=$(location %s) --invariants=$(location %s)" % (
            ",".join(paths),
            checks,
            invariants,
        ),
        srcs = [
            checks,
            invariants,
        ],
        tables = tables,
        outs = ["list.cc"],
    )
    folders = {}
    for source, path in zip(sources, paths):
        folder = source[2:].partition(":")[0]
        folders.setdefault("%s/%s" % (name, _TOGETHER.get(folder, folder)), []).append("%s/%s" % (name, path))
    for folder, copies in folders.items():
        bundled_library(
            name = folder,
            testonly = True,
            srcs = copies,
            copts = ["-w"],
            deps = deps + [":active"],
            alwayslink = True,
        )
    cc_library(
        name = name,
        testonly = True,
        deps = [":" + folder for folder in folders],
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
            tags = ["mutant"],
        )
    native.test_suite(
        name = name,
        tests = [":%s_test" % table[:-len(".toml")] for table in tables],
    )
