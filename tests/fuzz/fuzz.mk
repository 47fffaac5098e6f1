# SPDX-License-Identifier: MIT
# The fuzz targets, tests/fuzz/fuzz_*.c, built by clang into build-fuzz/; see tests/fuzz/README.md.

FUZZ_SECONDS := 180
FUZZ_TARGETS := $(patsubst tests/fuzz/fuzz_%.c,%,$(wildcard tests/fuzz/fuzz_*.c))
FUZZ_SELECTED := $(foreach target,$(FUZZ_TARGETS),$(if $(if $(T),$(findstring $(T),$(target)),all),$(target)))
FUZZ_PROGRAMS := $(FUZZ_SELECTED:%=$(BUILD)/tests/fuzz/fuzz_%)
# Without the optimizer no function is inlined, so that tests/fuzz/run finds each in the coverage.
# Warnings are left to the ordinary build.
FUZZ_SETTINGS := BUILD=build-fuzz CC=clang-22 SAN=fuzzer-no-link,address,undefined OPTIMISE=-O0 \
	CFLAGS='-w -fno-sanitize-recover=all'

.PHONY: fuzz fuzz-build fuzz-programs

fuzz-build:
	$(if $(FUZZ_SELECTED),,$(error T=$(T) matches none of the fuzz targets: $(FUZZ_TARGETS)))
	@PACKAGES="$(PACKAGES_BUILD) $(PACKAGES_FUZZ)" scripts/install-packages
	@$(MAKE) $(JOBS) --no-print-directory fuzz-programs $(FUZZ_SETTINGS)

fuzz: fuzz-build
	@tests/fuzz/run build-fuzz $(FUZZ_SECONDS) $(FUZZ_SELECTED)

fuzz-programs: $(FUZZ_PROGRAMS)

# By tests/lint/layers no target reaches these directories, which are half of the build.
FUZZ_UNREACHED := agents \
	$(addprefix orchestrator/,audit cli compare deploy discovery doctor engine profile progress)
FUZZ_SOURCES := $(filter-out $(FUZZ_UNREACHED:=/%),$(SOURCES)) agents/guardian/journal.c
FUZZ_ARCHIVE := $(BUILD)/libfuzzed.a

$(FUZZ_ARCHIVE): $(FUZZ_SOURCES:%.c=$(BUILD)/%.o)
	@rm -f $@
	$(call step,AR,$@)$(AR) rcs $@ $^

build-fuzz/lib/base/arena.o: override CPPFLAGS += -DORDEAL_EXACT_ARENA
build-fuzz/tests/fuzz/fuzz_rpc: private override LDFLAGS += -Wl,--wrap=tls_check_peer
# Tracing the comparisons in the loops over ledger records would take half of the time.
build-fuzz/orchestrator/analysis/%.o build-fuzz/orchestrator/checks/%.o: \
	override CFLAGS += -fno-sanitize-coverage=trace-cmp
build-fuzz/tests/fuzz/mutator.o: override CFLAGS += -O2 -fno-sanitize=all

$(addprefix $(BUILD)/tests/fuzz/fuzz_,archiver run_journal scenario topology): $(BUILD)/tests/fuzz/mutator.o

$(FUZZ_PROGRAMS): %: %.o $(BUILD)/tests/fuzz/harness.o $(FUZZ_ARCHIVE)
	$(LINK) -fsanitize=fuzzer $^ $(MODULE_LIBS) -o $@
