#include "proto/base/err.h"

#include <stddef.h>

static const char *const texts[] = {
#define ERR_TEXT(name, number, text) [number] = text,
    ERR_LIST(ERR_TEXT)
#undef ERR_TEXT
};

static const char *const names[] = {
#define ERR_NAME(name, number, text) [number] = #name,
    ERR_LIST(ERR_NAME)
#undef ERR_NAME
};

_Static_assert(sizeof(names) / sizeof(names[0]) == ERR_MAX + 1, "ERR_MAX is the last number");

const char *err_text(enum err e)
{
    if ((unsigned)e <= ERR_MAX && texts[e] != NULL) {
        return texts[e];
    }
    return "unknown error";
}

const char *err_name(enum err e)
{
    if ((unsigned)e <= ERR_MAX && names[e] != NULL) {
        return names[e];
    }
    return "ERR_UNKNOWN";
}

enum err err_from_number(unsigned number)
{
    if (number <= ERR_MAX && names[number] != NULL) {
        return (enum err)number;
    }
    return ERR_CORRUPT;
}

/* --- origins --- */

static _Thread_local struct err_origins thread_origins;
static _Thread_local struct err_origins *fiber_origins;

static struct err_origin *origin_slot(enum err e)
{
    struct err_origins *all = fiber_origins != NULL ? fiber_origins : &thread_origins;
    if (e == ERR_CORRUPT) {
        return &all->corrupt;
    }
    return e == ERR_IO ? &all->io : &all->protocol;
}

void err_origin_set(enum err e, const char *file, int line, bool received)
{
    *origin_slot(e) = (struct err_origin){.file = file, .line = line, .received = received};
}

struct err_origin err_origin_of(enum err e)
{
    if (!err_has_origin(e)) {
        return (struct err_origin){.file = NULL};
    }
    return *origin_slot(e);
}

void err_origins_use(struct err_origins *origins)
{
    fiber_origins = origins;
}
