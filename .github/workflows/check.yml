# SPDX-License-Identifier: Apache-2.0
# The tiers of docs/internals/testing.md, on Debian 12. Mounts and network namespaces need a privileged container.
name: check

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  plan:
    runs-on: ubuntu-latest
    outputs:
      targets: ${{ steps.targets.outputs.list }}
    steps:
      - uses: actions/checkout@v7
      # Changes get the first list. The second one, with each shard of the long tier, runs once a week or on request.
      - id: targets
        run: |
          case $GITHUB_EVENT_NAME in
          push | pull_request) printf '%s\n' lint check-quick check check-exhaustive check-sanitize-short ;;
          *) printf '%s\n' check-sanitize check-exhaustive && ./bootstrap shards | sed 's/^/check-long SHARD=/' ;;
          esac >/tmp/targets
          echo "list=$(jq -Rnc '[inputs]' /tmp/targets)" >>"$GITHUB_OUTPUT"

  check:
    needs: plan
    name: ${{ matrix.target }}
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: debian:12
      options: --privileged --init
    strategy:
      fail-fast: false
      matrix:
        target: ${{ fromJSON(needs.plan.outputs.targets) }}
    env:
      TIER: ${{ startsWith(matrix.target, 'check-long') && 'long' || '' }}
      # The first two cases need the host's PID namespace. The others need user namespaces, which Ubuntu restricts.
      EXPECTED_SKIPS: >-
        tests/mount/events/test_promise.py:watchers_follow_changes_after_being_idle
        tests/mount/events/test_watched.py:only_watched_changes_are_repeated
        tests/mount/commands/test_together.py:keys_that_fit_in_no_copy_stop_only_a_command_that_would_lose_them
        tests/mount/commands/test_together.py:ssh_of_a_user_takes_the_files_of_root
        tests/mount/commands/test_together.py:a_user_gets_the_same_result_as_on_the_mount
        tests/mount/commands/test_together.py:a_user_swaps_a_directory_only_in_a_writable_parent
        tests/mount/commands/test_together.py:a_user_gets_past_no_permission
        tests/mount/commands/test_together.py:a_user_copies_a_tree_of_several_pages_and_applies_kept_work
        tests/mount/commands/test_together.py:with_users_of_etcd_the_roles_decide
        tests/package/test_demo.py:an_ordinary_user_sees_everything_and_can_join_in
        tests/package/test_demo.py:a_container_is_told_what_it_lacks_and_sees_the_keys
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates git
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the tests of upgrades build former releases
      - uses: ./.github/toolchain
      - run: ./bootstrap packages $TIER >/tmp/packages
      - run: DEBIAN_FRONTEND=noninteractive xargs -a /tmp/packages apt-get install -y --no-install-recommends
      - if: env.TIER == 'long'
        uses: actions/setup-go@v7
        with:
          go-version: stable # Debian's is too old to build a recent etcd
          cache: false
      - if: env.TIER == 'long'
        uses: actions/setup-node@v6
        with:
          node-version: 26 # Debian's is too old for the npm packages
      # Each run of the long tier gives the simulators seeds that no earlier run has used. Other tiers have fixed seeds.
      - if: env.TIER == 'long'
        run: echo "SIM_SEED_OFFSET=${GITHUB_RUN_NUMBER}000000" | tee -a "$GITHUB_ENV" "$GITHUB_STEP_SUMMARY"
      - run: ./bootstrap
      - run: '"$PYTHON" -m pip install --target build/tools -r tests/lint/requirements.txt'
      # While CI is set, any other skipped case fails the run. Some long tests need more than this machine has.
      - run: make -C build -j"$(nproc)" ${{ matrix.target }} ${TIER:+CI=}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs of ${{ matrix.target }}
          path: build/**/tests/**/*.log
