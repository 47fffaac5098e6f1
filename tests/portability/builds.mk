# SPDX-License-Identifier: MIT
# Builds for other platforms, each against libraries in a directory that outlives the tree.
# GOALS names what to build, OPTIMISE=-O0 makes it faster.

GOALS := all
TARGET_LIBRARIES := $(filter %-dev check,$(PACKAGES_BUILD))
ARM64_FOLDER := /var/cache/ordeal/debian-arm64-libraries
OLDEST_FOLDER := /var/cache/ordeal/debian-11-libraries
OLDEST_TOOLS_FOLDER := /var/cache/ordeal/oldest-tools

.PHONY: arm64 oldest oldest-tools

# $(call pkg_config_in,DIRECTORY,TRIPLET)
pkg_config_in = env PKG_CONFIG_PATH= PKG_CONFIG_SYSROOT_DIR=$(1) \
	PKG_CONFIG_LIBDIR=$(1)/usr/lib/$(2)/pkgconfig:$(1)/usr/share/pkgconfig $(PKG_CONFIG)

arm64:
	@PACKAGES="$(PACKAGES_BUILD) $(PACKAGES_ARM64)" scripts/install-packages
	@tests/portability/unpack-packages $(ARM64_FOLDER) $(DEBIAN_RELEASE) arm64 libc6-dev $(TARGET_LIBRARIES)
	@$(MAKE) $(JOBS) --no-print-directory $(GOALS) SAN= BUILD=build-arm64 AR=aarch64-linux-gnu-ar \
		CC='clang-22 --target=aarch64-linux-gnu --gcc-toolchain=/usr --sysroot=$(ARM64_FOLDER)' \
		PKG_CONFIG='$(call pkg_config_in,$(ARM64_FOLDER),aarch64-linux-gnu)' \
		EMULATOR='qemu-aarch64 -L $(ARM64_FOLDER)'

# The programs also run with these libraries: their loader and their search path lead there.
OLDEST_LIBC := $(OLDEST_TOOLS_FOLDER)/x86_64-conda-linux-gnu/sysroot/lib64
OLDEST_PATH := $(OLDEST_LIBC) $(OLDEST_FOLDER)/usr/lib/x86_64-linux-gnu $(OLDEST_FOLDER)/lib/x86_64-linux-gnu \
	$(OLDEST_TOOLS_FOLDER)/lib

oldest-tools:
	@tests/portability/install-tools $(OLDEST_TOOLS_FOLDER) $(OLDEST_TOOLS)

oldest: oldest-tools
	@PACKAGES="$(PACKAGES_BUILD)" scripts/install-packages
	@EXCLUDE='libc6 libc6-dev linux-libc-dev libssl-dev' \
		tests/portability/unpack-packages $(OLDEST_FOLDER) $(OLDEST_RELEASE) amd64 $(TARGET_LIBRARIES)
	@ln -sf $(OLDEST_TOOLS_FOLDER)/lib/pkgconfig/*ssl.pc $(OLDEST_TOOLS_FOLDER)/lib/pkgconfig/libcrypto.pc \
		$(OLDEST_FOLDER)/usr/lib/x86_64-linux-gnu/pkgconfig
	@ln -sfT $(OLDEST_TOOLS_FOLDER)/include/openssl $(OLDEST_FOLDER)/usr/include/openssl
	@$(MAKE) $(JOBS) --no-print-directory $(GOALS) SAN= BUILD=build-oldest \
		CC=$(OLDEST_TOOLS_FOLDER)/bin/x86_64-conda-linux-gnu-gcc \
		PKG_CONFIG='$(call pkg_config_in,$(OLDEST_FOLDER),x86_64-linux-gnu)' \
		CPPFLAGS='-isystem $(OLDEST_FOLDER)/usr/include -isystem $(OLDEST_FOLDER)/usr/include/x86_64-linux-gnu' \
		LDFLAGS='-Wl,--dynamic-linker=$(OLDEST_LIBC)/ld-linux-x86-64.so.2,--disable-new-dtags \
			$(OLDEST_PATH:%=-L%) $(OLDEST_PATH:%=-Wl,-rpath,%) $(OLDEST_PATH:%=-Wl,-rpath-link,%)'
