/* SPDX-License-Identifier: MIT */
/* Embeds the scripts that patroni_scripts.h declares. */

const char patroni_sh[] = {
#embed "patroni.sh"
    , 0};
const char patroni_py[] = {
#embed "patroni.py"
    , 0};
