# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh
# Debian has no GCC that is new enough, so the scripts that build in a clean root take this machine's compiler along.

# lend_compiler CC TRIPLET: sets compiler_hook to the mmdebstrap hook that copies the compiler into the root, and
# compiler to the command that compiles there, with Debian's headers and libraries for that architecture.
# shellcheck disable=SC2034
lend_compiler() {
	# CC may be a wrapper, or have options.
	driver=$(LC_ALL=C $1 -v 2>&1 | sed -n 's/^COLLECT_GCC=//p')
	if ! driver=$(command -v "$driver"); then
		echo "'$1' is not GCC, or is not installed" >&2
		return 1
	fi
	prefix=$(dirname "$(dirname "$(realpath "$driver")")")
	if [ "$prefix" = /usr ]; then
		echo "$driver belongs to this system, and cannot be copied into a clean root; name a GCC that has a" \
			"directory of its own, such as conda-forge's" >&2
		return 1
	fi
	# A specs file may add the compiler's own directory to the library path of each program that it links.
	compiler_hook="mkdir -p \"\$1$prefix\" && cp -a '$prefix/.' \"\$1$prefix\""
	compiler_hook="$compiler_hook && rm -f \"\$1$prefix\"/lib/gcc/*/*/specs"
	compiler="$(realpath "$driver") --sysroot=/ -idirafter /usr/include/$2 -B/usr/lib/$2"
	compiler="$compiler -Wl,-rpath-link,/usr/lib/$2:/lib/$2"
}
