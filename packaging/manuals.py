#!/usr/bin/env python3
"""Writes man pages and completions for bash, zsh and fish from what the programs say when they are asked for help.

usage: manuals.py BIN SHARE     BIN has the programs under their installed names
"""
import dataclasses
import pathlib
import re
import shlex
import sys

from programs import output_of

SUMMARIES = {
    "tidemark": "client of the Tidemark key-value store",
    "tidemark-node": "node of the Tidemark key-value store",
    "tidemark-harness": "replay transcripts and check histories of key-value stores",
}
COLUMN = 30  # at which a description begins (common/process/help_text.cc)


@dataclasses.dataclass
class Option:
    """A flag, or an argument if it has no flags."""
    flags: list[str]
    value: str
    choices: list[str]
    text: str = ""
    group: str = ""

    def takes_path(self) -> bool:
        return self.value.startswith(("FILE", "DIR", "PATH", "PROGRAM"))


@dataclasses.dataclass
class Command:
    name: str
    summary: str
    usage: str
    options: list[Option] = dataclasses.field(default_factory=list)
    commands: list["Command"] = dataclasses.field(default_factory=list)
    footer: str = ""
    details: str = ""  # of a command of the client: lines that are laid out already


def entries_in(block: list[str]) -> list[tuple[str, str]]:
    """A left column that is too long has a line of its own, and the next line is indented to the right one."""
    entries: list[tuple[str, str]] = []
    for line, following in zip(block, [*block[1:], ""]):
        raw = line.encode()
        if line.startswith("   "):
            entries[-1] = (entries[-1][0], f"{entries[-1][1]} {line.strip()}".strip())
        elif raw[COLUMN - 1:COLUMN] != b" " or following.startswith("   ") and b"  " not in raw[2:COLUMN]:
            entries.append((line.strip(), ""))
        else:
            entries.append((raw[:COLUMN].decode().strip(), raw[COLUMN:].decode().strip()))
    return entries


def option_of(left: str, text: str, group: str) -> Option:
    """`left` is as in `--readmit auto|ask`."""
    names, _, kind = left.partition(" ")
    words = kind.split("|") if re.fullmatch(r"[a-z-]+(\|[a-z-]+)+", kind) else []
    if not names.startswith("-"):
        return Option([], names, words, text, group)
    return Option([re.sub(r"\{.*", "", flag) for flag in names.split(",")], kind, words, text, group)


def read_help(program: pathlib.Path, *words: str) -> Command:
    before, _, after = output_of(program, *words, "--help").partition("\nUsage: ")
    usage, _, rest = after.partition("\n")
    command = Command(words[-1] if words else program.name, " ".join(before.split()), usage)
    for paragraph in re.split(r"\n\n+", rest.strip()):
        heading, *block = paragraph.split("\n")
        if not (heading.endswith(":") and block and block[0].startswith("  ")):
            command.footer += paragraph + "\n\n"
        elif "commands" not in heading.lower():
            command.options += [option_of(left, text, heading[:-1]) for left, text in entries_in(block)]
        elif program.name != "tidemark":  # commands_of_client knows more about the client's
            for name, summary in entries_in(block):
                command.commands.append(dataclasses.replace(read_help(program, *words, name), summary=summary))
    if not any("--help" in option.flags for option in command.options):
        sys.exit(f"manuals.py: cannot read the output of `{' '.join([program.name, *words])} --help`")
    return command


def commands_of_client(client: pathlib.Path) -> list[Command]:
    commands = []
    for name in re.findall(r"^  ([a-z][a-z-]*) ", output_of(client, "help"), re.MULTILINE):
        text = output_of(client, "help", name).rstrip()
        usage, summary, *details = text.split("\n")
        flags = re.findall(r"--[a-z-]+", usage) + re.findall(r"^ {4}(--[a-z-]+)", text, re.MULTILINE)
        options = [Option([flag], "", []) for flag in dict.fromkeys(flags)]
        commands.append(Command(name, summary.strip(), usage, options, details="\n".join(details)))
    return commands


def roff(text: str) -> str:
    text = text.replace("\\", r"\e").replace("-", r"\-").replace("'", r"\(aq").replace("`", r"\(ga")
    text = re.sub(r"[^\x00-\x7f]", lambda found: rf"\[u{ord(found[0]):04X}]", text)
    return re.sub(r"^\.", r"\\&.", text, flags=re.MULTILINE)


def described(command: Command, heading: str) -> list[str]:
    lines, group = [], "Options"
    for option in command.options:
        if not option.text:
            continue  # it is in the details
        if heading and option.group != group:
            group = option.group
            lines += [heading, roff(group)]
        flags = ", ".join(rf"\fB{roff(flag)}\fR" for flag in option.flags)
        value = roff(option.value).replace("|", r"|\:")  # a line may end there
        lines += [".TP", rf"{flags} \fI{value}\fR".strip(), roff(option.text)]
    if command.details:
        lines += [".PP", ".nf", roff(command.details), ".fi"]
    for paragraph in command.footer.split("\n\n")[:-1]:
        is_table = "  " in paragraph
        lines += [".PP", *([".nf", roff(paragraph), ".fi"] if is_table else [roff(paragraph)])]
    for inner in command.commands if not heading else []:
        lines += [".PP", rf"\fB{roff(inner.usage)}\fR", ".br", roff(inner.summary), *described(inner, "")]
    return lines


