#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "proto/base/hex.h"
#include "proto/encryption/encryption.h"
}

namespace
{

const std::string kKey = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
const std::string kOther(64, 'F');
constexpr size_t kBlock = ENCRYPTION_BLOCK_BYTES, kStored = kBlock + ENCRYPTION_TAG_BYTES;

class Encryption : public ::testing::Test
{
  protected:
    Encryption()
    {
        buf_init(&b, 1 << 20);
        EXPECT_EQ(OK, parse(kKey));
    }
    ~Encryption() override
    {
        buf_fini(&b);
    }
    std::string text() const
    {
        return std::string(reinterpret_cast<const char *>(buf_slice(&b).p), b.len);
    }
    enum err parse(const std::string &file)
    {
        buf_reset(&b);
        return keyring_parse("file", slice_make(file.data(), file.size()), &keys, &b);
    }
    std::string encrypt(const std::string &content, size_t step = 50000)
    {
        struct encryption *x = nullptr;
        struct encryption_key key;
        EXPECT_EQ(OK, encryption_key_new(&keys, "name", &key));
        EXPECT_EQ(OK, encryption_new(&key, &b, &x));
        for (size_t at = 0; at < content.size(); at += step) {
            EXPECT_EQ(OK, encryption_add(x, slice_sub(slice_make(content.data(), content.size()), at, at + step)));
        }
        EXPECT_EQ(OK, encryption_end(x));
        encryption_free(&x);
        return text();
    }
    enum err decrypt(const std::string &object, const char *name = "name")
    {
        buf_reset(&b);
        TRY(buf_append(&b, object.data(), object.size()));
        struct encryption_key key;
        TRY(encryption_key_head_set(buf_slice(&b), &key));
        key_id = encryption_key_id(&key);
        TRY(encryption_key_find(&keys, name, &key));
        return encryption_decrypt(&key, &b);
    }
    struct keyring keys;
    struct buf b;
    uint64_t key_id = 0;
};

/* Made with the crypto module of Node.js, as the README describes it. */
TEST_F(Encryption, OpensAnObjectOfAnotherImplementation)
{
    const struct slice digits = slice_str("5042435259505431a8ae6e6ee929abea07070707070707070707070707070707070707070707"
                                          "07070707070707070707e3727beb5aae476c4741aee3bedff7d87b0588fe");
    std::string object(digits.n / 2, 0);
    ASSERT_TRUE(hex_decode(digits, reinterpret_cast<uint8_t *>(object.data())));
    ASSERT_EQ(OK, decrypt(object));
    EXPECT_EQ("mail", text());
}

TEST_F(Encryption, GivesBackContentOfAnySizeAndHidesIt)
{
    for (size_t n : {size_t{0}, size_t{1}, kBlock - 1, kBlock, kBlock + 1, 3 * kBlock, 3 * kBlock + 17}) {
        for (size_t step : {size_t{7}, kBlock, 4 * kBlock}) {
            const std::string content(n, 'x'), object = encrypt(content, step);
            EXPECT_EQ(encryption_bytes(n), object.size());
            EXPECT_EQ(std::string::npos, object.find("xxxxxxxx"));
            EXPECT_NE(object, encrypt(content));
            ASSERT_EQ(OK, decrypt(object));
            EXPECT_EQ(content, text());
        }
    }
}

TEST_F(Encryption, RefusesEveryFlippedBitAndEveryCut)
{
    const std::string object = encrypt("some mail");
    for (size_t bit = 0; bit < 8 * object.size(); bit++) {
        std::string changed = object;
        changed[bit / 8] ^= static_cast<char>(1 << bit % 8);
        EXPECT_EQ(bit / 64 == 1 ? ERR_AUTH : ERR_CORRUPT, decrypt(changed)) << bit;
        EXPECT_EQ(ERR_CORRUPT, decrypt(object.substr(0, bit / 8)));
    }
    EXPECT_EQ(ERR_CORRUPT, decrypt(object, "other"));
}

TEST_F(Encryption, RefusesBlocksThatAreMissingOrOutOfOrder)
{
    const std::string object = encrypt(std::string(3 * kBlock, 'x'));
    for (const std::string order : {"012", "01", "02", "12", "102", "0122"}) {
        std::string made = object.substr(0, ENCRYPTION_HEAD_BYTES);
        for (char block : order) {
            made += object.substr(ENCRYPTION_HEAD_BYTES + static_cast<size_t>(block - '0') * kStored, kStored);
        }
        EXPECT_EQ(order == "012" ? OK : ERR_CORRUPT, decrypt(made)) << order;
    }
}

TEST_F(Encryption, TheFirstKeyEncryptsAndAllDecrypt)
{
    const std::string old = encrypt("old");
    ASSERT_EQ(OK, parse("\xef\xbb\xbf# keys\r\n\r\n  " + kOther + " # new\r\n" + kKey));
    const std::string fresh = encrypt("new");
    EXPECT_EQ(OK, decrypt(old));
    ASSERT_EQ(OK, parse(std::string(64, 'f')));
    EXPECT_EQ(OK, decrypt(fresh));
    EXPECT_EQ(ERR_AUTH, decrypt(old));
    EXPECT_EQ(0xa8ae6e6ee929abeau, key_id);
}

TEST_F(Encryption, ABadKeyFileIsRefusedAndNotShown)
{
    std::string many;
    for (size_t n = 0; n <= KEYRING_KEYS_MAX; n++) {
        many += kKey + "\n";
        EXPECT_EQ(ERR_INVAL, parse(kKey.substr(0, n % 64)));
    }
    EXPECT_EQ(ERR_INVAL, parse(many));
    EXPECT_EQ(ERR_INVAL, parse(kKey + "\ng" + kKey.substr(1)));
    EXPECT_EQ(0u, text().find("file: line 2: "));
    EXPECT_EQ(std::string::npos, text().find("789abc"));
}

} // namespace
