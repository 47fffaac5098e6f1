/* SPDX-License-Identifier: MIT */
#include "faults/connections/storm_process.h"

#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "faults/connections/storm_watch.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"
#include "lib/pg/fork_failure.h"
#include "lib/pg/pg.h"
#include "lib/pg/pg_guest.h"

enum { PUBLISH_MS = 100, PASSWORD_SIZE = 512, TEST_LOGIN_MS = 2000 };

/* --- where it goes --------------------------------------------------------------------------- */

static struct pg_target test_login(const struct fault_database *database, const char *host,
                                   int port)
{
    return (struct pg_target){.host = host,
                              .port = port,
                              .database = database->workload.database,
                              .user = database->workload.user,
                              .password_file = database->workload.password_file,
                              .sslmode = database->ssl_root != NULL ? "verify-ca" : NULL,
                              .ssl_root = database->ssl_root,
                              .pooled = true};
}

/* Whether pg_hba.conf refuses a login without TLS at `address`, or on the first host to answer. */
static bool requires_tls(const struct fault_database *database, const char *address, int port)
{
    for (size_t i = 0; i < (address != NULL ? 1 : database->host_count); i++) {
        struct pg_target target =
            test_login(database, address != NULL ? address : database->hosts[i].address, port);
        OWNED_PG PGconn *connection = NULL;
        struct error error = {0};

        target.sslmode = "disable";
        if (pg_connect(&target, deadline_in_ms(TEST_LOGIN_MS), &connection, &error) == STATUS_OK)
            return false;
        if (error.code != STATUS_DATABASE || strcmp(error.detail, "28000") != 0)
            continue;
        target.sslmode = "require"; /* a server that is full also shows that it has TLS */
        enum status status =
            pg_connect(&target, deadline_in_ms(TEST_LOGIN_MS), &connection, &error);
        return status == STATUS_OK || status == STATUS_DATABASE;
    }
    return false;
}

static enum wire_encryption encryption_of(const char *tls, const struct fault_database *database,
                                          const char *address, int port)
{
    bool on = strcmp(tls, "on") == 0;

    if (strcmp(tls, "direct") == 0)
        return WIRE_TLS_DIRECT;
    if (strcmp(tls, "topology") == 0)
        on = database->ssl_root != NULL ||
             (pg_url_inherited() == NULL && requires_tls(database, address, port));
    return on ? WIRE_TLS : WIRE_PLAIN;
}

/*
 * A pooler gives its clients a process ID of its own making; a TCP proxy passes on the server's. An
 * endpoint that does not answer counts as a pooler, since what suits a pooler suits a server too.
 */
static bool endpoint_may_pool(const struct fault_database *database)
{
    struct pg_target target =
        test_login(database, database->endpoint_address, database->endpoint_port);
    int64_t deadline_ns = deadline_in_ms(TEST_LOGIN_MS);
    OWNED_PG PGconn *connection = NULL;

    return pg_connect(&target, deadline_ns, &connection, NULL) != STATUS_OK ||
           pg_has_pooler(connection, deadline_ns);
}

static bool url_may_pool(const struct pg_url *url, int64_t deadline_ns)
{
    OWNED_PG PGconn *connection = NULL;

    return pg_url_connect(url, "ordeal-watch", deadline_ns, &connection, NULL) != STATUS_OK ||
           pg_has_pooler(connection, deadline_ns);
}

struct storm_target storm_target_read(struct arena *arena, const struct fault_context *context,
                                      struct storm_route route)
{
    const struct fault_database *database = context->database;
    const struct pg_url *url = pg_url_inherited();
    bool has_address = database->endpoint_address != NULL && !route.direct;
    int port = route.port.known ? (int) route.port.value
               : has_address    ? database->endpoint_port
                                : database->port;
    bool routed = has_address && port == database->endpoint_port;
    const char *address = routed ? database->endpoint_address : NULL;

    return (struct storm_target){.database = database,
                                 .address = address,
                                 .port = port,
                                 .pooled = url != NULL ? url_may_pool(url, context->deadline_ns)
                                           : routed    ? endpoint_may_pool(database)
                                                       : port != database->port,
                                 .application = arena_printf(arena, "ordeal %s", context->uid),
                                 .encryption = encryption_of(route.tls, database, address, port)};
}

/* Appends the host's addresses to `hosts`, until that has `most`. */
static enum status resolve(const struct fault_peer *host, int port, struct sockaddr_storage *hosts,
                           size_t *count, size_t most, struct error *err)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = NULL;
    char service[16];

    snprintf(service, sizeof service, "%d", port);
    int code = getaddrinfo(host->address, service, &hints, &found);
    if (code != 0)
        return error_set(err, STATUS_UNREACHABLE, "address %s of %s: %s", host->address, host->name,
                         gai_strerror(code));
    for (const struct addrinfo *at = found; at != NULL && *count < most; at = at->ai_next)
        memcpy(&hosts[(*count)++], at->ai_addr, at->ai_addrlen);
    freeaddrinfo(found);
    return STATUS_OK;
}

