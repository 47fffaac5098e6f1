# SPDX-License-Identifier: MIT
#
# make                build/ordeal, build/ordeald, build/ordeal-guardian and the helpers build/ordeal-*
# make install        install missing packages, build, and install into PREFIX; make uninstall removes it
# make dist           build the tarball in build/dist/, which runs from any directory
# make screenshots    make the pictures in docs/ again, from runs on a lab
# make deb            build the Debian packages ordeal and ordeal-agent in build/; make lintian checks them
# make demo           install missing packages, build, run some scenarios on a cluster, write the HTML report
# make docs           build the manual as a site with offline search, in build/site/
# make unit           build, and run the tests that need no root; installs nothing
# make check          install missing packages, build, run the fast tests, lint the changed files
# make release-check  test a commit for a release, in parts that can be resumed; see tests/release/README.md
# make soak           run the tests that are long by nature, in the same way; N=20 adds repeated runs
# make check-full     run every test with all of its cases, lint all files
# make check-versions test failover, restore and MultiXacts on PostgreSQL 13 to 18, smoke on 13 and 18
# make defects        show known defects of PostgreSQL and Patroni on labs; accepts CASES=
# make coverage       run the fast tests, and print the share of executed lines by directory
# make lint           lint all files (tests/lint/run --changed lints only the changed files)
# make lint-advance   lint what CI would, and record HEAD as the commit that CI compares with
# make actionlint     lint the GitHub workflow; requires micromamba
# make bench          run the benchmarks
# make mutate         run the mutation tests: every mutant must fail a test; accepts T=
# make fuzz           run each fuzz target for FUZZ_SECONDS=180, with sanitizers; accepts T=
# make vm             test in a virtual machine with cgroup v2, device-mapper and NVMe; accepts CASES=
# make arm64          cross-compile into build-arm64/
# make oldest         build into build-oldest/ with the oldest supported compiler and libraries
# make deps           install the packages listed below and, if Go is installed, the S3 server
# make patroni        install Patroni, etcd and HAProxy for the Patroni lab
# make patroni-N      the same with Patroni N, such as 4.0.5, for `ordeal lab up --patroni N`
# make postgresql-N   download PostgreSQL N, such as 18 or 17.9, for `ordeal lab up --postgres N`
# make s3             build the S3 server for topologies/lab-archive-s3.yaml; requires Go
#
# T=PATTERN               with check, check-full, unit or coverage: only the matching tests, fast or not
# VERSIONS="13 18"        with check-versions: only these versions; CASES=failover: only this case
# SAN=address,undefined   build with these sanitizers, in a separate build directory
# PREFIX=/usr/local       with install and uninstall, as is DESTDIR
# DEPS=no                 install no packages, as on a host without apt
# V=1                     print the full build commands; make -s prints nothing

# Everything that comes from outside, in one place: packages of Debian 12 and later, by name.
# No name has a version, so each host gets those of its own release.
DEBIAN_RELEASE := $(shell sed -n 's/^VERSION_CODENAME=//p' /etc/os-release 2>/dev/null)
PACKAGES_LIBRARIES := libpq5 libjansson4 libyaml-0-2 libcurl4 liblz4-1 libzstd1 libbrotli1 zlib1g libssh2-1 \
	libnetfilter-queue1 libmnl0
PACKAGES_AGENT := iproute2 nftables
PACKAGES_AGENT_OPTIONAL := ca-certificates e2fsprogs xfsprogs
PACKAGES_ORCHESTRATOR := openssh-client
PACKAGES_LAB := postgresql xfsprogs kmod openssl procps pgbouncer pgbackrest
PACKAGES_RUN := $(sort $(PACKAGES_LIBRARIES) $(PACKAGES_AGENT) $(PACKAGES_AGENT_OPTIONAL) $(PACKAGES_ORCHESTRATOR) \
	$(PACKAGES_LAB) util-linux)
