/* SPDX-License-Identifier: MIT */
/*
 * Part of `ordeal recover`: before an election the runbook of `ha: manual` switches off the
 * replication of every standby. When its orchestrator died right then, nobody switches it on again,
 * and commits wait for a quorum that never comes.
 */
#ifndef ORDEAL_ORCHESTRATOR_RECOVER_STANDBYS_H
#define ORDEAL_ORCHESTRATOR_RECOVER_STANDBYS_H

#include "orchestrator/residue/residue_audit.h"

/*
 * Standbys that followed somebody before (audit->before) and follow nobody now follow the primary
 * again, if there is one. Printed, also why not; what stays off is residue.
 */
void recover_standbys(const struct residue_audit *audit);

#endif
