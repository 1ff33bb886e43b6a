# The harness, and what it has in common with the other two programs.

load("//:tools/script_tests.bzl", "script_tests")
load("//harness:golden.bzl", "golden_suite")

CLIENT = ["//client_cli"]

FAKE_NODE = ["//cluster/testing:fake_node"]

STALE_READ = ["//harness/report:testdata/stale_read.jsonl"]

# The classes of these files are separate targets, so that they run side by side.
RUNS = {
    name: {
        "args": classes.split(" "),
        "size": "large",
        "src": src,
        "tags": [tag],
    }
    for name, src, classes, tag in [
        ("run_test", "run_test.py", "Run", "extended"),
        ("scenarios_test", "run_test.py", "Scenarios", "slow"),
        ("regression_test", "regression_test.py", "Regression", "slow"),
        ("traits_test", "run_test.py", "Traits", "slow"),
        ("slips_test", "absent_answers_test.py", "Slips", "slow"),
        ("absent_answers_test", "absent_answers_test.py", "Silence Warnings Crashes Causes FixedLeader VirtualClock", "slow"),
    ]
}

script_tests(
    data = [
        "//examples/ryw_nodes:nodes",
        "//harness",
        "//harness/run:scenarios",
        "//node",
        "//testdata/histories",
    ],
    special = dict(
        RUNS,
        another_repository_test = {
            "tags": [
                "external",  # it reads files of the source tree that are not its data
                "full",
            ],
            "timeout": "long",
        },
        command_line_test = {"data": FAKE_NODE},
        directives_test = {"tags": ["slow"]},
        edited_goldens_test = {"tags": ["extended"]},
        edited_sessions_test = {"data": CLIENT},
        edited_testdata_test = {
            "data": ["//testdata:transcripts_files"],
            "tags": ["slow"],
        },
        end_of_input_test = {"data": CLIENT},
        flags_test = {"data": CLIENT + ["//:tools/token"]},
        golden_demands_test = {"tags": ["slow"]},
        golden_promises_test = {
            "data": CLIENT,
            "tags": ["extended"],
        },
        honest_goldens_test = {"data": CLIENT},
        # It also limits the time for drawing.
        page_benchmark = {
            "data": STALE_READ,
            "env": {"TIMED": "1"},
            "src": "page_test.sh",
            "tags": [
                "exclusive",
                "full",
            ],
        },
        page_test = {"data": STALE_READ},
        permissions_test = {"data": CLIENT},
        recorded_run_test = {
            "data": ["//testdata/released:3293cd5b/cluster.tar.xz"],
            "tags": ["extended"],
        },
        recording_test = {"data": CLIENT + ["//harness/recording:forged"]},
        resources_test = {
            "data": CLIENT,
            "tags": ["extended"],
        },
        review_terminal_test = {
            "args": [
                "harness/harness",
                "cluster/testing/fake_node",
                "tests/harness/conversation.jsonl",
            ],
            "data": FAKE_NODE,
        },
        standard_streams_test = {"data": CLIENT},
        transcript_page_test = {"data": ["//docs:pages"]},
        transcript_recipe_test = {"data": ["//docs:golden.md"]},
        update_verdicts_test = {
            "data": CLIENT,
            "tags": ["slow"],
        },
    ),
)

# Runs transcripts, and the notation that docs/transcripts.md describes, against fake nodes.
golden_suite(
    srcs = glob(
        ["*.jsonl"],
        exclude = ["real_time.jsonl"],
    ),
    fail_on_warning = True,
    node = "//cluster/testing:fake_node",
)

golden_suite(
    name = "transcripts_in_real_time",
    srcs = ["real_time.jsonl"],
    args = ["--timeout-ms=60000"],
    clock = "real",
    fail_on_warning = True,
    match = "json",
    node = "//cluster/testing:fake_node",
)
