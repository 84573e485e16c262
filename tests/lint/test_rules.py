#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Each rule finds its bad samples, and accepts the good ones."""

import contextlib
import io
import os
import shutil
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.dont_write_bytecode = True
import rules  # noqa: E402
import tools  # noqa: E402
from lint import ROOT, badly_formatted, begins_with, broken_header  # noqa: E402
from source import Source  # noqa: E402
from test_docs import Names, dead_links, missing_files, missing_rows  # noqa: E402
from test_docs import tells_no_history, users_see_no_sources  # noqa: E402
from test_layers import tangled, upward  # noqa: E402

SPDX = "/* SPDX-License-Identifier: Apache-2.0 */\n"


def body(*lines):
    return "int thing_do(int a)\n{\n" + "".join(line + "\n" for line in lines) + "}\n"


LAYERS = {"fs": ["node", "cache", "call"]}  # of the samples

# {rule: [((path, bad text), (path, good text))]}
SAMPLES = {
    rules.included_from_folders: [
        (("raft/a.c", '#include "store/kv.h"\n'), ("raft/a.c", '#include "base/err.h"\n#include "raft/b.h"\n')),
        (("replica/a.c", '#include "store/db.h"\n'), ("replica/a.c", '#include "store/store.h"\n')),
        (("raft/a.c", '#include "base/tls/tls.h"\n'), ("replica/a.c", '#include "base/tls/tls.h"\n')),
        (("store/object/a.c", '#include "store/db/row.h"\n'), ("store/object/a.c", '#include "store/kv.h"\n')),
        (("fs/node/a.c", '#include "fs/background.h"\n'), ("fs/node/a.c", '#include "fs/options.h"\n')),
        (("fs/a.c", '#include "api/api.h"\n'), ("fs/a.c", '#include "replica/replica.h"\n')),
        (("cli/a.c", '#include "replica/replica.h"\n'), ("cli/a.c", '#include "api/control/control.h"\n')),
        (("fs/a.c", '#include "b.h"\n'), ("fs/a.c", '#include "fs/b.h"\n')),
        (("tests/unit/fs/test_a.c", '#include "store/db.h"\n'),
         ("tests/unit/fs/test_a.c", '#include "tests/unit/unit.h"\n')),
        (("mountd/a.c", '#include "store/object/plan.h"\n'), ("mountd/a.c", '#include "fs/fs.h"\n')),
        (("fs/node/a.c", '#include "fs/call/call.h"\n'), ("fs/call/a.c", '#include "fs/node/node.h"\n')),
        (("fs/call/a.c", '#include "fs/node/table.h"\n'), ("fs/node/a.c", '#include "fs/node/table.h"\n')),
        (("fs/cache/a.c", '#include "fs/call/call.h"\n'), ("fs/call/a.c", '#include "fs/cache/cache.h"\n')),
        (("fs/op/a.c", '#include "fs/node/node_table.h"\n'), ("fs/restart/a.c", '#include "fs/node/node_table.h"\n')),
        (("fs/call/a.c", '#include "fs/fs.h"\n'), ("fs/fs.c", '#include "fs/call/call.h"\n')),
        (("fs/call/a.c", '#include "api/api.h"\n'), ("fs/call/a.c", '#include "store/kv.h"\n')),
        (("tests/unit/fs/node/test_a.c", '#include "fs/call/call.h"\n'),
         ("tests/unit/fs/test_a.c", '#include "fs/node/table.h"\n')),
    ],
    rules.layer_has_its_place: [
        (("fs/other/a.c", ""), ("fs/node/a.c", "")),
        (("tests/unit/fs/other/test_a.c", ""), ("tests/unit/fs/test_a.c", "")),
        (("fs/node/deep/a.c", ""), ("tests/mount/watchers/a.py", "")),
    ],
    rules.library_in_its_folder: [
        (("fs/a.c", "#include <rocksdb/c.h>\n"), ("store/a.c", "#include <rocksdb/c.h>\n")),
        (("raft/a.c", "#include <nng/nng.h>\n"), ("replica/a.c", "#include <nng/nng.h>\n")),
        (("mountd/a.c", "#include <fuse3/fuse_lowlevel.h>\n"), ("fs/a.c", "#include <fuse_lowlevel.h>\n")),
        (("store/backup/a.c", "#include <rocksdb/c.h>\n"), ("store/db/a.c", "#include <rocksdb/c.h>\n")),
        (("cli/a.c", "#include <jansson.h>\n"), ("api/a.c", "#include <jansson.h>\n")),
    ],
    rules.core_is_pure: [
        (("raft/a.c", "#include <sys/socket.h>\n"), ("replica/a.c", "#include <sys/socket.h>\n")),
        (("raft/a.c", '#include "base/clock.h"\n'), ("raft/a.c", '#include "base/random.h"\n')),
        (("raft/a.c", body('\tprintf("x");')), ("raft/a.c", body("\tsnprintf(b, 2, format);"))),
    ],
    rules.only_policy_decides: [
        (("sync/round/a.c", body("\tname->decision.step = STEP_WAIT;")),
         ("sync/policy/a.c", body("\tname->decision.step = STEP_WAIT;"))),
        (("cli/sync/a.c", body("\tall[at]->decision.is_done |= is_done;")),
         ("cli/sync/a.c", body("\treturn name->decision.step == STEP_WAIT;"))),
        (("sync/round/a.c", body("\tstruct decision *decision = &name->decision;")),
         ("sync/round/a.c", body("\tconst struct decision *decision = &name->decision;"))),
        (("sync/source/a.c", body("\tname->saved.mark = CAUSE_NONE;")),
         ("sync/source/a.c", body("\tname->saved.stamps[side] = 0;"))),
        (("sync/policy/a.c", body("\tname->facts.has_changed[SIDE_LOCAL] = false;")),
         ("sync/source/a.c", body("\tname->facts.has_changed[SIDE_LOCAL] = false;"))),
    ],
    rules.call_is_safe: [
        (("fs/a.c", body("\tstrcpy(a, b);")), ("fs/a.c", body("\tmy_strcpy(a, b); /* strcpy() */"))),
        (("fs/a.c", body("\tassert (a);")), ("fs/a.c", body('\tassert_int_equal(a, "assert(x)");'))),
        (("tests/a.c", body("\tusleep(3);")), ("tests/a.c", body("\tlist->sleep(3);"))),
    ],
    rules.owners_are_translated: [
        (("fs/op/a.c", body("\tfuse_reply_attr(a);")), ("fs/op/a.c", body("\tkernel_reply_attr(a);"))),
    ],
    rules.time_from_clock: [
        (("store/a.c", body("\ttime(NULL);")), ("base/clock.c", body("\ttime(NULL);"))),
    ],
    rules.file_is_short: [(("fs/a.c", "\n" * 801), ("fs/a.c", "\n" * 800))],
    rules.body_is_short: [
        (("fs/a.c", body(*["\ta++;"] * 71)), ("fs/a.c", body(*["\ta++;"] * 70))),
        (("fs/a.c", body("\tswitch (a) {", *["\tcase 1:", "\t\tif (b)", "\t\t\treturn c(b);"] * 30, "\t}")),
         ("fs/a.c", body("\tswitch (a) {", *["\tcase 1:", "\t\treturn c(b);"] * 45, "\t}", "\treturn 0;"))),
    ],
    rules.nesting_is_shallow: [
        (("fs/a.c", body("\t" * 5 + "a++;")), ("fs/a.c", body("\t" * 4 + "a++;"))),
    ],
    rules.own_header_first: [
        (("fs/a.c", '#include <stdio.h>\n#include "fs/a.h"\n'), ("fs/a.c", '#include "fs/a.h"\n#include <stdio.h>\n')),
    ],
    rules.pragma_once: [(("fs/a.h", SPDX), ("fs/a.h", SPDX + "#pragma once\n"))],
    rules.spdx_line: [
        (("fs/a.c", "\n" + SPDX), ("fs/a.c", SPDX)),
        (("tests/a.py", "#!/bin/x\n"), ("tests/a.py", "#!/bin/x\n# SPDX-License-Identifier: Apache-2.0\n")),
    ],
    rules.line_is_narrow: [
        (("base/a.c", "\t" + "x" * 113), ("base/a.c", "\t" + "x" * 112)),
        (("docs/a.md", "| " + "x" * 119), ("docs/a.md", "| " + "x" * 118)),
    ],
    rules.nothing_left_to_do: [
        (("fs/a.c", "/* TO" + "DO: more */"), ("fs/a.c", "/* to do so */")),
        (("fs/a.c", "<" * 7 + " HEAD\n"), ("fs/a.c", "<" * 8 + "\n")),
    ],
}


