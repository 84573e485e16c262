# SPDX-License-Identifier: Apache-2.0
"""The commands in the code blocks of the docs.

`n1# command` is for root on the machine n1. `$ command` is for any machine, and the lines after it are an example of
its output. A block without such marks is one item: either commands, or a part of a file.
"""

import re
from dataclasses import dataclass
from pathlib import Path

from lib.harness import BUILDDIR, expect, sh

TOP = Path(__file__).resolve().parents[2]
MARK = re.compile(r"^(?:n(\d+)# |\$ )")
PASTED = "all-lines-were-read"

CALL = re.compile(r"(?m)(?:^|[;&|(] *|build/|root +)(etcfsd? [^|;&#()\n]*)")


@dataclass
class Item:
    page: str
    section: str
    machine: int  # 0: any
    text: str
    output: str = ""  # the page's example
    has_run: bool = False

    def __str__(self):
        return f"{self.page}, {self.section}: {self.text}"


def _blocks(text):
    """(the section's title, the lines of a block) for each code block."""
    section, lines = "", None
    for line in text.splitlines():
        if line.lstrip().startswith("```"):
            if lines is not None:
                yield section, lines
            lines = [] if lines is None else None
        elif lines is not None:
            lines.append(line)
        elif line.startswith("#"):
            section = line.lstrip("# ")


def _items(page, section, lines):
    if not any(MARK.match(line) for line in lines):
        yield Item(page, section, 0, "\n".join(lines))
        return
    rest, items = iter(lines), []
    for line in rest:
        if mark := MARK.match(line):
            words = [line[mark.end():]]
            while words[-1].endswith("\\"):
                words.append(next(rest))
            items.append(Item(page, section, int(mark[1] or 0), "\n".join(words)))
        elif items:
            items[-1].output += f"\n{line}" if items[-1].output else line
    yield from items


class Page:
    def __init__(self, name):
        self.name, self.text = name, (TOP / name).read_text(encoding="utf-8")
        self.items = [item for section, lines in _blocks(self.text) for item in _items(name, section, lines)]

    def take(self, section, first=None, last=None):
        """The items of a section that the caller runs. Its title ends with `section`. Only the items from one that
        begins with `first` up to one that begins with `last`, if these are given."""
        items = [item for item in self.items if item.section.endswith(section)]
        begin = _find(items, first) if first else 0
        items = items[begin:_find(items[begin:], last) + begin + 1 if last else None]
        expect(items, f"{self.name} has commands in the section '{section}'")
        for item in items:
            item.has_run = True
        return items


def _find(items, text):
    found = [number for number, item in enumerate(items) if item.text.startswith(text)]
    expect(found, f"a command begins with '{text}'")
    return found[0]


def all_pages():
    paths = [TOP / "README.md", *sorted(TOP.glob("docs/*.md")), *sorted(TOP.glob("docs/internals/*.md"))]
    return [Page(str(path.relative_to(TOP))) for path in paths]


def calls(page):
    """Each call of etcfs or etcfsd on a page, also within a sentence, as its words without quotes."""
    in_sentences = re.findall(r"`([^`\n]+(?:\n[^`\n]+)?)`", page.text)
    code = [item.text for item in page.items] + [text.replace("\n", " ") for text in in_sentences]
    for text in code:
        for call in CALL.findall(text.replace("\\\n", " ")):
            # The options in a quoted check, reload or test belong to another program. CALL can end inside the quotes.
            call = re.sub(r"(--check|--reload|--test) '(?![^']*etcfs )[^']*('|$)", r"\1", call)
            yield call.replace("'", " ").replace('"', " ").split()


def etcfs_commands(parent=""):
    """The commands that a shell offers: "get", "member", "member add"."""
    for line in sh(f"'{BUILDDIR}/etcfs' complete {parent} ''").splitlines():
        command = f"{parent} {line.split()[0]}".strip()
        yield command
        if "\nCommands\n" in sh(f"'{BUILDDIR}/etcfs' help {command}"):
            yield from etcfs_commands(command)


def confirmed(text):
    """The commands for a test without a terminal, as if the reader answered each question with yes."""
    return re.sub(r"etcfs (undo|sync (add|push|pull))(?! --yes)", r"\g<0> --yes", text)


def paste(machine, text):
    """Pastes lines into an interactive shell. It expands `!`, and a command that reads its input takes the next lines.
    Each command must succeed. Returns the output."""
    said = machine.run("PS1= PS2= HISTFILE= setsid --wait bash --norc --noediting -i <<'END_OF_PASTE'\n"
                       f"trap exit ERR\n{text}\necho {PASTED}\nEND_OF_PASTE")
    expect(PASTED in said and not re.search("event not found|syntax error", said), f"{machine.name}# {text}\n{said}")
    return re.sub(r"(?m)^bash: (cannot set terminal process group|no job control).*\n", "", said.partition(PASTED)[0])


def follow(site, page, section, first=None, last=None, machine=None):
    """Pastes commands of a section, on their machines or on the given one. Returns the output."""
    return "".join(paste(site[item.machine or machine], item.text) for item in page.take(section, first, last))


def expect_all_run(pages, others):
    """Each item has run, or is one of the others: {its beginning: why nobody runs it}."""
    left = [item for page in pages for item in page.items if not item.has_run]
    gaps = [str(item) for item in left if not any(item.text.startswith(begin) for begin in others)]
    expect(not gaps, "nobody runs these commands of the docs:\n" + "\n".join(gaps))
    needless = [begin for begin in others if not any(item.text.startswith(begin) for item in left)]
    expect(not needless, f"listed as not run, but they are, or do not exist any more: {needless}")
