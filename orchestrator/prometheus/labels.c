/* SPDX-License-Identifier: MIT */
#include "orchestrator/prometheus/labels.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "lib/schema/values.h"

/*
 * A value goes as a whole, so that the redaction of the journal leaves the next labels alone. With
 * the prefix, a name such as `pass` counts, which in prose is an ordinary word.
 */
static const char *label_text(struct arena *arena, const char *name, const char *value)
{
    const char *probe = arena_printf(arena, "label_%s=\"%s\"", name, value);
    bool secret = strcmp(redact_text(arena, probe, NULL), probe) != 0;

    return arena_printf(arena, "%s=\"%s\"", name, secret ? REDACTED : value);
}

const char *labels_text(struct arena *arena, const json_t *labels)
{
    OWNED_BUFFER struct buffer text = BUFFER(1 << 20);
    const char **pairs = arena_array(arena, json_object_size(labels) + 1, sizeof *pairs);
    size_t count = 0;

    EACH_KEY (name, (struct values){labels})
        if (strcmp(name, "__name__") != 0)
            pairs[count++] = label_text(arena, name, json_text(labels, name, ""));
    qsort(pairs, count, sizeof *pairs, text_compare);
    for (size_t i = 0; i < count; i++)
        buffer_printf(&text, "%s%s", i > 0 ? ", " : "", pairs[i]);
    return arena_strdup(arena, buffer_text(&text));
}
