/* SPDX-License-Identifier: MIT */
/* The data directory as the server and its programs name it. */
#ifndef ORDEAL_LIB_OS_CONTAINER_DATA_H
#define ORDEAL_LIB_OS_CONTAINER_DATA_H

#include <stddef.h>

/* `container_data` is the topology's key, or NULL for a server on the host. */
static inline const char *container_inner_data(const char *data_directory,
                                               const char *container_data)
{
    return container_data != NULL ? container_data : data_directory;
}

#endif
