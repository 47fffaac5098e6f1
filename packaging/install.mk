# SPDX-License-Identifier: MIT
# Installation, tarball, site and Debian packages. The lists of packages are in dependencies.mk.

PREFIX ?= /usr/local
# What runs the programs of a cross build, which print their own manual pages.
EMULATOR :=

.PHONY: install uninstall libraries dist docs screenshots deb lintian

# $(call pass,NAME...) in front of a command puts these variables into its environment.
pass = $(foreach name,$(1),$(name)='$(subst ','\'',$($(name)))')

FOR_FILES = $(call pass,BUILD PROGRAMS PREFIX DESTDIR EMULATOR PACKAGES_RUN PACKAGES_PATRONI PACKAGES_NEWER \
	PATRONI PATRONI_FOLDER STORE STORE_FOLDER POSTGRES_FOLDER)
FILES = $(FOR_FILES) packaging/files

# The names of the packages are those of Debian, and only root can install them.
CAN_INSTALL_PACKAGES = $(shell [ "$$(id -u)" = 0 ] && grep -sx ID=debian /etc/os-release)

libraries:
	@$(call pass,CC PKG_CONFIG PACKAGES_BUILD DYGRAPHS) packaging/check-libraries $(MODULES) $(HELPER_MODULES)

install:
	@$(FILES) check
	@$(if $(DESTDIR),,$(if $(CAN_INSTALL_PACKAGES), \
		PACKAGES="$(PACKAGES_RUN) $(PACKAGES_BUILD)" scripts/install-packages))
	@$(MAKE) --no-print-directory libraries
	@$(MAKE) $(JOBS) --no-print-directory all
	@$(FILES) install

uninstall:
	@$(FILES) uninstall

dist:
	@PACKAGES="$(PACKAGES_BUILD) $(PACKAGES_AGENT)" scripts/install-packages
	@$(MAKE) $(JOBS) --no-print-directory all
	@$(FOR_FILES) $(call pass,DEBIAN_RELEASE DYGRAPHS OLDEST_GLIBC PORTABLE_RELEASE) packaging/build-dist

docs:
	@PACKAGES="$(PACKAGES_BUILD) $(PACKAGES_DOCS)" scripts/install-packages
	@$(MAKE) $(JOBS) --no-print-directory $(BUILD)/ordeal
	@packaging/site/build $(BUILD)/ordeal $(BUILD)/site

screenshots:
	@scripts/check-host "make $@"
	@PACKAGES="$(PACKAGES_RUN) $(PACKAGES_BUILD) $(PACKAGES_ALERTS) chromium chromium-driver python3-selenium" scripts/install-packages
	@$(MAKE) $(JOBS) --no-print-directory all
	@rm -rf $(BUILD)/screenshots
	@packaging/site/screenshots $(BUILD)/ordeal $(BUILD)/screenshots

deb:
	@PACKAGES="$(PACKAGES_BUILD) $(PACKAGES_DEB)" scripts/install-packages
	@$(MAKE) $(JOBS) --no-print-directory all
	@$(call pass,BUILD PACKAGES_BUILD PACKAGES_AGENT PACKAGES_AGENT_OPTIONAL PACKAGES_ORCHESTRATOR PACKAGES_LAB \
		PACKAGES_PATRONI) packaging/build-deb

lintian: deb
	@PACKAGES="$(PACKAGES_LINTIAN)" scripts/install-packages
	lintian --fail-on error,warning --tag-display-limit 0 $(BUILD)/*.deb
