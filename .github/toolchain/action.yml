# SPDX-License-Identifier: Apache-2.0
name: toolchain
description: Installs GCC and Python from conda-forge into a Debian container, and sets CC and PYTHON.

runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
        micromamba-binary-path: /usr/local/bin/micromamba
    # The compiler is to use Debian's headers and libraries. Its specs file would add its own directory to the library
    # path of each program.
    - shell: sh
      run: |
        micromamba create --yes --prefix /opt/gcc --channel conda-forge gcc_impl_linux-64=16
        micromamba create --yes --prefix /opt/python --channel conda-forge "python=$(cat .python-version)" pip
        rm -f /opt/gcc/lib/gcc/*/*/specs
        echo "CC=/opt/gcc/bin/x86_64-conda-linux-gnu-gcc --sysroot=/" >>"$GITHUB_ENV"
        echo "PYTHON=/opt/python/bin/python3" >>"$GITHUB_ENV"
