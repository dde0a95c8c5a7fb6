/* Finds the configuration of an installed server, for the commands that act on one. The first of these decides:
 *
 * 1. --config FILE;
 * 2. a node that is named otherwise: --data, --node, --set data_dir=DIR, PILLARBOX_DATA_DIR;
 * 3. ./pillarbox-data, if it exists;
 * 4. /etc/pillarbox/pillarbox.yaml, if it exists. PILLARBOX_ETC names another folder than /etc/pillarbox. */
#pragma once

#include "deploy/config/server_config.h"

#define INSTALLED_FOLDER "/etc/pillarbox"
#define INSTALLED_NAME "pillarbox.yaml"

/* The path of step 4, whether the file exists or not. Static. */
const char *installed_path(void);
/* The file of step 4, or NULL if an earlier step decides or there is none. The caller looks for --data and --node. */
const char *installed_find(const struct config_options *o);
/* If this user lacks the permission (R_OK, W_OK) for the path, tells them to use sudo and returns true. */
bool installed_denied(const char *command, const char *path, int permission);
