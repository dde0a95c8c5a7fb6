/* Adds the domain, its users and its postmaster with the commands of ctl, and leaves alone what exists. */
#include <stdio.h>

#include "deploy/program/setup/steps.h"
#include "proto/base/piece.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define LIST_BYTES_MAX (1024 * 1024 * 1024)
#define NAME_ARENA_BYTES (64 * 1024)
#define PASSWORD_LETTERS 20
#define PASSWORD_TRIES 3

/* ctl has said why. */
static enum err ctl_step(struct setup *s, const char *const words[4], const char *input, struct buf *out)
{
    enum err e = child_ctl(s, words, input, out);
    if (e != OK) {
        return EXPLAIN(&s->why, e, "`pillarbox ctl %s %s %s` failed; run setup again to continue from this step",
                       words[0], words[1], words[2]);
    }
    return OK;
}

/* A list has a line for each address, which stands before the first tab. */
static bool list_has(const struct buf *list, const char *address)
{
    for (struct slice rest = buf_slice(list); rest.n > 0;) {
        SCOPED_ARENA(arena, NAME_ARENA_BYTES);
        struct slice line = piece_cut(&rest, '\n');
        if (mail_address_same(&arena, piece_cut(&line, '\t'), slice_str(address))) {
            return true;
        }
    }
    return false;
}

/* About 100 bits, without letters that are mistaken for each other. NULL: there is no memory. */
static const char *password_make_up(struct setup *s)
{
    static const char letters[] = "abcdefghijkmnpqrstuvwxyz23456789";
    char *password = arena_zalloc(&s->arena, PASSWORD_LETTERS + 1);
    for (size_t i = 0; password != NULL && i < PASSWORD_LETTERS; i++) {
        password[i] = letters[rng_below(rng_system(), sizeof(letters) - 1)];
    }
    return password;
}

/* `ctl user add` asks for the password itself, twice. */
static enum err user_add_asking(struct setup *s, const char *const words[4])
{
    fprintf(stderr, "%s needs a password.\n", words[2]);
    for (unsigned i = 1; i < PASSWORD_TRIES; i++) {
        if (child_ctl(s, words, NULL, NULL) == OK) {
            return OK;
        }
    }
    return ctl_step(s, words, NULL, NULL);
}

static enum err user_add(struct setup *s, struct setup_user *u)
{
    const char *const words[4] = {"user", "add", u->address};
    if (u->password != NULL) {
        return ctl_step(s, words, u->password, NULL);
    }
    if (s->terminal) {
        return user_add_asking(s, words);
    }
    u->password = password_make_up(s);
    TRY_ALLOC(u->password);
    TRY(ctl_step(s, words, u->password, NULL));
    u->show_password = true;
    return OK;
}

static enum err users_add(struct setup *s, struct buf *io_users)
{
    for (struct setup_user *u = s->answers.users; u < s->answers.users + s->answers.n_users; u++) {
        if (list_has(io_users, u->address)) {
            printf("%s exists, and keeps its password\n", u->address);
            continue;
        }
        TRY(user_add(s, u));
        TRY(buf_printf(io_users, "%s\n", u->address));
        printf("added the user %s\n", u->address);
    }
    return OK;
}

static enum err postmaster_add(struct setup *s, const struct buf *users)
{
    const struct setup_answers *a = &s->answers;
    char postmaster[1024];
    SCOPED_BUF(aliases, LIST_BYTES_MAX);
    snprintf(postmaster, sizeof(postmaster), "postmaster@%s", a->domain);
    if (a->n_users == 0 || list_has(users, postmaster)) {
        return OK;
    }
    TRY(ctl_step(s, (const char *[4]){"alias", "list", a->domain}, "", &aliases));
    if (list_has(&aliases, postmaster)) {
        return OK;
    }
    TRY(ctl_step(s, (const char *[4]){"alias", "add", postmaster, a->users[0].address}, "", NULL));
    printf("mail for %s goes to %s\n", postmaster, a->users[0].address);
    return OK;
}

enum err accounts_add(struct setup *s)
{
    const char *domain = s->answers.domain;
    SCOPED_BUF(users, LIST_BYTES_MAX);
    TRY(ctl_step(s, (const char *[4]){"domain", "add", domain}, "", NULL));
    printf("mail for %s is accepted\n", domain);
    TRY(ctl_step(s, (const char *[4]){"user", "list", domain}, "", &users));
    TRY(users_add(s, &users));
    return postmaster_add(s, &users);
}
