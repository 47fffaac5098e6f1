/* SPDX-License-Identifier: MIT */
/*
 * An HA driver on the simulated cluster, without the engine.
 *
 * Usage: setup_scene() as the fixture, then begin(). attend_for() lets time pass, told() finds an
 * event, and called() a request. sim.stalled stops the writers.
 */
#ifndef ORDEAL_TESTS_SUPPORT_SIM_HA_SCENE_H
#define ORDEAL_TESTS_SUPPORT_SIM_HA_SCENE_H

#include "tests/support/sim/sim.h"
#include "tests/support/suite.h"
#include "topologies/cluster/cluster.h"
#include "topologies/ha/ha.h"

enum { SCENE_EVENTS = 200 };

extern struct scene_event {
    const char *name;
    char node[8], text[1024];
    json_t *details;
    int64_t at_ns;
} scene_events[SCENE_EVENTS];
extern size_t scene_event_count;
extern json_t *scene_memory;      /* the last ha.memory, which is not among the events */
extern struct buffer scene_calls; /* a line for each request but postgres.state and hello */
extern bool scene_without_load;
extern const struct topology_node scene_nodes[];
extern struct topology scene_topology;
extern struct ha scene;

void setup_scene(void);
void begin(const char *driver);
void end_scene(void);
/* Replaces the connections, as for another process. */
void scene_connect(void);
/* As a stop condition does. */
void scene_abort(void);
/* The default of sim.on_send. */
bool scene_note_call(const struct sim_message *request);
int64_t scene_last_ack(void *argument);

/* Calls the driver's attend() every 50 ms for so long. */
void attend_for(int64_t ms);
void crash_server(const char *name);
/* The node's agent goes away, or is connected again. */
void set_silent(const char *name, bool silent);

/* The last event of this name; the test fails when there is none. */
const struct scene_event *told(const char *name);
size_t times_told(const char *name);
/* The position of a call in scene_calls; -1 when it was not made. */
long called(const char *call);
void assert_order(const char *first, const char *second);

#endif
