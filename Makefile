# SPDX-License-Identifier: MIT
#
# make            build the programs into build/
# make demo       test a disposable cluster on this host, and write the HTML report
# make check      run Ordeal's own tests
# make install    install into PREFIX; make uninstall removes it
# make dist       build the tarball in build/dist/, which runs from any directory
# make deb        build the Debian packages ordeal and ordeal-agent in build/
# make docs       build the manual as a site with offline search, in build/site/
# make deps       install the packages that the build and a lab need
#
# As root on Debian, each of them but `make` first installs the packages that it lacks.
#
# PREFIX=/usr/local   with install and uninstall, as is DESTDIR
# CC=clang-22         build with this compiler, which must be at least GCC 16 or clang 22
# DEPS=no             install no packages, as on a host without apt
# WERROR=1            treat the compiler's warnings as errors
# V=1                 print the full build commands; make -s prints nothing
#
# The top of packaging/dependencies.mk lists the targets for optional software, such as Patroni, and
# the top of tests/tests.mk lists those for work on Ordeal itself.

.DEFAULT_GOAL := all
include packaging/dependencies.mk

# Programs are built on all CPUs.
JOBS := -j$(shell nproc)

SAN ?=
comma := ,
COVERAGE :=
BUILD := build$(if $(SAN),-$(subst $(comma),-,$(SAN)))$(if $(COVERAGE),-coverage)
MODULES := libpq jansson yaml-0.1 openssl liblz4 libzstd libbrotlidec zlib
HELPER_MODULES := libcurl libssh2 libnetfilter_queue libmnl

PKG_CONFIG ?= pkg-config
OPTIMISE := $(if $(COVERAGE),-O0 --coverage,$(if $(SAN),-O1,-O2))
COMPILER := $(call compiler_kind,$(CC))
PROCESSOR := $(firstword $(subst -, ,$(shell $(CC) -dumpmachine 2>/dev/null)))
WARNINGS := -Wall -Wextra -Wshadow -Wmissing-prototypes -Wpointer-arith -Wwrite-strings -Wformat=2 -Wundef -Wvla \
	-Wimplicit-fallthrough $(if $(SAN),,-Wnull-dereference)
# The linker's part is in LDFLAGS. The sanitizers do not see into glibc's fortified functions.
HARDENING = -fstrict-flex-arrays=3 $(if $(filter aarch64,$(PROCESSOR)),-mbranch-protection=standard) \
	$(if $(SAN),-U_FORTIFY_SOURCE)
ifeq ($(COMPILER),gcc)
# The sanitizers' own checks for NULL make GCC see paths that are not there.
WARNINGS += -Wcast-qual -Wdouble-promotion \
	$(if $(SAN),-Wno-format-truncation -Wno-format-overflow -Wno-maybe-uninitialized -Wno-nonnull)
# -fhardened leaves out what -O0 or another flag rules out, and would warn about that.
HARDENING += -fhardened -Wno-hardened
else
# clang applies this warning to members that an initializer leaves zero, -Wcast-qual to OpenSSL's macros,
# and -Wdouble-promotion to NAN.
WARNINGS += -Wno-missing-field-initializers
# clang has no -fhardened; these are its parts.
HARDENING += -fPIE -fstack-protector-strong -fstack-clash-protection -ftrivial-auto-var-init=zero \
	$(if $(filter x86_64,$(PROCESSOR)),-fcf-protection) \
	$(if $(SAN)$(filter -O0,$(OPTIMISE)),,-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3)
endif
# Flags from the command line or the environment come before these, and do not replace them.
override CPPFLAGS += -I. -D_GNU_SOURCE
override CFLAGS += -std=gnu23 -g $(OPTIMISE) $(WARNINGS) $(HARDENING) $(if $(filter 1,$(WERROR)),-Werror) \
	$(if $(SAN),-fsanitize=$(SAN) -fno-omit-frame-pointer)
