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

# The header, the declaration whose variant gets the new case, and the name of the case.
ADDED = [
    ("protocol/requests.h", "using RequestBody", "ProbeRequest"),
    ("protocol/requests.h", "using ReplyBody", "ProbeReply"),
    ("node/server/peer_messages.h", "struct PeerRequest", "ProbeAsk"),
    ("node/server/peer_messages.h", "struct PeerReply", "ProbeAnswer"),
    ("node/raft/messages.h", "using Body", "ProbeMessage"),
    ("node/raft/types.h", "struct Entry", "ProbeEntry"),
    ("node/raft/events.h", "using Event", "ProbeRaftEvent"),
    ("node/server/events.h", "using Event", "ProbeEvent"),
    ("protocol/command.h", "using Operation", "ProbeOperation"),
    ("protocol/command.h", "using CommandResult", "ProbeResult"),
    ("protocol/query.h", "using KeySelection", "ProbeSelection"),
    ("node/server/records.h", "using Record", "ProbeRecord"),
    ("harness/transcript/script/script.h", "using Step", "ProbeStep"),
    ("client/requests.h", "using ReadRequest", "ProbeCall"),
]

# A new field of a message: the header, its struct, a file that must not compile then.
WIDENED = ("node/raft/messages.h", "CommitNotice", "node/wire/peer/frame.cc")

# Requests that get a new optional field: the struct, its header, and the header of its description.
OPTIONAL_FIELDS = [
    ("ReadRequest", "protocol/requests.h", "protocol/request_fields.h"),
    ("Delete", "protocol/command.h", "protocol/command_fields.h"),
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
    "node/kv/commands/command_bytes.cc": ["ProbeOperation", r"RequiredLevel\(.*ProbeOperation"],
    "node/log_messages/raft_notices.cc": ["ProbeRaftEvent"],
    "node/log_messages/server_notices.cc": ["ProbeEvent"],
    "node/kv/writers/result_hash.cc": ["ProbeResult"],
    "node/net/access/authorize.cc": ["ProbeOperation", "ProbeRequest", r"KeyAuthorizer.*ProbeSelection"],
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


def code_of(path):
    """Returns the file without its comments. The patterns below allow any white space, so the layout does not matter."""
    return re.sub(r"""("(?:\\.|[^"\\\n])*"|'\\?.')|//[^\n]*|/\*.*?\*/""", lambda found: found[1] or " ", path.read_text(encoding="utf-8"), flags=re.DOTALL)


def find(pattern, code):
    found = list(re.finditer(pattern, code, re.DOTALL))
    if len(found) != 1:
        raise SystemExit(f"{pattern} matches {len(found)} declarations, not one")
    return found[0]


def end_of_block(code, inside):
    """Returns the position of the brace that closes the block around the position `inside`."""
    depth = 1
    for brace in re.compile("[{}]").finditer(code, inside):
        depth += 1 if brace[0] == "{" else -1
        if depth == 0:
            return brace.start()
    raise SystemExit("a block has no end")


def write(path, code, *insertions):
    for position, text in sorted(insertions, reverse=True):
        code = code[:position] + text + code[position:]
    path.write_text(code, encoding="utf-8")


def add_case(path, declaration, name):
    code = code_of(path)
    variant = find(r"\b" + declaration.replace(" ", r"\s+") + r"\s*[={].*?\bvariant\s*<", code)
    write(path, code, (variant.start(), f"struct {name} {{ bool operator==(const {name}&) const = default; }};\n"), (variant.end(), name + ", "))


def add_field(path, struct):
    code = code_of(path)
    write(path, code, (end_of_block(code, find(rf"\bstruct\s+{struct}\s*{{", code).end()), "std::optional<uint64_t> probe;\n"))


def describe_field(path, struct):
    code = code_of(path)
    # Matches up to the last name of the function's structured binding.
    names = find(rf"\bDescribe\s*\(\s*\w+\s*&\s*(\w+)\s*,[^()]*\b{struct}\s*>[^()]*\)\s*{{[^\]]*", code)
    write(path, code, (names.end(), ", probe"), (end_of_block(code, names.end()), f'DescribeAdded({names[1]}, "probe", probe, AsCount{{}});\n'))


def precompile(compiler, tree):
    """Most of the time is spent on the headers of libraries, and no case is added to those."""
    header = tree / COMMON_HEADERS
    command = [compiler, "-std=c++23", "-I.", "-x", "c++-header", COMMON_HEADERS, "-o", f"{header}.gch"]
    subprocess.run(command, cwd=tree, check=True)


def errors(compiler, tree, source):
    command = [compiler, "-std=c++23", "-fsyntax-only", "-fmax-errors=0", "-I.", "-include", COMMON_HEADERS, source]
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
        header, struct, source = WIDENED
        text = (tree / header).read_text(encoding="utf-8")
        add_field(tree / header, struct)
        if not re.search(rf"{struct}.* decomposes into", errors(compiler, tree, source)[1]):
            wrong.append(f"{source} compiles though it does not know the new field of {struct}")
        (tree / header).write_text(text, encoding="utf-8")
        for struct, header, description in OPTIONAL_FIELDS:
            add_field(tree / header, struct)
            describe_field(tree / description, struct)
        for source in FORMS:
            status, said = errors(compiler, tree, source)
            if status != 0:
                wrong.append(f"{source} needs a change for an optional field:\n{said}")
        for header, declaration, name in ADDED:
            add_case(tree / header, declaration, name)
        with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
            for source, (status, said) in zip(MUST_STOP, pool.map(lambda source: errors(compiler, tree, source), MUST_STOP)):
                wrong += [f"{source} compiles though it does not know {name}" for name in MUST_STOP[source] if status == 0 or not re.search(name, said)]
        if wrong:
            raise SystemExit("\n".join(wrong))


if __name__ == "__main__":
    main(sys.argv[1])