def man_page(program: Command, version: str) -> str:
    lines = [f'.TH {program.name.upper()} 1 "" "{version}" "Tidemark"', ".nh", ".ad l"]
    lines += [".SH NAME", rf"{roff(program.name)} \- {roff(SUMMARIES[program.name])}", ".SH SYNOPSIS", roff(program.usage)]
    lines += [".SH DESCRIPTION", roff(program.summary), ".SH OPTIONS", *described(program, ".SS"), ".SH COMMANDS"]
    for command in program.commands:
        lines += [".SS", roff(command.usage), roff(command.summary), *described(command, "")]
    others = ", ".join(rf"\fB{roff(name)}\fR(1)" for name in SUMMARIES if name != program.name)
    return "\n".join([*lines, ".SH SEE ALSO", f"{others}, and the manual in share/doc/tidemark."]) + "\n"


def flags_of(command: Command) -> list[Option]:
    return [option for option in command.options if option.flags]


def completer(program: Command) -> str:
    """A function for bash and zsh. From the words before the cursor it sets `offer`, and `paths` if a path fits."""
    values, offers = [], []
    for name, command in [("", program), *((command.name, command) for command in program.commands)]:
        for option in flags_of(command):
            if option.value:
                action = "paths=1" if option.takes_path() else f"offer={shlex.quote(' '.join(option.choices))}"
                values.append(f"      {' | '.join(f'{name}:{flag}' for flag in option.flags)}) {action} ;;")
        words = [inner.name for inner in command.commands]
        words += [choice for option in command.options if not option.flags for choice in option.choices]
        flags = " ".join(flag for option in flags_of(command) for flag in option.flags)
        offers.append(f"    '{name}') offer={shlex.quote(' '.join(words))} flags={shlex.quote(flags)} ;;")
    newline = "\n"
    return f"""_{program.name}_offer() {{
  local typed=$1 word command='' is_value='' flags=''
  shift
  offer='' paths=''
  for word; do
    [ "$word" != = ] || continue
    offer='' paths=''
    if [ -n "$is_value" ]; then is_value=''; continue; fi
    is_value=1
    case $command:$word in
{newline.join(values)}
      {' | '.join(f':{command.name}' for command in program.commands)}) command=$word is_value='' ;;
      *) is_value='' ;;
    esac
  done
  [ -z "$is_value" ] || return 0
  case $command in
{newline.join(offers)}
  esac
  case $typed in
    -*) offer=$flags ;;
    *) paths=$command ;;
  esac
}}
"""


def for_bash(program: Command) -> str:
    return completer(program) + f"""
_{program.name}() {{
  local typed=${{COMP_WORDS[COMP_CWORD]#=}} offer paths
  _{program.name}_offer "$typed" "${{COMP_WORDS[@]:1:COMP_CWORD-1}}"
  mapfile -t COMPREPLY < <(compgen -W "$offer" -- "$typed")
  [ -z "$paths" ] || compopt -o default 2>/dev/null || true
}}
complete -F _{program.name} {program.name}
"""


def for_zsh(program: Command) -> str:
    return f"#compdef {program.name}\n" + completer(program) + f"""
local offer paths
local -a before=("${{(@)words[2,CURRENT-1]}}")
if compset -P '--[^=]#='; then before+=("${{IPREFIX%=}}"); fi
_{program.name}_offer "$PREFIX" "${{before[@]}}"
compadd -- ${{=offer}} || {{ [ -n "$paths" ] && _files }}
"""


def for_fish(program: Command) -> str:
    def quoted(text: str) -> str:
        return "'" + text.replace("\\", "\\\\").replace("'", "\\'") + "'"

    def first_clause(text: str) -> str:
        return quoted(re.split(r"[.:;] | [(\[]", text)[0])

    top = f"not __fish_seen_subcommand_from {' '.join(command.name for command in program.commands)}"
    lines = [f"-n {quoted(top)} -f -a {command.name} -d {first_clause(command.summary)}" for command in program.commands]
    for when, command in [(top, program), *((f"__fish_seen_subcommand_from {one.name}", one) for one in program.commands)]:
        for option in flags_of(command):
            value = " -r -F" if option.takes_path() else f" -x -a {quoted(' '.join(option.choices))}" if option.value else ""
            names = " ".join(f"{'-l' if flag.startswith('--') else '-s'} {flag.lstrip('-')}" for flag in option.flags)
            lines.append(f"-n {quoted(when)} {names}{value} -d {first_clause(option.text)}")
    return "".join(f"complete -c {program.name} {line}\n" for line in lines)


def main(programs: pathlib.Path, share: pathlib.Path) -> None:
    version = output_of(programs / "tidemark", "--version").strip()
    for name in SUMMARIES:
        program = read_help(programs / name)
        if name == "tidemark":
            program.usage += " [COMMAND]"
            program.commands = commands_of_client(programs / name)
        if not program.commands:
            sys.exit(f"manuals.py: cannot find the commands in the help of {name}")
        for path, text in {
            f"man/man1/{name}.1": man_page(program, version),
            f"bash-completion/completions/{name}": for_bash(program),
            f"zsh/site-functions/_{name}": for_zsh(program),
            f"fish/vendor_completions.d/{name}.fish": for_fish(program),
        }.items():
            (share / path).parent.mkdir(parents=True, exist_ok=True)
            (share / path).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(pathlib.Path(sys.argv[1]).absolute(), pathlib.Path(sys.argv[2]))
