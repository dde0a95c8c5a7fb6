/* DNS that answers from a fuzzer's input. Each line is the answer to the next question, with '|' between its records.
 * An empty line says that there is no such name, and "!" that no answer came. */
#pragma once

extern "C" {
#include "frontend/dns/dns_packet.h"
#include "frontend/verify/resolver.h"
#include "proto/base/assert.h"
#include "proto/base/piece.h"
#include "proto/message/domain_name.h"
}

struct Answers : resolver {
    explicit Answers(slice lines) : resolver{look_up, send_ahead}, all(slice_sub(lines, 0, 60000))
    {
    }

    static err add_record(slice data, dns_type type, arena *memory, dns_answer *out)
    {
        uint8_t address[16] = {};
        if (type == DNS_A || type == DNS_AAAA) {
            memcpy(address, data.p, data.n < 16 ? data.n : 16);
            data = slice_make(address, type == DNS_A ? 4 : 16);
        } else if (type != DNS_TXT && !domain_name_valid(data, DOMAIN_DNS)) {
            data = slice_str("?");
        }
        return dns_record_set(&out->records[out->n_records++], data, memory);
    }
    static err look_up(resolver *a, const char *name, dns_type type, arena *memory, dns_answer *out)
    {
        Answers *self = static_cast<Answers *>(a);
        if (!dns_name_askable(slice_str(name), type)) {
            return ERR_INVAL;
        }
        self->asked++;
        self->rest = self->rest.n > 0 ? self->rest : self->all;
        slice line = piece_cut(&self->rest, '\n');
        if (slice_eq_str(line, "!")) {
            return ERR_TIMEOUT;
        }
        *out = {name, line.n == 0, false, 0, static_cast<dns_record *>(arena_calloc(memory, 12, sizeof(dns_record))),
                0};
        while (line.n > 0 && out->n_records < 12) {
            ASSERT(add_record(piece_cut(&line, '|'), type, memory, out) == OK);
        }
        return OK;
    }
    static void send_ahead(resolver *, const char *name, dns_type)
    {
        ASSERT(strlen(name) < 1024);
    }

    slice all, rest = {};
    unsigned asked = 0;
};

/* Fit for a quoted string of a header field. */
inline bool is_safe_text(const char *text)
{
    while (*text >= ' ' && *text < 0x7f && *text != '"' && *text != '\\') {
        text++;
    }
    return *text == '\0';
}

inline bool is_domain_or_empty(const char *text)
{
    return *text == '\0' || domain_name_valid(slice_str(text), DOMAIN_DNS);
}
