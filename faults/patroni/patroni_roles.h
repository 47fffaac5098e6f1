/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_FAULTS_PATRONI_ROLES_H
#define ORDEAL_FAULTS_PATRONI_ROLES_H

/*
 * False only if all of the configuration of that directory's Patroni could be read, and nothing in
 * it depends on the member's role. Only Patroni's own code can tell more, which takes a second.
 */
bool patroni_may_have_roles(const char *data_directory);

#endif
