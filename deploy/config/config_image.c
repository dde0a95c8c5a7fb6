/* Applies the container image's listeners, which it sets in variables such as PILLARBOX_IMAGE_POP3_LISTEN.
 * The file can turn a listener off or restrict its addresses. It cannot move a public listener to another port, because
 * containers publish the image's ports, and often mount a file that was written for a host. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "deploy/config/config_load.h"
#include "deploy/config/open_ports.h"

#define VARIABLE_BYTES_MAX 128

bool config_image_variable(const struct config_key *k, char *out, size_t n)
{
    char key[VARIABLE_BYTES_MAX];
    const char *dot = strchr(k->key, '.');
    if (dot == NULL || strcmp(dot, ".listen") != 0) {
        return false;
    }
    snprintf(key, sizeof(key), "image.%s", k->key);
    config_env_name(key, out, n);
    return true;
}

static bool includes_port_of(const char *addresses, const char *image_address)
{
    const char *port = strrchr(image_address, ':');
    if (port == NULL) {
        return true;
    }
    for (const char *at = strstr(addresses, port); at != NULL; at = strstr(at + 1, port)) {
        const char next = at[strlen(port)];
        if (next == '\0' || next == ',' || next == ' ') {
            return true;
        }
    }
    return false;
}

static bool file_overrides_image(const struct config_loader *l, const struct config_key *k, const char *image_address)
{
    const char *addresses = config_text(l->c, k);
    size_t bytes;
    /* `pillarbox config` prints every key, so a default value in such a file was not chosen by the operator. */
    const bool is_generated = l->settings > config_keys_n / 2;
    if (is_generated && strcmp(addresses, k->fallback) == 0) {
        return false;
    }
    if (open_ports_find(addresses, &bytes) == NULL) {
        return strcmp(k->key, "admin.listen") != 0; /* Probes from outside the container need the admin port. */
    }
    return includes_port_of(addresses, image_address);
}

static void ignored_listener_warn(struct config_loader *l, const struct config_key *k, const char *image_address)
{
    char variable[VARIABLE_BYTES_MAX];
    char text[400];
    config_env_name(k->key, variable, sizeof(variable));
    if (getenv(variable) == NULL) {
        snprintf(text, sizeof(text),
                 "the container image's address %.60s overrides the value in the file; set the environment variable %s "
                 "to change the address",
                 image_address, variable);
        config_warn(l, k->key, text);
    }
}

void config_image_load(struct config_loader *l)
{
    char variable[VARIABLE_BYTES_MAX];
    for (size_t i = 0; i < config_keys_n; i++) {
        const struct config_key *k = &config_keys[i];
        if (!config_image_variable(k, variable, sizeof(variable))) {
            continue;
        }
        const char *address = getenv(variable);
        const bool is_in_file = l->lines[i] != 0;
        if (address == NULL || (is_in_file && file_overrides_image(l, k, address))) {
            continue;
        }
        if (is_in_file) {
            ignored_listener_warn(l, k, address);
        }
        config_assign(l, variable, k->key, address);
    }
}
