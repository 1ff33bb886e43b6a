"""CONTRIBUTING.md says that the compiler points to every place that a new message concerns. This test adds a case to each variant of requests,
replies, questions, messages, operations, results and records, and to those of transcripts and of the client, in a copy of the sources. Each file
that has to handle a case must not compile then. An optional field of a request needs only its struct and its description.

  new_case_test.py COMPILER      from the top of the tree
"""
import concurrent.futures
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

# The header, the text that the new case is inserted into, and the name of the case.
ADDED = [
    ("protocol/requests.h", "using RequestBody = std::variant<", "ProbeRequest"),
    ("protocol/requests.h", "using ReplyBody = std::variant<", "ProbeReply"),
    ("node/server/peer_messages.h", "  std::variant<ForwardWrite, ForwardRead,", "ProbeAsk"),
    ("node/server/peer_messages.h", "  std::variant<protocol::ApplyResult, ReadServed,", "ProbeAnswer"),
    ("node/raft/messages.h", "using Body =\n    std::variant<", "ProbeMessage"),
    ("node/raft/types.h", "  std::variant<NoOp, SharedValue<ConfigurationEntry>,", "ProbeEntry"),
    ("node/raft/events.h", "using Event =\n    std::variant<", "ProbeRaftEvent"),
    ("node/server/events.h", "using Event =\n    std::variant<", "ProbeEvent"),
    ("protocol/command.h", "using Operation = std::variant<", "ProbeOperation"),
    ("protocol/command.h", "using Result =\n    std::variant<", "ProbeResult"),
    ("protocol/query.h", "using Selection = std::variant<", "ProbeSelection"),
    ("node/server/records.h", "using Record = std::variant<", "ProbeRecord"),
    ("harness/transcript/script/script.h", "using Step = std::variant<", "ProbeStep"),
    ("client/requests.h", "using ReadRequest = std::variant<", "ProbeCall"),
]

# A new field of a message: the header, the text that it is inserted behind, a file that must not compile then.
WIDENED = ("node/raft/messages.h", "struct CommitNotice {\n", "node/wire/peer/frame.cc")

# New optional fields of two requests: the file, a text in it, and what that becomes.
ADD_FIELD = '\n  DescribeAdded(visit, "probe", probe, AsCount{});'
OPTIONAL_FIELDS = [
    ("protocol/requests.h", "  bool operator==(const ReadRequest&)", "  std::optional<uint64_t> probe;\n  bool operator==(const ReadRequest&)"),
    ("protocol/request_fields.h", '[key, meta] = read;\n  visit.Value("key", key);', '[key, meta, probe] = read;\n  visit.Value("key", key);' + ADD_FIELD),
    ("protocol/command.h", "  bool operator==(const Delete&)", "  std::optional<uint64_t> probe;\n  bool operator==(const Delete&)"),
    ("protocol/command_fields.h", '[key, condition] = deletion;\n  visit.Value("key", key);', '[key, condition, probe] = deletion;\n  visit.Value("key", key);' + ADD_FIELD),
]
# All that read or write those requests. They must still compile.
FORMS = ["protocol/request_codec.cc", "node/recorder/codec.cc", "node/kv/commands/command_bytes.cc", "node/wire/peer/command_codec.cc"]

COMMON_HEADERS = "third_party/common_headers.h"

