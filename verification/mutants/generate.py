#!/usr/bin/env python3
"""Generates C++ sources from the tables of mutants. docs/internals/mutants.md describes a table's rows.

  generate.py check TABLE...                                   checks that all rows apply (run at the top of the tree; needs no build)
  generate.py switch --into=DIR --sources='PATH...' TABLE...   writes copies of these files that contain all their mutants; at most
                                                               one mutant is active at a time
  generate.py list --into=FILE --sources='PATH...' TABLE...    writes the rows as C++ for mutant.h, and lists what may catch a mutant:
                                                               the simulator's checks (--checks) and the invariants in
                                                               node/raft/invariants.cc (--invariants)

If a row is malformed or does not apply, the error names the table, row, file and function.
"""
import argparse
import collections
import dataclasses
import json
import pathlib
import re
import sys
import tomllib
import zlib

sys.dont_write_bytecode = True  # leaves no files among the sources or in Bazel's outputs
import functions  # noqa: E402

EDIT = ("file", "function", "old", "new")
CATCHERS = ("expect", "script", "search")
TEXTS = EDIT + ("name", "rule", "hurts", "script", "search")
NUMBERS = ("first_seed", "nodes", "seconds", "rate")
FLAGS = ("storm", "calm", "store", "replicas")
LISTS = ("expect", "faults")
SEEDS = NUMBERS + FLAGS + ("faults",)

LIST = """#include "absl/strings/str_split.h"
#include "verification/mutants/mutant.h"

namespace tidemark::mutants {

namespace {

// Constants, because code that makes as many strings would take the compiler many seconds.
struct ConstantRow {
  const char *name = "", *area = "";
  uint32_t number = 0;
  const char *script = "", *search = "", *expect = "";
  uint64_t first_seed = 0;
  const char* faults = "";
  int nodes = 0;
  int64_t seconds = 0, rate = 0;
  bool calm = false, storm = false, store = false, replicas = false;
};
constexpr ConstantRow kRows[] = {
%s
};

}  // namespace

const std::vector<Mutant>& AllMutants() {
  static const auto* const all = [] {
    auto* const made = new std::vector<Mutant>;
    for (const ConstantRow& row : kRows) {
      made->push_back({row.name, row.area, row.number, row.script, row.search,
                       absl::StrSplit(row.expect, '|', absl::SkipEmpty()), row.first_seed, row.faults,
                       row.nodes, row.seconds, row.rate, row.calm, row.storm, row.store, row.replicas});
    }
    return made;
  }();
  return *all;
}

const std::vector<std::string>& AllChecks() {
  static const auto* const all = new std::vector<std::string>%s;
  return *all;
}

const std::vector<std::string>& AllInvariants() {
  static const auto* const all = new std::vector<std::string>%s;
  return *all;
}

}  // namespace tidemark::mutants"""


@dataclasses.dataclass(frozen=True)
class Edit:
    """One place that a mutant changes."""

    where: str  # table and row, for messages
    number: int
    name: str
    file: str
    function: str
    old: str
    new: str


class BadRow(Exception):
    """Says what is wrong with a row, and where."""


def number_of(name):
    """Depends only on the name, so that adding or removing other mutants does not cause files to be compiled again."""
    return zlib.crc32(name.encode()) or 1


def require(where, truth, what):
    if not truth:
        raise BadRow("%s: %s" % (where, what))


def check_types(where, row):
    kinds = {key: kind for keys, kind in ((TEXTS, str), (NUMBERS, int), (FLAGS, bool), (LISTS, list)) for key in keys}
    for key, value in row.items():
        if key == "edit":
            for edit in value:
                require(where, set(edit) <= set(EDIT), "an edit has %s and nothing else" % ", ".join(EDIT))
                check_types(where, edit)
            continue
        require(where, key in kinds, "there is no field `%s`" % key)
        require(where, type(value) is kinds[key], "`%s` is not of type %s" % (key, kinds[key].__name__))


def check_row(where, row):
    require(where, re.fullmatch(r"[a-z][a-z0-9_]*", row.get("name", "")), "a name is of small letters and _")
    require(where, row.get("rule"), "`rule` says which rule it breaks")
    require(where, set(CATCHERS) & set(row) and not {"expect", "script"} <= set(row),
            "either checks catch it (`expect`) or a test (`script`), or the explorer (`search`), perhaps as well")
    require(where, "expect" in row or not set(SEEDS) & set(row), "only seeds take %s" % ", ".join(SEEDS))


def edits_of(where, row):
    shared = {key: row[key] for key in EDIT if key in row}
    require(where, "edit" not in row or "old" not in row, "a row with edits has its old and new texts in them")
    for edit in row.get("edit", [{}]):
        whole = {**shared, **edit}
        for key in EDIT:
            require(where, key in whole, "`%s` is missing" % key)
        require(where, whole["old"].strip(), "`old` is empty")
        yield Edit(where, number_of(row["name"]), row["name"], **whole)


def read(tables):
    """Returns all rows, each with its `area` and `edits`."""
    rows = []
    by_number = {}
    for table in tables:
        path = pathlib.Path(table)
        with path.open("rb") as file:
            parsed = tomllib.load(file)
        require(path.name, set(parsed) == {"mutant"}, "a table holds [[mutant]] and nothing else")
        for row in parsed["mutant"]:
            where = "%s: %s" % (path.name, row.get("name", "a row without a name"))
            check_types(where, row)
            check_row(where, row)
            row["area"] = path.stem
            row["edits"] = list(edits_of(where, row))
            other = by_number.setdefault(number_of(row["name"]), row)
            require(where, other is row, "another row is called %s: choose another name" % other["name"])
            rows.append(row)
    return rows