PACKAGES_LOOPBACK := postgresql pgbackrest procps util-linux
PACKAGES_BUILD := build-essential pkg-config libpq-dev libjansson-dev libyaml-dev libssl-dev \
	libcurl4-openssl-dev liblz4-dev libzstd-dev libbrotli-dev zlib1g-dev libssh2-1-dev libjs-dygraphs check \
	libnetfilter-queue-dev libmnl-dev
PACKAGES_DOCS := mkdocs python3-pymdownx libjs-lunr
PACKAGES_TEST := chromium chromium-driver cmark-gfm curl debootstrap iptables keepalived lz4 prometheus python3 \
	python3-jsonschema python3-junitparser python3-selenium python3-yaml openssh-server sudo systemd xz-utils \
	$(PACKAGES_DOCS)
PACKAGES_ALERTS := faketime prometheus prometheus-node-exporter prometheus-postgres-exporter
PACKAGES_PATRONI := etcd-server haproxy python3-venv
PACKAGES_MANAGERS = $(addprefix postgresql-$(shell . tests/support/postgres.sh && echo $$pg_version)-,repmgr auto-failover) \
	pg-auto-failover-cli
PACKAGES_PGPOOL := pgpool2
PACKAGES_BENCH := valgrind
PACKAGES_VM := qemu-system-x86 dmsetup
PACKAGES_NEWER := debootstrap patchelf
PACKAGES_DEB := debhelper
PACKAGES_LINTIAN := lintian
PACKAGES_ARM64 := gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user
PACKAGES_LINT := git python3-venv clang-tidy cppcheck universal-ctags python3-clang shellcheck pyflakes3
FUZZ_CLANG := clang
PACKAGES_FUZZ := $(FUZZ_CLANG) libclang-rt-dev llvm python3 brotli lz4 xz-utils zstd

# Other versions of PostgreSQL, from conda-forge or Debian 13, in a directory that outlives the tree.
POSTGRES_VERSIONS := 13 14 15 16 17 18
POSTGRES_FOLDER := /var/cache/ordeal/postgresql

# The chart library of the HTML report, which is built into the program: dygraphs 2.
DYGRAPHS ?= /usr/share/javascript/dygraphs/dygraph.min.js

# The lab's server for S3, from the proxy for Go's modules.
STORE := github.com/versity/versitygw/cmd/versitygw@v1.8.0
STORE_FOLDER := /var/cache/ordeal/bin

# Patroni, from PyPI, in a virtual environment that outlives the tree.
PATRONI_PACKAGE := patroni[etcd3,psycopg3]
PATRONI := $(PATRONI_PACKAGE)==4.1.5
PATRONI_FOLDER := /var/cache/ordeal/patroni

# No newer than in Ubuntu 22.04 and RHEL 9: the compiler, the C library with the kernel's headers, and
# OpenSSL from conda-forge; the other libraries from Debian 11.
OLDEST_GLIBC := 2.34
OLDEST_TOOLS := gcc_impl_linux-64=11 sysroot_linux-64=$(OLDEST_GLIBC) openssl=3.0.0
OLDEST_RELEASE := bullseye
# A tarball that is built on this release runs with OLDEST_GLIBC.
PORTABLE_RELEASE := bookworm

# Each major version of clang-format lays code out differently, so all hosts take this one from PyPI.
CLANG_FORMAT := clang-format==14.0.6
CLANG_FORMAT_FOLDER := /var/cache/ordeal/clang-format

# The linter of .github/workflows, from conda-forge.
ACTIONLINT := actionlint
ACTIONLINT_FOLDER := /var/cache/ordeal/actionlint

# Programs are built on all CPUs.
JOBS := -j$(shell nproc)

SAN ?=
T :=
comma := ,
COVERAGE :=
BUILD := build$(if $(SAN),-$(subst $(comma),-,$(SAN)))$(if $(COVERAGE),-coverage)
MODULES := libpq jansson yaml-0.1 openssl liblz4 libzstd libbrotlidec zlib
HELPER_MODULES := libcurl libssh2 libnetfilter_queue libmnl