class Rules(unittest.TestCase):
    def test_folders_and_layers_are_named_once_from_the_ground_up(self):
        before = []
        for folder, allowed in rules.PARTS.items():
            self.assertLessEqual({rules.home(name)[0] for name in allowed}, set(before), folder)
            before.append(folder)
        for folder, layers in rules.LAYERS.items():
            self.assertIn(folder, rules.PARTS)
            self.assertEqual(len(layers), len(set(layers)), folder)

    def test_another_folder_is_refused(self):
        self.assertEqual(len(rules.FOLDERS), 10)
        self.assertEqual({part.split("/")[0] for part in rules.PARTS}, set(rules.FOLDERS))
        self.assertEqual(list(rules.unknown_folders(["fs/a.c", "tests/a.c", "Makefile.am"])), [])
        self.assertIn("tls/", " ".join(rules.unknown_folders(["fs/a.c", "tls/a.c"])))

    def test_each_rule_has_a_sample(self):
        self.assertEqual(set(SAMPLES), set(rules.RULES))

    @mock.patch.object(rules, "LAYERS", LAYERS)
    def test_each_rule_finds_its_bad_sample_and_no_good_one(self):
        for rule, pairs in SAMPLES.items():
            for bad, good in pairs:
                with self.subTest(rule=rule.__name__, bad=bad[1][:60]):
                    self.assertTrue(list(rule(Source(*bad))))
                    self.assertEqual(list(rule(Source(*good))), [])

    def test_a_complaint_names_the_line(self):
        self.assertEqual([line for line, _ in rules.call_is_safe(Source("fs/a.c", body("", "\tgets(a);")))], [4])

    @mock.patch.object(rules, "LAYERS", LAYERS)
    def test_a_call_of_a_layer_above_is_found_in_the_objects(self):
        defined = [("fs/node/a.o", "T", "node_do"), ("fs/call/b.o", "T", "call_do"), ("fs/fs.o", "T", "fs_do"),
                   ("store/kv.o", "T", "kv_do"), ("api/api.o", "T", "api_do")]
        good = [("fs/call/b.o", "U", "node_do"), ("fs/fs.o", "U", "call_do"), ("fs/node/a.o", "U", "kv_do"),
                ("fs/node/a.o", "U", "malloc")]
        bad = [("fs/node/a.o", "U", "call_do"), ("fs/call/b.o", "U", "fs_do"), ("fs/fs.o", "U", "api_do")]
        self.assertEqual(list(upward(defined + good)), [])
        for call in bad:
            with self.subTest(call=call):
                self.assertEqual(len(list(upward([*defined, call]))), 1)

    def test_a_large_cycle_of_calls_is_found_in_the_objects(self):
        def ring(count):
            return [(f"replica/lib_a-f{at}.o", letter, f"do_{(at + step) % count}")
                    for at in range(count) for step, letter in enumerate("TU")]
        self.assertEqual([len(list(tangled(calls))) for calls in (ring(8), ring(9), ring(9)[:-1])], [0, 1, 0])

    def test_only_the_front_layers_include_the_public_header(self):
        for path, complaints in (("replica/node/a.c", 0), ("replica/loop/a.c", 1)):
            source = Source(path, '#include "replica/replica.h"\n')
            self.assertEqual(len(list(rules.included_from_folders(source))), complaints)

    def test_docs_name_only_what_exists(self):
        names = Names([Source("fs/a.c", "enum { A_MAX = 1 };\n" + body("\treturn b();")),
                       Source("fs/b.c", body("\treturn thing_do(1);").replace("thing_do(int", "other_do(int"))])
        with tempfile.TemporaryDirectory() as folder:
            root = Path(folder)
            (root / "fs").mkdir()
            (root / "fs/a.c").write_text("")
            (root / "page.md").write_text("# One `a` section\n")
            samples = {
                names.unknown: [("`thing_do()`", "`b()`"), ("`thing_do()` | `fs/a.c`", "`thing_do()` | `fs/b.c`"),
                                ("`A_MAX`, `_MAX`", "`A_MIN`"), ("`_MAX`", "`_MIN`")],
                lambda line: missing_files(root, line): [("`fs/a.c`, `fs/*.c`, `fs/a`, `fs/`", "`fs/b.c`")],
                lambda line: dead_links(root / "page.md", line): [
                    ("[x](page.md), [x](#one-a-section), [x](https://a/b)", "[x](other.md)"), ("", "[x](page.md#two)")],
            }
            for check, pairs in samples.items():
                for good, bad in pairs:
                    with self.subTest(good=good, bad=bad):
                        self.assertEqual((list(check(good)), len(list(check(bad)))), ([], 1))
        self.assertIn("fs/", " ".join(missing_rows("\n| `base/` | words |\n")))
        self.assertNotIn("raft/", " ".join(missing_rows("\n| `raft/` | words |\n")))

    def test_docs_tell_no_history_and_show_users_no_sources(self):
        samples = {
            tells_no_history: [
                (("docs/a.md", "It no longer waits."), ("NEWS.md", "It no longer waits.")),
                (("docs/a.8", "No\nlonger needed."), ("docs/a.8", "It takes no longer than a second.")),
                (("README.md", "A save used to wait."), ("README.md", "The key is only used to sign.")),
                (("docs/internals/a.md", "It used\nto wait."), ("docs/internals/a.md", "It refused to wait."))],
            users_see_no_sources: [
                (("docs/a.md", "See `fs/fs.c`."), ("docs/internals/a.md", "See `fs/fs.c`.")),
                (("README.md", "In `store/object/`."), ("CONTRIBUTING.md", "In `store/object/`.")),
                (("docs/a.8", ".Pa api/api.h"), ("docs/a.8", ".Pa /proc/sys/fs/inotify and .etcfs/at")),
                (("docs/a.1.in", "See cli/main.c."), ("docs/a.1.in", '.\\" Made of cli/main.c.')),
                (("NEWS.md", "`tests/mount/a.py`"), ("docs/a.md", "`tests/bench/bench.py`"))],
        }
        for rule, pairs in samples.items():
            for bad, good in pairs:
                with self.subTest(bad=bad):
                    self.assertEqual((len(list(rule(Source(*bad)))), list(rule(Source(*good)))), (1, []))

    @contextlib.contextmanager
    def folder_for_a_tool(self):
        try:
            with tempfile.TemporaryDirectory() as folder:
                yield Path(folder)
        except tools.Missing as why:
            print(f"SKIP {self.id()}: {why}")

    def test_each_linter_finds_a_fault_unless_the_file_is_exempt(self):
        samples = ((tools.ruff, "a.py", "import os\n"), (tools.shellcheck, "a", "#!/bin/sh\necho $1\n"),
                   (tools.clang_tidy, "a.c", "int f(void) { int *p = 0; return *p; }\n"),
                   (tools.clang_tidy, "a.h", "#define TWICE(a) a * 2\n"))
        for linter, name, text in samples:
            with self.subTest(name=name), self.folder_for_a_tool() as root:
                (root / "tests/lint").mkdir(parents=True)
                (root / "tests" / name).write_text(text)
                shutil.copy(ROOT / ".clang-tidy", root)
                with mock.patch.dict(os.environ, HEADER_FLAGS="", BUILDDIR=os.environ.get("BUILDDIR", str(root))):
                    (root / tools.EXEMPT).write_text("# a comment\n")
                    self.assertIn(f"tests/{name}:", "".join(linter(root)))
                    (root / tools.EXEMPT).write_text(f"tests/{name}\ntests/gone.c\n")
                    self.assertEqual(linter(root), [])
                self.assertEqual(["gone.c" in line for line in tools.stale_exemptions(root)], [True])

    def test_a_missing_tool_is_reported(self):
        with mock.patch.dict(os.environ, PATH=""), mock.patch.object(sys, "argv", ["lint"]):
            with contextlib.redirect_stdout(io.StringIO()) as said:
                tools.run_checks(ROOT, lambda root: badly_formatted(root, ["base/map.c"]))
        self.assertRegex(said.getvalue(), "^SKIP .*: not installed: clang-format")

    def test_a_badly_formatted_file_is_found(self):
        with self.folder_for_a_tool() as folder:
            Path(folder, ".clang-format").write_text("UseTab: ForIndentation\n")
            for name, text in (("bad.c", "int   a;\n"), ("good.c", "int a;\n")):
                Path(folder, name).write_text(text)
            complaints = badly_formatted(folder, ["bad.c", "good.c"])
            self.assertEqual([text.split(":")[0] for text in complaints][:1], ["bad.c"])
            self.assertNotIn("good.c", "".join(complaints))

    def test_only_a_header_before_all_other_code_counts_as_built_alone(self):
        self.assertEqual(begins_with(Source("a.c", '/* a */\n\n#include "a.h"\n#include "b.h"\n')), "a.h")
        for before in ("#include <stddef.h>", "#define A", "/* a */ int a; /* b */"):
            self.assertIsNone(begins_with(Source("a.c", f'{before}\n#include "a.h"\n')))
        self.assertIsNone(begins_with(Source("b.h", '#include "a.h"\n')))

    @unittest.skipUnless(os.environ.get("CC"), "no compiler was named")
    def test_a_header_that_needs_another_one_is_found(self):
        with tempfile.TemporaryDirectory() as folder:
            flags = f"-I{folder}"
            for name, text in (("bad.h", "size_t size(void);\n"), ("good.h", "int size(void);\n")):
                Path(folder, name).write_text(text)
            self.assertIn("size_t", broken_header("bad.h", os.environ["CC"], flags))
            self.assertEqual(broken_header("good.h", os.environ["CC"], flags), "")


if __name__ == "__main__":
    unittest.main()
