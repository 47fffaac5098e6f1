# SPDX-License-Identifier: MIT
name: check
on:
  push: { branches: [main], tags: ['v*'] }
  pull_request: {}
permissions: { contents: read }
defaults: { run: { shell: bash } }

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # Labs need namespaces, cgroups, new loop devices, and directories that are not on an overlay.
    container:
      image: debian:12
      options: --privileged --init --cgroupns=host
      volumes: ['/dev:/dev', '/lib/modules:/lib/modules:ro', /tmp, /var/tmp, /var/lib/ordeal]
    steps:
      - run: apt-get update -q && apt-get install -q -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
        with: { fetch-depth: 0 } # lint compares with tests/lint/clean-commit
      - run: git config --system --add safe.directory "$PWD"
      - run: .ci/run

  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: debian:12
    steps:
      - run: apt-get update -q && apt-get install -q -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
      - run: git config --system --add safe.directory "$PWD"
      - run: make dist lintian
      - uses: actions/upload-artifact@v4
        with:
          name: ordeal
          if-no-files-found: error
          path: |
            build/dist
            build/*.deb
