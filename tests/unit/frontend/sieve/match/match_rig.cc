#include "tests/unit/frontend/sieve/match/match_rig.h"

static enum err show(sieve_matcher *m, const std::string &value, size_t piece_bytes)
{
    slice whole = slice_make(value.data(), value.size());
    if (piece_bytes == 0) {
        return sieve_matcher_value(m, whole);
    }
    sieve_matcher_begin(m);
    for (size_t at = 0; at < whole.n; at += piece_bytes) {
        TRY(sieve_matcher_feed(m, slice_sub(whole, at, at + piece_bytes)));
    }
    return sieve_matcher_end(m);
}

static enum err evaluate(sieve_matcher *m, const Texts &values, size_t piece_bytes, Verdict *out)
{
    sieve_matcher_want_captures(m);
    for (const std::string &value : values) {
        TRY(show(m, value, piece_bytes));
    }
    TRY(sieve_matcher_result(m, &out->matched));
    const sieve_captures *captures = sieve_matcher_captures(m);
    for (uint32_t i = 0; i < captures->n; i++) {
        out->captures.emplace_back(captures->at[i].p, captures->at[i].p + captures->at[i].n);
    }
    return OK;
}

Verdict Trial::on(const Texts &values) const
{
    std::vector<slice> slices;
    for (const std::string &key : keys) {
        slices.push_back(slice_make(key.data(), key.size()));
    }
    sieve_budget budget = {steps, pause, 0};
    sieve_matcher *m = nullptr;
    const char *why = "";
    Verdict v;
    v.error = sieve_matcher_new(how, slices.data(), (uint32_t)slices.size(), &budget, &m, &why);
    if (v.error == OK) {
        v.error = evaluate(m, values, piece_bytes, &v);
    }
    sieve_matcher_free(&m);
    v.why = why;
    v.steps = steps - budget.steps;
    return v;
}

bool Trial::matches(const std::string &value) const
{
    Verdict v = on({value});
    EXPECT_EQ(v.error, OK) << v.why;
    return v.matched;
}

size_t Dice::below(size_t n)
{
    state = state * 6364136223846793005u + 1442695040888963407u;
    return (state >> 33) % n;
}

std::string Dice::pick(const Texts &from)
{
    return from[below(from.size())];
}

std::string Dice::text(const Texts &from, size_t most)
{
    std::string s;
    for (size_t n = below(most + 1); n > 0; n--) {
        s += pick(from);
    }
    return s;
}

std::string Dice::words(size_t bytes)
{
    static const char letters[] = "eeeetttaaaooiinnsshrdlcumwfgypbvk      ";
    std::string s(bytes, ' ');
    for (char &c : s) {
        c = letters[below(sizeof(letters) - 1)];
    }
    return s;
}
