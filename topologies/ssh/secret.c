/* SPDX-License-Identifier: MIT */
#include "topologies/ssh/secret.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <termios.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"

static struct {
    const char *variable;
    char value[SECRET_SIZE];
} secrets[SECRET_KINDS] = {
    [SECRET_PASSPHRASE] = {.variable = "ORDEAL_SSH_PASSPHRASE"},
    [SECRET_SUDO_PASSWORD] = {.variable = "ORDEAL_SUDO_PASSWORD"},
};

void secret_take_environment(void)
{
    for (size_t i = 0; i < SECRET_KINDS; i++) {
        char *value = getenv(secrets[i].variable);

        if (value == NULL)
            continue;
        snprintf(secrets[i].value, SECRET_SIZE, "%.*s", (int) strcspn(value, "\r\n"), value);
        explicit_bzero(value, strlen(value)); /* /proc/PID/environ would still show it */
        unsetenv(secrets[i].variable);
    }
}

const char *secret_variable(enum secret_kind kind)
{
    return secrets[kind].variable;
}

const char *secret_from_environment(enum secret_kind kind)
{
    return secrets[kind].value[0] != '\0' ? secrets[kind].value : NULL;
}

/* Ctrl-C ends the line instead of the process, which would leave the terminal without echo. */
static ssize_t read_unseen(int terminal, const struct termios *before, const char *prompt,
                           char line[SECRET_SIZE])
{
    struct termios unseen = *before;

    unseen.c_lflag = (unseen.c_lflag | ICANON) & ~(tcflag_t) (ECHO | ECHONL | ISIG);
    unseen.c_cc[VEOL] = before->c_cc[VINTR];
    if (tcsetattr(terminal, TCSAFLUSH, &unseen) != 0)
        return -1;
    file_write_all(terminal, prompt, strlen(prompt));
    ssize_t length = TEMP_FAILURE_RETRY(read(terminal, line, SECRET_SIZE - 1));
    tcsetattr(terminal, TCSAFLUSH, before);
    file_write_all(terminal, "\n", 1);
    return length;
}

bool secret_ask(const char *prompt, char ret_secret[SECRET_SIZE])
{
    OWNED_FD int terminal = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC);
    struct termios before;

    /* A process in the background would be stopped. */
    if (terminal < 0 || tcgetpgrp(terminal) != getpgrp() || tcgetattr(terminal, &before) != 0)
        return false;
    ssize_t length = read_unseen(terminal, &before, prompt, ret_secret);
    if (length > 1 && ret_secret[length - 1] == '\n') {
        ret_secret[length - 1] = '\0';
        return true;
    }
    bool interrupted = length > 0 && ret_secret[length - 1] == (char) before.c_cc[VINTR];
    explicit_bzero(ret_secret, SECRET_SIZE);
    if (interrupted)
        raise(SIGINT);
    return false;
}
