#include <gtest/gtest.h>

extern "C" {
#include "frontend/sign/dkim_ring.h"
}

#include "tests/unit/frontend/sign/dkim_model.hh"

using namespace dkim_model;

namespace
{

TEST(DkimCanon, the_relaxed_forms_are_the_same_at_every_split)
{
    const std::string message =
        "FROM: a@b.test\r\nX-Other: no\r\n To: folded\r\nSubject \t:  one\t\r\n\ttwo  three \r\nTo:\r\n"
        "\r\n  lead \r\n\r\nin \t between\r\n \r\n\r\n";
    for (size_t cut = 0; cut <= message.size(); cut++) {
        for (size_t step : {1, 2, 1000}) {
            Hashes h = signer(message, cut, step);
            ASSERT_EQ(sha256("to:\r\nsubject:one two three\r\nfrom:a@b.test\r\n"), h.header) << cut;
            ASSERT_EQ(sha256(" lead\r\n\r\nin between\r\n"), h.body) << cut;
        }
    }
}

TEST(DkimCanon, a_body_ends_with_one_line_end_unless_it_is_empty)
{
    for (const char *end : {"", "\r\n", "\r\n\r\n", "\r\n\r\n \t\r\n\r\n"}) {
        EXPECT_EQ(sha256(""), signer(std::string("From: a") + end).body);
        EXPECT_EQ(sha256("x\r\n"), signer(std::string("From: a\r\n\r\nx ") + end).body);
    }
}

TEST(DkimCanon, all_short_messages_hash_as_a_verifier_hashes_them)
{
    const char *const pieces[] = {"\r", "\n", " ", "To", ":"};
    for (const char *start : {"", "To:", "\r\n"}) {
        for (int n = 0; n < 5 * 5 * 5 * 5 * 5; n++) {
            std::string message = start;
            for (int i = 0, rest = n; i < 5; i++, rest /= 5) {
                message += pieces[rest % 5];
            }
            Hashes h = signer(message);
            ASSERT_TRUE(h == verifier(message, h.names) && h == signer(message, 0, 1))
                << testing::PrintToString(message);
        }
    }
}

TEST(DkimCanon, nobody_can_add_a_field_that_readers_see)
{
    const std::string message = "From: a\r\nSubject: b\r\n\r\n";
    Hashes h = signer(message);
    for (const char *name : {"From", "Subject", "To", "Reply-To", "Content-Type"}) {
        EXPECT_FALSE(h == verifier(name + (": x\r\n" + message), h.names)) << name;
    }
    EXPECT_TRUE(h == verifier("Received: x\r\nList-Id: y\r\n" + message, h.names));
}

TEST(DkimCanon, repeated_fields_do_not_make_the_signature_long)
{
    std::string message;
    for (int i = 0; i < 100; i++) {
        message += "To: " + std::to_string(i) + "\r\n";
        Hashes h = signer(message);
        ASSERT_TRUE(h == verifier(message, h.names)) << i;
        ASSERT_LT(h.names.size(), 150u);
    }
}

TEST(DkimCanon, only_signed_fields_take_memory_and_that_is_bounded)
{
    const std::string large(DKIM_FIELDS_BYTES_MAX, 'x');
    SCOPED(dkim_canon_fini) struct dkim_canon c;
    dkim_canon_init(&c);
    ASSERT_EQ(OK, dkim_canon_write(&c, slice_str((large + ": " + large + "\r\n").c_str())));
    EXPECT_EQ(0u, c.fields.cap);
    EXPECT_EQ(ERR_LIMIT, dkim_canon_write(&c, slice_str(("To: " + large).c_str())));
}

TEST(DkimRing, a_key_is_pending_signs_retires_expires_and_makes_room)
{
    SCOPED_ARENA(arena, 65536);
    Pb__DkimKeys ring = PB__DKIM_KEYS__INIT;
    Pb__DkimKey keys[DKIM_RING_KEYS_MAX + 1];
    for (int i = 0; i <= DKIM_RING_KEYS_MAX; i++) {
        pb__dkim_key__init(&keys[i]);
        keys[i].selector = arena_printf(&arena, "s%d", i);
        ASSERT_EQ(i < DKIM_RING_KEYS_MAX ? OK : ERR_LIMIT, dkim_ring_add(&ring, &keys[i], 100, &arena));
    }
    EXPECT_EQ(ERR_EXISTS, dkim_ring_add(&ring, &keys[3], 100, &arena));
    keys[1].algorithm = PB__DKIM_KEY__ALGORITHM__ED25519;
    for (int i : {0, 1, 2}) {
        EXPECT_EQ(DKIM_PENDING, dkim_state_of(&keys[i], 100));
        dkim_ring_activate(&ring, &keys[i], 100, 50);
    }
    EXPECT_EQ(DKIM_RETIRED, dkim_state_of(&keys[0], 149));
    EXPECT_EQ(DKIM_EXPIRED, dkim_state_of(&keys[0], 150));
    EXPECT_EQ(2u, dkim_ring_count(&ring, DKIM_SIGNING, 1)) << "one of each algorithm, also by a clock that is behind";
    EXPECT_EQ(ERR_LIMIT, dkim_ring_add(&ring, &keys[DKIM_RING_KEYS_MAX], 149, &arena));
    EXPECT_EQ(OK, dkim_ring_add(&ring, &keys[DKIM_RING_KEYS_MAX], 150, &arena));
    EXPECT_EQ(nullptr, dkim_ring_find(&ring, "s0"));
    EXPECT_EQ(&keys[1], dkim_ring_find(&ring, "S1"));
}

} // namespace
