# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# For scripts that run every fault on the default lab, sourced.

unmet_need() { # NEEDS: prints why the default lab cannot run such a fault; fails when it can
    case $1 in
    *,nvme,*) echo "lab nodes have no NVMe device" ;;
    *,archive,*) echo "this lab has no archive" ;;
    *,patroni,*) echo "this lab has no Patroni" ;;
    *,device-mapper,*) ! true 2>/dev/null </dev/mapper/control && echo "this kernel has no device-mapper" ;;
    *) return 1 ;;
    esac
}
