/* `pillarbox ctl`: the operator's tool, an RPC client of a storage node. One command a file in deploy/program/ctl/cmd/,
 * found by the build.
 *
 * A command gets its own arguments (after its name), prints results on stdout and problems on stderr, and returns the
 * exit status: 0 done, 1 refused or failed, 2 usage. Single-threaded. */
#ifndef DEPLOY_PROGRAM_VERBS_VERB_H
#define DEPLOY_PROGRAM_VERBS_VERB_H

#include <protobuf-c/protobuf-c.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/id.h"
#include "proto/rpc/client.h"
#include "proto/rpc/method.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/read.pb-c.h"

struct config;
struct config_options;
struct verb_audit;
struct ctl_out;

struct verb {
    struct rpc_client *client; /* NULL until the first call */
    const char *url;
    struct rpc_tls *tls; /* for tcp; NULL: plain */
    const char *data_dir;
    bool by_data; /* --data was given */
    bool by_url;  /* --node: the data directory may be another cluster's */
    const struct config_options *options;
    uint64_t default_shards; /* storage.shards */
    uint32_t shards;         /* of the cluster; read with the first verb_shards() */
    uint64_t dedupe_ms;      /* storage.dedupe, */
    uint64_t map_bytes;      /* storage.map_size, for stores that ctl makes */
    bool unanswered;         /* the last call ended without an answer from the node */
    struct arena arena;
    struct verb_audit *audit; /* audit.h */
    struct ctl_out *out;      /* ctl_out.h */
};

struct verb_def {
    const char *name; /* "user add" */
    const char *args; /* "NAME [--quota BYTES]"; an option that is not named here is refused */
    const char *help;
    int (*run)(struct verb *v, int argc, char **argv); /* argv[0] is the first argument */
};

/* What run returns for wrong arguments: the caller prints the usage. */
#define CTL_USAGE 2

#define VERB(n) const struct verb_def verbs_##n
#define CTL_CMD(n) const struct verb_def ctl_##n

extern const struct verb_def *const verbs_table[];
extern const struct verb_def *const ctl_table[];
/* The verbs and ctl's own commands, in the order of their names: the one behind `after` (NULL: the first), or NULL. */
const struct verb_def *ctl_command_next(const struct verb_def *after);

/* Frees the client, the TLS, the audit and the arena. */
void verb_close(struct verb *v);
/* Sends one request and waits for its reply. Temporary errors are retried with the same request id for 20 s. If the
 * account has moved meanwhile, the request follows it to its new shard. out_reply (may be NULL) gets the unpacked reply
 * in the arena. Prints nothing. */
MUST_CHECK enum err verb_call(struct verb *v, struct shard_id shard, struct account_id account, enum method method,
                              const ProtobufCMessage *message, ProtobufCMessage **out_reply);
/* The same with attachments. */
struct verb_exchange {
    struct shard_id shard;
    struct account_id account;
    enum method method;
    const ProtobufCMessage *message;
    struct slice attach;
    ProtobufCMessage **out_reply;  /* may be NULL */
    struct buf *out_attach;        /* appended to; may be NULL */
    const struct u128 *request_id; /* of a write that is tried again; NULL: a new one */
};
MUST_CHECK enum err verb_exchange(struct verb *v, const struct verb_exchange *x);
/* The cluster as the node sees it; in the arena. */
MUST_CHECK enum err verb_map(struct verb *v, const Pb__ReadMapResult **out);
/* The cluster's number of account shards. */
MUST_CHECK enum err verb_shards(struct verb *v, uint32_t *out_shards);
/* Looks an account up by name; prints why it cannot. */
MUST_CHECK enum err verb_account(struct verb *v, const char *name, struct shard_id *out_shard,
                                 struct account_id *out_account);
/* The account's row, with its credentials; in the arena. */
MUST_CHECK enum err verb_account_read(struct verb *v, struct shard_id shard, struct account_id account,
                                      const Pb__ReadAccountResult **out);
/* The configuration of the server (deploy/program/server_config.h), for config_fini. False: the reason was printed. */
MUST_CHECK bool old_server_config(const struct verb *v, struct config *out);
/* Prints what failed, and returns the exit status. */
int old_fail(const char *what, const char *name, enum err e);
/* The same with a reason, which replaces the error's text if there is one. */
int old_fail_why(const char *what, struct slice why, enum err e);

/* A secret for `what` ("Password"): from a terminal with a prompt, without echo and asked twice, else one line of
 * stdin. Says what was wrong: nothing came, more than 1,024 bytes, or two different ones. The slice lies in the arena.
 */
MUST_CHECK enum err ctl_password(struct verb *v, const char *what, struct slice *out);
/* Asks for a new password as above, and makes its verifiers. A password hash (of the kinds that `user import` takes) is
 * recognised as one. If its text became the password, anybody who has read the hash could log in. A hash of another
 * kind, or a cut one, is refused. */
MUST_CHECK enum err old_credentials(struct verb *v, Pb__Credentials *out);
/* Finds "--name" in the arguments and removes it. */
bool ctl_flag(int *argc, char **argv, const char *name);
/* Finds "--name value" in the arguments and removes both; NULL when absent. */
const char *ctl_option(int *argc, char **argv, const char *name);
/* Creates or retries one account: name reserved in the directory, then made in its shard. It gets its domain's default
 * quota, with other bytes unless quota_bytes is NULL. */
MUST_CHECK enum err verb_account_make(struct verb *v, const char *address, Pb__Credentials *cred,
                                      const uint64_t *quota_bytes);

#endif /* DEPLOY_PROGRAM_VERBS_VERB_H */
