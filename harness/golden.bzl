"""Golden transcripts as Bazel tests, of Tidemark's node or of any other that speaks Maelstrom's protocol.

Another repository loads these rules as `@tidemark//harness:golden.bzl`. See docs/golden.md, and examples/python_kv for such a repository.
"""

_SCRIPT = """#!/bin/sh
# Reports name these commands to the user.
export HARNESS_COMMAND={harness_command} GOLDEN_TEST={label}
exec {harness} replay --jobs=1 --match={match} --clock={clock} {flags}--node="$PWD"/{node} {srcs} "$@"
"""

def _quoted(text):
    return "'" + text.replace("'", "'\\''") + "'"

def _as_typed(label):
    """Returns a label as users type it. Bazel 7 and later would print @@//a:b, and @@module~//a:b or @@module+//a:b."""
    repository = label.workspace_name.rstrip("~+")
    if "~" in repository or "+" in repository:
        return str(label)
    return "%s//%s:%s" % ("@" + repository if repository else "", label.package, label.name)

def _harness_command(ctx):
    harness = ctx.executable.harness
    return harness.short_path if harness.is_source else "bazel run %s --" % _as_typed(ctx.attr.harness.label)

def _golden_test_impl(ctx):
    words = {
        "clock": ctx.attr.clock,
        "harness": ctx.executable.harness.short_path,
        "harness_command": _harness_command(ctx),
        "label": _as_typed(ctx.label),
        "match": ctx.attr.match,
        "node": ctx.executable.node.short_path,
    }
    srcs = ctx.files.src + ctx.files.srcs
    ctx.actions.write(
        output = ctx.outputs.executable,
        content = _SCRIPT.format(
            flags = ("--fail-on-warning " if ctx.attr.fail_on_warning else "") + ("" if ctx.attr.strict else "--strict=false "),
            srcs = " ".join([_quoted(src.short_path) for src in srcs]),
            **{name: _quoted(word) for name, word in words.items()}
        ),
        is_executable = True,
    )
    runfiles = ctx.runfiles(files = srcs + [ctx.executable.harness, ctx.executable.node])
    for program in (ctx.attr.harness, ctx.attr.node):
        runfiles = runfiles.merge(program[DefaultInfo].default_runfiles)
    return [DefaultInfo(runfiles = runfiles)]

golden_test = rule(
    implementation = _golden_test_impl,
    doc = """Replays a transcript, or several, with real processes of a node, and fails if they answer anything else than it says.

Options of `harness replay` can be added in `args`, or on the command line:

    bazel test //kv:two_clients --test_arg=--trace --test_output=all   # shows the whole conversation
    bazel run //kv:two_clients -- --update                             # writes down what came
    bazel run //kv:two_clients -- --update --accept-weaker             # even if the test then demands less
""",
    attrs = {
        "clock": attr.string(
            default = "virtual",
            values = ["virtual", "real"],
            doc = "`real` for a node that does not follow the harness's virtual clock, as most do.",
        ),
        "fail_on_warning": attr.bool(
            doc = "Also fails a transcript whose warnings are only advice. All other warnings always fail.",
        ),
        "harness": attr.label(
            default = Label("//harness"),
            allow_files = True,
            executable = True,
            cfg = "target",
            doc = "The harness. If you have its program as a file, name it here: then nothing of Tidemark is compiled.",
        ),
        "match": attr.string(
            default = "bytes",
            values = ["bytes", "json"],
            doc = "`json` ignores white space and the order of keys in what the node says.",
        ),
        "node": attr.label(
            default = Label("//node"),
            allow_files = True,
            executable = True,
            cfg = "target",
            doc = "The node's program: a target such as a cc_binary or py_binary, or an executable file such as a script.",
        ),
        "src": attr.label(
            allow_single_file = [".jsonl"],
            doc = "The transcript.",
        ),
        "srcs": attr.label_list(
            allow_files = [".jsonl"],
            doc = "Further transcripts.",
        ),
        "strict": attr.bool(
            default = True,
            doc = "`False` lets a checked transcript skip a step that the node's design cannot take, such as an election.",
        ),
    },
    test = True,
)

def golden_suite(srcs, name = "transcripts", size = "small", together = False, **kwargs):
    """Makes a golden_test of each transcript, named like its file without .jsonl, and a suite of all these tests.

    NAME_files is a filegroup of the transcripts.

    Args:
      srcs: the transcripts, usually glob(["*.jsonl"]).
      name: the name of the suite.
      size: the size of each test.
      together: runs all transcripts as one test, and tags the individual tests `manual` so that `...` skips them. Bazel takes ten
        times as long to start a test as a short transcript takes to run.
      **kwargs: other attributes of each golden_test, such as `node`, `clock` and `match`.
    """
    tests = []
    tags = kwargs.pop("tags", [])
    for src in srcs:
        test = src.split(":")[-1][:-len(".jsonl")]
        golden_test(name = test, src = src, size = size, tags = tags + (["manual", "replayed-by-suite"] if together else []), **kwargs)
        tests.append(test)
    if together:
        golden_test(name = name, srcs = srcs, size = size, tags = tags, **kwargs)
    else:
        native.test_suite(name = name, tests = tests)
    native.filegroup(name = name + "_files", srcs = srcs, visibility = ["//visibility:public"])
