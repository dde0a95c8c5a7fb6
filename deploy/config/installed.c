#include "deploy/config/installed.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "deploy/config/config_load.h"

const char *installed_path(void)
{
    static char path[PATH_MAX];
    const char *folder = getenv("PILLARBOX_ETC");
    if (folder == NULL || folder[0] == '\0') {
        folder = INSTALLED_FOLDER;
    }
    snprintf(path, sizeof(path), "%s/" INSTALLED_NAME, folder);
    return path;
}

static bool data_dir_named(const struct config_options *o)
{
    static const char key[] = "data_dir=";
    for (size_t i = 0; i < o->n_sets; i++) {
        if (strncmp(o->sets[i].assignment, key, sizeof(key) - 1) == 0) {
            return true;
        }
    }
    return getenv("PILLARBOX_DATA_DIR") != NULL;
}

const char *installed_find(const struct config_options *o)
{
    if (o->file != NULL || data_dir_named(o) || access(config_key_find("data_dir")->fallback, F_OK) == 0) {
        return NULL;
    }
    const char *path = installed_path();
    if (access(path, F_OK) != 0 && errno != EACCES) { /* a folder that is closed to this user has the file, too */
        return NULL;
    }
    return path;
}

bool installed_denied(const char *command, const char *path, int permission)
{
    if (access(path, permission) == 0 || errno != EACCES) {
        return false;
    }
    fprintf(stderr, "pillarbox %s: permission denied: this user may not use %s: run the command with sudo\n", command,
            path);
    return true;
}