CC ?= gcc
PKG_CONFIG ?= pkg-config
OPTIMISE := $(if $(COVERAGE),-O0 --coverage,$(if $(SAN),-O1,-O2))
# the sanitizers' own checks for NULL make these see paths that are not there
NOISE := -Wno-format-truncation -Wno-format-overflow -Wno-maybe-uninitialized -Wno-nonnull
WARNINGS := -Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wold-style-definition \
	-Wpointer-arith -Wcast-qual -Wwrite-strings -Wformat=2 -Wundef -Wvla -Wimplicit-fallthrough \
	-Wdouble-promotion $(if $(SAN),$(NOISE),-Wnull-dereference)
# What dpkg-buildflags of Debian 13 gives for hardening=+all; the linker's part is in LDFLAGS.
BRANCH_PROTECTION_x86_64 := -fcf-protection
BRANCH_PROTECTION_aarch64 := -mbranch-protection=standard
PROCESSOR := $(firstword $(subst -, ,$(shell $(CC) -dumpmachine 2>/dev/null || uname -m)))
HARDENING = -fstack-protector-strong -fstack-clash-protection $(BRANCH_PROTECTION_$(PROCESSOR)) -fPIE \
	-Werror=format-security $(if $(SAN)$(filter -O0,$(OPTIMISE)),,-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
# Flags from the command line or the environment come before these, and do not replace them.
override CPPFLAGS += -I. -D_GNU_SOURCE
override CFLAGS += -std=gnu11 -g $(OPTIMISE) $(WARNINGS) $(HARDENING) $(if $(CI),-Werror) \
	$(if $(SAN),-fsanitize=$(SAN) -fno-omit-frame-pointer)
override LDFLAGS += -pie -Wl,-z,relro,-z,now $(if $(SAN),-fsanitize=$(SAN)) \
	$(if $(COVERAGE),--coverage -Wl$(comma)--wrap=_exit)
MODULE_CFLAGS = $(shell $(PKG_CONFIG) --cflags $(MODULES) 2>/dev/null)
MODULE_LIBS = $(shell $(PKG_CONFIG) --libs $(MODULES)) -lm
CHECK_LIBS = $(shell $(PKG_CONFIG) --libs check)

# $(call step,TOOL,FILE) in front of a command prints "TOOL FILE" instead of the command.
SILENT := $(findstring s,$(firstword -$(MAKEFLAGS)))
step = $(if $(SILENT)$(filter 1,$(V)),,@echo '$(1) $(2)';)
LINK = $(call step,LD,$@)$(CC) $(LDFLAGS)

# The files that match a pattern in some directories, at any depth.
below = $(sort $(foreach entry,$(wildcard $(1:=/*)),$(call below,$(entry),$(2)) $(filter $(2),$(entry))))
objects = $(patsubst %.c,$(BUILD)/%.o,$(call below,$(1),%.c))

# Every source of the product is in the archive, except those of a single program.
MAINS := orchestrator/ordeal.c agents/ordeald.c
PROGRAM_FOLDERS := faults/network/queue agents/guardian agents/http topologies/archive/s3 topologies/power topologies/ssh/client
GUARDIAN_SOURCES := $(call below,agents/guardian,%.c) lib/base/error.c lib/base/clock.c lib/base/crc32c.c lib/base/file.c \
	lib/base/kill_point.c lib/base/utf8.c lib/os/own_process.c
SOURCES := $(filter-out $(MAINS) $(PROGRAM_FOLDERS:=/%),$(call below,lib faults agents topologies orchestrator,%.c)) \
	agents/guardian/journal.c agents/guardian/member.c
OBJECTS := $(SOURCES:%.c=$(BUILD)/%.o)
ARCHIVE := $(BUILD)/libordeal.a
S3_OBJECTS := $(call objects,topologies/archive/s3)
REDFISH_OBJECTS := $(call objects,topologies/power)
HTTP_OBJECTS := $(call objects,agents/http)
SSH_OBJECTS := $(call objects,topologies/ssh/client)
HELPERS := ordeal-redfish ordeal-s3 ordeal-http ordeal-queue $(if $(SSH_OBJECTS),ordeal-ssh)
PROGRAMS := $(addprefix $(BUILD)/,ordeal ordeald ordeal-guardian $(HELPERS))
UNIT_SOURCES := $(foreach source,$(call below,tests,%.c),$(if $(filter test_%,$(notdir $(source))),$(source)))
UNIT_TESTS := $(UNIT_SOURCES:%.c=$(BUILD)/%)
TEST_HELPERS := $(filter-out $(BUILD)/tests/support/tools/% $(BUILD)/tests/support/sim/%,$(call objects,tests/support))
BENCHES := $(patsubst %.c,$(BUILD)/%,$(wildcard tests/bench/bench_*.c))
TEST_TOOLS := $(patsubst %.c,$(BUILD)/%,$(wildcard tests/support/tools/*.c) $(if $(SAN),tests/sanitizer/plant.c))

# The same programs with the points of lib/base/kill_point.h, for tests: only what has such points is built again.
KILL := $(BUILD)/variants/kill
KILL_SOURCES := lib/base/kill_point.c $(shell grep -l '^\#include "lib/base/kill_point.h"' $(SOURCES) $(GUARDIAN_SOURCES) | sort -u)
KILL_PROGRAMS := $(addprefix $(KILL)/,ordeal ordeald ordeal-guardian $(HELPERS))
kill_objects = $(foreach source,$(1),$(if $(filter $(source),$(KILL_SOURCES)),$(KILL),$(BUILD))/$(source:.c=.o))

.PHONY: all deps demo unit coverage check check-full selected-programs test-programs bench-programs lint bench soak vm mutate patroni s3 clean
.DELETE_ON_ERROR:
.PRECIOUS: $(BUILD)/%.o $(KILL)/%.o

all: $(PROGRAMS)

# `ordeal deploy` puts libraries into lib/ beside the agent. Unlike RUNPATH, RPATH also applies to theirs.
$(PROGRAMS): private override LDFLAGS += -Wl,--disable-new-dtags,-rpath,'$$ORIGIN/lib' -Wl,--as-needed

# Scripts and style sheets beside a source may be part of it; see lib/base/embed.h.
.SECONDEXPANSION:
$(BUILD)/%.o: %.c $$(if $$(findstring tests/,$$*),,$$(wildcard $$(addprefix $$(*D)/*.,sh py css js)))
	@mkdir -p $(@D)
	$(call step,CC,$<)$(CC) $(CPPFLAGS) $(MODULE_CFLAGS) $(CFLAGS) -MMD -MP -c $< -o $@

$(ARCHIVE): $(OBJECTS)
	@rm -f $@
	$(call step,AR,$@)$(AR) rcs $@ $^

$(BUILD)/ordeal: $(BUILD)/orchestrator/ordeal.o $(ARCHIVE)
	$(LINK) $^ $(MODULE_LIBS) -o $@

$(BUILD)/ordeald: $(BUILD)/agents/ordeald.o $(ARCHIVE)
	$(LINK) $^ $(MODULE_LIBS) -o $@

$(BUILD)/ordeal-guardian: $(GUARDIAN_SOURCES:%.c=$(BUILD)/%.o)
	$(LINK) $^ -o $@

# the only ones that speak HTTP, and so the only ones with libcurl and all that it needs
$(BUILD)/ordeal-redfish: $(REDFISH_OBJECTS) $(ARCHIVE)
	$(LINK) $^ $(MODULE_LIBS) $(shell $(PKG_CONFIG) --libs libcurl) -o $@

$(BUILD)/ordeal-http: $(HTTP_OBJECTS) $(ARCHIVE)
	$(LINK) $^ $(MODULE_LIBS) $(shell $(PKG_CONFIG) --libs libcurl) -o $@

$(BUILD)/ordeal-queue: $(call objects,faults/network/queue) $(ARCHIVE)
	$(LINK) $^ $(MODULE_LIBS) $(shell $(PKG_CONFIG) --libs libnetfilter_queue libmnl) -o $@

$(BUILD)/ordeal-ssh: $(SSH_OBJECTS) $(ARCHIVE)
	$(LINK) $^ $(MODULE_LIBS) $(shell $(PKG_CONFIG) --libs libssh2) -o $@

$(BUILD)/orchestrator/reports/html/report_html.o: override CPPFLAGS += -DDYGRAPHS='"$(DYGRAPHS)"'
$(BUILD)/orchestrator/reports/html/report_html.o: $(wildcard $(DYGRAPHS))

# The commit is part of the version. Its file changes only when the commit does.
COMMIT ?= $(or $(shell git describe --always --abbrev=8 --exclude='*' --dirty=.dirty 2>/dev/null),unknown)
$(BUILD)/commit: FORCE
	@mkdir -p $(@D); echo '$(COMMIT)' | cmp -s - $@ || echo '$(COMMIT)' >$@
$(BUILD)/lib/base/version.o: $(BUILD)/commit
$(BUILD)/lib/base/version.o: private override CPPFLAGS += -DORDEAL_COMMIT='"$(COMMIT)"'
FORCE:

$(BUILD)/orchestrator/deploy/agents.o: packaging/ordeald.service

$(BUILD)/ordeal-s3: $(S3_OBJECTS) $(ARCHIVE)
	$(LINK) $^ $(MODULE_LIBS) $(shell $(PKG_CONFIG) --libs libcurl) -o $@

$(KILL)/%.o: %.c
	@mkdir -p $(@D)
	$(call step,CC,$< (kill points))$(CC) $(CPPFLAGS) -DORDEAL_KILL_POINTS $(MODULE_CFLAGS) $(CFLAGS) -MMD -MP -c $< -o $@

$(KILL)/libordeal.a: $(call kill_objects,$(SOURCES))
	@rm -f $@
	$(call step,AR,$@)$(AR) rcs $@ $^

$(KILL)/ordeald: $(BUILD)/agents/ordeald.o $(KILL)/libordeal.a
	$(LINK) $^ $(MODULE_LIBS) -o $@

$(KILL)/ordeal-guardian: $(call kill_objects,$(GUARDIAN_SOURCES))
	$(LINK) $^ -o $@

# These have no points. Programs look for each other in their own directory.
$(addprefix $(KILL)/,ordeal $(HELPERS)): $(KILL)/%: $(BUILD)/%
	@mkdir -p $(@D)
	$(call step,CP,$@)cp $< $@

# The same programs with an agent whose checks find nothing.
BLIND := $(BUILD)/variants/blind
BLIND_CHECKS := postgres_pages postgres_relation_files backup_files_check_stored backup_files_check_fetched
$(BLIND)/ordeald: $(BUILD)/agents/ordeald.o $(BUILD)/tests/mutation/blind_agent.o $(ARCHIVE) $(PROGRAMS)
	@mkdir -p $(@D) && cp $(PROGRAMS) $(@D)
	$(LINK) $(filter %.o %.a,$^) $(BLIND_CHECKS:%=-Wl,--wrap=%) $(MODULE_LIBS) -o $@

# Test programs are many and compute little: optimising and linking them would be most of the build.
$(UNIT_TESTS:=.o): OPTIMISE := -Og
$(UNIT_TESTS): private override LDFLAGS += $(if $(shell command -v ld.gold),-fuse-ld=gold)

# From an archive, a test gets only the helpers that it calls, and the modules that those need.
HELPER_ARCHIVE := $(BUILD)/tests/support/libhelpers.a
$(HELPER_ARCHIVE): $(TEST_HELPERS)
	@rm -f $@
	$(call step,AR,$@)$(AR) rcs $@ $^

$(BUILD)/tests/%: $(BUILD)/tests/%.o $(HELPER_ARCHIVE) $(ARCHIVE)
	@mkdir -p $(@D)
	$(LINK) $(filter-out %.a,$^) $(HELPER_ARCHIVE) $(ARCHIVE) $(CHECK_LIBS) $(MODULE_LIBS) -o $@

$(BUILD)/tests/unit/topologies/archive/test_s3_sign: $(BUILD)/topologies/archive/s3/s3_sign.o
$(BUILD)/tests/unit/topologies/archive/test_s3_xml: $(BUILD)/topologies/archive/s3/s3_xml.o

$(BUILD)/tests/unit/orchestrator/scenario/test_scenario_input: private override LDFLAGS += -Wl,--wrap=strcmp,--wrap=calloc

$(BUILD)/tests/kill/kill_table: $(call objects,tests/kill) $(BUILD)/tests/support/postgres/postgres_version.o $(ARCHIVE)
	$(LINK) $^ $(MODULE_LIBS) -o $@

# Tools that test scripts call; no suite of Check is linked.
$(TEST_TOOLS): %: %.o $(ARCHIVE)
	@mkdir -p $(@D)
	$(LINK) $^ $(MODULE_LIBS) -o $@

# The simulated cluster replaces the clock and the connections, in the tests that include it.
SIM_TESTS := $(patsubst %.c,$(BUILD)/%,$(shell grep -l 'include "tests/support/sim/' $(UNIT_SOURCES) /dev/null))
$(SIM_TESTS): $(call objects,tests/support/sim)
$(SIM_TESTS): private override LDFLAGS += @tests/support/sim/link-flags

ifneq ($(COVERAGE),)
$(PROGRAMS) $(UNIT_TESTS) $(TEST_TOOLS) $(KILL)/ordeald $(KILL)/ordeal-guardian $(BUILD)/tests/kill/kill_table \
	$(BLIND)/ordeald $(BUILD)/tests/bench/bench_evaluate: $(BUILD)/tests/coverage/flush.o
endif

# What a sanitizer reports in any of them reaches tests/run.
ifneq ($(SAN),)
$(PROGRAMS) $(UNIT_TESTS) $(TEST_TOOLS) $(KILL)/ordeald $(KILL)/ordeal-guardian $(BUILD)/tests/kill/kill_table: \
	$(BUILD)/tests/sanitizer/forward.o
endif

bench-programs: $(BENCHES)

SCRIPT_PROGRAMS := $(TEST_TOOLS) $(KILL_PROGRAMS) $(BLIND)/ordeald \
	$(BUILD)/tests/kill/kill_table $(BUILD)/tests/bench/bench_evaluate

test-programs: $(UNIT_TESTS) $(SCRIPT_PROGRAMS)

# What the tests in SELECTED need; with sanitizers tests/run adds scripts of its own.
selected-programs: $(PROGRAMS) $(patsubst %.c,$(BUILD)/%,$(filter %.c,$(SELECTED))) \
	$(if $(SAN)$(filter %.sh,$(SELECTED)),$(SCRIPT_PROGRAMS))

deps:
	@PACKAGES="$(PACKAGES_RUN) $(PACKAGES_BUILD)" tests/install-packages
	@[ "$(MAKECMDGOALS)" != deps ] || ! command -v go >/dev/null || $(MAKE) --no-print-directory s3

# Where no lab can start, this has the reason, and demo and check use a cluster on loopback instead.
NO_LAB := $(if $(filter demo check,$(MAKECMDGOALS)),$(shell tests/check-host --reason))
# With both T= and DEPS=no, the chosen tests run on any host.
ANY_HOST := $(and $(T),$(filter no,$(DEPS)))
# tests/as-user needs this.
REAPER := $(BUILD)/tests/support/tools/reaper

demo:
	@PACKAGES="$(if $(NO_LAB),$(PACKAGES_LOOPBACK),$(PACKAGES_RUN)) $(PACKAGES_BUILD)" tests/install-packages
	@echo "building" >&2
	@$(MAKE) $(JOBS) --silent --no-print-directory all $(REAPER)
	@$(if $(NO_LAB),tests/as-user $(BUILD) tests/demo $(BUILD) loopback,tests/demo $(BUILD) lab)

INSTALL_FORMATTER := tests/install-venv $(CLANG_FORMAT_FOLDER) '$(CLANG_FORMAT)'

# Builds and runs the tests that SELECTION and T choose.
define run_tests
@since=$$(date +%s); \
$(MAKE) $(JOBS) --silent --no-print-directory selected-programs $(ALSO) \
	SELECTED="$$($(SELECTION) tests/run --list '$(T)' | tr '\n' ' ')" || \
	{ printf 'FAIL build\n\n0 passed, 1 failed, 0 skipped\n'; exit 1; }; \
echo "built in $$(($$(date +%s) - since)) s"
$(if $(COVERAGE),@tests/coverage/reset $(BUILD))
@$(SELECTION) $(AS_USER) tests/run $(BUILD) '$(T)'
endef

unit: private SELECTION := TIER=unit LINT=
unit:
	$(run_tests)

check: private SELECTION := $(if $(T),TIER= LINT=,TIER=fast LINT=$(if $(COVERAGE),,changed))
check-full: private SELECTION := TIER= EXTENT=full LINT=$(if $(T),,all)
check-full: private ALSO := $(if $(T),,bench-programs)

CHECK_WITHOUT_LAB := $(if $(ANY_HOST)$(COVERAGE),,$(NO_LAB))
ifneq ($(CHECK_WITHOUT_LAB),)
check: private SELECTION += NO_LAB='$(NO_LAB)' CI=
check: private AS_USER = TESTS="$$($(SELECTION) tests/run --list '$(T)')" tests/as-user $(BUILD)
check: private ALSO := $(REAPER)
check: deps
	$(run_tests)
endif

$(if $(CHECK_WITHOUT_LAB),,check) check-full:
	@$(if $(ANY_HOST),,tests/check-host 'make $@')
	@PACKAGES="$(PACKAGES_RUN) $(PACKAGES_BUILD) $(PACKAGES_PATRONI) $(PACKAGES_TEST) $(if $(T),,$(PACKAGES_LINT))" \
		tests/install-packages
	@tests/install-venv $(PATRONI_FOLDER) '$(PATRONI)'
	@$(if $(T),,$(INSTALL_FORMATTER))
	$(run_tests)

# The table is printed even if a test fails.
coverage:
	@$(MAKE) --no-print-directory check COVERAGE=yes; status=$$?; \
	tests/coverage/report build-coverage && exit $$status

.PHONY: check-versions
check-versions: deps
	@PACKAGES="$(PACKAGES_TEST)" tests/install-packages
	@$(MAKE) $(JOBS) --silent --no-print-directory all
	@PACKAGES_NEWER="$(PACKAGES_NEWER)" tests/versions/run $(BUILD) $(POSTGRES_FOLDER) \
		$(or $(subst $(comma), ,$(VERSIONS)),$(POSTGRES_VERSIONS))

# Lint looks for renames among more files than git's default allows, and takes its warning for a finding.
check check-full lint lint-advance: export GIT_CONFIG_PARAMETERS := 'diff.renameLimit=0'

.PHONY: lint-tools lint-advance
lint-tools:
	@PACKAGES="$(PACKAGES_LINT) $(PACKAGES_BUILD)" tests/install-packages
	@$(INSTALL_FORMATTER)

lint: lint-tools
	@tests/lint/run

lint-advance: lint-tools
	@tests/lint/base advance

.PHONY: actionlint release-check
actionlint:
	@PACKAGES="$(PACKAGES_LINT)" tests/install-packages
	@tests/portability/install-tools $(ACTIONLINT_FOLDER) $(ACTIONLINT)
	$(ACTIONLINT_FOLDER)/bin/actionlint .github/workflows/*.yml

# The parts of release-check and soak run side by side, so none of them may have to install or link.
.PHONY: suite-setup
suite-setup: patroni managers pgpool exporters lint-tools s3 $(addprefix postgresql-,$(POSTGRES_VERSIONS) 17.9 17.10)
	@PACKAGES="$(PACKAGES_TEST) $(PACKAGES_BENCH) $(PACKAGES_VM) $(PACKAGES_DEB) $(PACKAGES_LINTIAN) $(PACKAGES_ARM64) \
		$(PACKAGES_FUZZ)" tests/install-packages
	@tests/support/prebuild $(BUILD) roots
	@$(MAKE) $(JOBS) --no-print-directory all test-programs bench-programs

release-check:
	@tests/release/run tests/release/parts

bench: deps
	@PACKAGES="$(PACKAGES_BENCH)" tests/install-packages
	@$(MAKE) $(JOBS) --no-print-directory all test-programs bench-programs
	@tests/bench/run $(BUILD)

vm: deps
	@PACKAGES="$(PACKAGES_VM)" tests/install-packages
	@$(MAKE) $(JOBS) --no-print-directory all test-programs
	@tests/vm/run $(BUILD) $(CASES)

soak:
	@tests/release/run tests/soak/parts soak

patroni: deps
	@PACKAGES="$(PACKAGES_PATRONI)" tests/install-packages
	@tests/install-venv $(PATRONI_FOLDER) '$(PATRONI)'

patroni-%: deps
	@PACKAGES="$(PACKAGES_PATRONI)" tests/install-packages
	@tests/install-venv $(PATRONI_FOLDER)-$* '$(PATRONI_PACKAGE)==$*'

.PHONY: defects
defects: patroni
	@PACKAGES="$(PACKAGES_TEST)" tests/install-packages
	@$(MAKE) $(JOBS) --silent --no-print-directory all
	@tests/defects/run $(BUILD) $(CASES)

# For the test of HA managers that Ordeal does not know.
.PHONY: managers
managers: deps
	@PACKAGES="$(PACKAGES_MANAGERS)" tests/install-packages

# For the test of the alerting rules.
.PHONY: exporters
exporters:
	@PACKAGES="$(PACKAGES_ALERTS)" tests/install-packages

.PHONY: pgpool
pgpool: deps
	@PACKAGES="$(PACKAGES_PGPOOL)" tests/install-packages

postgresql-%:
	@PACKAGES_NEWER="$(PACKAGES_NEWER)" topologies/lab/install-postgres $(POSTGRES_FOLDER) $*

# On Debian 12, this version comes with the packages.
postgresql-15: deps

s3:
	@[ -x $(STORE_FOLDER)/versitygw ] || GOBIN=$(STORE_FOLDER) go install $(STORE)

# a mutant is compiled without the optimiser, which takes longer than its tests
mutate: deps
	@$(MAKE) --no-print-directory all test-programs
	+@COMPILE="$(CC) $(CPPFLAGS) $(MODULE_CFLAGS) $(CFLAGS) -O0 -U_FORTIFY_SOURCE" tests/mutation/run $(BUILD) '$(T)'

include packaging/install.mk tests/portability/builds.mk tests/fuzz/fuzz.mk

clean:
	rm -rf build build-*

# The root file system of `make vm` has directories with such names.
-include $(call below,$(filter-out $(BUILD)/vm,$(wildcard $(BUILD)/*)),%.d)