override LDFLAGS += -pie -Wl,-z,relro,-z,now $(if $(SAN),-fsanitize=$(SAN)) \
	$(if $(COVERAGE),--coverage -Wl$(comma)--wrap=_exit)
MODULE_CFLAGS = $(shell $(PKG_CONFIG) --cflags $(MODULES) 2>/dev/null)
MODULE_LIBS = $(shell $(PKG_CONFIG) --libs $(MODULES)) -lm

# $(call step,TOOL,FILE) in front of a command prints "TOOL FILE" instead of the command.
SILENT := $(findstring s,$(firstword -$(MAKEFLAGS)))
step = $(if $(SILENT)$(filter 1,$(V)),,@echo '$(1) $(2)';)
# Only a recipe that compiles refuses, so that `make deps` and `make clean` work without a compiler.
COMPILE = $(if $(COMPILER),$(CC),$(error $(REFUSAL))) $(CPPFLAGS) $(MODULE_CFLAGS) $(CFLAGS)
REFUSAL = Ordeal needs at least GCC 16 or clang 22, $(if $(filter file,$(origin CC)),and found neither,not CC=$(CC)); \
	install one (on Debian: sudo apt-get install clang-22), and leave CC unset or set it to that one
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

.PHONY: all demo clean
.DELETE_ON_ERROR:
.PRECIOUS: $(BUILD)/%.o

all: $(PROGRAMS) $(BUILD)/drive-probe

# A lab's nodes see the directory of the programs.
$(BUILD)/drive-probe: packaging/drive-probe
	@install -D $< $@

# `ordeal deploy` puts libraries into lib/ beside the agent. Unlike RUNPATH, RPATH also applies to theirs.
$(PROGRAMS): private override LDFLAGS += -Wl,--disable-new-dtags,-rpath,'$$ORIGIN/lib' -Wl,--as-needed

$(BUILD)/%.o: %.c
	@mkdir -p $(@D)
	$(call step,CC,$<)$(COMPILE) -MMD -MP -c $< -o $@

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

# The commit is part of the version. Its file changes only when the commit does.
COMMIT ?= $(or $(shell git describe --always --abbrev=8 --exclude='*' --dirty=.dirty 2>/dev/null),unknown)
$(BUILD)/commit: FORCE
	@mkdir -p $(@D); echo '$(COMMIT)' | cmp -s - $@ || echo '$(COMMIT)' >$@
$(BUILD)/lib/base/version.o: $(BUILD)/commit
$(BUILD)/lib/base/version.o: private override CPPFLAGS += -DORDEAL_COMMIT='"$(COMMIT)"'
FORCE:

$(BUILD)/ordeal-s3: $(S3_OBJECTS) $(ARCHIVE)
	$(LINK) $^ $(MODULE_LIBS) $(shell $(PKG_CONFIG) --libs libcurl) -o $@

# Where no lab can start, this has the reason, and demo and check use a cluster on loopback instead.
NO_LAB := $(if $(filter demo check,$(MAKECMDGOALS)),$(shell scripts/check-host --reason))
# scripts/as-user needs this program.
REAPER := $(BUILD)/tests/support/tools/reaper

demo:
	@PACKAGES="$(if $(NO_LAB),$(PACKAGES_LOOPBACK),$(PACKAGES_RUN)) $(PACKAGES_BUILD)" scripts/install-packages
	@echo "building, which takes a few minutes the first time" >&2
	@$(MAKE) $(JOBS) --silent --no-print-directory all $(REAPER)
	@$(if $(NO_LAB),scripts/as-user $(BUILD) scripts/demo $(BUILD) loopback,scripts/demo $(BUILD) lab)

include packaging/install.mk tests/tests.mk

clean:
	rm -rf build build-*

# The root file system of `make vm` has directories with such names.
-include $(call below,$(filter-out $(BUILD)/vm,$(wildcard $(BUILD)/*)),%.d)
