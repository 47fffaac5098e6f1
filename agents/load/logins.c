/* SPDX-License-Identifier: MIT */
#include "agents/load/logins.h"

#include <sys/param.h>

#include "lib/base/clock.h"

enum {
    AT_ONCE = 2,
    CLIENTS_FOR_ONE_MORE = 32,
    REST_FACTOR = 3, /* a server in recovery spends at most a quarter of its time on refusals */
    REST_MAX_MS = 250
};

bool logins_hang(const struct logins *logins, int64_t timeout_ms, int64_t now_ns)
{
    return logins->count > 0 && now_ns - logins->waiting_ns > timeout_ms * NS_PER_MS;
}

void logins_progress(struct logins *logins, int64_t now_ns)
{
    logins->waiting_ns = now_ns;
}

enum login_turn logins_turn(const struct logins *logins, size_t clients, int64_t timeout_ms,
                            int64_t now_ns)
{
    size_t limit = logins->not_ready ? 1 : AT_ONCE + clients / CLIENTS_FOR_ONE_MORE;

    if (logins->count < limit && now_ns >= logins->next_ns)
        return LOGIN_NOW;
    if (logins_hang(logins, timeout_ms, now_ns))
        return LOGIN_HANGS;
    return logins->not_ready ? LOGIN_NOT_READY : LOGIN_SOON;
}

void logins_begin(struct logins *logins, int64_t now_ns)
{
    logins->count++;
    if (logins->waiting_ns == 0)
        logins->waiting_ns = now_ns;
}

void logins_end(struct logins *logins, enum login_end end, int64_t begun_ns, int64_t now_ns)
{
    logins->count--;
    logins->not_ready = end == LOGIN_REFUSED_NOT_READY;
    logins->next_ns = 0;
    if (logins->not_ready)
        logins->next_ns = now_ns + MIN(REST_FACTOR * (now_ns - begun_ns), REST_MAX_MS * NS_PER_MS);
    if (end != LOGIN_UNANSWERED)
        logins->waiting_ns = logins->count > 0 ? now_ns : 0;
}
