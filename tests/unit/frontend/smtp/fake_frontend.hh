/* A connection and a backend of one thread for tests of protocol sessions: the test is linked with these definitions
 * instead of those of frontend/net and frontend/backend, so that every byte boundary and every storage error can be
 * made to happen. The same sessions run against the real ones in tests/e2e. Include it in exactly one source of a
 * program. */
#pragma once

extern "C" {
#include "frontend/backend/backend_caches.h"
#include "frontend/abuse/srs_rate.h"
#include "frontend/backend/upload.h"
#include "frontend/filter/filter.h"
#include "frontend/proxy/proxy.h"
#include "frontend/report/dmarc_counter.h"
#include "frontend/sieve_host/script_decide.h"
#include "frontend/sieve_host/script_store.h"
#include "frontend/smtp/session/smtp_refusals.h"
#include "proto/base/clock.h"
}

#include "tests/unit/frontend/smtp/fake_session.hh"

extern "C" {

loop *conn_loop(conn *)
{
    return nullptr;
}
void *conn_user(conn *c)
{
    return c->user;
}
const struct conn_proto *conn_proto(const conn *c)
{
    return c->proto;
}
uint64_t conn_id(const conn *)
{
    return 1;
}
const char *conn_peer_ip(const conn *c)
{
    return c->peer_ip;
}
const sockaddr_storage *conn_peer_addr(const conn *c)
{
    return &c->peer;
}
err conn_set_peer(conn *c, const sockaddr_storage *peer)
{
    c->peer = *peer;
    peer_text(peer, c->peer_ip);
    return OK;
}
slice conn_peek(conn *c)
{
    return slice_make(c->in.data(), c->in.size());
}
void conn_consume(conn *c, size_t n)
{
    ASSERT(n <= c->in.size());
    std::string rest = c->in.substr(n); /* a new block: a view that is used too long is caught */
    c->in.swap(rest);
}
err conn_read(conn *c, uint64_t)
{
    if (c->on_read) {
        c->on_read();
    }
    return c->next_step() ? OK : c->read_fails;
}
err conn_write(conn *c, const void *p, size_t n)
{
    c->out.append(static_cast<const char *>(p), n);
    return OK;
}
void conn_set_user(conn *, uint64_t, uint64_t)
{
}
bool conn_reserve_large(conn *)
{
    return true;
}

void conn_release(conn *)
{
}
err conn_reserve(conn *c, conn_transfer)
{
    return c->reserve_fails;
}
err conn_flush(conn *c)
{
    return c->flush_fails;
}
err conn_write_slice(conn *c, slice s)
{
    return conn_write(c, s.p, s.n);
}
err conn_write_str(conn *c, const char *z)
{
    return conn_write(c, z, strlen(z));
}
err conn_printf(conn *c, const char *fmt, ...)
{
    char text[4096];
    va_list ap;
    va_start(ap, fmt);
    int n = vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    ASSERT(n >= 0 && (size_t)n < sizeof(text));
    return conn_write(c, text, (size_t)n);
}
bool conn_is_tls(const conn *c)
{
    return c->tls;
}
bool conn_can_starttls(const conn *c)
{
    return c->tls_listener && !c->tls;
}
err conn_starttls(conn *c)
{
    if (!c->in.empty()) {
        return ERR_PROTOCOL;
    }
    c->tls = true;
    return OK;
}
const char *conn_tls_description(const conn *c)
{
    return c->tls ? "TLSv1.3 TLS_AES_128_GCM_SHA256" : "";
}
void conn_set_idle_ms(conn *c, uint64_t idle_ms)
{
    c->idle_ms = idle_ms;
}
void conn_handle_detach(conn *)
{
}
void conn_want_gone(conn *c, bool wanted)
{
    c->wants_gone = wanted;
}
void conn_pause(conn *, uint64_t ms)
{
    fake().slept_ms.push_back(ms);
}
bool conn_draining(const conn *c)
{
    return c->draining;
}
bool conn_ended(const conn *c)
{
    return c->ended;
}
bool conn_gone(const conn *)
{
    return false;
}

void loop_timer_init(loop_timer *t, void (*fn)(loop *, loop_timer *))
{
    *t = loop_timer{};
    t->fn = fn;
}
void loop_timer_cancel(loop *, loop_timer *t)
{
    auto &all = fake().timers;
    all.erase(std::remove(all.begin(), all.end(), t), all.end());
}
void loop_timer_arm(loop *l, loop_timer *t, uint64_t delay_ms)
{
    loop_timer_cancel(l, t);
    t->at_ms = delay_ms;
    fake().timers.push_back(t);
}
void fiber_yield()
{
}
void fiber_sleep(uint64_t ms)
{
    fake().slept_ms.push_back(ms);
}
err fiber_spawn(loop *, fiber_fn fn, void *arg)
{
    fn(arg);
    return OK;
}

/* DNS has no names, filters find nothing, and nobody has a script. */
err script_decide(const script_mail *, const script_recipient *, arena *, script_decision *out)
{
    *out = script_decision{};
    return OK;
}
err script_answer(const script_mail *, const script_recipient *)
{
    return OK;
}
err script_store_load_chain(backend *, account_ref *, arena *, sieve_script *, uint32_t *out_n)
{
    *out_n = 0;
    return OK;
}
err dns_lookup(dns *, const char *name, dns_type, arena *, dns_answer *out)
{
    *out = dns_answer{};
    out->name = name;
    out->no_name = true;
    return OK;
}
err dns_lookup_for(dns *d, uint64_t, const char *name, dns_type type, arena *a, dns_answer *out)
{
    return dns_lookup(d, name, type, a, out);
}
void dns_prefetch(dns *, const char *, dns_type)
{
}
bool srs_rate_take(srs_rate *, const network_address *, const char *)
{
    return true;
}
void filters_scan(filters *, const filter_mail *, filter_outcome *out)
{
    *out = filter_outcome{};
    out->by = "";
}

bool auth_allowed(const auth *, const conn *)
{
    return fake().auth_allowed;
}
err auth_login(auth *, conn *, const auth_request *request, account_ref *out)
{
    slice user = request->user, password = request->token.n > 0 ? request->token : request->password;
    std::string name(reinterpret_cast<const char *>(user.p), user.n);
    auto at = fake().directory.find(name);
    if (fake().auth_error != OK) {
        return fake().auth_error;
    }
    if (at == fake().directory.end() || !slice_eq_str(password, fake().password.c_str())) {
        return ERR_AUTH;
    }
    memset(out, 0, sizeof(*out));
    out->id.v = at->second[0].account;
    out->shard.v = at->second[0].shard;
    snprintf(out->name, sizeof(out->name), "%s", name.c_str());
    return OK;
}
bool auth_takes_tokens(const auth *)
{
    return fake().takes_tokens;
}

/* Every account is local. */
err proxy_login(proxies *, auth *a, conn *c, const auth_request *request, account_ref *out, proxy **)
{
    return auth_login(a, c, request, out);
}
slice proxy_answer(const proxy *)
{
    abort();
}
void proxy_start(proxy **)
{
    abort();
}
void proxy_drop(proxy **)
{
}
bool conn_spliced(const conn *)
{
    return false;
}

err settings_get(backend *, Pb__SettingKind kind, const char *, arena *, const Pb__Setting **out)
{
    *out = fake().settings[kind];
    return OK;
}
err settings_get_of_user(backend *b, Pb__SettingKind kind, const char *name, account_id, arena *a,
                         const Pb__Setting **out)
{
    return settings_get(b, kind, name, a, out);
}
const Pb__Brand *settings_brand(backend *, const char *, arena *)
{
    return nullptr;
}
err settings_set(backend *, const Pb__OpSettingSet *)
{
    return ERR_UNAVAILABLE;
}

/* The real signer needs an event loop. This one's signature is the domain and the number of bytes. */
struct dkim_message {
    std::string domain;
    size_t bytes;
};
err dkim_message_new(dkim_signer *, dkim_message **out)
{
    *out = new dkim_message();
    return OK;
}
err dkim_message_new_forward(dkim_signer *s, dkim_message **out)
{
    return dkim_message_new(s, out);
}
err dkim_message_seal(dkim_message *, const char *, const arc_result *, slice, slice *out)
{
    *out = slice_str("");
    return OK;
}
void dkim_message_free(dkim_message *m)
{
    delete m;
}
size_t dkim_message_bytes(const dkim_message *)
{
    return 0;
}

err dkim_message_write(dkim_message *m, slice bytes)
{
    m->bytes += bytes.n;
    return OK;
}
err dkim_message_set_domain(dkim_message *m, const char *domain)
{
    ASSERT(m->domain.empty());
    m->domain = domain;
    return OK;
}
err dkim_message_sign(dkim_message *m, buf *out)
{
    return buf_printf(out, "Signed: %s %zu\r\n", m->domain.c_str(), m->bytes);
}

void dmarc_counter_add(dmarc_counter *, const dmarc_event *)
{
}

void smtp_refusals_add(smtp_refusals *, const Pb__TraceEvent *)
{
}

shard_id any_shard(const backend *)
{
    return shard_id{7};
}
bool backend_is_in_process(const backend *)
{
    return false;
}

uint64_t backend_wall_ms(const backend *)
{
    return clock_wall_ms(clock_system());
}
uint8_t backend_level(const backend *)
{
    return fake().level;
}
err backend_resolve(backend *, slice address, arena *a, const Pb__ReadResolveResult **out)
{
    if (fake().resolve_error != OK) {
        return fake().resolve_error;
    }
    std::string name(reinterpret_cast<const char *>(address.p), address.n);
    fake().resolved.push_back(name);
    auto *r = static_cast<Pb__ReadResolveResult *>(arena_zalloc(a, sizeof(Pb__ReadResolveResult)));
    if (r == nullptr) {
        return ERR_NOMEM;
    }
    pb__read_resolve_result__init(r);
    *out = r;
    size_t at = name.rfind('@');
    std::string detail;
    if (fake().directory.count(name) == 0 && (at == std::string::npos || name.substr(at + 1) != fake().domain)) {
        r->kind = PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL;
        r->no_domains = fake().domain.empty();
        return OK;
    }
    size_t plus = name.find('+');
    if (fake().directory.count(name) == 0 && plus != std::string::npos) {
        detail = name.substr(plus + 1, at - plus - 1);
        name = name.substr(0, plus) + name.substr(at);
    }
    auto found = fake().directory.find(name);
    if (found == fake().directory.end()) {
        r->kind = PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER;
        return OK;
    }
    r->kind = PB__READ_RESOLVE_RESULT__KIND__LOCAL;
    r->n_targets = found->second.size();
    r->targets = static_cast<Pb__ResolvedTarget **>(arena_calloc(a, r->n_targets, sizeof(Pb__ResolvedTarget *)));
    auto *all = static_cast<Pb__ResolvedTarget *>(arena_calloc(a, r->n_targets, sizeof(Pb__ResolvedTarget)));
    if (r->targets == nullptr || all == nullptr) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < r->n_targets; i++) {
        const auto &t = found->second[i];
        r->targets[i] = &all[i];
        pb__resolved_target__init(r->targets[i]);
        r->targets[i]->account = t.account;
        r->targets[i]->shard = t.shard;
        r->targets[i]->forwarder = t.forwarder;
        r->targets[i]->name = arena_strdup(a, t.name.c_str());
        r->targets[i]->detail = arena_strdup(a, detail.c_str());
        r->targets[i]->remote_address = arena_strdup(a, t.remote.c_str());
        r->targets[i]->alias = arena_strdup(a, t.alias.c_str());
        if (r->targets[i]->name == nullptr || r->targets[i]->detail == nullptr ||
            r->targets[i]->remote_address == nullptr || r->targets[i]->alias == nullptr) {
            return ERR_NOMEM;
        }
    }
    return OK;
}
err backend_resolve_with(backend *b, slice address, resolve_mode, arena *a, const Pb__ReadResolveResult **out)
{
    return backend_resolve(b, address, a, out);
}

