/* Keeps a set of certificates current: a thread reads their files again when these have changed, and tells of their
 * expiry. It compares what stat() says, which follows symbolic links. So it notices a write in place, a rename, and the
 * swap of a link by which Kubernetes updates a secret, on any file system. */
#pragma once

#include "deploy/config/config.h"
#include "deploy/program/certificates/certificate_expiry.h"

struct certificate_watch;

/* Stands for the state of several files. */
struct file_change_token {
    uint64_t hash;
    size_t n_files;
};

/* The file need not exist. */
void file_change_token_add(struct file_change_token *s, const char *path);

/* The watch calls one of these at a time. */
struct certificate_source {
    const char *keys; /* for the log: "tls.*" */
    /* Adds each file that the configuration names. */
    void (*change_token)(const struct config *c, struct file_change_token *s);
    /* Uses these files from now on. After an error the old certificates stay, and why has the reason. */
    enum err (*read)(void *user, const struct config *c, struct buf *why);
    void (*review_expiry)(void *user, struct expiry_warnings *warnings);
};

/* Reads the files, and starts the thread. Copies c. Errors as of `read`; ERR_NOMEM, ERR_LIMIT. */
MUST_CHECK enum err certificate_watch_start(const struct certificate_source *source, void *user, const struct config *c,
                                            struct certificate_watch **out, struct buf *why);
/* Reads the files of another configuration now, and watches those unless that fails. */
MUST_CHECK enum err certificate_watch_reload(struct certificate_watch *w, const struct config *c, struct buf *why);
/* Certificates have changed in another way, so their expiry is reviewed soon. Any thread; does not wait. */
void certificate_watch_wake(struct certificate_watch *w);
/* NULL is fine. */
void certificate_watch_stop(struct certificate_watch *w);
