/* SPDX-License-Identifier: MIT */
/* The steps of record_load(), in their order. */
#ifndef ORDEAL_ORCHESTRATOR_RECORD_RECORD_LOADING_H
#define ORDEAL_ORCHESTRATOR_RECORD_RECORD_LOADING_H

#include "orchestrator/record/record.h"

enum status record_read_journal(struct record *record, struct error *err);
/* Finds the events that others imply and that are missing. */
void record_check_structure(struct record *record);
void record_index_clocks(struct record *record);
enum status record_open_ledgers(struct record *record, struct error *err);
/* Reports the ledgers that are missing or damaged. */
void record_check_ledgers(struct record *record);
void record_read_present_sets(struct record *record);

#endif
