# SPDX-License-Identifier: MIT
#
# make deps           install the packages of the build and a lab and, if Go is installed, the S3 server
# make patroni        install Patroni, etcd and HAProxy for the Patroni lab
# make patroni-N      the same with Patroni N, such as 4.0.5, for `ordeal lab up --patroni N`
# make postgresql-N   download PostgreSQL N, such as 18 or 17.9, for `ordeal lab up --postgres N`
# make s3             build the S3 server for topologies/lab-archive-s3.yaml; requires Go
# make exporters      install Prometheus and its exporters for the tests of the alerting rules; requires Go

# $(call compiler_kind,COMMAND) is gcc from GCC 16 on, clang from clang 22 on, and otherwise empty.
compiler_kind = $(shell echo __clang_major__ __GNUC__ | $(1) -E -P - 2>/dev/null | \
	awk '$$1 + 0 >= 22 { print "clang" } $$2 + 0 >= 16 { print "gcc" }')
# Debian 12 and 13 have no package of GCC 16, so the last choice is clang-22, which is then installed.
if_suitable = $(if $(call compiler_kind,$(1)),$(1))
ifeq ($(origin CC),default)
CC := $(or $(call if_suitable,cc),$(call if_suitable,gcc-16),$(call if_suitable,clang),clang-22)
endif
DEBIAN_CLANG := $(filter clang-22,$(CC))

# Everything that comes from outside, in one place: packages of Debian 12 and later, by name.
# Only LLVM is named with its version; of the others, each host gets those of its own release.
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
PACKAGES_BUILD := $(strip build-essential $(DEBIAN_CLANG)) pkg-config libpq-dev libjansson-dev libyaml-dev \
	libssl-dev libcurl4-openssl-dev liblz4-dev libzstd-dev libbrotli-dev zlib1g-dev libssh2-1-dev libjs-dygraphs \
	check libnetfilter-queue-dev libmnl-dev
PACKAGES_DOCS := mkdocs python3-pymdownx libjs-lunr
PACKAGES_TEST := chromium chromium-driver cmark-gfm curl debootstrap gnupg iptables keepalived lz4 poppler-utils \
	prometheus python3 python3-jsonschema python3-junitparser python3-selenium python3-yaml openssh-server sudo systemd \
	util-linux-extra xz-utils $(PACKAGES_DOCS) $(if $(DEBIAN_CLANG),libclang-rt-22-dev llvm-22)
PACKAGES_ALERTS := faketime prometheus prometheus-node-exporter prometheus-postgres-exporter victoria-metrics
PACKAGES_PATRONI := etcd-server haproxy python3-venv
PACKAGES_MANAGERS = $(addprefix postgresql-$(shell . tests/support/postgres.sh && echo $$pg_version)-,repmgr auto-failover) \
	pg-auto-failover-cli
PACKAGES_PGPOOL := pgpool2
PACKAGES_BENCH := valgrind
PACKAGES_VM := qemu-system-x86 dmsetup
PACKAGES_NEWER := debootstrap patchelf
PACKAGES_DEB := debhelper
PACKAGES_LINTIAN := lintian
# clang takes the linker and libgcc from Debian's cross compiler.
PACKAGES_ARM64 := clang-22 gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user
PACKAGES_LINT := git clang-22 clang-format-22 clang-tidy-22 python3-clang-22 universal-ctags shellcheck pyflakes3
PACKAGES_FUZZ := clang-22 libclang-rt-22-dev llvm-22 python3 brotli lz4 xz-utils zstd

# Other versions of PostgreSQL, from conda-forge or Debian 13, in a directory that outlives the tree.
POSTGRES_VERSIONS := 13 14 15 16 17 18
POSTGRES_FOLDER := /var/cache/ordeal/postgresql

# The chart library of the HTML report, which is built into the program: dygraphs 2.
DYGRAPHS ?= /usr/share/javascript/dygraphs/dygraph.min.js

# The lab's server for S3, from the proxy for Go's modules.
STORE := github.com/versity/versitygw/cmd/versitygw@v1.12.0
STORE_FOLDER := /var/cache/ordeal/bin

# A newer postgres_exporter than Debian's, from the same proxy and in the same directory.
EXPORTER := github.com/prometheus-community/postgres_exporter/cmd/postgres_exporter@v0.19.0

# Patroni, from PyPI, in a virtual environment that outlives the tree.
PATRONI_PACKAGE := patroni[etcd3,psycopg3]
PATRONI := $(PATRONI_PACKAGE)==5.0.0
PATRONI_FOLDER := /var/cache/ordeal/patroni

# No newer than in Ubuntu 22.04 and RHEL 9: the C library with the kernel's headers, and OpenSSL, from
# conda-forge, whose GCC builds against them; the other libraries from Debian 11.
OLDEST_GLIBC := 2.34
OLDEST_TOOLS := gcc_impl_linux-64=16 sysroot_linux-64=$(OLDEST_GLIBC) openssl=3.0.0
OLDEST_RELEASE := bullseye
# A tarball that is built on this release runs with OLDEST_GLIBC.
PORTABLE_RELEASE := bookworm

# The linter of .github/workflows, from conda-forge.
ACTIONLINT := actionlint
ACTIONLINT_FOLDER := /var/cache/ordeal/actionlint

.PHONY: deps patroni managers exporters pgpool s3

deps:
	@PACKAGES="$(PACKAGES_RUN) $(PACKAGES_BUILD)" scripts/install-packages
	@[ "$(MAKECMDGOALS)" != deps ] || ! command -v go >/dev/null || $(MAKE) --no-print-directory s3

patroni: deps
	@PACKAGES="$(PACKAGES_PATRONI)" scripts/install-packages
	@scripts/install-venv $(PATRONI_FOLDER) '$(PATRONI)'

patroni-%: deps
	@PACKAGES="$(PACKAGES_PATRONI)" scripts/install-packages
	@scripts/install-venv $(PATRONI_FOLDER)-$* '$(PATRONI_PACKAGE)==$*'

# For the test of HA managers that Ordeal does not know.
managers: deps
	@PACKAGES="$(PACKAGES_MANAGERS)" scripts/install-packages

# For the test of the alerting rules.
exporters:
	@PACKAGES="$(PACKAGES_ALERTS)" scripts/install-packages
	@[ -x $(STORE_FOLDER)/postgres_exporter ] || GOBIN=$(STORE_FOLDER) go install $(EXPORTER)

pgpool: deps
	@PACKAGES="$(PACKAGES_PGPOOL)" scripts/install-packages

postgresql-%:
	@PACKAGES_NEWER="$(PACKAGES_NEWER)" topologies/lab/install-postgres $(POSTGRES_FOLDER) $*

# On Debian 12, this version comes with the packages.
postgresql-15: deps

s3:
	@[ -x $(STORE_FOLDER)/versitygw ] || GOBIN=$(STORE_FOLDER) go install $(STORE)
