#include "bench/load/day/session.h"

#include <stdio.h>

#include "bench/load/day/command.h"
#include "bench/load/day/day.h"
#include "bench/load/die.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

enum { SOURCES = 64, FAILURES_SHOWN = 3 };

struct session *session_new(struct day *day, struct account *account)
{
    struct session *s = mem_calloc(1, sizeof(*s));
    if (s == NULL) {
        die("no memory for a session");
    }
    list_init(&s->node);
    s->day = day;
    s->account = account;
    return s;
}

void session_free(struct session *s)
{
    link_close(&s->link);
    mem_free(s);
}

static bool is_phone(const struct session *s)
{
    return s->account->phone == s;
}

static void enter(struct session *s, enum session_state state)
{
    s->day->active_n -= !list_empty(&s->node);
    list_remove(&s->node);
    if (state == SESSION_BUSY || state == SESSION_LEAVING) {
        list_push_back(&s->day->active, &s->node);
        s->day->active_n++;
    }
    if (s->kind == KIND_POP3) {
        s->account->polled = state != SESSION_CLOSED;
    }
    s->state = state;
}

/* --- counting --- */

static void count_done(struct day *d, enum kind kind, uint64_t due_us)
{
    if (due_us >= d->measure_us) {
        counter_add(d->counters, kind, clock_perf_us() - due_us);
    }
}

static void count_failed(struct day *d, enum kind kind, uint64_t due_us)
{
    if (due_us >= d->measure_us) {
        counter_fail(d->counters, kind);
    }
}

static void notice_expect(struct session *phone, uint64_t due_us)
{
    if (phone->state == SESSION_CLOSED || phone->notices_n == SESSION_NOTICES_MAX) {
        count_failed(phone->day, KIND_NOTICE, due_us);
        return;
    }
    phone->notices_us[phone->notices_n++] = due_us;
    phone->day->notices_n++;
}

/* Counts the oldest n of the notices that a phone waits for. */
static void notices_end(struct session *s, uint64_t n, void (*count)(struct day *, enum kind, uint64_t))
{
    n = u64_min(n, s->notices_n);
    for (size_t i = 0; i < n; i++) {
        count(s->day, KIND_NOTICE, s->notices_us[i]);
    }
    s->notices_n -= n;
    s->day->notices_n -= n;
    memmove(s->notices_us, s->notices_us + n, s->notices_n * sizeof(s->notices_us[0]));
}

/* --- steps --- */

static void step_begin(struct session *s)
{
    bool delivers = strstr(s->step->text, "$m") != NULL;
    reply_begin(&s->reply, s->step->reply, s->step->replies);
    if (command_write(s) != OK) {
        die("cannot write the command %s", s->step->text);
    }
    if (delivers && !s->message->filed && s->account->phone != NULL) {
        notice_expect(s->account->phone, s->due_us);
    }
}

static void script_begin(struct session *s, enum kind kind, const struct script *script, uint64_t due_us)
{
    s->kind = kind;
    s->due_us = due_us;
    s->script = script;
    s->step = script->steps;
    enter(s, SESSION_BUSY);
    step_begin(s);
}

static void script_end(struct session *s)
{
    count_done(s->day, s->kind, s->due_us);
    s->day->submitted += s->kind == KIND_SUBMIT;
    if (s->script == &script_new_phone) {
        s->fetched = s->inbox.exists;
    }
    if (s->script->leave == NULL) {
        s->step = s->script->steps;
        enter(s, SESSION_IDLE);
        return;
    }
    s->step = s->script->leave;
    enter(s, SESSION_LEAVING);
    step_begin(s);
}

static void step_end(struct session *s)
{
    if (strcmp(s->step->text, SCRIPT_STARTTLS) == 0) {
        link_start_tls(&s->link);
    }
    s->step++;
    if (s->step->reply != REPLY_NONE && strstr(s->step->text, "$h") != NULL && s->inbox.hits[0] == '\0') {
        s->step++;
    }
    if (s->step->reply == REPLY_NONE) {
        script_end(s);
    } else {
        step_begin(s);
    }
}

void session_close(struct session *s)
{
    notices_end(s, s->notices_n, count_failed);
    enter(s, SESSION_CLOSED);
    link_close(&s->link);
    s->inbox = (struct inbox){0};
    if (!is_phone(s)) {
        session_free(s);
    }
}

void session_fail(struct session *s, const char *why)
{
    struct day *d = s->day;
    if (s->state != SESSION_LEAVING) {
        enum kind kind = s->state == SESSION_IDLE ? KIND_RESYNC : s->kind;
        struct slice answer = slice_trim(slice_make(s->reply.tail, s->reply.tail_n));
        answer = slice_sub(answer, answer.n - u64_min(answer.n, 200), answer.n);
        count_failed(d, kind, s->state == SESSION_IDLE ? clock_perf_us() : s->due_us);
        if (d->failures++ < FAILURES_SHOWN) {
            (void)fprintf(stderr, "load: %s of user %llu, step %td: %s; the answer ends: %.*s\n", kind_rows[kind].name,
                          (unsigned long long)s->account->number, s->step - s->script->steps + 1, why, (int)answer.n,
                          (const char *)answer.p);
        }
    }
    session_close(s);
}

static uint64_t port_for(const struct options *o, enum kind kind)
{
    if (kind == KIND_DELIVER) {
        return o->smtp_port;
    }
    if (kind == KIND_SUBMIT) {
        return o->submit_port;
    }
    return kind == KIND_POP3 ? o->pop3_port : o->port;
}

void session_begin(struct session *s, enum kind kind, uint64_t due_us)
{
    struct day *d = s->day;
    s->message = inputs_message(&d->inputs, &d->rng);
    s->pick = rng_u64(&d->rng);
    link_close(&s->link);
    link_open(&s->link, d->epoll, (uint16_t)port_for(d->o, kind), s->account->number % SOURCES, s);
    if (kind != KIND_DELIVER) {
        link_start_tls(&s->link);
    }
    script_begin(s, kind, is_phone(s) && s->state == SESSION_CLOSED ? &script_new_phone : &scripts[kind], due_us);
    if (!link_send(&s->link)) {
        session_fail(s, "no connection");
    }
}

/* --- input --- */

/* False: the session must end. */
static bool on_line(struct session *s, struct slice line)
{
    uint64_t existed = s->inbox.exists;
    command_learn(s, line);
    if (existed > 0 && s->inbox.exists > existed) {
        notices_end(s, s->inbox.exists - existed, count_done);
    }
    if (s->state == SESSION_IDLE) {
        return true;
    }
    enum reply_state state = reply_feed(&s->reply, (const char *)line.p, line.n);
    if (state != REPLY_GOOD || s->state == SESSION_LEAVING) {
        return state == REPLY_MORE;
    }
    step_end(s);
    return true;
}

static bool on_lines(struct session *s)
{
    struct buf *in = &s->link.in;
    for (size_t end; (end = slice_find(buf_slice(in), '\n')) < in->len; buf_consume(in, end + 1)) {
        if (!on_line(s, slice_sub(buf_slice(in), 0, end + 1))) {
            return false;
        }
    }
    return true;
}

void session_on_event(struct session *s)
{
    bool open = link_receive(&s->link);
    if (!on_lines(s)) {
        session_fail(s, "refused");
        return;
    }
    if (s->state == SESSION_IDLE && s->inbox.exists > s->fetched) {
        script_begin(s, KIND_RESYNC, &scripts[KIND_RESYNC], clock_perf_us());
    }
    if (!open || !link_send(&s->link)) {
        session_fail(s, "the connection has ended");
    }
}
