#include "deploy/admin/verbs/tokens/leaderless.h"

#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/tokens/restricted.h"
#include "proto/schema/replica.pb-c.h"
#include "storage/directory/token_creator.h"
#include "storage/mailbox/pb.h"

struct cluster_view {
    struct verb *verb;
    struct backend *backend;
    const Pb__ReadMapResult *map;
};

static bool lacks_leader(const struct cluster_view *c, uint32_t shard)
{
    return shard < c->map->n_leaders && c->map->leaders[shard] == 0;
}

/* Returns the answer of the most up-to-date replica, or NULL if no node that answers has a replica. */
static const Pb__ReadReplicaResult *latest_replica_read(const struct cluster_view *c, uint32_t shard,
                                                        Pb__ReadReplica *req)
{
    const Pb__ReadReplicaResult *latest = NULL;
    uint64_t applied = 0;
    for (size_t i = 0; i < c->map->n_nodes; i++) {
        const Pb__NodeRow *row = c->map->nodes[i];
        const Pb__ReadReplicaResult *answer = NULL;
        req->node = row->node;
        if (!verb_node_is_member(row) || verb_node_is_down(c->map, row) ||
            backend_query(c->backend, (struct shard_id){shard}, rpc_replica(req, &answer), &c->verb->arena) != OK) {
            continue;
        }
        if (answer->applied > applied) {
            applied = answer->applied;
            latest = answer;
        }
    }
    return latest;
}

/* An older node does not answer the access question, so it cannot verify the token of a person with restrictions. */
static bool person_is_shut_out(const Pb__ReadReplicaResult *directory)
{
    const Pb__TokenAccount *person = dir_token_person(directory->token).account;
    return person != NULL && (person->suspended || (person->restricted && !directory->client_allowed));
}

/* Only the person's shard knows whether the person is disabled, or has a new password, which ends a session. */
static bool person_ends_token(const struct cluster_view *c, const Pb__TokenState *state)
{
    const Pb__TokenAccount *person = dir_token_person(state).account;
    Pb__ReadReplica req = PB__READ_REPLICA__INIT;
    if (person == NULL) {
        return false;
    }
    req.account = person->account;
    const Pb__ReadReplicaResult *r = latest_replica_read(c, person->shard, &req);
    if (r == NULL) {
        return !lacks_leader(c, person->shard);
    }
    return r->account == NULL || !verb_token_user_counts(r->account, state->token->mailbox_version);
}

static bool leaders_can_verify(const struct cluster_view *c, const Pb__TokenState *state)
{
    const Pb__TokenAccount *person = dir_token_person(state).account;
    return !lacks_leader(c, 0) && (person == NULL || !lacks_leader(c, person->shard));
}

enum err verb_token_verify_leaderless(struct verb *v, Pb__TokenKind kind, struct slice secret, const char *client,
                                      const Pb__TokenState **out)
{
    struct cluster_view c = {.verb = v};
    Pb__ReadReplica req = PB__READ_REPLICA__INIT;
    const struct network_address address = verb_access_client(client);
    req.token = token_secret_id(secret);
    req.client = pb_bytes(slice_make(address.b, sizeof(address.b)));
    if (req.token == 0 || verb_map(v, &c.map) != OK || verb_backend(v, &c.backend) != OK) {
        return ERR_UNAVAILABLE;
    }
    const Pb__ReadReplicaResult *r = latest_replica_read(&c, 0, &req);
    if (r == NULL || r->token == NULL) {
        return ERR_UNAVAILABLE;
    }
    const Pb__TokenState *state = dir_token_effective(r->token);
    if (!verb_token_matches(r->token->token, kind, secret, client) || !verb_token_allows_client(state->token, client) ||
        verb_token_role(state->token) != ROLE_OPERATOR || leaders_can_verify(&c, state) || person_is_shut_out(r) ||
        person_ends_token(&c, state)) {
        return ERR_UNAVAILABLE;
    }
    *out = state;
    return OK;
}
