#include <utility>

extern "C" {
#include "proto/message/record.h"
#include "proto/pack/dictionary.h"
}

#include "tests/unit/proto/pack/pack.hh"

namespace
{

std::string written(const msg_record &r)
{
    Buf out;
    EXPECT_EQ(OK, msg_record_write(&r, &out.b));
    return out.str();
}

/* A record of exactly this length, with the longest numbers that a head can have. */
std::string record_of_length(size_t n, std::string (*fill)(size_t))
{
    std::string text = fill(n - RECORD_FIXED_BYTES);
    msg_record r{};
    r.size_bytes = r.header_bytes = r.lines = UINT32_MAX;
    r.sent_s = INT64_MIN;
    r.sent_zone_min = INT16_MIN;
    r.headers_cut = UINT64_MAX;
    r.n_parts = static_cast<uint32_t>(std::max<size_t>(text.size() / 4 / RECORD_PART_BYTES, 1));
    reader in = reader_make(to_slice(text));
    r.parts = reader_bytes(&in, r.n_parts * RECORD_PART_BYTES);
    r.envelope = reader_bytes(&in, reader_left(&in) / 3);
    r.headers = reader_bytes(&in, reader_left(&in) / 2);
    r.body = reader_bytes(&in, reader_left(&in) / 2);
    r.bodystructure = reader_bytes(&in, reader_left(&in));
    return written(r);
}

struct PackedRecord : Pack {
    /* The packed form and the hashes together give every byte of the record. Returns the packed form. */
    std::string round_trip(const std::string &record)
    {
        std::string threading;
        std::string packed = packed_of(record, &threading);
        Record again(expanded(packed));
        EXPECT_EQ(0u, again.r.message_id | again.r.base_subject | again.r.references.n);
        msg_record numbers;
        size_t raw_bytes = 0;
        EXPECT_EQ(OK, pack_record_check(Exact(packed), &numbers, &raw_bytes));
        EXPECT_EQ(again.bytes.size(), raw_bytes);
        EXPECT_EQ(again.r.size_bytes, numbers.size_bytes);
        EXPECT_EQ(OK, pack_threading_parse(to_slice(threading), &again.r));
        EXPECT_TRUE(written(again.r) == record) << record.size() << " bytes";
        return packed;
    }

    /* What a reader with this need may look at, or the error's name. */
    std::string seen(const std::string &packed, pack_need need)
    {
        Exact bytes(packed);
        msg_record r;
        err e = pack_record_unpack(bytes, need, &scratch.b, &r);
        return e == OK ? seen(r, need) : err_name(e);
    }