static enum status find_hosts(struct arena *arena, const struct storm_target *target,
                              struct storm_plan *plan, struct error *err)
{
    const struct fault_database *database = target->database;
    const struct fault_peer endpoint = {.name = "the endpoint", .address = target->address};
    size_t room = target->address != NULL ? STORM_HOSTS_MAX : database->host_count;
    struct sockaddr_storage *hosts = arena_array(arena, room, sizeof *hosts);

    plan->hosts = hosts;
    plan->host_count = 0;
    plan->routed = target->address != NULL;
    if (plan->routed)
        return resolve(&endpoint, target->port, hosts, &plan->host_count, room, err);
    for (size_t i = 0; i < room; i++)
        TRY(resolve(&database->hosts[i], target->port, hosts, &plan->host_count, i + 1, err));
    return STATUS_OK;
}

static enum status read_password(struct arena *arena, const char *file, const char **ret_password,
                                 struct error *err)
{
    char password[PASSWORD_SIZE] = "";
    enum status status = STATUS_OK;

    *ret_password = NULL;
    if (file != NULL)
        status = pg_password(file, password, sizeof password, err);
    if (file != NULL && status == STATUS_OK)
        *ret_password = arena_strdup(arena, password);
    explicit_bzero(password, sizeof password);
    return status;
}

const char *storm_if_we_die(struct arena *arena, int version, const char *before, const char *after)
{
    static const struct {
        const char *setting;
        int since; /* major version */
    } settings[] = {{"tcp_keepalives_idle=5", 0},
                    {"tcp_keepalives_interval=3", 0},
                    {"tcp_keepalives_count=3", 0},
                    {"client_connection_check_interval=500", 14}};
    const char *text = "";

    for (size_t i = 0; i < countof(settings); i++)
        if (version >= settings[i].since)
            text = arena_printf(arena, "%s%s%s%s", text, before, settings[i].setting, after);
    return text;
}

/* A pooler takes none, and looks after its clients itself. */
static const char *options_of(struct arena *arena, const struct storm_target *target)
{
    OWNED_BUFFER struct buffer text = BUFFER(PG_SESSION_TEXT_MAX);

    if (target->pooled)
        return NULL;
    buffer_puts(&text, storm_if_we_die(arena, target->database->version, " -c ", ""));
    pg_session_options(&text, PG_SESSION_FAULT, target->database->version);
    return arena_strdup(arena, buffer_text(&text));
}

/* Behind a pooler, a transaction that stays open makes its own settings. */
static const char *local_settings_of(struct arena *arena, const struct storm_target *target)
{
    OWNED_BUFFER struct buffer text = BUFFER(PG_SESSION_TEXT_MAX);

    if (!target->pooled)
        return NULL;
    pg_session_local(&text, PG_SESSION_FAULT, target->database->version);
    return arena_strdup(arena, buffer_text(&text));
}

enum status storm_aim(struct arena *arena, const struct storm_target *target,
                      struct storm_plan *plan, struct error *err)
{
    const struct fault_database *database = target->database;
    const struct pg_url *url = pg_url_inherited();
    struct wire_client *trial = NULL;

    if (url == NULL)
        TRY(find_hosts(arena, target, plan, err));
    else {
        plan->host_count = 1;
        plan->routed = true;
    }
    /* a pooler tells its clients what its server was when it first met it */
    plan->asks_role = database->version < 14 || target->pooled;
    plan->local_settings = local_settings_of(arena, target);
    plan->login = (struct wire_login){.user = database->workload.user,
                                      .database = database->workload.database,
                                      .application = target->application,
                                      .options = options_of(arena, target),
                                      .encryption = target->encryption,
                                      .ssl_root = database->ssl_root,
                                      /* its statements have no time limit */
                                      .keepalives = plan->kind == STORM_WORK,
                                      .url = url,
                                      .pooled = target->pooled};
    TRY(read_password(arena, database->workload.password_file, &plan->login.password, err));
    TRY(wire_client_new(&plan->login, &trial, err));
    enum status status = url != NULL ? wire_client_try(trial, err) : STATUS_OK;
    wire_client_free(trial);
    return status;
}

/* --- what it tells --------------------------------------------------------------------------- */

/* Its phase, the number of a system error and the five characters of a SQLSTATE, in one number. */
static int64_t error_code(const struct storm_error *error)
{
    uint64_t code = (uint64_t) error->phase << 16 | (uint16_t) error->errnum;

    for (size_t i = 0; i < SQLSTATE_SIZE - 1; i++)
        code = code << 8 | (unsigned char) error->sqlstate[i];
    return (int64_t) code;
}

