#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Prints the path of the interpreter for the tests, for ./bootstrap and configure: $PYTHON, or else the first one in
# PATH that is at least of the version in .python-version. Exits with status 1 if that is too old, or there is none.
version=$(cat "$(dirname "$0")/../../.python-version")
if [ -n "${PYTHON:-}" ]; then set -- "$PYTHON"; else set -- "python$version" python3; fi
for python in "$@"; do
	"$python" -c "import os, sys
if sys.version_info < (${version%.*}, ${version#*.}): sys.exit(1)
print(os.path.realpath(sys.executable))" 2>/dev/null && exit
done
exit 1