/* READ_MAILBOXES: the folder asked for, or a page of two. */
inline err fake_mailboxes(const Pb__ReadMailboxes &req, std::string *meta)
{
    std::vector<Pb__MailboxInfo> rows;
    std::vector<Pb__MailboxInfo *> list;
    Pb__ReadMailboxesResult r = PB__READ_MAILBOXES_RESULT__INIT;
    const auto &all = fake().folders;
    bool one = req.name[0] != '\0';
    for (size_t i = req.from; i < all.size() && (one || rows.size() < 2); i++) {
        if (!one || all[i] == req.name) {
            rows.emplace_back();
            pb__mailbox_info__init(&rows.back());
            rows.back().name = const_cast<char *>(all[i].c_str());
            r.next = one || i + 1 == all.size() ? 0 : static_cast<uint32_t>(i + 1);
        }
    }
    for (auto &row : rows) {
        list.push_back(&row);
    }
    r.mailboxes = list.data();
    r.n_mailboxes = list.size();
    *meta = std::string(protobuf_c_message_get_packed_size(&r.base), '\0');
    protobuf_c_message_pack(&r.base, reinterpret_cast<uint8_t *>(&(*meta)[0]));
    return one && rows.empty() ? ERR_NOTFOUND : OK;
}

/* The attachment is plain memory that the raw reply owns, so that a leak or a use after backend_reply_fini shows. */
err backend_call(backend *, const backend_request *req, arena *, backend_reply *out)
{
    memset(out, 0, sizeof(*out));
    std::string meta;
    std::string attach;
    err e = req->call.method == METHOD_MAILBOXES
                ? fake_mailboxes(*reinterpret_cast<const Pb__ReadMailboxes *>(req->call.request), &meta)
                : fake().call(*req, &meta, &attach);
    const ProtobufCMessageDescriptor *d = nullptr;
    switch (req->call.method) {
    case METHOD_MAILBOXES:
        d = &pb__read_mailboxes_result__descriptor;
        break;
    case METHOD_DELIVER:
        d = &pb__op_deliver_result__descriptor;
        break;
    case METHOD_SEND:
        d = &pb__op_send_result__descriptor;
        break;
    case METHOD_ACCOUNT:
        d = &pb__read_account_result__descriptor;
        break;
    case METHOD_SELECT:
        d = &pb__read_select_result__descriptor;
        break;
    case METHOD_FETCH:
        d = &pb__read_fetch_result__descriptor;
        break;
    case METHOD_BODY:
        d = &pb__read_body_result__descriptor;
        break;
    case METHOD_STORE:
        d = &pb__op_store_result__descriptor;
        break;
    case METHOD_EXPUNGE:
        d = &pb__op_expunge_result__descriptor;
        break;
    default:
        UNREACHABLE();
    }
    if (e == OK || !meta.empty()) {
        ProtobufCMessage *reply =
            protobuf_c_message_unpack(d, nullptr, meta.size(), reinterpret_cast<const uint8_t *>(meta.data()));
        ASSERT(reply != nullptr);
        fake().replies.emplace_back(reply, [](ProtobufCMessage *m) { protobuf_c_message_free_unpacked(m, nullptr); });
        method_reply_store(req->call.out_reply, reply);
    }
    if (!attach.empty()) {
        out->raw.msg = mem_dup(attach.data(), attach.size());
        out->attach = slice_make(out->raw.msg, attach.size());
        e = out->raw.msg == nullptr ? ERR_NOMEM : e;
    }
    return e;
}
err backend_account_call(backend *b, account_ref *a, method_call call, slice attach, arena *arena, backend_reply *out)
{
    backend_request req = {};
    req.shard = a->shard;
    req.account = a->id;
    req.call = call;
    req.attach = attach;
    return backend_call(b, &req, arena, out);
}
err backend_session_begin(backend *, const account_ref *, conn *)
{
    return OK;
}
void backend_reply_fini(backend_reply *r)
{
    mem_free(r->raw.msg);
    memset(r, 0, sizeof(*r));
}