def mutated(body, edit):
    """Returns `body` after `edit`."""
    where = "%s: %s, %s" % (edit.where, edit.file, edit.function)
    places = list(functions.pattern(edit.old).finditer(body))
    require(where, len(places) == 1, "its old text stands there %d times, not once:\n%s" % (len(places), edit.old))
    return body[:places[0].start()] + edit.new + body[places[0].end():]


def body_of(text, edit):
    try:
        function = functions.named(text, edit.function)
    except ValueError as error:
        raise BadRow("%s: %s: %s" % (edit.where, edit.file, error)) from error
    return function.begin, function.end


def bodies(text, edits):
    """Returns {(begin, end) of a body in `text`: {name of a mutant: its version of the body}}."""
    found = collections.defaultdict(dict)
    for edit in edits:
        begin, end = body_of(text, edit)
        of_mutants = found[begin, end]
        of_mutants[edit.name] = mutated(of_mutants.get(edit.name, text[begin:end]), edit)
    return found


def switched(path, text, edits):
    """Returns `text`, with a version of the body for each mutant that changes a function, and the original body."""
    said = '#include "verification/mutants/active.h"\n#line 1 "%s"\n' % path
    done = 0
    for (begin, end), of_mutants in sorted(bodies(text, edits).items()):
        line = '\n#line %d "%s"\n' % (text.count("\n", 0, begin) + 1, path)
        said += text[done:begin]
        for name, body in of_mutants.items():
            said += " if (::tidemark::mutants::IsActive(%du)) {  // %s%s%s\n} else" % (number_of(name), name, line, body)
        said += " {%s%s}" % (line, text[begin:end])
        done = end
    return said + text[done:]


def literal(value):
    """Returns the value as a C++ literal."""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int):
        return str(value)
    if isinstance(value, list):
        return "{%s}" % ", ".join(literal(item) for item in value)
    return json.dumps(value, ensure_ascii=False)


def initialiser(row):
    fields = ["name", "area", "number", "script", "search", "expect",
              "first_seed", "faults", "nodes", "seconds", "rate", "calm", "storm", "store", "replicas"]
    values = {**row, "number": number_of(row["name"]), "faults": ",".join(row.get("faults", [])),
              "expect": "|".join(row.get("expect", []))}
    return "{%s}," % ", ".join(".%s = %s" % (field, literal(values[field])) for field in fields if values.get(field))


def checks(page):
    """Returns the check names that a failing run can print, as listed in verification/simulation/checks/README.md."""
    section = page.split("\n## What is checked\n")[1].split("\n## ")[0]
    names = []
    for line in section.splitlines():
        cells = line.split("|")
        if len(cells) == 4 and re.search(r"\w", cells[1]):
            names += cells[1].strip().split(", ")
    return names


def invariants(text):
    """Returns the conditions that a node asserts at each step."""
    return re.findall(r"TM_ASSERT\((.*)\);", text)


def check(options):
    of_file = collections.defaultdict(list)
    rows = read(options.tables)
    for row in rows:
        for edit in row["edits"]:
            of_file[edit.file].append(edit)
    wrong = []
    for file, edits in of_file.items():
        text = pathlib.Path(file).read_text(encoding="utf-8") if pathlib.Path(file).is_file() else None
        for edit in edits:
            try:
                require(edit.where, text is not None, "there is no file %s" % file)
                bodies(text, [other for other in edits if other.name == edit.name])
            except BadRow as error:
                wrong += [str(error)] if str(error) not in wrong else []
    require("mutants", not wrong, "rows that do not apply:\n" + "\n".join(wrong))
    print("%d mutants in %d files: all rows apply" % (len(rows), len(of_file)))


def switch(options):
    edits = collections.defaultdict(list)
    for row in read(options.tables):
        for edit in row["edits"]:
            edits[edit.file].append(edit)
    for source in options.sources.split():
        text = pathlib.Path(source).read_text(encoding="utf-8")
        copy = pathlib.Path(options.into, source)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(switched(source, text, edits[source]), encoding="utf-8")


def list_rows(options):
    rows = read(options.tables)
    for row in rows:
        for edit in row["edits"]:
            require(edit.where, edit.file in options.sources.split(), "verification/mutants/BUILD does not name the library of " + edit.file)
    known = [checks(pathlib.Path(options.checks).read_text(encoding="utf-8")),
             invariants(pathlib.Path(options.invariants).read_text(encoding="utf-8"))]
    text = LIST % ("\n".join(initialiser(row) for row in rows), *(literal(names) for names in known))
    pathlib.Path(options.into).write_text(text + "\n", encoding="utf-8")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(required=True)
    for name, command in (("check", check), ("switch", switch), ("list", list_rows)):
        one = commands.add_parser(name)
        one.set_defaults(command=command)
        one.add_argument("tables", nargs="+")
        for option in {switch: ("--into", "--sources"), list_rows: ("--into", "--sources", "--checks", "--invariants")}.get(command, ()):
            one.add_argument(option, required=True)
    options = parser.parse_args()
    try:
        options.command(options)
    except (BadRow, tomllib.TOMLDecodeError) as error:
        sys.exit("%s" % error)


if __name__ == "__main__":
    main()