static void error_words(int64_t number, char *text, size_t size)
{
    uint64_t code = (uint64_t) number;
    char sqlstate[SQLSTATE_SIZE] = "", reason[96] = "closed by the server";

    for (size_t i = SQLSTATE_SIZE - 1; i > 0; i--, code >>= 8)
        sqlstate[i - 1] = (char) (code & 0xff);
    int errnum = (int) (code & 0xffff);
    if (sqlstate[0] != '\0') {
        const char *words = fork_failure_text(sqlstate);

        snprintf(text, size, "%s", words != NULL ? words : sqlstate);
        return;
    }
    if (errnum != 0)
        snprintf(reason, sizeof reason, "%s", strerror(errnum));
    snprintf(text, size, "%s: %s", wire_phase_name((enum wire_phase)(code >> 16)), reason);
}

void storm_publish_errors(const struct storm_counts *counts,
                          _Atomic int64_t numbers[STORM_ERROR_NUMBERS])
{
    for (size_t i = 0; i < STORM_ERRORS; i++) {
        atomic_store(&numbers[2 * i], error_code(&counts->errors[i]));
        atomic_store(&numbers[2 * i + 1], counts->errors[i].count);
    }
}

json_t *storm_errors_json(const int64_t numbers[STORM_ERROR_NUMBERS])
{
    json_t *errors = json_object();

    for (size_t i = 0; i < STORM_ERRORS; i++) {
        const int64_t *pair = &numbers[2 * i];
        char words[128] = "others";
        if (pair[1] == 0)
            continue;
        if (i + 1 < STORM_ERRORS)
            error_words(pair[0], words, sizeof words);
        /* the same code may have come in two phases */
        json_int_t before = json_integer_value(json_object_get(errors, words));
        json_object_set_new(errors, words, json_integer(before + pair[1]));
    }
    return errors;
}

static int64_t own_cpu_us(void)
{
    struct timespec used = {0};

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
    return (int64_t) used.tv_sec * 1000000 + used.tv_nsec / 1000;
}

/* How long it could have run and did not, since others had the processors; 0 when nobody counts. */
static int64_t waited_us(int schedstat)
{
    char text[128] = "";
    char *end = text;

    if (schedstat < 0 || pread(schedstat, text, sizeof text - 1, 0) <= 0)
        return 0;
    strtoll(text, &end, 10);
    return strtoll(end, NULL, 10) / 1000;
}

static void publish_latency(const struct storm_counts *counts, _Atomic int64_t *numbers)
{
    static const struct {
        enum storm_number number;
        double percent;
    } shown[] = {{STORM_FASTEST_US, 0}, {STORM_P50_US, 50}, {STORM_P90_US, 90}, {STORM_P99_US, 99}};

    for (size_t i = 0; i < countof(shown); i++)
        atomic_store(&numbers[shown[i].number],
                     (int64_t) histogram_percentile(&counts->latency, shown[i].percent));
    atomic_store(&numbers[STORM_SLOWEST_US], (int64_t) counts->slowest_us);
}

static int64_t since_ms(int64_t boot_ns)
{
    return (clock_boot_ns() - boot_ns) / NS_PER_MS;
}

static void publish_counts(const struct storm_counts *counts, _Atomic int64_t *numbers)
{
    const struct {
        enum storm_number number;
        int64_t value;
    } told[] = {{STORM_STARTED, counts->started},
                {STORM_DONE, counts->done},
                {STORM_FAILED, counts->failed},
                {STORM_ELSEWHERE, counts->elsewhere},
                {STORM_LOST, counts->lost},
                {STORM_STARVED, counts->starved},
                {STORM_OPEN, (int64_t) counts->open},
                {STORM_STALLED, (int64_t) counts->stalled},
                {STORM_BEHIND, counts->behind},
                {STORM_BACK_US, counts->back_us},
                {STORM_REFUSED, counts->refused},
                {STORM_MOST, (int64_t) counts->most},
                {STORM_MOST_MS, since_ms(counts->most_ns)},
                {STORM_FULL_MS, counts->full_ns > 0 ? since_ms(counts->full_ns) : -1}};

    for (size_t i = 0; i < countof(told); i++)
        atomic_store(&numbers[told[i].number], told[i].value);
    storm_publish_errors(counts, &numbers[STORM_FIRST_ERROR]);
    publish_latency(counts, numbers);
}

/* --- the storm ------------------------------------------------------------------------------- */

/* One process of a storm, in shared memory. A reader may see parts of two successive states. */
struct generator {
    struct storm_plan plan;
    struct storm_counts counts;
    int64_t cpu_us, busy_us, queue_percent;
};

