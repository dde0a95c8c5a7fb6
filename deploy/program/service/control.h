/* The socket by which `pillarbox reload` and `pillarbox setup` reach a running process of any role.
 *
 * It is an abstract socket, since a frontend has no folder that it may write to. Its name has the process id and hashes
 * of the paths of the configuration and the data directory, so a client finds the right one in the kernel's list and
 * calls no other. Anybody may connect; only root and the process's own user are obeyed. The client sends one octet,
 * and gets one octet and a text for people. */
#pragma once

#include "proto/base/buf.h"

#define CONTROL_TEXT_BYTES_MAX (64 * 1024)
#define CONTROL_WAITS "needs a restart" /* before a key's name in the text of a reload */
#define CONTROL_FOUND_MAX 256

enum control_request {
    CONTROL_RELOAD = 'l',
    CONTROL_RESTART = 's', /* drain, and start again with the same main_pid */
};

enum control_outcome {
    CONTROL_DONE = 'D',    /* keys may wait for a restart */
    CONTROL_PARTLY = 'S',  /* done, but for some certificates that cannot be used */
    CONTROL_REFUSED = 'R', /* no key has changed */
    CONTROL_DENIED = 'P',
};

/* In a search, a field that is 0 fits every process. */
struct control_name {
    uint64_t pid;
    uint64_t file;
    uint64_t data_dir;
    uint64_t run; /* random: another one after each start, which nobody can take beforehand */
};

/* The fields of a name. Each way to write a path gives the same number; NULL gives 0. */
uint64_t control_file_hash(const char *path);
uint64_t control_folder_hash(const char *path);

/* --- the process --- */

/* Returns a socket to poll, or -1 with errno. Both paths may be NULL. */
int control_listen(const char *file, const char *data_dir);
/* Returns a client that waits for control_answer, or -1 if there is none that may ask. */
int control_accept(int listener, enum control_request *out_request);
/* Closes the client. Does not wait. */
void control_answer(int client, enum control_outcome outcome, struct slice text);

/* --- its clients --- */

/* Returns how many running processes fit. */
size_t control_find(const struct control_name *wanted, struct control_name out[CONTROL_FOUND_MAX]);
/* Appends the answer's text, without control characters. ERR_CLOSED: the process is gone. ERR_TIMEOUT after a minute.
 */
MUST_CHECK enum err control_call(const struct control_name *name, enum control_request request,
                                 enum control_outcome *out_outcome, struct buf *out_text);
