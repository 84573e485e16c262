# SPDX-License-Identifier: Apache-2.0
"""A source file for the rules: its lines, its code without comments and literals, and its function bodies."""

import re
from dataclasses import dataclass
from functools import cached_property

_LITERAL = r'"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\''
_TOKEN = re.compile(r"/\*.*?\*/|//[^\n]*|" + _LITERAL, re.DOTALL)
_CALL = re.compile(r"(?<![\w.>])(\w+)\s*\(")


def _blank(match):
    """Replaces a comment by spaces, and a literal by an empty one. Newlines stay, so that line numbers stay the
    same."""
    text = match.group()
    if text[0] in "\"'":
        return text[0] * 2
    return re.sub(r"[^\n]", " ", text)


@dataclass(frozen=True)
class Body:
    name: str
    line: int  # of its opening brace
    lines: list  # without the braces


class Source:
    def __init__(self, path, text):
        self.path, self.text = path, text

    @property
    def folder(self):
        return self.path.split("/")[0]

    @property
    def is_c(self):
        return self.path.endswith((".c", ".h"))

    @property
    def is_python(self):
        return self.path.endswith(".py")

    @property
    def is_header(self):
        return self.path.endswith(".h")

    @cached_property
    def lines(self):
        return self.text.split("\n")

    @cached_property
    def code(self):
        return _TOKEN.sub(_blank, self.text).split("\n") if self.is_c else self.lines

    @cached_property
    def includes(self):
        """(line, name, is_system) of each #include."""
        found = []
        for number, line in enumerate(self.lines, 1):
            match = "include" in line and re.match(r'\s*#\s*include\s*([<"])([^>"]+)[>"]', line)
            if match:
                found.append((number, match.group(2), match.group(1) == "<"))
        return found

    @cached_property
    def calls(self):
        """(line, name) of each name before a parenthesis, except for members of a struct."""
        return [(number, name) for number, line in enumerate(self.code, 1) if "(" in line
                for name in _CALL.findall(line)]

    @cached_property
    def bodies(self):
        """Function bodies. By the house format, only they open with a brace in the first column."""
        found, start = [], None
        for number, line in enumerate(self.code, 1):
            if line == "{":
                start = number
            elif line == "}" and start is not None:
                head = " ".join(self.code[max(0, start - 6):start - 1])
                names = re.findall(r"(\w+)\s*\(", head)
                found.append(Body(names[-1] if names else "?", start, self.code[start:number - 1]))
                start = None
        return found