/* One process cannot do the TLS handshakes that a large server can. */
static size_t count_generators(const struct storm_plan *plan)
{
    enum { LOGINS_PER_PROCESS = 100 };
    size_t wanted = ((size_t) plan->rate + LOGINS_PER_PROCESS - 1) / LOGINS_PER_PROCESS;
    size_t most = MIN((size_t) sysconf(_SC_NPROCESSORS_ONLN), plan->clients);

    if (plan->kind != STORM_RECONNECT || plan->login.url != NULL || wanted <= 2 || most < 2)
        return 1;
    return MIN(wanted, most);
}

static void add_error(struct storm_counts *sum, const struct storm_error *error)
{
    struct storm_error *slot = sum->errors;

    while (slot < &sum->errors[STORM_ERRORS - 1] && slot->count > 0 &&
           error_code(slot) != error_code(error))
        slot++;
    if (slot->count == 0)
        *slot = *error;
    else
        slot->count += error->count;
}

/* What clients of the kind STORM_RECONNECT count. */
static void add_counts(struct storm_counts *sum, const struct storm_counts *more)
{
    struct histogram latency;

    sum->started += more->started;
    sum->done += more->done;
    sum->failed += more->failed;
    sum->refused += more->refused;
    sum->elsewhere += more->elsewhere;
    sum->lost += more->lost;
    sum->starved += more->starved;
    sum->open += more->open;
    sum->behind += more->behind;
    sum->slowest_us = MAX(sum->slowest_us, more->slowest_us);
    histogram_snapshot(&more->latency, &latency);
    histogram_merge(&sum->latency, &latency);
    for (size_t i = 0; i < STORM_ERRORS; i++)
        add_error(sum, &more->errors[i]);
}

static void publish(const struct generator *all, size_t count, _Atomic int64_t *numbers)
{
    struct generator sum = all[0];

    for (size_t i = 1; i < count; i++) {
        add_counts(&sum.counts, &all[i].counts);
        sum.cpu_us += all[i].cpu_us;
        sum.busy_us += all[i].busy_us;
        sum.queue_percent += all[i].queue_percent;
    }
    atomic_store(&numbers[STORM_PROCESSES], (int64_t) count);
    atomic_store(&numbers[STORM_CPU_US], sum.cpu_us);
    atomic_store(&numbers[STORM_BUSY_US], sum.busy_us / (int64_t) count);
    atomic_store(&numbers[STORM_QUEUE_PERCENT], sum.queue_percent / (int64_t) count);
    publish_counts(&sum.counts, numbers);
}

/* The first process has `numbers`, and publishes the counts of all `count`. */
static int generate(struct generator *self, size_t count, _Atomic int64_t *numbers)
{
    OWNED_FD int schedstat = open("/proc/self/schedstat", O_RDONLY | O_CLOEXEC);
    struct storm *storm = NULL;

    signal(SIGPIPE, SIG_IGN);
    if (storm_new(&self->plan, &storm, NULL) != STATUS_OK)
        return 1;
    int64_t begun_ns = clock_boot_ns(), begun_us = own_cpu_us(), waited = waited_us(schedstat);
    for (;;) {
        storm_turn(storm, deadline_in_ms(numbers != NULL ? PUBLISH_MS : PUBLISH_MS / 4));
        self->cpu_us = own_cpu_us() - begun_us;
        self->busy_us = self->cpu_us + waited_us(schedstat) - waited;
        self->queue_percent = (int64_t) (100 * storm_queue(storm));
        self->counts = *storm_counts(storm);
        if (numbers == NULL)
            continue;
        publish(self, count, numbers);
        atomic_store(&numbers[STORM_ELAPSED_US], (clock_boot_ns() - begun_ns) / 1000);
    }
}

static int generate_more(void *generator)
{
    return generate(generator, 1, NULL);
}

int storm_rage(const struct storm_plan *plan, const struct storm_target *target,
               _Atomic int64_t *numbers)
{
    struct storm_watching watching = {.target = target, .numbers = numbers};
    size_t count = count_generators(plan);
    struct generator *all =
        mmap(NULL, count * sizeof *all, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    struct process child;

    atomic_store(&numbers[STORM_SESSIONS], -1);
    atomic_store(&numbers[STORM_FULL_MS], -1);
    if (all == MAP_FAILED)
        return 1;
    if (plan->login.url == NULL && process_fork(storm_watch, &watching, &child, NULL) != STATUS_OK)
        return 1;
    for (size_t i = 0; i < count; i++) {
        all[i].plan = *plan;
        all[i].plan.clients = (plan->clients + i) / count;
        all[i].plan.rate = plan->rate * (double) all[i].plan.clients / (double) plan->clients;
        if (i > 0 && process_fork(generate_more, &all[i], &child, NULL) != STATUS_OK)
            return 1;
    }
    return generate(all, count, numbers);
}
