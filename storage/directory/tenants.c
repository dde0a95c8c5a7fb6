#include "storage/directory/tenants.h"

#include "proto/base/scope.h"
#include "storage/directory/pending.h"
#include "storage/directory/alias_rows.h"

/* Rows are le64 numbers, one after the other. A tenant's name, a NUL and its external id follow them. */
#define TENANT_NUMBERS (3 + DIR_LIMITS + DIR_MEASURES)
#define TENANT_HEAD_BYTES (8 * TENANT_NUMBERS)
#define DOMAIN_NUMBERS (4 + DIR_MEASURES)
/* A domain's row begins with an le32, and in the first version that is all. */
#define DOMAIN_VERSION_BARE 1
#define DOMAIN_VERSION_OWNED 2
#define DOMAIN_VERSION_PROOF 3
#define DOMAIN_VERSION_FOLLOWS_MX 4 /* The layout is that of version 3. */
#define DOMAIN_BYTES (4 + 8 * DOMAIN_NUMBERS)
/* In the third version these follow, and then the token. */
#define PROOF_NUMBERS 4
#define PROOF_BYTES (8 * PROOF_NUMBERS + DIR_CLAIM_TOKEN_BYTES)

static uint8_t *numbers_put(uint8_t *p, const uint64_t *numbers, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        put_le64(p + 8 * i, numbers[i]);
    }
    return p + 8 * n;
}

static const uint8_t *numbers_get(const uint8_t *p, uint64_t *numbers, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        numbers[i] = get_le64(p + 8 * i);
    }
    return p + 8 * n;
}

static enum err number_row_get(const struct store *s, const struct key *k, uint64_t *out)
{
    uint8_t v[8];
    TRY(store_get_row(s, k, v, sizeof(v)));
    *out = get_le64(v);
    return OK;
}

static enum err number_row_put(const struct store *s, const struct key *k, uint64_t number)
{
    uint8_t v[8];
    put_le64(v, number);
    return store_put_row(s, k, v, sizeof(v));
}

static void key_by_id(struct key *k, const struct store *s, enum directory_table table, uint64_t id)
{
    dir_key(k, s, table);
    key_u64(k, id);
}

static void key_by_name(struct key *k, const struct store *s, enum directory_table table, struct slice name)
{
    dir_key(k, s, table);
    key_bytes(k, name.p, name.n);
}

Pb__TenantCounts *dir_usage_message(struct arena *a, const struct dir_usage *usage)
{
    Pb__TenantCounts *m = arena_alloc(a, sizeof(*m));
    if (m == NULL) {
        return NULL;
    }
    pb__tenant_counts__init(m);
    m->domains = usage->of[DIR_DOMAINS];
    m->users = usage->of[DIR_USERS];
    m->aliases = usage->of[DIR_ALIASES];
    m->quota_bytes = usage->of[DIR_QUOTA_BYTES];
    m->unlimited_users = usage->of[DIR_UNLIMITED_USERS];
    return m;
}

/* --- tenants --- */

bool dir_tenant_name_valid(struct slice name)
{
    for (size_t i = 0; i < name.n; i++) {
        const uint8_t c = name.p[i];
        const bool plain = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
        if (!plain && (i == 0 || (c != '.' && c != '_' && c != '-'))) {
            return false;
        }
    }
    return name.n > 0 && name.n <= DIR_TENANT_NAME_BYTES_MAX;
}

bool dir_external_id_valid(struct slice id)
{
    for (size_t i = 0; i < id.n; i++) {
        if (id.p[i] < ' ' || id.p[i] == 0x7f) {
            return false;
        }
    }
    return id.n <= DIR_EXTERNAL_ID_BYTES_MAX;
}