# What the compiler must complain about in each file, as regular expressions.
MUST_STOP = {
    "client/request_text.cc": ["ProbeCall"],
    "verification/simulation/checks/answers.cc": ["ProbeReply"],
    "verification/simulation/checks/observe.cc": ["ProbeRecord"],
    "harness/transcript/script/script.cc": ["ProbeStep"],
    "node/kv/commands/command_bytes.cc": ["ProbeOperation", r"LevelOf\(.*ProbeOperation"],
    "node/log_messages/raft_notices.cc": ["ProbeRaftEvent"],
    "node/log_messages/server_notices.cc": ["ProbeEvent"],
    "node/kv/writers/result_hash.cc": ["ProbeResult"],
    "node/net/clients/authorize.cc": ["ProbeOperation", "ProbeRequest", r"KeyCheck.*ProbeSelection"],
    "node/raft/levels.cc": ["ProbeEntry"],
    "node/raft/terms.cc": ["ProbeMessage"],
    "node/recorder/codec.cc": ["ProbeRequest"],
    "node/recorder/output_codec.cc": ["ProbeReply"],
    "node/server/forwarded_requests.cc": ["ProbeAsk"],
    "node/server/replies.cc": ["ProbeOperation", "ProbeResult"],
    "node/server/server_inputs.cc": ["ProbeAnswer"],
    "node/server/server_requests.cc": ["ProbeRequest"],
    "node/storage/wal/segmented_log.cc": ["ProbeRecord"],
    "protocol/reply_codec.cc": ["ProbeReply"],
    "protocol/reply_reader.cc": ["ProbeReply"],
    "protocol/request_codec.cc": ["ProbeOperation", "ProbeRequest"],
    "node/wire/peer/frame.cc": [r"Describe\(.*ProbeMessage"],
    "node/wire/peer/messages.cc": ["ProbeAnswer", "ProbeAsk", "ProbeMessage", "ProbeResult"],
}


def add(tree, header, behind, name):
    path = tree / header
    text = path.read_text(encoding="utf-8")
    if text.count(behind) != 1:
        raise SystemExit(f"{header}: {behind!r} stands there {text.count(behind)} times, not once")
    first = behind.index("std::variant<") + len("std::variant<")
    text = text.replace(behind, behind[:first] + name + ", " + behind[first:])
    # In the namespace of the variant, which need not be the first of the header.
    opening = list(re.finditer(r"^namespace tidemark::\w+ {$", text[:text.index(name)], re.MULTILINE))[-1].end()
    text = text[:opening] + f"\nstruct {name} {{\n  bool operator==(const {name}&) const = default;\n}};" + text[opening:]
    path.write_text(text, encoding="utf-8")


def precompile(compiler, tree):
    """Most of the time is spent on the headers of libraries, and no case is added to those."""
    header = tree / COMMON_HEADERS
    command = [compiler, "-std=c++20", "-I.", "-x", "c++-header", COMMON_HEADERS, "-o", f"{header}.gch"]
    subprocess.run(command, cwd=tree, check=True)


def errors(compiler, tree, source):
    command = [compiler, "-std=c++20", "-fsyntax-only", "-fmax-errors=0", "-I.", "-include", COMMON_HEADERS, source]
    result = subprocess.run(command, cwd=tree, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
    return result.returncode, result.stdout


def main(compiler):
    with tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR")) as scratch:
        tree = pathlib.Path(scratch)
        for folder in ("client", "cluster", "common", "harness", "node", "protocol", "third_party", "verification"):
            shutil.copytree(pathlib.Path(__file__).resolve().parents[2] / folder, tree / folder, symlinks=False)
        precompile(compiler, tree)
        status, said = errors(compiler, tree, "node/raft/terms.cc")
        if status != 0:
            raise SystemExit("as it is it does not compile:\n" + said)
        wrong = []
        header, behind, source = WIDENED
        text = (tree / header).read_text(encoding="utf-8")
        (tree / header).write_text(text.replace(behind, behind + "  uint64_t probe_field = 0;\n"), encoding="utf-8")
        if "decomposes into 4 elements" not in errors(compiler, tree, source)[1]:
            wrong.append(f"{source} compiles though it does not know probe_field")
        (tree / header).write_text(text, encoding="utf-8")
        for header, old, new in OPTIONAL_FIELDS:
            text = (tree / header).read_text(encoding="utf-8")
            if text.count(old) != 1:
                raise SystemExit(f"{header}: {old!r} stands there {text.count(old)} times, not once")
            (tree / header).write_text(text.replace(old, new), encoding="utf-8")
        for source in FORMS:
            status, said = errors(compiler, tree, source)
            if status != 0:
                wrong.append(f"{source} needs a change for an optional field:\n{said}")
        for added in ADDED:
            add(tree, *added)
        with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
            for source, (status, said) in zip(MUST_STOP, pool.map(lambda source: errors(compiler, tree, source), MUST_STOP)):
                wrong += [f"{source} compiles though it does not know {name}" for name in MUST_STOP[source] if status == 0 or not re.search(name, said)]
        if wrong:
            raise SystemExit("\n".join(wrong))


if __name__ == "__main__":
    main(sys.argv[1])