    static std::string seen(const msg_record &r, pack_need need)
    {
        std::ostringstream out;
        out << r.size_bytes << ' ' << r.header_bytes << ' ' << r.lines << ' ' << r.sent_s << ' ' << r.sent_zone_min
            << ' ' << r.has_attachment << r.older << r.lacks << ' ' << r.headers_cut << ' ' << r.n_parts;
        const std::string sections[] = {"", to_string(r.envelope), to_string(r.headers),
                                        to_string(r.body) + '|' + to_string(r.bodystructure) + '|' +
                                            to_string(r.parts)};
        for (int i = 0; i <= need; i++) {
            out << '|' << sections[i];
        }
        return out.str();
    }
};

constexpr pack_need NEEDS[] = {PACK_NEED_NUMBERS, PACK_NEED_ENVELOPE, PACK_NEED_HEADERS, PACK_NEED_ALL};

TEST_F(PackedRecord, TheRecordsOfTheSuiteComeBackForEveryNeed)
{
    size_t raw = 0;
    size_t stored = 0;
    for (const std::string &path : mail_paths()) {
        Record plain(parse(read_file(path)));
        std::string packed = round_trip(plain.bytes);
        for (pack_need need : NEEDS) {
            EXPECT_EQ(seen(plain.r, need), seen(packed, need)) << path;
        }
        raw += plain.bytes.size();
        stored += packed.size();
    }
    EXPECT_LT(stored, raw / 2);
}

TEST_F(PackedRecord, TheLargestRecordsComeBackAsTheParsersOfBothVersionsWroteThem)
{
    for (const char *name : {"photos", "people", "forward", "names", "words", "params", "languages"}) {
        std::string path = PB_TEST_DATA "/records/" + std::string(name);
        round_trip(parse(read_file(path + ".eml")));
        round_trip(read_file(path + ".record"));
    }
}

TEST_F(PackedRecord, ItComesBackAndNeverGrowsAtEveryBoundarySize)
{
    const size_t max = PACK_RECORD_RAW_MAX;
    const size_t last_with_dictionary = max - pack_record_dictionaries[PACK_DICTIONARY_NOW].n;
    for (size_t edge : {size_t{97}, size_t{128}, size_t{4000}, size_t{32768}, last_with_dictionary, max - 1}) {
        for (size_t n = edge - 1; n <= edge + 1; n++) {
            round_trip(record_of_length(n, [](size_t k) { return noise(k); }));
            std::string packed = round_trip(record_of_length(n, prose));
            EXPECT_TRUE(n < 4000 || packed.size() < n * 2 / 3) << n;
        }
    }
}

TEST_F(PackedRecord, WhatCannotBePackedLeavesTheBuffersAsTheyWere)
{
    const std::string record = parse(make_message());
    Buf out, threading, small(8);
    EXPECT_EQ(ERR_LIMIT,
              pack_record(encoder, to_slice(record_of_length(PACK_RECORD_RAW_MAX + 1, prose)), &out.b, &threading.b));
    EXPECT_EQ(ERR_CORRUPT, pack_record(encoder, to_slice(record + 'x'), &out.b, &threading.b));
    EXPECT_EQ(ERR_LIMIT, pack_record(encoder, to_slice(record), &small.b, &threading.b));
    EXPECT_EQ(ERR_LIMIT, pack_record(encoder, to_slice(record), &out.b, &small.b));
    EXPECT_EQ("", out.str() + threading.str() + small.str());
}

TEST_F(PackedRecord, AnEnvelopeIsReadWithoutTheBytesBehindIt)
{
    Record plain(parse(make_message()));
    std::string packed = packed_of(plain.bytes);
    packed[packed.size() - 20] ^= 1;
    EXPECT_EQ(seen(plain.r, PACK_NEED_ENVELOPE), seen(packed, PACK_NEED_ENVELOPE));
    EXPECT_EQ(CORRUPT, seen(packed, PACK_NEED_HEADERS));
}

TEST_F(PackedRecord, AnEnvelopeThatLacksSomethingComesWithWhatItIsMadeFrom)
{
    Record plain(parse(make_message()));
    plain.r.lacks = MSG_LACKS_ENVELOPE;
    std::string packed = packed_of(written(plain.r));
    msg_record r;
    Buf made;
    slice envelope;
    ASSERT_EQ(OK, pack_record_unpack(to_slice(packed), PACK_NEED_ENVELOPE, &scratch.b, &r));
    ASSERT_EQ(OK, msg_record_envelope(&r, &made.b, &envelope));
    EXPECT_EQ(plain.envelope(), to_string(envelope));
}

TEST_F(PackedRecord, AFlippedBitOrACutNeverGivesOtherSections)
{
    for (const std::string &record :
         {parse(make_message()), record_of_length(150, [](size_t k) { return noise(k); })}) {
        const std::string packed = packed_of(record);
        std::vector<std::string> damaged = {packed + '\0'};
        for (size_t bit = 0; bit < packed.size() * 8; bit++) {
            damaged.push_back(flipped(packed, bit));
        }
        for (size_t n = 0; n < packed.size(); n++) {
            damaged.push_back(packed.substr(0, n));
        }
        for (pack_need need : NEEDS) {
            const std::string right = seen(packed, need);
            for (const std::string &bytes : damaged) {
                msg_record r;
                std::string got = seen(bytes, need);
                ASSERT_TRUE(got == CORRUPT || (got == right && need <= PACK_NEED_ENVELOPE));
                ASSERT_EQ(ERR_CORRUPT, pack_record_check(to_slice(bytes), &r, nullptr));
            }
        }
    }
}

TEST_F(PackedRecord, NumbersThatNoRecordHasAreRefusedWithoutACodec)
{
    const std::string packed = packed_of(parse(make_message()));
    ASSERT_EQ(packed, Forged(to_slice(packed)).sealed());
    const std::pair<int, uint64_t> wrong[] = {
        {Forged::FLAGS, 32},
        {Forged::ZONE, 65536},
        {Forged::SIZE, uint64_t{1} << 32},
        {Forged::HEADER, 100000},
        {Forged::LINES, uint64_t{1} << 32},
        {Forged::PARTS, 0},
        {Forged::PARTS, 2},
        {Forged::PARTS, uint64_t{1} << 61},
        {Forged::ENVELOPE_BYTES, 60000},
        {Forged::ENVELOPE_BYTES, UINT64_MAX},
        {Forged::FRONT_BYTES, 5000},
    };
    for (auto [which, value] : wrong) {
        Forged f(to_slice(packed));
        f.numbers[which] = value;
        msg_record r;
        EXPECT_EQ(ERR_CORRUPT, pack_record_check(Exact(f.sealed()), &r, nullptr)) << which << ": " << value;
    }
}

TEST_F(PackedRecord, BlocksThatUnfoldToMoreOrLessThanTheHeadSaysAreCorrupt)
{
    const std::string packed = packed_of(parse(make_message()));
    for (int which : {Forged::ENVELOPE_BYTES, Forged::PARTS_BYTES}) {
        for (int by : {-1, 1}) {
            Forged f(to_slice(packed));
            f.numbers[which] += by;
            EXPECT_EQ(CORRUPT, expanded(f.sealed())) << which << ": " << by;
        }
    }
}

TEST_F(PackedRecord, EveryOtherCodingAndDictionaryIsCorrupt)
{
    const std::string packed = packed_of(parse(make_message()));
    for (uint64_t coding = 0; coding < 256; coding++) {
        Forged f(to_slice(packed));
        bool right = std::exchange(f.numbers[Forged::CODING], coding) == coding;
        EXPECT_EQ(right, expanded(f.sealed()) != CORRUPT) << coding;
    }
}

TEST(PackThreading, ItHasTwoHashesAndUpToTwentyReferences)
{
    for (size_t n = 0; n < 200; n++) {
        msg_record r{};
        EXPECT_EQ(n >= 16 && n <= 176 && n % 8 == 0 ? OK : ERR_CORRUPT, pack_threading_parse(Exact(noise(n)), &r)) << n;
    }
}

} // namespace