/* It attaches a mail of any size, and never compresses. */
struct upload {
    std::vector<upload_commit_shard> commit_shards;
    std::string bytes;
    slice record = {};
    Pb__BodySource source = PB__BODY_SOURCE__INIT;
    err failed = OK;
    size_t used = 0;
};
err upload_begin(backend *, const upload_commit_shard *commit_shards, uint32_t n_commit_shards, uint64_t, upload **out)
{
    if (fake().upload_begin_error != OK) {
        return fake().upload_begin_error;
    }
    fake().uploads_open++;
    *out = new upload();
    (*out)->commit_shards.assign(commit_shards, commit_shards + n_commit_shards);
    return OK;
}
err upload_write(upload *u, slice octets)
{
    u->bytes.append(reinterpret_cast<const char *>(octets.p), octets.n);
    if (u->failed == OK) {
        u->failed = fake().upload_write_error;
    }
    return u->failed;
}
err upload_finish(upload *u, slice record)
{
    u->record = record;
    u->source.size = (uint32_t)u->bytes.size();
    return u->failed;
}
err upload_status(const upload *u, uint32_t)
{
    return u->failed;
}
err upload_commit(upload *u, uint32_t commit_shard, const upload_request *req, arena *arena, backend_reply *out)
{
    backend_request call = {};
    call.shard = u->commit_shards.at(commit_shard).shard;
    call.account = u->commit_shards[commit_shard].account;
    call.pinned = u->commit_shards[commit_shard].stays;
    call.call = req->call;
    call.attach = slice_make(u->bytes.data(), u->bytes.size());
    *req->body = &u->source;
    *req->record = ProtobufCBinaryData{u->record.n, const_cast<uint8_t *>(u->record.p)};
    err e = backend_call(nullptr, &call, arena, out);
    u->used += e == OK;
    return e;
}
void upload_free(upload *u)
{
    if (u != nullptr) {
        fake().uploads_open--;
        fake().uploads_aborted += (int)(u->commit_shards.size() - u->used);
        delete u;
    }
}

} // extern "C"
