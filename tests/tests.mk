# SPDX-License-Identifier: MIT
# The targets for work on Ordeal itself; tests/README.md explains them.
#
# make unit           build, and run the tests that need no root; installs nothing
# make check          install missing packages, build, run the fast tests, lint the changed files
# make release-check  test a commit for a release, in parts that can be resumed; see tests/release/README.md
# make soak           run all other long tests in the same way; blocks no release; N=20 adds repeated runs
# make check-full     run every test with all of its cases, lint all files
# make check-versions test failover, restore and MultiXacts on PostgreSQL 13 to 18, smoke on 13 and 18
# make defects        show known defects of PostgreSQL and Patroni on labs; accepts CASES=
# make configurations measure published Patroni settings on labs; writes docs/measured-configurations.md
# make coverage       run the fast tests, and print the share of executed lines by directory
# make lint           lint all files (tests/lint/run --changed lints only the changed files)
# make lint-advance   lint what CI would, and record HEAD as the commit that CI compares with
# make actionlint     lint the GitHub workflow; requires micromamba
# make lintian        check the Debian packages
# make bench          run the benchmarks
# make mutate         run the mutation tests: every mutant must fail a test; accepts T=
# make fuzz           run each fuzz target for FUZZ_SECONDS=180, with sanitizers; accepts T=
# make vm             test in a virtual machine with cgroup v2, device-mapper and NVMe; accepts CASES=
# make arm64          cross-compile into build-arm64/
# make oldest         build into build-oldest/ with the oldest supported libraries
# make screenshots    make the pictures in docs/ again, from runs on a lab
#
# T=PATTERN               with check, check-full, unit or coverage: only the matching tests, fast or not
# VERSIONS="13 18"        with check-versions: only these versions; CASES=failover: only this case
# SAN=address,undefined   build with these sanitizers, in a separate build directory

T :=

.PHONY: unit check check-full coverage check-versions lint lint-tools lint-advance actionlint suite-setup \
	release-check soak bench vm defects configurations mutate selected-programs test-programs bench-programs

# ---- test programs ----

CHECK_LIBS = $(shell $(PKG_CONFIG) --libs check)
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

.PRECIOUS: $(KILL)/%.o

$(KILL)/%.o: %.c
	@mkdir -p $(@D)
	$(call step,CC,$< (kill points))$(COMPILE) -DORDEAL_KILL_POINTS -MMD -MP -c $< -o $@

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
selected-programs: all $(REAPER) $(patsubst %.c,$(BUILD)/%,$(filter %.c,$(SELECTED))) \
	$(if $(SAN)$(filter %.sh,$(SELECTED)),$(SCRIPT_PROGRAMS))

# ---- suites ----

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

# With both T= and DEPS=no, the chosen tests run on any host.
ANY_HOST := $(and $(T),$(filter no,$(DEPS)))

define install_for_tests
@$(if $(ANY_HOST),,scripts/check-host 'make $@')
@PACKAGES="$(PACKAGES_RUN) $(PACKAGES_BUILD) $(PACKAGES_PATRONI) $(PACKAGES_TEST) $(if $(T),,$(PACKAGES_LINT))" \
	scripts/install-packages
@scripts/install-venv $(PATRONI_FOLDER) '$(PATRONI)'
endef

check-full:
	$(install_for_tests)
	$(run_tests)

ifeq ($(if $(ANY_HOST)$(COVERAGE),,$(NO_LAB)),)
check:
	$(install_for_tests)
	$(run_tests)
else
check: private SELECTION += NO_LAB='$(NO_LAB)' CI=
check: private AS_USER = TESTS="$$($(SELECTION) tests/run --list '$(T)')" scripts/as-user $(BUILD)
check: deps
	$(run_tests)
endif

# The table is printed even if a test fails.
coverage:
	@$(MAKE) --no-print-directory check COVERAGE=yes; status=$$?; \
	tests/coverage/report build-coverage $(if $(filter gcc,$(COMPILER)),gcov,llvm-cov-22 gcov) && exit $$status

check-versions: deps
	@PACKAGES="$(PACKAGES_TEST)" scripts/install-packages
	@$(MAKE) $(JOBS) --silent --no-print-directory all
	@PACKAGES_NEWER="$(PACKAGES_NEWER)" tests/versions/run $(BUILD) $(POSTGRES_FOLDER) \
		$(or $(subst $(comma), ,$(VERSIONS)),$(POSTGRES_VERSIONS))

lint-tools:
	@PACKAGES="$(PACKAGES_LINT) $(PACKAGES_BUILD)" scripts/install-packages

lint: lint-tools
	@tests/lint/run

lint-advance: lint-tools
	@tests/lint/base advance

actionlint:
	@PACKAGES="$(PACKAGES_LINT)" scripts/install-packages
	@tests/portability/install-tools $(ACTIONLINT_FOLDER) $(ACTIONLINT)
	$(ACTIONLINT_FOLDER)/bin/actionlint .github/workflows/*.yml

# The parts of release-check and soak run side by side, so none of them may have to install or link.
suite-setup: patroni managers pgpool exporters lint-tools s3 $(addprefix postgresql-,$(POSTGRES_VERSIONS) 17.9 17.10)
	@PACKAGES="$(PACKAGES_TEST) $(PACKAGES_BENCH) $(PACKAGES_VM) $(PACKAGES_DEB) $(PACKAGES_LINTIAN) $(PACKAGES_ARM64) \
		$(PACKAGES_FUZZ)" scripts/install-packages
	@tests/support/prebuild $(BUILD) roots
	@$(MAKE) $(JOBS) --no-print-directory all test-programs bench-programs

release-check:
	@tests/release/run tests/release/parts

bench: deps
	@PACKAGES="$(PACKAGES_BENCH)" scripts/install-packages
	@$(MAKE) $(JOBS) --no-print-directory all test-programs bench-programs
	@tests/bench/run $(BUILD)

vm: deps
	@PACKAGES="$(PACKAGES_VM)" scripts/install-packages
	@$(MAKE) $(JOBS) --no-print-directory all test-programs
	@tests/vm/run $(BUILD) $(CASES)

soak:
	@tests/release/run tests/soak/parts soak

defects: patroni
	@PACKAGES="$(PACKAGES_TEST)" scripts/install-packages
	@$(MAKE) $(JOBS) --silent --no-print-directory all
	@tests/defects/run $(BUILD) $(CASES)

# Runs that are already in that directory are not repeated.
configurations: patroni postgresql-18
	@$(MAKE) $(JOBS) --silent --no-print-directory all
	@POSTGRES_VERSION=18 tests/configurations/measure.py $(BUILD)/ordeal $(BUILD)/configurations

# a mutant is compiled without the optimiser, which takes longer than its tests
mutate: deps
	@$(MAKE) --no-print-directory all test-programs
	+@COMPILE="$(CC) $(CPPFLAGS) $(MODULE_CFLAGS) $(CFLAGS) -O0 -U_FORTIFY_SOURCE" tests/mutation/run $(BUILD) '$(T)'

include tests/portability/builds.mk tests/fuzz/fuzz.mk
