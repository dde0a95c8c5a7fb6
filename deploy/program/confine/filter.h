/* Makes a seccomp filter of a list of rules (seccomp(2)). The first rule that matches a call decides. */
#pragma once

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdint.h>

#define FILTER_TESTS_MAX 2

/* Holds if (word & mask) == value. One that is left out has no mask, and always holds. */
struct filter_test {
    uint32_t offset; /* of 32 bits in struct seccomp_data */
    uint32_t mask;
    uint32_t value;
};

/* The lower half of an argument, which is all that the kernel reads of an int; and the upper half. */
#define ARG_BITS(i, mask, value)                                                                                       \
    {                                                                                                                  \
        offsetof(struct seccomp_data, args[i]), (mask), (uint32_t)(value)                                              \
    }
#define ARG(i, value) ARG_BITS(i, UINT32_MAX, value)
#define ARG_HIGH(i, value)                                                                                             \
    {                                                                                                                  \
        offsetof(struct seccomp_data, args[i]) + 4, UINT32_MAX, (uint32_t)((uint64_t)(value) >> 32)                    \
    }

struct filter_rule {
    int call;
    uint32_t action; /* SECCOMP_RET_... */
    struct filter_test tests[FILTER_TESTS_MAX];
};

struct filter {
    struct sock_filter code[BPF_MAXINSNS];
    unsigned short n;
};

void filter_init(struct filter *f);
void filter_add(struct filter *f, const struct filter_rule *rules, size_t n);
/* For all threads, on top of the filters that they have. It needs no_new_privs. Returns 0 or an errno. */
int filter_install(struct filter *f, uint32_t default_action);