enum err dir_tenant_get(const struct store *s, uint64_t id, struct dir_tenant *out)
{
    struct key k;
    struct slice v;
    uint64_t head[3];
    key_by_id(&k, s, DIRECTORY_TENANTS, id);
    TRY(store_get(s, &k, &v));
    if (v.n <= TENANT_HEAD_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const struct slice texts = slice_sub(v, TENANT_HEAD_BYTES, v.n);
    const size_t name_bytes = slice_find(texts, 0);
    if (name_bytes == texts.n || name_bytes > DIR_TENANT_NAME_BYTES_MAX ||
        texts.n - name_bytes - 1 > DIR_EXTERNAL_ID_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const uint8_t *p = numbers_get(v.p, head, 3);
    *out = (struct dir_tenant){.id = id,
                               .version = head[0],
                               .created_s = (int64_t)head[1],
                               .suspended = head[2] % 2 != 0,
                               .resumed_ms = head[2] / 2};
    (void)numbers_get(numbers_get(p, out->limits, DIR_LIMITS), out->usage.of, DIR_MEASURES);
    memcpy(out->name, texts.p, name_bytes);
    memcpy(out->external_id, texts.p + name_bytes + 1, texts.n - name_bytes - 1);
    return OK;
}

enum err dir_tenant_find(const struct store *s, struct slice name, struct dir_tenant *out)
{
    struct key k;
    uint64_t id;
    if (!dir_tenant_name_valid(name)) {
        return ERR_NOTFOUND;
    }
    key_by_name(&k, s, DIRECTORY_TENANT_NAMES, name);
    TRY(number_row_get(s, &k, &id));
    return store_required(dir_tenant_get(s, id, out));
}

enum err dir_tenant_update(const struct store *s, const struct dir_tenant *t)
{
    struct key k;
    uint8_t v[TENANT_HEAD_BYTES + sizeof(t->name) + sizeof(t->external_id)];
    const uint64_t head[3] = {t->version, (uint64_t)t->created_s, 2 * t->resumed_ms + t->suspended};
    const size_t name_bytes = strlen(t->name) + 1;
    const size_t id_bytes = strlen(t->external_id);
    uint8_t *p = numbers_put(numbers_put(numbers_put(v, head, 3), t->limits, DIR_LIMITS), t->usage.of, DIR_MEASURES);
    memcpy(p, t->name, name_bytes);
    memcpy(p + name_bytes, t->external_id, id_bytes);
    key_by_id(&k, s, DIRECTORY_TENANTS, t->id);
    return store_put_row(s, &k, v, TENANT_HEAD_BYTES + name_bytes + id_bytes);
}

void dir_external_id_key(struct key *k, const struct store *s, const char *external_id)
{
    key_by_name(k, s, DIRECTORY_EXTERNAL_IDS, slice_str(external_id));
    key_u8(k, 0);
}

enum err dir_tenant_put(const struct store *s, const struct dir_tenant *t)
{
    struct key k;
    if (t->external_id[0] != '\0') {
        dir_external_id_key(&k, s, t->external_id);
        key_bytes(&k, t->name, strlen(t->name));
        TRY(store_put(s, &k, slice_str("")));
    }
    key_by_name(&k, s, DIRECTORY_TENANT_NAMES, slice_str(t->name));
    TRY(number_row_put(s, &k, t->id));
    return dir_tenant_update(s, t);
}

enum err dir_tenant_del(const struct store *s, const struct dir_tenant *t)
{
    struct key k;
    if (t->external_id[0] != '\0') {
        dir_external_id_key(&k, s, t->external_id);
        key_bytes(&k, t->name, strlen(t->name));
        TRY(store_del_must(s, &k));
    }
    key_by_name(&k, s, DIRECTORY_TENANT_NAMES, slice_str(t->name));
    TRY(store_del_must(s, &k));
    key_by_id(&k, s, DIRECTORY_TENANTS, t->id);
    return store_del_must(s, &k);
}

enum err dir_serials_get(const struct store *s, struct dir_serials *out)
{
    struct key k;
    uint8_t v[16] = {0};
    dir_key(&k, s, DIRECTORY_TENANT_SERIALS);
    TRY(store_optional(store_get_row(s, &k, v, sizeof(v))));
    *out = (struct dir_serials){.last = get_le64(v), .suspensions = get_le64(v + 8)};
    return OK;
}

enum err dir_serials_put(const struct store *s, const struct dir_serials *serials)
{
    struct key k;
    uint8_t v[16];
    put_le64(v, serials->last);
    put_le64(v + 8, serials->suspensions);
    dir_key(&k, s, DIRECTORY_TENANT_SERIALS);
    return store_put_row(s, &k, v, sizeof(v));
}

/* --- domains --- */

static enum err proof_decode(const uint8_t *p, struct dir_proof *out)
{
    uint64_t n[PROOF_NUMBERS];
    p = numbers_get(p, n, PROOF_NUMBERS);
    if (n[0] > PB__DOMAIN_STATE__DOMAIN_GRANTED || n[2] > UINT32_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct dir_proof){
        .state = (Pb__DomainState)n[0], .claimant = n[1], .aside = (uint32_t)n[2], .yielded_ms = n[3]};
    memcpy(out->token, p, DIR_CLAIM_TOKEN_BYTES);
    return OK;
}

static void proof_encode(uint8_t *p, const struct dir_proof *proof)
{
    const uint64_t n[PROOF_NUMBERS] = {(uint64_t)proof->state, proof->claimant, proof->aside, proof->yielded_ms};
    memcpy(numbers_put(p, n, PROOF_NUMBERS), proof->token, DIR_CLAIM_TOKEN_BYTES);
}

enum err dir_domain_get(const struct store *s, struct slice domain, struct dir_domain *out)
{
    struct key k;
    struct slice v;
    uint64_t head[4];
    struct dir_proof proof = {.aside = 0};
    key_by_name(&k, s, DIRECTORY_DOMAINS, domain);
    TRY(store_get(s, &k, &v));
    if (v.n == 4 && get_le32(v.p) == DOMAIN_VERSION_BARE) {
        *out = (struct dir_domain){.tenant = 0};
        return OK;
    }
    if (v.n == DOMAIN_BYTES + PROOF_BYTES &&
        (get_le32(v.p) == DOMAIN_VERSION_PROOF || get_le32(v.p) == DOMAIN_VERSION_FOLLOWS_MX)) {
        TRY(proof_decode(v.p + DOMAIN_BYTES, &proof));
    } else if (v.n != DOMAIN_BYTES || get_le32(v.p) != DOMAIN_VERSION_OWNED) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const uint8_t *p = numbers_get(v.p + 4, head, 4);
    *out = (struct dir_domain){.tenant = head[0], .generation = head[1], .since_ms = head[2], .counted = head[3] != 0};
    (void)numbers_get(p, out->usage.of, DIR_MEASURES);
    out->proof = proof;
    out->follows_mx = get_le32(v.p) == DOMAIN_VERSION_FOLLOWS_MX;
    return OK;
}

enum err dir_domain_row_find(const struct store *s, struct arena *a, struct slice domain, struct dir_domain *out)
{
    struct dir_spellings ours = {.n = 0};
    const enum err e = dir_domain_find(s, a, domain, &ours);
    if (e == ERR_INVAL || e == ERR_NOTFOUND || (e == OK && ours.n == 0)) {
        *out = (struct dir_domain){.tenant = 0};
        return OK;
    }
    TRY(e);
    return dir_domain_get(s, ours.list[0], out);
}

void dir_tenant_domains_key(struct key *k, const struct store *s, uint64_t tenant)
{
    key_by_id(k, s, DIRECTORY_TENANT_DOMAINS, tenant);
}

static enum err pending_list_change(const struct store *s, struct slice domain, bool was, bool is)
{
    struct key k;
    key_by_name(&k, s, DIRECTORY_PENDING, domain);
    if (was && !is) {
        TRY(store_del_must(s, &k));
    }
    if (!was && is) {
        TRY(store_put(s, &k, slice_str("")));
    }
    return OK;
}

/* Moves the domain from the lists of its stored row to those of this one. */
static enum err lists_change(const struct store *s, struct slice domain, const struct dir_domain *now)
{
    const uint64_t tenant = now->tenant;
    struct key k;
    struct dir_domain old = {.tenant = 0};
    TRY(store_optional(dir_domain_get(s, domain, &old)));
    TRY(pending_list_change(s, domain, dir_state_is_open(old.proof.state), dir_state_is_open(now->proof.state)));
    if (old.tenant != tenant && old.tenant != 0) {
        dir_tenant_domains_key(&k, s, old.tenant);
        key_bytes(&k, domain.p, domain.n);
        TRY(store_del_must(s, &k));
    }
    if (old.tenant != tenant && tenant != 0) {
        dir_tenant_domains_key(&k, s, tenant);
        key_bytes(&k, domain.p, domain.n);
        TRY(store_put(s, &k, slice_str("")));
    }
    return OK;
}

enum err dir_domain_put(const struct store *s, struct slice domain, const struct dir_domain *d)
{
    struct key k;
    uint8_t v[DOMAIN_BYTES + PROOF_BYTES];
    const uint64_t head[4] = {d->tenant, d->generation, d->since_ms, d->counted};
    TRY(lists_change(s, domain, d));
    key_by_name(&k, s, DIRECTORY_DOMAINS, domain);
    if (d->generation == 0 && !d->follows_mx) {
        put_le32(v, DOMAIN_VERSION_BARE);
        return store_put_row(s, &k, v, 4);
    }
    put_le32(v, DOMAIN_VERSION_OWNED);
    (void)numbers_put(numbers_put(v + 4, head, 4), d->usage.of, DIR_MEASURES);
    if (d->proof.state == PB__DOMAIN_STATE__DOMAIN_PROVEN && d->proof.aside == 0 && !d->follows_mx) {
        return store_put_row(s, &k, v, DOMAIN_BYTES);
    }
    put_le32(v, d->follows_mx ? DOMAIN_VERSION_FOLLOWS_MX : DOMAIN_VERSION_PROOF);
    proof_encode(v + DOMAIN_BYTES, &d->proof);
    return store_put_row(s, &k, v, sizeof(v));
}

enum err dir_domain_del(const struct store *s, struct slice domain)
{
    struct key k;
    TRY(lists_change(s, domain, &(struct dir_domain){.tenant = 0}));
    key_by_name(&k, s, DIRECTORY_DOMAINS, domain);
    return store_del_must(s, &k);
}

enum err dir_domain_tenant(const struct store *s, struct slice domain, struct dir_tenant *out)
{
    struct dir_domain d = {.tenant = 0};
    struct dir_tenant t = {.suspended = false};
    TRY(store_optional(dir_domain_get(s, domain, &d)));
    if (d.tenant != 0) {
        TRY(store_required(dir_tenant_get(s, d.tenant, &t)));
    }
    *out = t;
    return OK;
}

/* Its user was counted as unlimited. */
static enum err reservation_count(struct slice value, struct dir_usage *io)
{
    if (value.n != sizeof(uint64_t)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    io->of[DIR_QUOTA_BYTES] += get_le64(value.p);
    io->of[DIR_UNLIMITED_USERS] -= get_le64(value.p) != 0;
    return OK;
}

/* rest: the local part, a NUL, and the number of the row. */
static enum err alias_count(const struct store *s, struct slice domain, struct slice rest, struct dir_usage *io)
{
    struct dir_account user;
    if (rest.n < 2 || rest.n > DIR_LOCAL_BYTES_MAX + 1 + dir_alias_seq_bytes(rest)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (rest.p[rest.n - 1] != 0) {
        return OK;
    }
    const struct dir_name name = {.local = slice_sub(rest, 0, rest.n - 2), .domain = domain};
    enum err e = dir_account_get(s, &name, &user);
    io->of[DIR_ALIASES] += e == ERR_NOTFOUND;
    return store_optional(e);
}

static enum err table_count(const struct store *s, enum directory_table table, struct slice domain, uint64_t *io_budget,
                            struct dir_usage *io)
{
    struct key k;
    struct slice rest;
    struct slice value;
    enum err e;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_by_name(&k, s, table, domain);
    key_u8(&k, 0);
    TRY(scan_open(&sc, s, &k));
    while ((e = scan_next(&sc, &rest, &value)) == OK) {
        if (*io_budget == 0) {
            return ERR_LIMIT;
        }
        (*io_budget)--;
        if (table == DIRECTORY_NAMES) {
            io->of[DIR_USERS]++;
            io->of[DIR_UNLIMITED_USERS]++;
        } else if (table == DIRECTORY_QUOTAS) {
            TRY(reservation_count(value, io));
        } else {
            TRY(alias_count(s, domain, rest, io));
        }
    }
    return store_optional(e);
}

enum err dir_domain_count(const struct store *s, struct slice domain, uint64_t *io_budget, struct dir_usage *out)
{
    struct dir_usage usage = {.of[DIR_DOMAINS] = 1};
    TRY(table_count(s, DIRECTORY_NAMES, domain, io_budget, &usage));
    TRY(table_count(s, DIRECTORY_QUOTAS, domain, io_budget, &usage));
    TRY(table_count(s, DIRECTORY_ALIASES, domain, io_budget, &usage));
    *out = usage;
    return OK;
}

/* --- reserved quotas --- */

enum err dir_quota_get(const struct store *s, const struct dir_name *user, uint64_t *out_bytes)
{
    struct key k;
    dir_key_name(&k, s, DIRECTORY_QUOTAS, user);
    return number_row_get(s, &k, out_bytes);
}

enum err dir_quota_put(const struct store *s, const struct dir_name *user, uint64_t bytes)
{
    struct key k;
    dir_key_name(&k, s, DIRECTORY_QUOTAS, user);
    return number_row_put(s, &k, bytes);
}

enum err dir_quota_del(const struct store *s, const struct dir_name *user)
{
    struct key k;
    dir_key_name(&k, s, DIRECTORY_QUOTAS, user);
    return store_del_any(s, &k);
}
