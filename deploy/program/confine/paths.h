/* The files and folders that a role needs, from its configuration and its environment. */
#pragma once

#include "deploy/config/config.h"

enum confine_role {
    CONFINE_STORAGE = 1 << 0,
    CONFINE_FRONTEND = 1 << 1,
    CONFINE_RELAY = 1 << 2,
    CONFINE_API = 1 << 3,
    CONFINE_MX = 1 << 4,
};

enum path_use {
    PATH_FILE,    /* is read, whatever file has this name at that time */
    PATH_FOLDER,  /* the same for all names below it */
    PATH_SYSTEM,  /* is read, with all below it, but not through links that lead out of it */
    PATH_SOCKETS, /* a folder in which sockets are bound */
    PATH_WRITE,   /* a folder or file that is read and written */
    PATH_OWN,     /* the same; it is made if it is missing */
};

struct path {
    const struct path *next;
    const char *name;
    enum path_use use;
};

struct paths {
    struct arena arena;
    const struct path *first;
    unsigned roles; /* enum confine_role */
};

/* The roles of a command such as "all". */
unsigned paths_roles_of(const char *command);

/* The list needs paths_fini in any case. ERR_NOMEM. */
MUST_CHECK enum err paths_init(struct paths *p, const struct config *c, unsigned roles);
void paths_fini(struct paths *p);
/* An empty name is left out. ERR_NOMEM. */
MUST_CHECK enum err paths_add(struct paths *p, struct slice name, enum path_use use);

/* Whether the name is that of a PATH_FILE, or lies in a PATH_FOLDER. It compares texts, and takes any input. */
bool paths_allow(const struct paths *p, const char *name);
/* In the confined process: whether Landlock denies a writable path despite its rule. This happens on file systems whose
 * inodes are not stable, such as the shared folders of some virtual machines. */
bool paths_are_denied(const struct paths *p);
/* In the confined process: whether the keys that a reload applies name a file that only its confinement denies it. */
bool paths_lack(const struct paths *p, const struct config *fresh);
